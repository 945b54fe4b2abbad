using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Asks the other holders of a job's files for their copies.</summary>
/// <param name="onStored">Runs for each member that has a synced one.</param>
internal delegate void CopySurvey(EventId job, Action onStored, Instant now);

/// <summary>
/// Holds back the answer for a large job until its payload has left this node, so that senders cannot outrun the
/// holders (<c>docs/protocol/queue.md#large-jobs</c>).
/// </summary>
/// <param name="hasOtherHolder">Whether a member would fetch the payload of a job.</param>
internal sealed class FirstCopies(
    NodeContext node, PeerClient peers, JobTable table, PieceServer server, Predicate<UserEvent> hasOtherHolder,
    CopySurvey survey)
    : CopyWait(node, peers, pauseMax: TimeSpan.FromMilliseconds(2))
{
    // Holders that fetch nothing for this long are down, or have no room. The job is on this node's disk all the same.
    private static readonly TimeSpan _stallTime = TimeSpan.FromSeconds(2);

    private long _sentSize;
    private Instant _progressAt;

    // No answer waits until a member fetches something again.
    private bool _isStalled;
    private bool _isClosed;

    public void Await(UserEvent job, EventReceipt receipt, FileSet payload, Action answer, Instant now)
    {
        RecordProgress(now);
        if (Waits.Count == 0)
        {
            _progressAt = now;
        }

        PayloadWait wait = new(receipt.Id, payload, now + ClientWaitMax, (_, _) => answer());
        Begin(wait, now);
        if (_isClosed || _isStalled || !hasOtherHolder(job))
        {
            EndWaitsFor(receipt.Id, isCopied: false);
            TellEnded(now);
        }
        else if (receipt.IsRepeat && !IsCopied(wait))
        {
            // A member that has got the payload before this agent's start, or from another node, does not fetch it.
            survey(receipt.Id, () => EndWaitsFor(receipt.Id, isCopied: true), now);
        }
    }

    /// <summary>The agent ends, and its clients need their answers first.</summary>
    public void Close(Instant now)
    {
        _isClosed = true;
        EndAll(isCopied: false);
        TellEnded(now);
    }

    protected override void Review(Instant now)
    {
        RecordProgress(now);
        foreach (Wait wait in Waits.Where(one => IsCopied(one) || one.Until <= now).ToList())
        {
            EndWaitsFor(wait.Id, IsCopied(wait));
        }

        _isStalled = now >= _progressAt + _stallTime;
        if (_isStalled)
        {
            EndAll(isCopied: false);
        }
    }

    // The holders fetch the payload without being asked, and the server of the pieces sees that.
    protected override CopyCall? Prepare(ByteBuffer request, Instant now) => null;

    // A repeat must not be answered before the first request, which needs no more than it does.
    private void EndWaitsFor(EventId job, bool isCopied) => End(wait => wait.Id == job, isCopied);

    private void RecordProgress(Instant now)
    {
        if (server.SentSize != _sentSize)
        {
            (_sentSize, _progressAt, _isStalled) = (server.SentSize, now, false);
        }
    }

    private bool IsCopied(Wait wait) => ((PayloadWait)wait).Payload.IsDelivered || table.Completions.Contains(wait.Id);

    private sealed record PayloadWait(EventId Id, FileSet Payload, Instant Until, Action<bool, Instant> OnEnded)
        : Wait(Id, Until, OnEnded);
}
