using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Endurance;

namespace Serf.Blackbox.Network;

/// <summary>Reads the logs of the agents as they grow, and records when the machine was too busy to let it.</summary>
public sealed class NetworkMonitor : IDisposable
{
    private const double Interval = 0.05;

    private readonly ConcurrentQueue<(double Start, double End)> _pauses = [];
    private readonly Thread _thread;
    private volatile bool _isOver;

    public NetworkMonitor(NetworkAgent[] agents)
    {
        _thread = new Thread(() => Read(agents)) { IsBackground = true };
        _thread.Start();
    }

    /// <summary>The longest time in this period for which a thread that was ready did not run.</summary>
    public double LongestPause(double start, double end) => _pauses
        .Where(pause => pause.End >= start && pause.Start <= end)
        .Select(pause => pause.End - pause.Start)
        .DefaultIfEmpty()
        .Max();

    public void Dispose()
    {
        _isOver = true;
        _thread.Join();
    }

    private void Read(NetworkAgent[] agents)
    {
        while (!_isOver)
        {
            double due = EnduranceClock.Now + Interval;

            // A file does not say when it grows.
            Thread.Sleep(TimeSpan.FromSeconds(Interval));
            Array.ForEach(agents, agent => agent.ReadLog());
            double now = EnduranceClock.Now;
            if (now > due + Interval)
            {
                _pauses.Enqueue((due, now));
            }
        }
    }
}
