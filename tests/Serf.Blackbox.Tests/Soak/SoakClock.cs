using System;
using System.Diagnostics;
using System.Threading;

namespace Serf.Blackbox.Soak;

/// <summary>The time since the start of a soak test, and its end.</summary>
public sealed class SoakClock(TimeSpan length) : IDisposable
{
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly CancellationTokenSource _end = new();

    public TimeSpan Length => length;

    public TimeSpan Now => _watch.Elapsed;

    public bool IsOver => _end.IsCancellationRequested;

    /// <summary>Ends the soak test early, such as after a failure.</summary>
    public void End() => _end.Cancel();

    /// <returns>Whether the soak test continues; false as soon as it ends.</returns>
    public bool Pause(TimeSpan time)
    {
        TimeSpan left = length - Now;
        return left > TimeSpan.Zero && !_end.Token.WaitHandle.WaitOne(time < left ? time : left) && Now < length;
    }

    /// <summary>Pauses for a random time between the two.</summary>
    public bool Pause(Random chance, double secondsMin, double secondsMax)
    {
        return Pause(TimeSpan.FromSeconds(secondsMin + (chance.NextDouble() * (secondsMax - secondsMin))));
    }

    public void Dispose() => _end.Dispose();
}
