using System;
using System.Globalization;
using System.IO;
using System.Threading;
using Serf.Compare.Links;
using Serf.Compare.Posix;

namespace Serf.Compare.Agents;

/// <summary>
/// Reads the bytes that an agent has allocated from the metrics that it prints on SIGUSR1. Unlike a statsd server, this
/// adds no work to each event.
/// </summary>
internal static class Allocations
{
    private const string Gauge = "runtime.malloc_count': ";
    private const int IntervalMilliseconds = 10_000;

    /// <summary>Takes up to ten seconds: the agent prints only finished intervals, which follow the Unix clock.</summary>
    public static double Of(Node node)
    {
        long elapsed = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() % IntervalMilliseconds;
        Thread.Sleep(TimeSpan.FromMilliseconds(IntervalMilliseconds - elapsed + 200));
        using StreamReader output = new(File.Open(node.OutputPath, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        _ = output.BaseStream.Seek(0, SeekOrigin.End);
        node.Process.Send(Libc.SignalUser1);

        // The newest interval comes last, so the text must have stopped growing.
        string text = "";
        LimitedNetwork.Await("the agent prints its metrics", () =>
        {
            string more = output.ReadToEnd();
            text += more;
            return more.Length == 0 && text.EndsWith('\n') && text.Contains(Gauge, StringComparison.Ordinal);
        });
        int start = text.LastIndexOf(Gauge, StringComparison.Ordinal) + Gauge.Length;
        return double.Parse(text[start..text.IndexOf('\n', start)], CultureInfo.InvariantCulture);
    }
}
