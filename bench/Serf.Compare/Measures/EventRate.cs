using System;
using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>
/// The highest rate at which each of five nodes gets every event exactly once. The search doubles the rate until an
/// event is lost, and then halves the interval. An event that the agent refuses is sent again, so only accepted events
/// count. Each attempt has a new cluster, because HashiCorp Serf would still be sending the events of a failed one.
/// </summary>
internal sealed class EventRate(bool isProduction = false) : Measure
{
    private const int NodeCount = 5;
    private const double FirstRateOfOriginal = 50;
    private const double FirstRateOfNative = 51_200;
    private const double Seconds = 4;
    private const double SecondsMin = 2;

    /// <summary>An attempt with more events is shortened, but not below <see cref="SecondsMin"/>.</summary>
    private const int LargeCount = 200_000;

    /// <summary>The search ends when the rate is known to a tenth.</summary>
    private const double Precision = 1.1;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <summary>The rate is lowered if an event arrives later than this after the last one was accepted.</summary>
    private static readonly TimeSpan _latencyMax = TimeSpan.FromSeconds(1);

    private readonly Figure _rate = Figure.AtLeast(
        $"events delivered to all of 5 nodes{(isProduction ? ProductionSetup.Words : "")}, none lost", "1/s", 100);

    private readonly Dictionary<Binary, double> _found = [];

    public override string Name => isProduction ? "production-rate" : "rate";

    public override IReadOnlyList<Figure> Figures => [_rate];

    public override void Run(Binary binary, Round round)
    {
        if (!isProduction || binary.IsNative)
        {
            Search(binary, round);
        }
    }

    private void Search(Binary binary, Round round)
    {
        double good = 0;
        double bad = double.PositiveInfinity;

        // Later rounds begin near the result of the first one.
        double rate = _found.GetValueOrDefault(binary) is > 0 and double found ? found / 1.5
            : binary.IsNative ? FirstRateOfNative : FirstRateOfOriginal;
        string refusal = "";
        while (bad > good * Precision && rate >= 1)
        {
            using ProductionSetup? setup = isProduction ? new() : null;
            using AgentCluster cluster = setup?.Init(binary, NodeCount) ?? AgentCluster.Of(binary, NodeCount);

            // A member gets the full rate only when it has answered a ping.
            using EventLoad load = EventLoad.ToOthers(cluster.Settled(NodeCount).Nodes);
            double reached = Try(load, rate);
            if (reached > 0)
            {
                good = Math.Max(good, reached);
                refusal = load.Refusal.Length > 0 ? $"{load.RefusalCount} refusals at the end: {load.Refusal}" : refusal;

                // The agent accepts less than the offered rate, so a higher rate changes nothing.
                bad = reached < rate / Precision ? good : bad;
            }
            else
            {
                bad = rate;
            }

            rate = double.IsPositiveInfinity(bad) ? rate * 2 : good == 0 ? rate / 2 : Math.Sqrt(good * bad);
        }

        _found[binary] = good;
        round.Add(_rate, good);
        if (refusal.Length > 0)
        {
            round.Remark(refusal);
        }
    }

    /// <returns>The rate of accepted and delivered events; 0 if an event was lost or came twice.</returns>
    private static double Try(EventLoad load, double rate)
    {
        int count = (int)Math.Clamp(LargeCount, rate * SecondsMin, rate * Seconds);
        load.Begin(count);
        (TimeSpan taken, int accepted) = load.Offer(rate, TimeSpan.FromSeconds(3 * Seconds));
        bool isWhole = load.Await(count * load.Tally.NodeCount, _timeout) && accepted == count;

        TimeSpan delivered = load.SinceBegin(load.Tally.LastArrivalAt) - _latencyMax;
        int missing = (count * load.Tally.NodeCount) - load.Tally.ArrivedCount;
        Console.Error.WriteLine(
            $"  {Table.Format(rate)}/s: {accepted} of {count} accepted in {Table.Format(taken.TotalSeconds)} s, "
            + $"{missing} arrivals missing, {load.Tally.RepeatedCount} again, {load.RefusalCount} refusals");

        // Repeated events would arrive late.
        load.Linger(TimeSpan.FromSeconds(0.5));
        return isWhole && load.Tally.RepeatedCount == 0
            ? count / Math.Max(taken.TotalSeconds, delivered.TotalSeconds)
            : 0;
    }
}
