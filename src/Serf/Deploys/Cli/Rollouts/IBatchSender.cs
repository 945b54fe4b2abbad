using Serf.Cli;
using Serf.Cli.Signing;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Does the steps of a rollout that send an event or a query, and prints the results.</summary>
/// <remarks>All methods throw <see cref="Serf.Cli.Client.RpcClientException"/> when the connection ends.</remarks>
internal interface IBatchSender
{
    /// <summary>What is sent, with the sizes and times that follow from it. The flags add the rest.</summary>
    RolloutOptions Options { get; }

    /// <exception cref="CommandException">Nothing was sent.</exception>
    void Do(RolloutStep step, RolloutPlanner planner);

    /// <inheritdoc cref="IRolloutReporter.Returned"/>
    void OnReturned(string node)
    {
    }

    /// <summary>Signs the closing event; null if the rollout has none.</summary>
    SignFlag? Sign => null;

    /// <summary>After a signal: waits for what it has stopped, and updates the outcome.</summary>
    void AwaitStops(RolloutPlanner planner)
    {
    }

    /// <summary>After a failure: says which batches may still run as jobs.</summary>
    void ReportWaiting(RolloutPlanner planner, OutcomeVerdict verdict)
    {
    }
}
