using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>
/// The goals beside a broker and the earlier release, in the order of the table. The figures behind them follow.
/// </summary>
internal static class BrokerFigures
{
    private const string Release = $"release {EarlierRelease.Version}'s";

    // The goal is to lose nothing. Two runs of one program differ by up to a tenth.
    private const double NoLoss = 1.1;

    public static readonly Figure HandledCost =
        AtMost(1, $"CPU time of an event through four handlers with `prefetch:32` / {Release}", NoLoss);

    public static readonly Figure JobRate = AtLeast(2, "jobs a second with `prefetch:32`, 3 nodes / JetStream's", 1.2);
    public static readonly Figure JobCost = AtMost(3, $"CPU time of a job, 5 nodes / {Release}", NoLoss);
    public static readonly Figure BacklogPeak = AtMost(4, "peak resident memory beside 150,000 jobs", 64, "MiB");
    public static readonly Figure RestartPeak = AtMost(5, "the same, after a restart", 64, "MiB");
    public static readonly Figure IdleMemory = AtMost(6, $"resident memory of an idle agent / {Release}", NoLoss);
    public static readonly Figure ScriptCost = AtMost(7, $"CPU time of a script's run / {Release}", NoLoss);
    public static readonly Figure EventCost = AtMost(8, $"CPU time of an event to subscribers / {Release}", NoLoss);
    public static readonly Figure Delay = AtMost(9, $"delay of a lone event / {Release}", NoLoss);
    public static readonly Figure JobCostOnThirty = AtMost(10, $"CPU time of a job, 30 nodes / {Release}", NoLoss);
    public static readonly Figure EventRate = AtLeast(11, "events a second, 5 nodes / JetStream's", 1.5);
    public static readonly Figure Growth = AtMost(12, "more memory after 100,000 events without a handler", 5, "MiB");
    public static readonly Figure Wait = AtMost(13, "`event -wait` / the time with `-coalesce=false`", 2);
    public static readonly Figure BusyWait = AtMost(14, "the same, amid events of another name", 2);
    public static readonly Figure EventPackets = AtMost(15, "packets for a single event and receiver, 30 nodes", 3);
    public static readonly Figure EventBytes = AtMost(16, "bytes for a steady event and receiver, 30 nodes", 300);
    public static readonly Figure JobPackets = AtMost(17, "packets for a single job, 30 nodes", 120);
    public static readonly Figure JobBytes = AtMost(18, "bytes for a steady job, 30 nodes", 10_000);
    public static readonly Figure Distance = AtLeast(19, "jobs a second of nine workers 120 ms away / one worker's", 5);
    public static readonly Figure Shell = AtLeast(20, "events a second from a shell / a loop over `serf event`", 30);

    /// <summary>A ratio without a goal. The rates behind it show a regression.</summary>
    public static Figure Ratio(string name) => new(name, "") { Rank = 21, IsContext = true };

    /// <summary>A figure from which a ratio is made.</summary>
    public static Figure Detail(string name, string unit) => new(name, unit) { Rank = 22 };

    public static Figure OfJetStream(Figure ours) => Detail($"JetStream: {ours.Name}", ours.Unit) with { IsContext = true };

    public static Figure OfRedis(Figure ours) => Detail($"Valkey/Redis: {ours.Name}", ours.Unit) with { IsContext = true };

    private static Figure AtMost(int rank, string name, double limit, string unit = "") =>
        new(name, unit, new Goal(GoalKind.AtMost, limit)) { Rank = rank };

    private static Figure AtLeast(int rank, string name, double limit) =>
        new(name, "", new Goal(GoalKind.AtLeast, limit)) { Rank = rank };
}
