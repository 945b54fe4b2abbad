using System;
using System.Diagnostics;
using Serf.Compare.Posix;

namespace Serf.Compare.Rpc;

/// <summary>Numbered messages that are sent to one place and counted at many, in one thread that polls.</summary>
internal abstract unsafe class CountedLoad(int nodeCount) : IDisposable
{
    /// <summary>An agent may deliver for minutes the events that it accepted in seconds.</summary>
    private static readonly TimeSpan _arrivalLimit = TimeSpan.FromSeconds(20);

    private long _begunAt;

    /// <summary>Counts the messages since the last <see cref="Begin"/>.</summary>
    public Tally Tally { get; private set; } = new(nodeCount, 0);

    /// <summary>The mark in the payloads of this count.</summary>
    public uint Mark { get; private set; } = (uint)Environment.ProcessId << 8;

    /// <summary>Whether every message that was sent has been acknowledged.</summary>
    public abstract bool IsConfirmed { get; }

    /// <summary>Whether all messages are acknowledged, and have arrived everywhere.</summary>
    public bool IsComplete => Tally.ArrivedCount == Tally.EventCount * Tally.NodeCount && IsConfirmed;

    /// <summary>Asks the sender how many jobs are not known to be done, and so might start again.</summary>
    public virtual int CountOpenJobs() => 0;

    /// <summary>Begins a new count. Later arrivals of earlier messages do not count.</summary>
    public virtual void Begin(int eventCount)
    {
        Mark++;
        Tally = new Tally(Tally.NodeCount, eventCount);
        _begunAt = Stopwatch.GetTimestamp();
    }

    public TimeSpan SinceBegin(long at) => Stopwatch.GetElapsedTime(_begunAt, Math.Max(_begunAt, at));

    public abstract void Send(int number);

    /// <summary>Sends all messages as fast as they are accepted.</summary>
    /// <returns>The time until the load is complete, or the limit has passed.</returns>
    public TimeSpan SendAll(TimeSpan limit)
    {
        long start = Stopwatch.GetTimestamp();
        for (int next = 0; !IsComplete && Stopwatch.GetElapsedTime(start) < limit;)
        {
            Refill(ref next);

            // Once a millisecond. Otherwise this program would wake up for each message.
            _ = Libc.Poll(null, 0, 1);
            Wait(0);
        }

        return Stopwatch.GetElapsedTime(start);
    }

    /// <summary>
    /// Sends all messages at an even rate, and notes each arrival at once. Returns when the load is complete, or the
    /// limit has passed.
    /// </summary>
    public void SendEvenly(double perSecond, TimeSpan limit)
    {
        long start = Stopwatch.GetTimestamp();
        for (int number = 0; number < Tally.EventCount; number++)
        {
            TimeSpan early = TimeSpan.FromSeconds(number / perSecond) - Stopwatch.GetElapsedTime(start);
            Linger(early > TimeSpan.Zero ? early : TimeSpan.Zero);
            Send(number);
        }

        for (int next = Tally.EventCount; !IsComplete && Stopwatch.GetElapsedTime(start) < limit; Wait(5))
        {
            Refill(ref next);
        }
    }

    /// <exception cref="InvalidOperationException">A message is missing or unacknowledged, or came twice.</exception>
    /// <remarks>Earlier counts must have been complete, so that their late arrivals are repetitions.</remarks>
    public void RequireOnce()
    {
        if (!IsComplete || Tally.RepeatedCount + Tally.StrayCount > 0)
        {
            throw new InvalidOperationException(
                $"{GetType().Name}: {Tally.ArrivedCount} of {Tally.EventCount * Tally.NodeCount} arrivals came, "
                + $"and {Tally.RepeatedCount + Tally.StrayCount} again."
                + (IsConfirmed ? "" : " Acknowledgements are missing."));
        }
    }

    /// <summary>Reads until a number of arrivals is reached.</summary>
    /// <param name="arrivals">The number of pairs of a node and an event.</param>
    /// <param name="quiet">The longest time without a new arrival.</param>
    public bool Await(int arrivals, TimeSpan quiet)
    {
        long start = Stopwatch.GetTimestamp();
        long last = start;
        while (Tally.ArrivedCount < arrivals && Stopwatch.GetElapsedTime(last) < quiet
            && Stopwatch.GetElapsedTime(start) < _arrivalLimit)
        {
            int before = Tally.ArrivedCount;
            Wait(50);
            last = Tally.ArrivedCount > before ? Stopwatch.GetTimestamp() : last;
        }

        return Tally.ArrivedCount >= arrivals;
    }

    /// <summary>Reads for this long, and at least everything that is there.</summary>
    public void Linger(TimeSpan time)
    {
        long start = Stopwatch.GetTimestamp();
        TimeSpan rest = time;
        do
        {
            Wait((int)Math.Ceiling(rest.TotalMilliseconds));
            rest = time - Stopwatch.GetElapsedTime(start);
        }
        while (rest > TimeSpan.Zero);
    }

    public abstract void Dispose();

    /// <summary>Sends refused messages again, and new ones while the window has room.</summary>
    /// <param name="next">The number of the first message that has not been sent.</param>
    protected abstract void Refill(ref int next);

    /// <summary>Waits until a socket is ready, and serves all that are.</summary>
    protected abstract void Wait(int milliseconds);
}
