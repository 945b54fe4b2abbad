using Serf.Cluster.History;
using Serf.Cluster.Results;

namespace Serf.Deploys.Rollouts;

// The rule counts a batch as free by the last survey, but the batch starts later. So it states its premise, and a
// server that is in service by then refuses it (docs/protocol/rollouts.md#the-premise-of-a-batch).
internal sealed partial class RolloutPlanner
{
    private bool HasPremise(ServerProgress server)
    {
        bool mayBeFree = BatchRule.IsOutOfService(server.Service) || server.Service == Service.Silent;
        return _options.Keeps && mayBeFree;
    }

    /// <summary>Gives the server a place again if its batch has not taken it, and never will.</summary>
    private bool TryPutBack(ServerProgress server, EventReport report)
    {
        // No answer may keep the rollout from its end.
        if (server.GetsSecondBatch)
        {
            return false;
        }

        bool hasRefused = report.State == RunState.Ended
            && report.LastResults.Exists(static one => one.Kind == FailureKind.RefusedInService);

        // It has said nothing since before its batch, so it had died, and nobody knew.
        bool wasDead = _options.Keeps && report.State == RunState.Down && server.Batch is { Before: Service.Silent }
            && server.Report is null or { State: RunState.Silent };
        if (!hasRefused && !wasDead)
        {
            return false;
        }

        Outcome.Remove(server.Name);
        server.Stage = ServerStage.Waiting;
        server.Batch = null;
        server.IsRunning = false;
        server.Check = null;
        server.GetsSecondBatch = true;
        return true;
    }
}
