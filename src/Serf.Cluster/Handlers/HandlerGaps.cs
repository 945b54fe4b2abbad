using System;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The losses of events that an <see cref="ApplicationHandler"/> has yet to hear of. A gap follows the events from
/// before its loss, which would undo what the application reloads. All losses but the first share one gap.
/// </summary>
internal sealed class HandlerGaps
{
    private ulong? _first;
    private ulong _last;
    private bool _isRunning;

    /// <summary>A gap waits, or is being handled.</summary>
    public bool IsOpen => _first is not null || _isRunning;

    /// <summary>Whether a gap must come before the event at this position.</summary>
    public bool Precede(ulong position) => _first <= position;

    /// <param name="position">That of the first event after the loss.</param>
    public void Add(ulong position)
    {
        _first = Math.Min(_first ?? position, position);
        _last = Math.Max(_last, position);
    }

    /// <summary>Puts what waits behind the events before a position.</summary>
    public void MoveTo(ulong position)
    {
        if (_first is not null)
        {
            (_first, _last) = (position, position);
        }
    }

    /// <param name="position">That of the first event that the handler has not finished.</param>
    /// <returns>Whether it is the turn of a gap. <see cref="End"/> follows then.</returns>
    public bool TryBegin(ulong position)
    {
        if (!Precede(position))
        {
            return false;
        }

        _first = _last > position ? _last : null;
        _isRunning = true;
        return true;
    }

    /// <param name="isHandled">False if the gap must come again.</param>
    public void End(bool isHandled)
    {
        _isRunning = false;
        if (!isHandled)
        {
            Add(0);
        }
    }
}
