using System;
using Serf.Linux.Interop;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;

namespace Serf.Host;

/// <summary>
/// Passes datagrams to the node, on its thread. Dropped and empty datagrams and receive errors are logged, a
/// few lines a second.
/// </summary>
internal sealed class UdpReceiveLoop(UdpBatch batch, IGossipNode node, ILog log)
{
    // After a window with more datagrams than this, the socket is read only after a pause. Each wake-up then
    // reads several.
    private const int BusyCount = 3;
    private static readonly TimeSpan _window = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(1);

    // If the thread has lost LagMin or more in a window, the socket is left alone for a while after each read
    // of fewer than LagCount datagrams. The thread then wakes up for several, and no longer for each.
    private const int LagCount = 8;
    private static readonly TimeSpan _lagMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _lagWindow = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _lagDelayMax = TimeSpan.FromMilliseconds(50);

    private readonly ThrottledLog _throttledLog = new(log, "memberlist");
    private Instant _windowEnd;
    private int _windowCount;
    private bool _isBusy;
    private bool _wasFull;
    private uint _reportedDropCount;
    private TimeSpan _lag;
    private Instant _lagWindowEnd;
    private TimeSpan _lagDelay;
    private Instant _lagDelayEnd;

    /// <summary>The descriptor to poll.</summary>
    public int Descriptor => batch.Descriptor;

    /// <summary>The socket is not read before this time, so that datagrams accumulate.</summary>
    public Instant ReadyAt { get; private set; }

    /// <summary>Reads and handles a limited number of datagrams.</summary>
    /// <returns>Whether more may wait.</returns>
    public bool Receive(Instant now)
    {
        int error = batch.Receive();
        if (error != 0 && _throttledLog.Allows(now))
        {
            _throttledLog.Write(
                LogLevel.Err, "memberlist: Error reading UDP packet: " + Errno.Text(error));
        }

        foreach (NodeAddress address in batch.Refusing)
        {
            node.Refused(address, now);
        }

        for (int index = 0; index < batch.Count; index++)
        {
            Receive(batch.SourceOf(index), batch[index], now);
        }

        // Datagrams are dropped only while many wait.
        if (_wasFull || batch.IsFull)
        {
            ReportDropped(now);
        }

        _wasFull = batch.IsFull;
        SetPace(now, error != 0);
        return batch.IsFull;
    }

    /// <inheritdoc cref="ILoopTimer.RecordLag"/>
    public void RecordLag(TimeSpan lateness, Instant now)
    {
        if (now >= _lagWindowEnd)
        {
            _lag = TimeSpan.Zero;
            _lagWindowEnd = now + _lagWindow;
        }

        _lag += lateness;
        if (_lag >= _lagMin)
        {
            _lagDelay = 5 * lateness < _lagDelayMax ? 5 * lateness : _lagDelayMax;
            _lagDelayEnd = now + _lagWindow;
        }
    }

    private void Receive(in NodeAddress source, ReadOnlySpan<byte> packet, Instant now)
    {
        if (!packet.IsEmpty)
        {
            node.Receive(source, packet, now);
        }
        else if (_throttledLog.Allows(now))
        {
            _throttledLog.Write(LogLevel.Err, $"memberlist: UDP packet too short (0 bytes) from={source}");
        }
    }

    private void SetPace(Instant now, bool hasFailed)
    {
        if (now >= _windowEnd)
        {
            _isBusy = _windowCount > BusyCount && now < _windowEnd + _window;
            _windowCount = 0;
            _windowEnd = now + _window;
        }

        _windowCount += batch.Count;

        // After an error, retries at full speed would use a whole CPU.
        ReadyAt = hasFailed || (_isBusy && !batch.IsFull) ? now + Delay : now;
        if (now < _lagDelayEnd && batch.Count < LagCount)
        {
            ReadyAt = now + _lagDelay;
        }
    }

    private void ReportDropped(Instant now)
    {
        uint count = batch.ReadDroppedCount();
        if (count != _reportedDropCount && _throttledLog.Allows(now))
        {
            _throttledLog.Write(
                LogLevel.Warn,
                "memberlist: dropped UDP packets because too many were waiting: "
                + $"{unchecked(count - _reportedDropCount)}");
            _reportedDropCount = count;
        }
    }
}
