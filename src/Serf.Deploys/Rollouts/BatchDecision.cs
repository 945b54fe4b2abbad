using System.Collections.Generic;

namespace Serf.Deploys.Rollouts;

/// <summary>What a rollout does next.</summary>
internal enum NextAction : byte
{
    /// <summary>The servers may go, as many of them as there is room for.</summary>
    Send,

    /// <summary>The next batch depends on an <see cref="OutageCheck"/>.</summary>
    AskServer,

    /// <summary>The servers still run their batch or their check.</summary>
    AwaitVerdicts,

    /// <summary>An older command runs on the servers. The rollout waits for as long as for a batch.</summary>
    AwaitOlderCommand,

    /// <summary>The same, but the rollout waits only for <see cref="BatchRule.Patience"/>.</summary>
    AwaitOlderCommandBriefly,

    /// <summary>The servers install something else.</summary>
    AwaitOthers,

    /// <inheritdoc cref="StopReason.TooManyFailures"/>
    StopForFailures,

    /// <inheritdoc cref="StopReason.BatchFull"/>
    StopForFullBatch,

    /// <inheritdoc cref="StopReason.NoSuccessSinceFailure"/>
    StopForTaken,

    /// <inheritdoc cref="StopReason.Outage"/>
    StopForOutage,

    /// <summary>No server remains.</summary>
    Finish,
}

/// <summary>The result of <see cref="BatchRule.Decide"/>.</summary>
/// <param name="Servers">Those that may go, in their order, or those that are the reason to wait or to stop.</param>
/// <param name="Room">How many live servers the next batch may have.</param>
internal sealed record BatchDecision(NextAction Action, List<ServerProgress> Servers, int Room = 0)
{
    /// <summary>The rollout waits only because it would otherwise take the last server that serves.</summary>
    public bool SparesLastServer { get; init; }
}
