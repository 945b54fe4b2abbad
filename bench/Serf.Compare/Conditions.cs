using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using Serf.Compare.Agents;

namespace Serf.Compare;

/// <summary>Describes the machine and the programs, which a reader of the figures needs to know.</summary>
internal static class Conditions
{
    public static string Load => File.ReadAllText("/proc/loadavg").Split(' ')[0];

    public static string Machine(string loadBefore)
    {
        string model = File.ReadLines("/proc/cpuinfo")
            .FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal), "model name: unknown processor")
            .Split(':')[1].Trim();
        string kernel = File.ReadAllText("/proc/sys/kernel/osrelease").Trim();
        long memory = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 30;
        return $"{DateTime.UtcNow:yyyy-MM-dd}, {model}, {Environment.ProcessorCount} cores, {memory} GiB, Linux {kernel}; "
            + $"load average {loadBefore} before and {Load} at the end.";
    }

    public static string Describe(Binary first, Binary? second, int rounds, string loadBefore)
    {
        IEnumerable<string> lines =
        [
            Machine(loadBefore),
            $"{first.Label}: {first.Version}.{(second is null ? "" : $" {second.Label}: {second.Version}.")}",
            $"Rounds: {rounds}, the programs in turn. Median over the rounds, in brackets the least and the most."
                + (second is null ? "" : $" Ratio: {first.Label} to {second.Label}."),
            "In `broker-*`, `production-*` and `library-handler`, agents run as `serf init` sets them up; elsewhere with default options "
                + "(profile lan) and `-log-level=err`. They are on loopback "
                + (IsIsolated ? "of a network namespace of their own." : "of the machine.")
                + " In `library` and `broker-shell`, `gossip_rate` and `gossip_peer_rate` are lifted."
                + (MemoryCopies.ArePossible ? " The programs are copied into memory first." : ""),
        ];
        return string.Create(CultureInfo.InvariantCulture, $"{string.Join('\n', lines)}\n");
    }

    /// <summary>Whether this program runs in a network namespace of its own, in which it may drop packets.</summary>
    public static bool IsIsolated => Environment.GetEnvironmentVariable("SERF_COMPARE_ISOLATED") == "1";
}
