using System;
using Serf.Primitives;

namespace Serf.Cli.Watch;

/// <summary>
/// Delivers each new list to a consumer once, and retries if the consumer fails. Only the newest list is
/// kept.
/// </summary>
/// <param name="give">Delivers the list and returns whether that succeeded. May be slow.</param>
/// <param name="clock">Returns the time in milliseconds.</param>
internal sealed class WatchPublisher(Func<string, bool> give, Func<long> clock)
{
    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    private string? _list;
    private int _failureCount;
    private long _dueAt = long.MaxValue;

    /// <summary>Sets the current list.</summary>
    public void Offer(string list)
    {
        if (list != _list)
        {
            _list = list;
            _dueAt = long.MinValue;
        }
    }

    /// <summary>Delivers the list if it is new or a retry is due.</summary>
    public void Advance()
    {
        if (_list is null || clock() < _dueAt)
        {
            return;
        }

        if (give(_list))
        {
            _failureCount = 0;
            _dueAt = long.MaxValue;
        }
        else
        {
            _dueAt = clock() + _backoff.MillisecondsAfter(_failureCount++);
        }
    }
}
