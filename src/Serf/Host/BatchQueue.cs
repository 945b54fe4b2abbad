using System;
using System.Collections.Generic;
using System.Threading;

namespace Serf.Host;

/// <summary>
/// Items for a thread that takes them in batches. Producers never block: items that do not fit are dropped.
/// Any thread may add items.
/// </summary>
internal sealed class BatchQueue<T>(int countMax)
{
    private readonly object _gate = new();
    private List<T> _waiting = [];
    private List<T> _taken = [];
    private long _lostCount;
    private int _flushCount;
    private bool _isPausing;
    private volatile bool _hasEnded;

    public bool HasEnded => _hasEnded;

    public void Add(T item)
    {
        lock (_gate)
        {
            if (_isPausing || _hasEnded)
            {
                return;
            }

            if (_waiting.Count >= countMax)
            {
                _lostCount++;
                return;
            }

            _waiting.Add(item);

            // The first item wakes the thread. A burst is processed sooner.
            if (_waiting.Count == 1 || _waiting.Count == countMax / 2)
            {
                Monitor.PulseAll(_gate);
            }
        }
    }

    /// <summary>Waits for an item, and then some time for more.</summary>
    /// <returns>Valid until the next call; null after the end, once nothing is left.</returns>
    public List<T>? Take(int gatherMilliseconds = 0)
    {
        lock (_gate)
        {
            _taken.Clear();
            Monitor.PulseAll(_gate);
            while (_waiting.Count == 0 && !_hasEnded)
            {
                Monitor.Wait(_gate);
            }

            Wait(gatherMilliseconds, () => _waiting.Count >= countMax / 2 || _hasEnded || _flushCount > 0);
            (_taken, _waiting) = (_waiting, _taken);
            return _taken.Count > 0 ? _taken : null;
        }
    }

    /// <summary>Waits for a limited time.</summary>
    /// <returns>Whether <see cref="Take"/> returns immediately now.</returns>
    public bool Await(int milliseconds)
    {
        lock (_gate)
        {
            _ = _waiting.Count > 0 || _hasEnded || Monitor.Wait(_gate, milliseconds);
            return _waiting.Count > 0 || _hasEnded;
        }
    }

    /// <summary>Returns how many items were dropped since the last call, once there is room again.</summary>
    public long TakeLostCount()
    {
        lock (_gate)
        {
            long count = _waiting.Count < countMax ? _lostCount : 0;
            _lostCount -= count;
            return count;
        }
    }

    /// <summary>Waits until the thread has handled all items, or until the timeout.</summary>
    /// <returns>Whether it has handled them.</returns>
    public bool Flush(TimeSpan timeout)
    {
        lock (_gate)
        {
            _flushCount++;
            Monitor.PulseAll(_gate);
            Wait((int)timeout.TotalMilliseconds, IsEmpty);
            _flushCount--;
            return IsEmpty();
        }
    }

    /// <summary>Waits, and drops all items that arrive meanwhile.</summary>
    public void Pause(int milliseconds)
    {
        lock (_gate)
        {
            _isPausing = true;
            _waiting.Clear();
            Wait(milliseconds, () => _hasEnded);
            _isPausing = false;
        }
    }

    /// <summary>From now on no item is added. The thread can still take the last ones.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Monitor.PulseAll(_gate);
        }
    }

    private bool IsEmpty() => _waiting.Count + _taken.Count == 0;

    private void Wait(int milliseconds, Func<bool> isOver)
    {
        long end = Environment.TickCount64 + milliseconds;
        for (long left = milliseconds; left > 0 && !isOver(); left = end - Environment.TickCount64)
        {
            Monitor.Wait(_gate, (int)left);
        }
    }
}
