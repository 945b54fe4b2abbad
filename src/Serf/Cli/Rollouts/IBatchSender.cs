using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

/// <summary>Sends an event or a query to one batch of a rollout, and prints the results.</summary>
/// <remarks>All methods throw <see cref="Client.RpcClientException"/> when the connection ends.</remarks>
internal interface IBatchSender
{
    /// <summary>The name of the event or the query.</summary>
    string Name { get; }

    bool IsQuery { get; }

    /// <summary>Bytes available for the names of nodes in one message.</summary>
    int NameRoom { get; }

    /// <summary>The node that goes last and alone, as the client loses its connection there; null for none.</summary>
    string? EntryNode => null;

    /// <summary>The success of a node's command is not yet the success of the node.</summary>
    bool HasChecks => false;

    /// <summary>The entry node has not come back, and its result says so.</summary>
    bool HasLostEntry => false;

    /// <summary>Null for queries, which leave no results.</summary>
    RolloutHistory? History => null;

    /// <returns>The ID of the batch that the node was in; null for none.</returns>
    string? IdOf(string node) => null;

    /// <summary>Goes on with an earlier part of the rollout.</summary>
    /// <param name="number">The number in the mark of the batches.</param>
    /// <param name="time">Whatever others send after this Lamport time is newer than the rollout.</param>
    void Resume(ulong number, ulong time)
    {
    }

    /// <summary>Counts a node's result for a batch of an earlier part. <see cref="Refresh"/> runs the checks.</summary>
    /// <returns>False if the node needs a new batch.</returns>
    bool TryAdopt(string node, EventId batch, EventReport report, EventOutcome outcome) => false;

    /// <summary>The node's command has succeeded, and a resumed rollout would repeat only the check.</summary>
    bool LacksOnlyCheck(string node) => false;

    /// <summary>Has the nodes fetch the files of the event, if it has any.</summary>
    /// <returns>The reports of the nodes that could not, except those that were down before.</returns>
    List<KeyValuePair<string, EventReport>> Prepare(List<RpcMember> members) => [];

    /// <exception cref="CommandException">Nothing was sent.</exception>
    void Send(List<RpcMember> batch);

    /// <summary>Waits for the batch that was sent last, and adds its reports to the outcome.</summary>
    void Follow(EventOutcome outcome);

    /// <summary>Asks nodes of earlier batches again, if that is possible.</summary>
    /// <param name="waits">Gives their handlers the time of another batch.</param>
    void Refresh(List<string> nodes, bool waits, EventOutcome outcome);

    /// <summary>After a signal: waits for what it has stopped, and updates the outcome.</summary>
    void AwaitStops(EventOutcome outcome)
    {
    }

    /// <summary>After a failure: says which batches may still run as jobs.</summary>
    void ReportKept(OutcomeVerdict verdict)
    {
    }

    /// <summary>Waits until no older rollout is at work on these nodes, if the nodes do not see to that.</summary>
    /// <exception cref="CommandException">The wait has timed out.</exception>
    void AwaitOlder(List<RpcMember> batch)
    {
    }

    /// <param name="nodes">All nodes of the rollout.</param>
    /// <returns>Null, or why the rollout must not go on: somebody else has sent something newer.</returns>
    string? FindConflict(HashSet<string> nodes);
}
