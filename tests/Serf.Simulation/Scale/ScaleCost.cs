using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;

namespace Serf.Simulation.Scale;

/// <summary>The packets and bytes that each node of a cluster sends.</summary>
/// <param name="Join">A second while the nodes join; null for a cluster that began converged.</param>
/// <param name="Rest">A second while nothing happens.</param>
/// <param name="Broadcast">One message, until no node gossips it any more.</param>
internal sealed record ScaleCost(
    int NodeCount, (double Packets, double Bytes)? Join, (double Packets, double Bytes) Rest,
    (double Packets, double Bytes) Broadcast)
{
    public static ScaleCost Of(ScaleResult result)
    {
        (double Packets, double Bytes) rest = Sum(result, "rest", out double restSeconds);
        (double Packets, double Bytes) join = Sum(result, "join", out double joinSeconds);
        (double Packets, double Bytes) told = Sum(result, "broadcast", out _);
        (double Packets, double Bytes) repeated = Sum(result, "drain", out _);
        return new ScaleCost(
            result.Options.NodeCount,
            result.Joins is null ? null : (join.Packets / joinSeconds, join.Bytes / joinSeconds),
            (rest.Packets / restSeconds, rest.Bytes / restSeconds),
            (told.Packets + repeated.Packets, told.Bytes + repeated.Bytes));
    }

    public override string ToString()
    {
        string join = Join is { } known ? Text(known) + " a second while they join, " : "";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"each of {NodeCount} nodes: {join}{Text(Rest)} a second at rest, {Text(Broadcast)} for a broadcast");
    }

    private static string Text((double Packets, double Bytes) cost) => string.Create(
        CultureInfo.InvariantCulture, $"{cost.Packets:F1} packets with {cost.Bytes:F0} bytes");

    private static (double Packets, double Bytes) Sum(ScaleResult result, string phase, out double seconds)
    {
        List<ScaleTraffic> parts = result.Traffic.FindAll(part => part.Phase == phase);
        seconds = Math.Max(0.001, parts.Sum(part => part.Seconds));
        return (parts.Sum(part => part.PacketsPerNode), parts.Sum(part => part.BytesPerNode));
    }
}
