using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading;
using Serf.Compare.Posix;

namespace Serf.Compare.Senders;

/// <summary>
/// The CPU time of servers. During a burst, an agent puts off packing its store and removing payloads. That work must
/// count for the burst, and not for the next measurement.
/// </summary>
internal sealed class ServerTime(IReadOnlyList<ChildProcess> servers)
{
    // Together longer than an agent waits before it removes a payload.
    private const int CalmCountMin = 8;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan _calmTime = _interval / 20;
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(1);

    private double _countedMicroseconds;

    private double Microseconds => servers.Sum(server => server.ProcessorTime.TotalMicroseconds);

    /// <summary>Waits until the servers are calm.</summary>
    /// <returns>The microseconds that they have used since the last call.</returns>
    public double TakeWhenCalm()
    {
        long start = Stopwatch.GetTimestamp();
        for (int calmCount = 0; calmCount < CalmCountMin;)
        {
            if (Stopwatch.GetElapsedTime(start) > _limit)
            {
                throw new TimeoutException("The servers are still busy a minute after the last job.");
            }

            double before = Microseconds;
            Thread.Sleep(_interval);
            calmCount = Microseconds - before < _calmTime.TotalMicroseconds ? calmCount + 1 : 0;
        }

        double used = Microseconds - _countedMicroseconds;
        _countedMicroseconds += used;
        return used;
    }
}
