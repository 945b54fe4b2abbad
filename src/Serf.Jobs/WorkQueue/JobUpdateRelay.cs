using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Passes the updates of all workers down this node's tree in shared batches (<c>docs/protocol/queue.md#updates</c>).
/// It answers only when all members have a batch. Without an answer, a worker sends its updates itself.
/// </summary>
internal sealed class JobUpdateRelay(NodeContext node, QueuePeers peers) : NodePart(node)
{
    /// <summary>The shortest time between two batches that are not full.</summary>
    public static readonly TimeSpan GatherTime = TimeSpan.FromMilliseconds(50);

    private readonly List<JobUpdate> _updates = [];
    private readonly ByteBuffer _message = new();
    private readonly List<Waiter> _waiters = [];
    private int _size;
    private Instant _nextAt;

    public void HandleRequest(RelayRequest request, QueuePeer worker, Instant now)
    {
        int size = 0;
        request.Updates.Updates.ForEach(update => size += update.Size);
        if (_size + size > JobUpdateReplicator.BatchSize || _waiters.Count == LeaseRequest.JobsPerMessageMax)
        {
            Advance(now);
        }

        _size += size;
        _updates.AddRange(request.Updates.Updates);
        _waiters.Add(new Waiter(worker, request));
        DueAt = Instant.Max(now, _nextAt);
    }

    public override void Advance(Instant now)
    {
        // A worker with another list of members could count one that the tree lacks.
        uint sum = Node.Swim.Tree!.MemberSum;
        List<Waiter> waiters = _waiters.FindAll(waiter => waiter.Request.MemberSum == sum);
        if (waiters.Count > 0)
        {
            _message.Clear();
            new JobUpdates(Token: 0, _updates).Write(Node.Name.Span, _message);
            Node.Swim.Tree.SendConfirmed(_message.Written, now, () => Node.Later(at => waiters.ForEach(
                waiter => peers.Send(waiter.Worker, new UpdateAck(waiter.Request.Updates.Token), at))));
        }

        _updates.Clear();
        _waiters.Clear();
        _size = 0;
        _nextAt = now + GatherTime;
        DueAt = Instant.Never;
    }

    public override void Verify()
    {
        Invariant.Holds(_size == _updates.Sum(static update => update.Size));
        Invariant.Holds(_updates.Count == _waiters.Sum(static waiter => waiter.Request.Updates.Updates.Count));
        Invariant.Holds(_waiters.Count <= LeaseRequest.JobsPerMessageMax);
        Invariant.Holds(_waiters.Count == 0 || DueAt != Instant.Never, "a batch will be sent");
    }

    private sealed class Waiter(QueuePeer worker, RelayRequest request)
    {
        public QueuePeer Worker => worker;

        public RelayRequest Request => request;
    }
}
