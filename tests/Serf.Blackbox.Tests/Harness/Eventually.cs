using System;
using System.Diagnostics;
using System.Threading;
using Xunit.Sdk;

namespace Serf.Blackbox.Harness;

/// <summary>Waits for other processes by looking again and again, up to a limit.</summary>
public static class Eventually
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    // One turn counts at most this much, because the other process also pauses when the machine does.
    private static readonly TimeSpan _longestTurn = TimeSpan.FromSeconds(1);

    /// <summary>The usual limit. It only ends a test that hangs, so it allows for a machine under heavy load.</summary>
    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(60);

    /// <param name="what">The expected state, for the error.</param>
    /// <param name="limit">The longest wait.</param>
    /// <param name="condition">Is checked repeatedly.</param>
    /// <param name="describe">More text for the error.</param>
    /// <param name="pause">The time between two checks, for expensive ones.</param>
    /// <returns>The time until the condition held.</returns>
    public static TimeSpan True(
        string what,
        TimeSpan limit,
        Func<bool> condition,
        Func<string>? describe = null,
        TimeSpan? pause = null)
    {
        Stopwatch watch = Stopwatch.StartNew();
        TimeSpan begun = TimeSpan.Zero;
        TimeSpan counted = TimeSpan.Zero;
        while (!condition())
        {
            TimeSpan now = watch.Elapsed;
            counted += now - begun < _longestTurn ? now - begun : _longestTurn;
            begun = now;
            if (counted > limit)
            {
                throw new XunitException(
                    $"Not within {limit.TotalSeconds:0.#} seconds: {what}\n{describe?.Invoke() ?? string.Empty}");
            }

            // Other processes do not say when a condition becomes true.
            Thread.Sleep(pause ?? _pause);
        }

        return watch.Elapsed;
    }

    /// <summary>Repeats an attempt that failed only because the machine was too slow for its deadline.</summary>
    /// <param name="isLate">Whether the failed attempt missed its deadline.</param>
    /// <param name="attempt">The whole attempt with its assertions.</param>
    public static void InTime(Func<bool> isLate, Action attempt)
    {
        const int AttemptCount = 4;
        for (int number = 1; ; number++)
        {
            try
            {
                attempt();
                return;
            }
            catch (Exception) when (number < AttemptCount && isLate())
            {
                // The loop tries again.
            }
        }
    }

    /// <summary>Repeats a failed attempt that took longer than the limit.</summary>
    /// <param name="limit">The deadline on the stopwatch.</param>
    /// <param name="attempt">Starts the stopwatch when the deadline begins to run, and may stop it.</param>
    public static void InTime(TimeSpan limit, Action<Stopwatch> attempt)
    {
        Stopwatch watch = new();
        InTime(() => watch.Elapsed > limit, () =>
        {
            watch.Reset();
            attempt(watch);
        });
    }

    /// <summary>
    /// Waits until the value has not changed for <paramref name="quiet"/>, has reached <paramref name="enough"/>, or
    /// the limit has passed.
    /// </summary>
    public static int Settled(TimeSpan quiet, TimeSpan limit, int enough, Func<int> value)
    {
        // Only the pauses count, because the value cannot change while the machine is paused.
        TimeSpan pause = TimeSpan.FromMilliseconds(50);
        TimeSpan unchanged = TimeSpan.Zero;
        int last = value();
        for (TimeSpan all = TimeSpan.Zero; last < enough && all < limit && unchanged < quiet; all += pause)
        {
            Thread.Sleep(pause);
            int next = value();
            unchanged = next == last ? unchanged + pause : TimeSpan.Zero;
            last = next;
        }

        return last;
    }
}
