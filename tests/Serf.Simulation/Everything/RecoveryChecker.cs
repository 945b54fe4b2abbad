using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Everything;

/// <summary>
/// Once the faults are over, a cluster finishes its work in four minutes. Fetches may take longer, and the time
/// begins anew with each step that one of them makes for the first time. A batch that fails its check adds its timeout.
/// </summary>
internal sealed class RecoveryChecker(SimCluster cluster) : AgentObserver
{
    public const string Recoveries = "recoveries";

    /// <summary>Each attempt of each event whose files are lost takes two minutes.</summary>
    public static readonly Excuse RecoveryWaitsForLostFiles = new(
        nameof(RecoveryWaitsForLostFiles), "docs/protocol/files.md",
        "for two minutes, nothing has arrived and no member was *busy*", Recoveries, 0.04);

    /// <summary>Files are still arriving over a thin link.</summary>
    public static readonly Excuse RecoveryWaitsForTransfer = new(
        nameof(RecoveryWaitsForTransfer), "docs/protocol/files.md", "The handler's later events wait during the fetch.",
        Recoveries, 0.005);

    /// <summary>A rollout that tolerates failures waits for the check of one server after another.</summary>
    public static readonly Excuse RecoveryWaitsForChecks = new(
        nameof(RecoveryWaitsForChecks), "docs/run.md", "at most this time has passed; then the node has failed",
        Recoveries, 0.005);

    // Twice the time after which a fetch gives up, and a node forgets the lease of a dead worker.
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(4);

    private readonly HashSet<(Machine, string Handler, ByteString Name, ulong Time, int Attempt)> _failedFetches = [];
    private readonly HashSet<(Machine, EventId Batch)> _failedChecks = [];
    private TimeSpan _checkTime;

    /// <param name="remaining">Returns null, or what has not happened yet.</param>
    /// <exception cref="SimFailureException">It takes too long.</exception>
    public void Await(Func<string?> remaining)
    {
        ExcuseTally excuses = cluster.World.Report.Excuses;
        excuses.Count(Recoveries);
        Instant begunAt = cluster.World.Now;
        (Instant steppedAt, Excuse? excuse) = (begunAt, null);
        (int failureCount, long size) = (_failedFetches.Count, StoredSize());
        _checkTime = TimeSpan.Zero;
        while (remaining() is { } text)
        {
            if (cluster.World.Now > steppedAt + _limit)
            {
                Scenarios.Require(cluster.World.Now > steppedAt + _limit + _checkTime ? text : null);
                excuse = RecoveryWaitsForChecks;
            }

            cluster.Run(1);
            if (_failedFetches.Count > failureCount)
            {
                (steppedAt, failureCount) = (cluster.World.Now, _failedFetches.Count);
                excuse = RecoveryWaitsForLostFiles;
            }
            else if (StoredSize() > size)
            {
                (steppedAt, size) = (cluster.World.Now, StoredSize());
                excuse ??= RecoveryWaitsForTransfer;
            }
        }

        if (excuse is not null && cluster.World.Now > begunAt + _limit)
        {
            excuses.Use(excuse);
        }
    }

    // Only a check that has failed is repeated.
    public override void OnRunStarted(SimRun run)
    {
        if (run is { Invocation.IsCheck: true, Event: { Health: { } health, Keep.Step: KeepStep.Batch } }
            && run.Machine.Runs.Exists(other => other != run && other.Invocation.IsCheck && other.Event == run.Event)
            && _failedChecks.Add((run.Machine, run.Event.Id)))
        {
            _checkTime += health.Timeout;
        }
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (FileChecker.IsWithoutSource(outcome))
        {
            // A node asks for a kept event again and again, under new IDs.
            UserEvent userEvent = (UserEvent)invocation.Event;
            ulong time = userEvent.Keep?.Serial ?? userEvent.LamportTime;
            _failedFetches.Add((agent.Machine, handler, userEvent.WireName, time, invocation.Attempt));
        }
    }

    private long StoredSize() => cluster.Machines.Sum(static machine => machine.Files.Size);
}
