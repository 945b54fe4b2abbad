using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.Copies;

/// <summary>
/// Decides which files of jobs this node holds, and fetches them, so that they outlive their sender
/// (<c>docs/protocol/queue.md#files-of-jobs</c>). It fetches one at a time, so that runs can fetch too.
/// </summary>
internal sealed class JobCopies(NodeContext node, CopyHolders holders, JobFiles jobs, FileExchange files)
    : NodePart(node), IQueuedFiles
{
    // Thousands of jobs can have files, and the node has other work too.
    private const int StepCountMax = 128;
    private static readonly TimeSpan _stepInterval = TimeSpan.FromMilliseconds(10);

    // The payloads that a worker fetches ahead of their runs.
    private const int SearchCountMax = 32;

    // The copy that is being fetched, and those that have failed.
    private readonly Dictionary<ByteString, HeldCopy> _copies = new(ByteString.Comparer);

    // The rest of a review of all jobs.
    private readonly Queue<EventId> _unreviewed = new();

    // The jobs whose files a member hands over, or a free handler needs. They come before all others.
    private readonly Queue<EventId> _offered = new();
    private Instant _reviewAt = Instant.Never;
    private Instant _retryAt = Instant.Never;
    private Instant _stepAt = Instant.LongAgo;
    private HeldCopy? _fetching;
    private EventId _fetchedJob;
    private bool _isForOffer;
    private ulong _fetchCount;

    public override Instant Deadline
    {
        get
        {
            if (jobs.Released.Count > 0)
            {
                return Instant.LongAgo;
            }

            if (_fetching is not null)
            {
                return Instant.Never;
            }

            return _offered.Count > 0 || jobs.Added.Count > 0 || _unreviewed.Count > 0 ? _stepAt : _reviewAt;
        }
    }

    /// <summary>Runs when files have come for which a job may have waited.</summary>
    public required Action<Instant> OnFetched { get; init; }

    /// <summary>The jobs that this node has considered holding the files of.</summary>
    public long VisitCount { get; private set; }

    /// <summary>Rises while this node fetches copies.</summary>
    public ulong Progress => (_fetchCount * 1001) + (ulong)(_fetching is null ? 0 : files.FetchedOf(_fetchedJob) ?? 0);

    /// <summary>The members or the signers have changed.</summary>
    public void Wake(Instant now)
    {
        if (jobs.All.Count > 0)
        {
            _reviewAt = Instant.Min(_reviewAt, now + CopyHolders.SettleTime);
        }
    }

    /// <summary>A member has joined or returned, and may have the files that were searched in vain.</summary>
    public void ForgetFailures()
    {
        _copies.Clear();
        if (_fetching is { } running)
        {
            _copies[running.Id] = running;
        }
    }

    /// <inheritdoc cref="JobFiles.IsWithinReach"/>
    /// <remarks>If not, this node searches for the payload while its handlers run other jobs.</remarks>
    public bool IsWithinReach(Job job, Instant now)
    {
        ByteString id = job.Files!.Id;
        if (files.Store is null || files.Has(id) || !files.MayBeOutOfReach(job.Sender, now))
        {
            return true;
        }

        bool isSearched = _copies.GetValueOrDefault(id) is { } copy && (copy.IsRunning || now < copy.RetryAt);
        if (isSearched || _offered.Count >= SearchCountMax || _offered.Contains(job.Id))
        {
            return false;
        }

        // The handler refuses such a job without its payload.
        if (!Accepts(job.Event))
        {
            return true;
        }

        _offered.Enqueue(job.Id);
        return false;
    }

    /// <summary>Whether a member would fetch the files of a job that this node sends.</summary>
    public bool HasOtherHolder(UserEvent job)
    {
        List<Holder> candidates = Node.Options.Lifetime == NodeLifetime.Ephemeral ? holders.Heirs() : Candidates();
        return candidates.Exists(one => one.Member is not null && MayHold(one, job));
    }

    /// <summary>The members that are to hold the files of a job.</summary>
    public List<ClusterMember> OtherHoldersOf(Job job) =>
        [.. HoldersAmong(Candidates(), job.Event).Select(static one => one.Member).OfType<ClusterMember>()];

    /// <summary>Whether a job that this node sends is for other nodes, and none could fetch its files now.</summary>
    public bool LacksHolder(UserEvent job)
    {
        if (job.Target?.Selects(Node.Name, Node.Tags) != false)
        {
            return false;
        }

        return !Candidates().Concat(holders.Heirs()).Any(one => one.Member is not null && MayHold(one, job));
    }

    /// <summary>A member asks this node to hold the files of a job, whatever its rank is.</summary>
    public CopyStatus Offer(EventId id, Instant now)
    {
        // The member also hands over its table.
        if (jobs.All.Find(id) is not { Files.Id: ByteString wanted } job)
        {
            return CopyStatus.Pending;
        }

        if (files.HasSynced(wanted))
        {
            return CopyStatus.Stored;
        }

        UserEvent sent = job.Event;
        if (Node.Effects.FileHost is null || !MayHold(new Holder(Node.Name, Node.Tags), sent) || !Accepts(sent))
        {
            return CopyStatus.Refused;
        }

        if (_copies.GetValueOrDefault(wanted)?.FailedAt + HeldCopy.ShortestPause > now)
        {
            return CopyStatus.Refused;
        }

        // A search for files that are lost can take minutes.
        if (_fetching is { } search && search.Id != wanted && files.ManifestOf(search.Id) is null && !_isForOffer)
        {
            search.Cancel();
            _fetching = null;
            Wake(now);
        }

        if (_offered.Count < CopyRequest.JobCountMax && !_offered.Contains(id))
        {
            _offered.Enqueue(id);
        }

        return CopyStatus.Pending;
    }

    /// <summary>The files reach only their sender, and the nodes that could get them by running the job.</summary>
    public bool MayHold(Holder holder, UserEvent job)
    {
        if (!IsSender(holder, job) && job.Target?.Selects(holder.Name, holder.Tags) == false)
        {
            return false;
        }

        Signers? signers =
            holder.Member is null ? Node.MemberSigners.Own : Node.MemberSigners.Of(holder.Member.Signers);
        if (signers is not null)
        {
            return signers.RejectionOfKey(job.Name, job.Signature) is null;
        }

        return job.Signature is not null || !Node.MemberSigners.IsProtectedOn(holder.Member!.Signers, job.Name);
    }

    public JobUse UseOf(ByteString id) => jobs.UseOf(id);

    public HashSet<ByteString> NeededFiles() => jobs.NeededIds();

    /// <returns>The IDs of the files that give way to others, those of the latest jobs first.</returns>
    public List<ByteString> SpareFiles(HashSet<ByteString> needed)
    {
        // Without the sender, this copy may be the last.
        HashSet<uint> senders = [.. Candidates().Where(static one => one.Member is not null).Select(HashOf)];
        needed.UnionWith(jobs.All.Where(job => !senders.Contains(job.Sender)).Select(static job => job.Files!.Id));
        return
        [
            .. jobs.All.OrderByDescending(static job => job.AgesFrom).Select(static job => job.Files!.Id)
                .Where(id => !needed.Contains(id)).Distinct(),
        ];
    }

    /// <summary>
    /// A job that the journal has dropped while it was read may come back from the event store. So its files wait like
    /// all that the last agent has left.
    /// </summary>
    public void Start() => jobs.Released.Clear();

    public override void Advance(Instant now)
    {
        while (jobs.Released.TryDequeue(out ByteString id))
        {
            Release(id, now);
        }

        if (_unreviewed.Count == 0 && _reviewAt <= now)
        {
            _reviewAt = Instant.Never;
            foreach (Job job in jobs.All)
            {
                _unreviewed.Enqueue(job.Id);
            }
        }

        while (_fetching is null && _offered.TryDequeue(out EventId id))
        {
            if (jobs.All.Find(id) is { } job && !files.HasSynced(job.Files!.Id))
            {
                Fetch(CopyOf(job.Files.Id), job.Event, isForOffer: true, now);
            }
        }

        List<Holder> candidates = Candidates();
        for (int count = 0; count < StepCountMax && _fetching is null && TryTakeNext(out Job? job); count++)
        {
            if (job is not null)
            {
                Review(job, candidates, now);
            }
        }

        _stepAt = now + _stepInterval;
        if (_unreviewed.Count == 0 && _retryAt != Instant.Never)
        {
            // Copies that have failed at different times share a review.
            _reviewAt = Instant.Min(_reviewAt, Instant.Max(_retryAt, now + HeldCopy.ShortestPause));
            _retryAt = Instant.Never;
        }
    }

    public override void Verify() => Invariant.Holds(
        _copies.Values.All(copy => copy.IsRunning == (copy == _fetching)), "copies are fetched one at a time");

    private static uint HashOf(Holder holder) => EventOrigin.HashOf(holder.Name.Span);

    private static bool IsSender(Holder holder, UserEvent job) => HashOf(holder) == job.Origin.Sender;

    // A holder that is down loses its place, because a machine that was replaced may be expected back for long.
    private List<Holder> Candidates() =>
        holders.Candidates(static one => one is { Status: MemberStatus.Alive, Release.IsSupported: true });

    /// <param name="job">Null if it has ended meanwhile.</param>
    private bool TryTakeNext(out Job? job)
    {
        // A new job has only one copy, so it comes first.
        job = jobs.Added.Min;
        if (job is not null)
        {
            jobs.Added.Remove(job);
            return true;
        }

        if (!_unreviewed.TryDequeue(out EventId id))
        {
            return false;
        }

        job = jobs.All.Find(id);
        return true;
    }

    private void Review(Job job, List<Holder> candidates, Instant now)
    {
        VisitCount++;
        ByteString id = job.Files!.Id;
        bool isGivenUp = job is { State.Phase: JobPhase.Failed, HasLargePayload: false };
        if (!Node.IsAlive || Node.Effects.FileHost is null || isGivenUp || files.Has(id))
        {
            return;
        }

        UserEvent sent = job.Event;
        if (!HoldersAmong(candidates, sent).Exists(static one => one.Member is null) || !Accepts(sent))
        {
            return;
        }

        HeldCopy copy = CopyOf(id);
        if (now < copy.RetryAt)
        {
            _retryAt = Instant.Min(_retryAt, copy.RetryAt);
            return;
        }

        Fetch(copy, sent, isForOffer: false, now);
    }

    private List<Holder> HoldersAmong(List<Holder> lasting, UserEvent job) =>
        CopyHolders.Choose(CandidatesFor(job, lasting), job.Files!.Id, one => IsSender(one, job));

    private List<Holder> CandidatesFor(UserEvent job, List<Holder> lasting)
    {
        List<Holder> fit = lasting.FindAll(one => MayHold(one, job));
        if (fit.Count > 0)
        {
            return fit;
        }

        // Otherwise the files would go with an ephemeral sender. Without a live sender, nobody has them.
        List<Holder> ephemeral = [.. holders.Heirs(), new(Node.Name, Node.Tags)];
        return ephemeral.Exists(one => IsSender(one, job)) ? ephemeral.FindAll(one => MayHold(one, job)) : [];
    }

    private HeldCopy CopyOf(ByteString id) => _copies.GetValueOrDefault(id) ?? new HeldCopy(Node, files, id);

    private void Fetch(HeldCopy copy, UserEvent job, bool isForOffer, Instant now)
    {
        _copies[copy.Id] = copy;
        _fetching = copy;
        _fetchedJob = job.Id;
        _isForOffer = isForOffer;
        copy.Fetch(job, (error, at) => Fetched(copy, job, error, at), now, isForHandover: isForOffer);
    }

    // Of the members, only the keys are known. This node checks the signature itself, but its clock may be wrong.
    private bool Accepts(UserEvent job) =>
        Node.Effects.Gate?.Review(job, Node.WallTime) is null or { Rejection: null } or { IsInDoubt: true };

    private void Fetched(HeldCopy copy, UserEvent job, string? error, Instant now)
    {
        (_fetching, _stepAt) = (null, now);
        _fetchCount++;
        if (error is null)
        {
            _copies.Remove(copy.Id);
            OnFetched(now);
            return;
        }

        Node.ThrottledLog.Write(
            now, LogLevel.Warn, $"serf: Cannot hold a copy of the files of job {job.Id}: {error}");
        _reviewAt = Instant.Min(_reviewAt, copy.RetryAt);
    }

    private void Release(ByteString id, Instant now)
    {
        // The job has only changed its state, or another has the same files.
        if (jobs.Contains(id))
        {
            return;
        }

        if (_copies.Remove(id, out HeldCopy? copy) && copy == _fetching)
        {
            copy.Cancel();
            _fetching = null;
        }

        files.DiscardJobCopy(id, now);
    }
}
