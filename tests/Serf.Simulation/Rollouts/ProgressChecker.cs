using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// A server that is out of service, down or removed does not stop a rollout that can spare it, and delays it by at most
/// 15 seconds while others serve. Only the last serving server may wait for its verdict. Times are in seconds.
/// </summary>
internal static class ProgressChecker
{
    private const double DelayMax = 15;
    private const double Step = 0.1;

    // For each server, the client reads a verdict and asks for turns and records.
    private const double QuestionTime = 1;

    /// <summary>Runs a calm world until a client without <c>-pause</c> has ended.</summary>
    /// <param name="unfinished">Returns null at its end.</param>
    public static void Await(SimCluster cluster, ServiceLog log, ByteString name, Func<string?> unfinished)
    {
        Instant begunAt = cluster.World.Now;
        List<Machine> serving = [.. cluster.Present.Where(machine => log.Serves(machine, name))];
        double delay = 0;
        cluster.RunUntil(Observe, seconds: 240, Step);
        Scenarios.Require(serving.Find(IsWaiting) is { } missed ? $"a server that does not serve keeps {name} from {missed}" : null);
        Scenarios.Require(delay > DelayMax + (serving.Count * QuestionTime)
            ? $"a server that does not serve delays {name} by {delay:F0}s"
            : null);

        bool IsWaiting(Machine machine) => ServiceLog.LastRunOf(machine, name)!.StartedAt < begunAt;

        string? Observe()
        {
            if (serving.Count > 1 && serving.Exists(IsWaiting) && serving.TrueForAll(machine => log.Serves(machine, name)))
            {
                delay += Step;
            }

            return unfinished();
        }
    }
}
