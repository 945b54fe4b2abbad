using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys.Records;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

internal static class RecordedVersions
{
    public static NodeVersion OfDeploy(RecordedRun run)
    {
        UserEvent deploy = run.Batch!;
        Invariant.Holds(deploy.Keep is not null, "only the run of a kept name has a version");
        NodeVersion begun = new(VersionState.Running, deploy.Keep!.Serial);

        // A node that had the version already stays in service, whatever its check says.
        if (run.State == RecordState.Ok || !run.HasStarted)
        {
            return begun.Succeed(deploy);
        }

        if (run.State == RecordState.Failed)
        {
            return begun.Fail(deploy, mayRepeat: true) with
            {
                HasFailedCheck = run.HasFailedCheck,
                LateReturn = run.HasReturnedLate && deploy.Health is { } health ? health.Return : NodeReturn.None,
            };
        }

        return run.State == RecordState.Unchecked ? begun.In(VersionState.Unchecked) : begun;
    }

    /// <summary>A node is only as far as the last of its handlers.</summary>
    /// <param name="run">The node's last run of a batch; null for none.</param>
    public static NodeVersion OfHandlers(List<NodeVersion> handlers, RecordedRun? run)
    {
        NodeVersion last = handlers.MinBy(static one => (one.Serial, !one.AwaitsRetry))!;
        if (StateOfReturn(run) is { } state)
        {
            return last.In(state);
        }

        if (handlers.Exists(static one => one.State == VersionState.Failed))
        {
            return last.In(VersionState.Failed);
        }

        return handlers.TrueForAll(one => one.Content == last.Content) ? last : last.In(VersionState.Running);
    }

    /// <returns>Null unless the run expects a restart or a reboot that has not come.</returns>
    public static VersionState? StateOfReturn(RecordedRun? run) => run switch
    {
        { HasStarted: false } or { HasReturnedLate: true } => null,
        { State: RecordState.Unchecked } => VersionState.Unchecked,
        { State: RecordState.Failed, HasReturned: false, Batch.Health: not null } => VersionState.Failed,
        _ => null,
    };
}
