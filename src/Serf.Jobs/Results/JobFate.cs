using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Jobs.WorkQueue;

namespace Serf.Jobs.Results;

/// <summary>
/// How a job has ended, by the table of the agent that waits for it
/// (<c>docs/protocol/results.md#ended-jobs</c>). It outlives the worker and the worker's history.
/// </summary>
/// <param name="State">One of the constants, which clients see.</param>
internal sealed record JobFate(string State, string Worker = "", string Failure = "")
    : EventFate(State, Worker, Failure)
{
    public const string Succeeded = "succeeded";
    public const string Failed = "failed";
    public const string Cancelled = "cancelled";
    public const string Expired = "expired";

    /// <summary>Nobody knows how it has ended.</summary>
    public const string Ended = "ended";

    /// <summary>Stands for the worker of a success of which only the tombstone is left.</summary>
    public const string UnknownWorker = "(unknown)";

    public override string Text => State switch
    {
        Succeeded when Worker == UnknownWorker => "the job has succeeded; its worker and its output are not known",
        Succeeded => $"the job has succeeded on {Worker}; its output is not available",
        Failed => $"the job has failed on {Worker}; its output is not available",
        Cancelled => "the job was cancelled",
        Expired => "the job has expired",
        _ => "the job has ended, and may have succeeded, but no live node has a result. Sent under a new key or "
            + "without one, it may run twice",
    };

    /// <returns>Null if the event is no job, or is still open.</returns>
    public static JobFate? Of(EventId id, WorkQueueCoordinator workQueue, IMemberView members)
    {
        if (workQueue.Administration.Find(id) is { State.Phase: JobPhase.Failed, Node.Length: > 0 } failed)
        {
            return new(Failed, failed.Node, failed.State.Reason.IsEmpty ? Failed : failed.State.Reason.ToString());
        }

        if (workQueue.Administration.FindEnd(id) is not { } end)
        {
            return null;
        }

        // Only a tombstone is left, and no success is known.
        if (end is { Node: 0, Outcome: not JobOutcome.Ok })
        {
            return new(Ended);
        }

        // A run that a cancel has not stopped may have succeeded.
        end = workQueue.CompletionsOf(id).FirstOrDefault(static one => one.Outcome == JobOutcome.Ok, end);
        if (end.Outcome != JobOutcome.Ok)
        {
            return new(end.Outcome == JobOutcome.Expired ? Expired : Cancelled);
        }

        if (end.Node == 0)
        {
            return new(Succeeded, UnknownWorker);
        }

        ClusterMember? worker = members.All.FirstOrDefault(member => EventOrigin.HashOf(member.Name.Span) == end.Node);
        return new(Succeeded, worker?.Name.ToString() ?? $"{end.Node:x8}");
    }

    public override EventReport? ToReport() => State switch
    {
        Succeeded => new(RunState.Ended, []) { IsJob = true },
        Failed => EventReport.FailureOfCommand(Failure) with { IsJob = true },
        _ => null,
    };
}
