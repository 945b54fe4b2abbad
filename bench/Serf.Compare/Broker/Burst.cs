using System;

namespace Serf.Compare.Broker;

/// <summary>The result of messages that were sent as fast as they were accepted.</summary>
/// <param name="Taken">The time until the last one was acknowledged and had arrived everywhere.</param>
/// <param name="Costs">The microseconds of CPU time that each server took for a message.</param>
internal sealed record Burst(int Count, TimeSpan Taken, double[] Costs)
{
    // In a shorter burst, its start and a single pause decide the rate.
    private const double SecondsMin = 2;
    private const double SecondsPlanned = 3;

    public double PerSecond => Count / Taken.TotalSeconds;

    /// <summary>Repeats a burst with more messages, as its rate suggests, until it lasts at least two seconds.</summary>
    /// <param name="send">Sends that many messages.</param>
    public static Burst LongEnough(int trialCount, Func<int, Burst> send)
    {
        Burst burst = send(trialCount);
        while (burst.Taken.TotalSeconds < SecondsMin)
        {
            burst = send((int)Math.Ceiling(burst.PerSecond * SecondsPlanned));
        }

        return burst;
    }
}
