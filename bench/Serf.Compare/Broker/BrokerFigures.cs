using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>The goals of the comparison with a broker, in the order of the table. The figures behind them follow.</summary>
internal static class BrokerFigures
{
    public static readonly Figure EventRate = AtLeast(1, "events a second, 5 nodes / JetStream's", 1.5);
    public static readonly Figure JobCost = AtMost(2, "CPU time of a job, 5 nodes / release 1.20's", 0.65);
    public static readonly Figure JobRate = AtLeast(3, "jobs a second, 30 nodes / release 1.20's", 1);
    public static readonly Figure Growth = AtMost(4, "more memory after 100,000 events without a handler", 5, "MiB");
    public static readonly Figure EventCost = AtMost(5, "CPU time of an event without a handler / release 1.20's", 1.1);
    public static readonly Figure Wait = AtMost(6, "`event -wait` / the time with `-coalesce=false`", 2);
    public static readonly Figure BusyWait = AtMost(7, "the same, amid events of another name", 2);
    public static readonly Figure EventPackets = AtMost(8, "packets for a single event and receiver, 30 nodes", 3);
    public static readonly Figure EventBytes = AtMost(9, "bytes for a steady event and receiver, 30 nodes", 300);
    public static readonly Figure JobPackets = AtMost(10, "packets for a single job, 30 nodes", 120);
    public static readonly Figure JobBytes = AtMost(11, "bytes for a steady job, 30 nodes", 10_000);
    public static readonly Figure Distance = AtLeast(12, "jobs a second of nine workers 120 ms away / one worker's", 5);
    public static readonly Figure Shell = AtLeast(13, "events a second from a shell / a loop over `serf event`", 30);

    /// <summary>A ratio without a goal. The rates behind it show a regression.</summary>
    public static Figure Ratio(string name) => new(name, "") { Rank = 14, IsContext = true };

    /// <summary>A figure from which a ratio is made.</summary>
    public static Figure Detail(string name, string unit) => new(name, unit) { Rank = 15 };

    public static Figure OfJetStream(Figure ours) => Detail($"JetStream: {ours.Name}", ours.Unit) with { IsContext = true };

    public static Figure OfRedis(Figure ours) => Detail($"Valkey/Redis: {ours.Name}", ours.Unit) with { IsContext = true };

    private static Figure AtMost(int rank, string name, double limit, string unit = "") =>
        new(name, unit, new Goal(GoalKind.AtMost, limit)) { Rank = rank };

    private static Figure AtLeast(int rank, string name, double limit) =>
        new(name, "", new Goal(GoalKind.AtLeast, limit)) { Rank = rank };
}
