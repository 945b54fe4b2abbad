using System;
using Serf.Primitives;

namespace Serf.Cluster.Reconnect;

/// <summary>
/// How often a node looks for nodes that are gone (<c>docs/protocol/absence.md#finding-lost-members</c>).
/// </summary>
internal static class ReconnectSchedule
{
    /// <summary>
    /// The cluster looks for a node that is gone at least once in this many reconnect intervals.
    /// </summary>
    public const double DelayRoundsMax = 10;

    /// <summary>
    /// Each time a node has been gone for this many more reconnect intervals, the pause in the search for it
    /// grows by one interval.
    /// </summary>
    public const double DelayGrowth = 32;

    /// <summary>Reconnect intervals after which the configured join addresses are retried.</summary>
    public const int SeedRounds = 10;

    /// <summary>Jitter of an interval: 25 % either way, so that nodes do not act at the same time.</summary>
    public const double RoundJitter = 0.25;

    // Shorter intervals would only keep the node busy.
    private static readonly TimeSpan _intervalMin = TimeSpan.FromMilliseconds(100);

    /// <summary>Time from one round to the next.</summary>
    public static TimeSpan RoundOf(SerfOptions options) => AtLeast(_intervalMin, options.ReconnectInterval);

    /// <summary>The time of the next round for a search that runs now.</summary>
    public static Instant NextRound(NodeContext node, Instant now) =>
        now + Jittered(node, RoundOf(node.Options));

    /// <summary>Time between two series of pings to failed members.</summary>
    public static TimeSpan PingIntervalOf(NodeContext node) =>
        AtLeast(_intervalMin, node.Swim.Options.ProbeInterval);

    /// <summary>Makes a pause up to a quarter shorter or longer, so that nodes do not synchronise.</summary>
    public static TimeSpan Jittered(NodeContext node, TimeSpan delay) =>
        (delay * (1 - RoundJitter))
            + node.Random.NextDelay(delay * (2 * RoundJitter));

    public static TimeSpan AtLeast(TimeSpan least, TimeSpan time) => time > least ? time : least;
}
