using System;
using System.Collections.Generic;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>
/// Closes connections gracefully: their queue is written, and the peer closes its side. A connection is
/// aborted if that makes no progress for a while, or if too many other connections are closing.
/// </summary>
internal sealed class ClosingStreams : ILoopTimer
{
    /// <summary>Connections that were closed by us and whose peer has not yet closed its side.</summary>
    private const int ClosingStreamCountMax = 256;

    // In the order of their deadlines.
    private readonly List<(StreamDriver Driver, Instant Deadline, long UnsentSize)> _closing = [];
    private TimeSpan _timeout = TimeSpan.FromSeconds(10);

    /// <summary>Connections that were still open at the last call of <see cref="Advance"/>, and later
    /// ones.</summary>
    public int Count => _closing.Count;

    public Instant NextDeadline => _closing.Count == 0 ? Instant.Never : _closing[0].Deadline;

    public void Close(StreamDriver driver)
    {
        driver.Close();
        if (driver.IsClosed)
        {
            return;
        }

        if (_closing.Count == ClosingStreamCountMax)
        {
            _closing[0].Driver.Abort();
            _closing.RemoveAt(0);
        }

        _closing.Add((driver, MonotonicClock.Now + _timeout, driver.UnsentSize));
    }

    /// <summary>Waits for progress only this long from now on, also on connections that are already closing.</summary>
    public void Shorten(TimeSpan timeout)
    {
        _timeout = timeout;
        Instant end = MonotonicClock.Now + timeout;
        for (int index = 0; index < _closing.Count; index++)
        {
            (StreamDriver driver, Instant deadline, long unsentSize) = _closing[index];
            _closing[index] = (driver, Instant.Min(deadline, end), unsentSize);
        }
    }

    public void Advance(Instant now)
    {
        while (NextDeadline <= now)
        {
            (StreamDriver driver, _, long unsentSize) = _closing[0];
            _closing.RemoveAt(0);
            if (driver.UnsentSize > 0 && driver.UnsentSize < unsentSize)
            {
                _closing.Add((driver, now + _timeout, driver.UnsentSize));
            }
            else
            {
                driver.Abort();
            }
        }

        _closing.RemoveAll(static closing => closing.Driver.IsClosed);
    }

    /// <summary>Aborts all connections.</summary>
    public void Abort() => _closing.ForEach(static closing => closing.Driver.Abort());
}
