using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Links;
using Serf.Compare.Posix;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>The ways to send, the same for agents and for brokers. Each fails unless everything arrives once.</summary>
internal static class Loads
{
    public const int SteadyCount = 300;

    /// <summary>The most messages that a worker with prefetch holds without having answered them.</summary>
    public const int PrefetchCount = 32;

    private const int SteadyPerSecond = 100;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(1);

    /// <summary>The time for what follows the last arrival: acknowledgements, repetitions, and second arrivals.</summary>
    private static readonly TimeSpan _aftermath = TimeSpan.FromSeconds(0.8);

    /// <summary>What follows the name among the filters of such a worker.</summary>
    public static string PrefetchOption => $",prefetch:{PrefetchCount}";

    /// <summary>Loads the pages of the programs, and lets the members get to know each other.</summary>
    public static void WarmUp(CountedLoad load)
    {
        load.Begin(100);
        load.SendEvenly(perSecond: 500, _limit);
        load.RequireOnce();
    }

    public static void One(CountedLoad load) => Evenly(load, 1);

    public static void Steady(CountedLoad load) => Evenly(load, SteadyCount);

    /// <summary>Warms up, and measures a burst of at least two seconds.</summary>
    /// <param name="trialCount">The size of the first burst, whose rate gives the size of the next.</param>
    /// <param name="servers">The processes whose CPU time is wanted.</param>
    public static Burst Sustained(CountedLoad load, int trialCount, IReadOnlyList<ChildProcess> servers)
    {
        WarmUp(load);
        Finish(load);
        return Burst.LongEnough(trialCount, count => AllAtOnce(load, count, servers));
    }

    /// <param name="servers">The processes whose CPU time is wanted. It includes the aftermath.</param>
    public static Burst AllAtOnce(CountedLoad load, int count, IReadOnlyList<ChildProcess> servers)
    {
        load.Begin(count);
        TimeSpan[] before = [.. servers.Select(server => server.ProcessorTime)];
        TimeSpan taken = load.SendAll(_limit);
        load.RequireOnce();
        LimitedNetwork.Await("the sender knows that all jobs are done", () => load.CountOpenJobs() == 0);
        Finish(load);
        return new Burst(
            count, taken, [.. servers.Zip(before, (server, spent) => (server.ProcessorTime - spent).TotalMicroseconds / count)]);
    }

    /// <summary>Milliseconds from sending to the arrival, over all messages and receivers.</summary>
    public static double MedianDelayOf(Tally tally)
    {
        Samples delays = new();
        for (int node = 0; node < tally.NodeCount; node++)
        {
            for (int number = 0; number < tally.EventCount; number++)
            {
                delays.Add(tally.LatencyOf(node, number).TotalMilliseconds);
            }
        }

        return delays.Median;
    }

    public static void Finish(CountedLoad load)
    {
        load.Linger(_aftermath);
        load.RequireOnce();
    }

    private static void Evenly(CountedLoad load, int count)
    {
        load.Begin(count);
        load.SendEvenly(SteadyPerSecond, _limit);
        Finish(load);
    }
}
