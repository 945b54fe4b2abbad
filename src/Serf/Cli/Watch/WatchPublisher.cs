using System;

namespace Serf.Cli.Watch;

/// <summary>
/// Delivers each new list to a consumer once, and retries if the consumer fails. Only the newest list is
/// kept.
/// </summary>
/// <param name="give">Delivers the list and returns whether that succeeded. May be slow.</param>
/// <param name="clock">Returns the time in milliseconds.</param>
internal sealed class WatchPublisher(Func<string, bool> give, Func<long> clock)
{
    private const long DelayMin = 1000;
    private const long DelayMax = 60_000;

    private string? _list;
    private long _pause = DelayMin;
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
            _pause = DelayMin;
            _dueAt = long.MaxValue;
        }
        else
        {
            _dueAt = clock() + _pause;
            _pause = Math.Min(2 * _pause, DelayMax);
        }
    }
}
