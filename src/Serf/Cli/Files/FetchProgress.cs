using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Cluster.Results;
using Serf.Primitives.Text;

namespace Serf.Cli.Files;

/// <summary>Describes how far the nodes are with the files of an event.</summary>
/// <param name="size">The bytes of the files; 0 if they are not known.</param>
internal sealed class FetchProgress(long size)
{
    // When the slowest node was first seen, and its thousandths then.
    private (long At, int Fetched)? _first;

    /// <returns><c>; 3 fetching, 120 MB of 288 MB, 4s left</c>, or nothing if no node is.</returns>
    public string Describe(IEnumerable<EventReport> reports)
    {
        List<int> parts = reports.Where(static report => report.Fetched is not null)
            .Select(static report => report.Fetched!.Value).ToList();
        if (parts.Count == 0)
        {
            return "";
        }

        long sum = 0;
        parts.ForEach(part => sum += part);
        parts.Sort();
        long now = Environment.TickCount64;
        (long at, int before) = _first ??= (now, parts[0]);
        string amount = size == 0
            ? $"{sum / parts.Count / 10}%"
            : $"{FileManifest.SizeText(size * sum / 1000)} of {FileManifest.SizeText(size * parts.Count)}";
        long seconds = parts[0] <= before ? 0 : ((now - at) * (1000 - parts[0]) / (parts[0] - before) / 1000) + 1;
        return $"; {parts.Count} fetching, {amount}"
            + (seconds == 0 ? "" : $", {GoDuration.ToText(TimeSpan.FromSeconds(seconds))} left");
    }
}
