using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>How far a job has come that no more than one node has taken.</summary>
/// <param name="Worker">Null until a node has taken it.</param>
/// <param name="IsOver">It has succeeded, or has failed for good.</param>
internal readonly record struct FirstTurn(ClusterMember? Worker, bool IsOver);

/// <summary>What a member has to do with the jobs of a queue.</summary>
internal enum HandlerKind : byte
{
    /// <summary>It has, or may have, a handler for the name that is no <c>one:</c> handler.</summary>
    Other,

    /// <summary>It has no handler for the name.</summary>
    None,

    /// <summary>It has only <c>one:</c> handlers for the name.</summary>
    Worker,
}

/// <summary>What the table and the members' hellos tell a client that waits for a job.</summary>
internal sealed class JobTracker(JobTable table, QueuePeers peers, WorkerRegistry registry)
{
    /// <returns>Null if the event is no job, or if the table cannot name the only node that has had it.</returns>
    public FirstTurn? FirstTurnOf(EventId id)
    {
        if (table.Find(id) is not { } job)
        {
            return table.Completions.HasSucceededAtOnce(id) && table.Completions.CompletionsOf(id) is [{ } success]
                ? TurnOf(success.Node, isOver: true)
                : null;
        }

        // A placeholder does not tell how many turns there were.
        if (!job.Queue.IsDeclared || job.State.Turn > 1 || job.State.IsPlaceholder)
        {
            return null;
        }

        if (job.State.Turn == 0)
        {
            return new FirstTurn(Worker: null, IsOver: false);
        }

        return TurnOf(job.State.Node, isOver: job.State.Phase == JobPhase.Failed);
    }

    public bool HasFailed(EventId id) => table.Find(id) is { State.Phase: JobPhase.Failed };

    /// <param name="sentAt">The Lamport time of a job.</param>
    public HandlerKind RoleOf(ClusterMember member, ByteString name, ulong sentAt)
    {
        // A member that has not answered the last greeting may have restarted with other handlers.
        if (peers.Existing(member) is not { Hello: { } hello, Greeting.IsConfirmed: true } peer)
        {
            return HandlerKind.Other;
        }

        // A handler that it has lost since may have run for the job.
        if (peer.HandlersChangedAt > sentAt || hello.Handles(EventOrigin.HashOf(name.Span)))
        {
            return HandlerKind.Other;
        }

        return hello.Find(name) is null ? HandlerKind.None : HandlerKind.Worker;
    }

    /// <summary>Whether some node is known to have a handler for the name that is no <c>one:</c> handler.</summary>
    public bool HasOtherHandlers(ByteString name) => registry.IsHandled(name, table.Find(name));

    /// <summary>Whether a live node has a <c>one:</c> handler for the name.</summary>
    public bool HasWorker(ByteString name) =>
        table.Find(name) is { HasOwnHandler: true } || peers.Others.Exists(peer => peer.Hello?.Find(name) is not null);

    private FirstTurn? TurnOf(uint worker, bool isOver) =>
        peers.Find(worker) is { } peer ? new FirstTurn(peer.Member, isOver) : null;
}
