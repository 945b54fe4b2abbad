using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Jobs.Copies;

/// <summary>
/// Before a node leaves, has a member confirm a copy of the files of each job
/// (<c>docs/protocol/queue.md#handing-files-over</c>).
/// </summary>
internal sealed class FileHandover(
    NodeContext node, CopyHolders holders, JobCopies copies, JobFiles jobs, FileExchange files, PeerClient peers)
    : CopyWait(node, peers, pauseMax: TimeSpan.FromMilliseconds(50))
{
    // A member that fetches nothing for this long is not asked again.
    private static readonly TimeSpan _stallMax = TimeSpan.FromSeconds(10);

    // The IDs of the files that a member has confirmed, and the members that have refused others.
    private readonly HashSet<ByteString> _stored = new(ByteString.Comparer);
    private readonly HashSet<(ByteString Member, ByteString Files)> _refusals = [];
    private readonly HashSet<ByteString> _stalled = new(ByteString.Comparer);

    // The member that is asked, what it has said last, and since when.
    private (ByteString Member, ulong Progress, Instant Since) _asked;
    private bool _hasBegun;

    // The jobs with files whose senders have no answer yet, and how long a leave waits for them.
    private int _sendingCount;
    private Instant _sendingUntil = Instant.LongAgo;

    // The leave waits for the handover.
    private bool _isLeaveWaiting;

    /// <summary>The node leaves, so no member would fetch the files of a further job.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>A member may still take files that none has confirmed.</summary>
    public bool IsBusy => Waits.Count > 0;

    /// <summary>The jobs whose files this node may be the only one to have. 0 unless it leaves.</summary>
    public int UnconfirmedCount => _hasBegun ? Unconfirmed().Count() : 0;

    /// <summary>The node is not going to return. A further call also covers the jobs that have come since.</summary>
    public void Begin(Instant now)
    {
        _hasBegun = true;
        if (!IsBusy && Unconfirmed().Any())
        {
            Await(static _ => { }, now);
        }
    }

    /// <summary>A client sends a job with files. The job may enter the table until its answer.</summary>
    /// <returns>To be called in place of <paramref name="onCompleted"/>.</returns>
    public Action<EventReceipt, EventRejection?> Track(Action<EventReceipt, EventRejection?> onCompleted)
    {
        _sendingCount++;
        return (receipt, rejection) =>
        {
            _sendingCount--;
            onCompleted(receipt, rejection);
        };
    }

    /// <summary>The last step before a leave: hands over the jobs that have come since, or are being sent.</summary>
    /// <param name="onClosed">Runs at once if there is nothing to wait for.</param>
    public void Close(Action<Instant> onClosed, Instant now)
    {
        if (_isLeaveWaiting)
        {
            Await(onClosed, now);
            return;
        }

        // If the handover is still busy, the host has no more time for it.
        IsClosed = _hasBegun;
        if (!_hasBegun || IsBusy || (_sendingCount == 0 && !Unconfirmed().Any()))
        {
            onClosed(now);
            return;
        }

        _isLeaveWaiting = true;
        _sendingUntil = now + _stallMax;
        Await(onClosed, now);
    }

    /// <inheritdoc cref="CopySurvey"/>
    public void Survey(EventId id, Action onStored, Instant now)
    {
        if (jobs.All.Find(id) is not { } job)
        {
            return;
        }

        using ByteBuffer request = new();
        new CopyRequest([id]).Write(request);
        foreach (ClusterMember holder in copies.OtherHoldersOf(job))
        {
            _ = Peers.Call(holder, request.Written, now, (outcome, _) =>
            {
                using ByteBuffer? message = outcome.Response;
                if (message is not null && CopyResponse.Read(message.Written) is { Statuses: [CopyStatus.Stored] })
                {
                    onStored();
                }
            });
        }
    }

    /// <summary>Answers a member that leaves, or has got the repeat of a large job.</summary>
    /// <returns>False if the request cannot be decoded.</returns>
    public bool HandleCall(ReadOnlySpan<byte> body, StreamCall call)
    {
        if (CopyRequest.Read(body) is not { } request)
        {
            return false;
        }

        Node.Later(now => Respond(request, call, now));
        return true;
    }

    protected override CopyCall? Prepare(ByteBuffer request, Instant now)
    {
        List<Holder> heirs = holders.Heirs().FindAll(heir => !_stalled.Contains(heir.Name));
        List<(Job Job, ClusterMember? Heir)> next =
        [
            .. Unconfirmed().DistinctBy(static job => job.Files!.Id, ByteString.Comparer)
                .Select(job => (Job: job, Heir: HeirOf(job, heirs)))
                .Where(static one => one.Heir is not null)
                .Take(CopyRequest.JobCountMax),
        ];
        if (next is [(_, { } heir), ..])
        {
            return Offer(heir, next.FindAll(one => one.Heir == heir).ConvertAll(static one => one.Job), request, now);
        }

        if (_sendingCount == 0 || now >= _sendingUntil)
        {
            _isLeaveWaiting = false;

            // The host asks for UnconfirmedCount, because members may have refused some files.
            EndAll(isCopied: false);
        }

        return null;
    }

    private void Respond(CopyRequest request, StreamCall call, Instant now)
    {
        List<CopyStatus> statuses =
            request.Jobs.ConvertAll(id => _hasBegun ? CopyStatus.Refused : copies.Offer(id, now));
        using ByteBuffer message = new();
        new CopyResponse(copies.Progress, statuses).Write(message);
        call.Respond(message.Written);
    }

    private void Await(Action<Instant> onEnded, Instant now)
    {
        if (!IsBusy)
        {
            _asked = default;
        }

        Begin(new Wait(Id: default, Instant.Never, (_, at) => onEnded(at)), now);
    }

    private IEnumerable<Job> Unconfirmed() =>
        jobs.All.Where(job => !_stored.Contains(job.Files!.Id) && files.MayHave(job.Files.Id));

    /// <summary>The ranks are those of the holders, so the first member most likely has the files already.</summary>
    /// <returns>Null if no member is left that may hold the files.</returns>
    private ClusterMember? HeirOf(Job job, List<Holder> heirs)
    {
        UserEvent sent = job.Event;
        ByteString id = job.Files!.Id;
        IEnumerable<Holder> fit = heirs.Where(one => !_refusals.Contains((one.Name, id)) && copies.MayHold(one, sent));
        return CopyHolders.Choose(fit, id, static one => one.Member!.Lifetime != NodeLifetime.Ephemeral)
            .FirstOrDefault()?.Member;
    }

    private CopyCall Offer(ClusterMember member, List<Job> offered, ByteBuffer request, Instant now)
    {
        List<ByteString> ids = offered.ConvertAll(static job => job.Files!.Id);
        new CopyRequest(offered.ConvertAll(static job => job.Id)).Write(request);
        if (_asked.Member != member.Name)
        {
            _asked = (member.Name, 0, now);
        }

        return new CopyCall(member, (outcome, at) => Handle(member.Name, ids, outcome.Response, at));
    }

    /// <returns>Whether the member has decided about all of these files.</returns>
    private bool Handle(ByteString member, List<ByteString> ids, ByteBuffer? message, Instant now)
    {
        CopyResponse? response = message is null ? null : CopyResponse.Read(message.Written);
        bool isDecided = false;
        if (response is not null && response.Statuses.Count == ids.Count)
        {
            Record(member, ids, response, now);
            isDecided = !response.Statuses.Contains(CopyStatus.Pending);
        }

        if (now >= _asked.Since + _stallMax)
        {
            _stalled.Add(member);
        }

        return isDecided;
    }

    private void Record(ByteString member, List<ByteString> ids, CopyResponse response, Instant now)
    {
        foreach ((ByteString id, CopyStatus status) in ids.Zip(response.Statuses))
        {
            if (status == CopyStatus.Stored)
            {
                _stored.Add(id);
            }
            else if (status == CopyStatus.Refused)
            {
                _refusals.Add((member, id));
            }
        }

        if (response.Progress != _asked.Progress || response.Statuses.Exists(static one => one != CopyStatus.Pending))
        {
            _asked = (member, response.Progress, now);
        }
    }
}
