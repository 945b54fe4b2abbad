using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>The goals of the comparison with a broker, in the order of the table. The figures behind them follow.</summary>
internal static class BrokerFigures
{
    public static readonly Figure Wait = AtMost(1, "`event -wait` / the time with `-coalesce=false`", 2);
    public static readonly Figure BusyWait = AtMost(2, "the same, amid events of another name", 2);
    public static readonly Figure EventPackets = AtMost(3, "packets for a single event and receiver, 30 nodes", 3);
    public static readonly Figure EventBytes = AtMost(4, "bytes for a steady event and receiver, 30 nodes", 300);
    public static readonly Figure Delay = AtMost(5, "median delay of steady events, 30 nodes / JetStream's", 1.5);
    public static readonly Figure EventRate = AtLeast(6, "events a second, 5 nodes / JetStream's", 2);
    public static readonly Figure JobPackets = AtMost(7, "packets for a single job, 30 nodes", 120);
    public static readonly Figure JobBytes = AtMost(8, "bytes for a steady job, 30 nodes", 10_000);
    public static readonly Figure JobRate = AtLeast(9, "jobs a second, 5 nodes / JetStream's", 0.7);
    public static readonly Figure Distance = AtLeast(10, "jobs a second of nine workers 120 ms away / one worker's", 5);
    public static readonly Figure Shell = AtLeast(11, "events a second from a shell / a loop over `serf event`", 30);
    public static readonly Figure LargeJobRate = new("jobs, 30 nodes", "1/s") { Rank = 12 };

    /// <summary>A figure from which a ratio is made.</summary>
    public static Figure Detail(string name, string unit) => new(name, unit) { Rank = 13 };

    public static Figure OfJetStream(Figure ours) => Detail($"JetStream: {ours.Name}", ours.Unit) with { IsContext = true };

    private static Figure AtMost(int rank, string name, double limit) =>
        new(name, "", new Goal(GoalKind.AtMost, limit)) { Rank = rank };

    private static Figure AtLeast(int rank, string name, double limit) =>
        new(name, "", new Goal(GoalKind.AtLeast, limit)) { Rank = rank };
}
