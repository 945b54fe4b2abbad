using System;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using Serf.Compare.Posix;

namespace Serf.Compare.Agents;

/// <summary>
/// Finds out when the last handler of an agent has ended, without help from the agent. The kernel adds the page faults
/// of a child to its parent when the child ends. Every child has some, so the number stays constant when no handler
/// runs.
/// </summary>
internal sealed class HandlerWatch(ChildProcess process)
{
    private const int ChildFaultsField = 8;
    private const int ChildUserField = 13;
    private const int ChildSystemField = 14;
    private const int TickMilliseconds = 10;

    /// <summary>No handler takes this long, even on a busy machine.</summary>
    private static readonly TimeSpan _quiet = TimeSpan.FromSeconds(1);

    /// <summary>The page faults of all children that have ended.</summary>
    public long FaultCount => FieldOf(ChildFaultsField);

    /// <summary>The CPU time of all children that have ended, and of their children.</summary>
    public TimeSpan ProcessorTime =>
        TimeSpan.FromMilliseconds((FieldOf(ChildUserField) + FieldOf(ChildSystemField)) * TickMilliseconds);

    /// <summary>Waits until no handler has ended for a while.</summary>
    /// <returns>The time at which the last one ended.</returns>
    /// <exception cref="TimeoutException">Handlers were still ending at the limit.</exception>
    public long AwaitLast(TimeSpan limit)
    {
        long start = Stopwatch.GetTimestamp();
        long last = start;
        for (long faults = FaultCount; Stopwatch.GetElapsedTime(last) < _quiet;)
        {
            _ = Libc.SleepMicroseconds(1000);
            long now = FaultCount;
            if (now != faults)
            {
                faults = now;
                last = Stopwatch.GetTimestamp();
            }

            if (Stopwatch.GetElapsedTime(start) > limit)
            {
                throw new TimeoutException($"Handlers still run after {limit.TotalSeconds} s.");
            }
        }

        return last;
    }

    private long FieldOf(int index)
    {
        string status = File.ReadAllText($"/proc/{process.Id}/stat");
        return long.Parse(status[(status.LastIndexOf(')') + 2)..].Split(' ')[index], CultureInfo.InvariantCulture);
    }
}
