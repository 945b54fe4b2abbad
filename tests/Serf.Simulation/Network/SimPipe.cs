using System;
using System.Collections.Generic;

namespace Serf.Simulation.Network;

/// <summary>
/// One direction of a connection over shaped links. It begins with slow start (RFC 6928), and takes turns with the
/// other connections of a link.
/// </summary>
/// <param name="isAbandoned">Whether the connection is broken.</param>
internal sealed class SimPipe(SimWorld world, SimPath path, Func<bool> isAbandoned)
{
    private const int SegmentSize = 1448;

    // What Linux allows by default.
    private const int WindowMax = 3 << 20;

    private readonly Queue<(int Size, Action<TimeSpan> OnSent)> _unsent = new();
    private int _window = 10 * SegmentSize;
    private int _unackedSize;
    private bool _isWaiting;

    /// <param name="onSent">Receives the time until the bytes arrive.</param>
    public void Send(int size, Action<TimeSpan> onSent)
    {
        for (; size > SegmentSize; size -= SegmentSize)
        {
            _unsent.Enqueue((SegmentSize, static _ => { }));
        }

        _unsent.Enqueue((size, onSent));
        Pump();
    }

    private void Pump()
    {
        while (!_isWaiting && _unsent.Count > 0 && _unackedSize < _window && !isAbandoned())
        {
            TimeSpan wait = path.OpenAt - world.Now;
            if (wait > TimeSpan.Zero && _unsent.Peek().Size > 0)
            {
                _isWaiting = true;
                world.Schedule(wait + world.Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(5)), Resume);
                return;
            }

            (int size, Action<TimeSpan> onSent) = _unsent.Dequeue();
            TimeSpan time = path.Carry(size + SimLink.SegmentOverhead, world.Now);
            _unackedSize += size;
            world.Schedule(time + path.Delay, () => HandleAck(size));
            onSent(time);
        }
    }

    private void Resume()
    {
        _isWaiting = false;
        Pump();
    }

    private void HandleAck(int size)
    {
        _unackedSize -= size;
        _window = Math.Min(_window + size, WindowMax);
        Pump();
    }
}
