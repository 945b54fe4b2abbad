using System;
using System.Net.Sockets;
using Microsoft.Extensions.ObjectPool;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;

namespace Serf.Host;

/// <summary>
/// Passes datagrams to the node. It listens with pooled <see cref="SocketAsyncEventArgs"/>, and the thread that
/// completes a reception runs the node if that is idle. While many datagrams arrive, the node thread polls the
/// socket instead and reads them in batches, as Linux does with a busy network card (NAPI). Dropped and empty
/// datagrams and receive errors are logged, a few lines a second.
/// </summary>
internal sealed class UdpReceiveLoop(UdpBatch batch, SocketWakeups wakeups, IGossipNode node, ILog log)
{
    // Polling begins if this many datagrams wait at once, and ends when the socket was calm for this time.
    private const int ListenCountMax = 8;
    private static readonly TimeSpan _pollTime = TimeSpan.FromMilliseconds(5);

    // A window with more datagrams than this is crowded. After two of them within _pollTime, the socket is read only
    // after a pause, and each wake-up reads several. One is no reason: a single job fills it, and its sender waits.
    private const int BusyCount = 3;
    private static readonly TimeSpan _window = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan _delay = TimeSpan.FromMilliseconds(1);

    // If the thread has lost _lagMin or more in a window, the socket is left alone for a while after each read
    // of fewer than LagCount datagrams. The thread then wakes up for several, and no longer for each.
    private const int LagCount = 8;
    private static readonly TimeSpan _lagMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _lagWindow = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _lagDelayMax = TimeSpan.FromMilliseconds(50);

    private readonly ThrottledLog _throttledLog = new(log, "memberlist");
    private ObjectPool<UdpReception>? _pool;
    private NodeLoop? _loop;
    private Action<Instant>? _takeCompleted;
    private UdpReception? _pending;
    private volatile bool _isStopped;
    private Instant _pollsUntil;
    private Instant _windowEnd;
    private int _windowCount;
    private Instant _crowdedAt = Instant.LongAgo;
    private bool _isBusy;
    private bool _wasFull;
    private uint _reportedDropCount;
    private TimeSpan _lag;
    private long _lagWindowCount;
    private Instant _lagWindowEnd;
    private TimeSpan _lagDelay;
    private Instant _lagDelayEnd;

    /// <summary>The descriptor to poll.</summary>
    public int Descriptor => batch.Descriptor;

    /// <summary>The socket is not read before this time, so that datagrams accumulate.</summary>
    public Instant ReadyAt { get; private set; }

    /// <summary>The socket is polled even while it is calm.</summary>
    public bool AlwaysPolls { get; init; }

    /// <summary>A reception waits for the next datagram, so the socket need not be polled.</summary>
    public bool IsListening => _pending is not null;

    /// <summary>Handles the datagrams that wait, and begins a reception, unless it is time to poll.</summary>
    /// <returns>Whether any datagram was waiting.</returns>
    public bool Listen(NodeLoop loop, Instant now)
    {
        _loop = loop;
        _takeCompleted ??= TakeCompleted;
        _pool ??= UdpReception.NewPool(batch.Socket.AddressFamily, OnCompleted);
        int count = 0;
        while (_pending is null && now >= _pollsUntil && !_isStopped && !AlwaysPolls)
        {
            wakeups.Switch(EpollEvents.Input, isOn: true);
            _pending = _pool.Get();
            if (!batch.Socket.ReceiveFromAsync(_pending))
            {
                Take(MonotonicClock.Now);
                _pollsUntil = ++count < ListenCountMax ? _pollsUntil : now + _pollTime;
            }
        }

        if (_pending is null && !_isStopped)
        {
            wakeups.Switch(EpollEvents.Input, isOn: false);
        }

        return count > 0;
    }

    /// <summary>Call this before the socket is closed.</summary>
    public void Stop() => _isStopped = true;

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
        SetPace(now, batch.Count, batch.IsFull, error != 0);
        return batch.IsFull;
    }

    /// <inheritdoc cref="ILoopTimer.RecordLag"/>
    public void RecordLag(TimeSpan lateness, Instant now)
    {
        if (now >= _lagWindowEnd)
        {
            _lag = TimeSpan.Zero;
            _lagWindowCount = 0;
            _lagWindowEnd = now + _lagWindow;
        }

        _lag += lateness;
        if (_lag >= _lagMin && !IsLateByOwnWork(now))
        {
            _lagDelay = 5 * lateness < _lagDelayMax ? 5 * lateness : _lagDelayMax;
            _lagDelayEnd = now + _lagWindow;

            // On an overloaded machine, each reception would wait for the processor in two threads.
            _pollsUntil = _lagDelayEnd;
        }
    }

    // A node that handles a datagram each millisecond does get the processor. A pause would only stall its clients.
    private bool IsLateByOwnWork(Instant now)
    {
        TimeSpan elapsed = _lagWindow - (_lagWindowEnd - now);
        return _lagWindowCount > (elapsed + _lagMin) / _window;
    }

    // On the runtime's socket thread.
    private void OnCompleted(UdpReception reception)
    {
        if (!_isStopped && !_loop!.TryRunTurn(_takeCompleted!))
        {
            _loop.Mailbox.PostAtOnce(_takeCompleted!);
        }
    }

    private void TakeCompleted(Instant now)
    {
        if (!_isStopped)
        {
            wakeups.Attach();
            Take(now);
        }
    }

    private void Take(Instant now)
    {
        UdpReception reception = _pending!;
        _pending = null;
        if (reception.SocketError == SocketError.Success)
        {
            Receive(reception.Source, reception.Datagram, now);
            SetPace(now, count: 1, isFull: false, hasFailed: false);
        }
        else
        {
            // This reads the refused datagrams, or reports the error if it persists.
            _ = Receive(now);
        }

        _pool!.Return(reception);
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

    private void SetPace(Instant now, int count, bool isFull, bool hasFailed)
    {
        if (now >= _windowEnd)
        {
            bool wasCrowded = _windowCount > BusyCount && now < _windowEnd + _window;
            _isBusy = wasCrowded && now < _crowdedAt + _pollTime;
            if (wasCrowded)
            {
                _crowdedAt = now;
            }

            _windowCount = 0;
            _windowEnd = now + _window;
        }

        _windowCount += count;
        _lagWindowCount += count;

        // After an error, retries at full speed would use a whole CPU.
        ReadyAt = hasFailed || (_isBusy && !isFull) ? now + _delay : now;
        if (now < _lagDelayEnd && count < LagCount)
        {
            ReadyAt = now + _lagDelay;
        }

        _pollsUntil = isFull || ReadyAt > now ? Instant.Max(_pollsUntil, ReadyAt + _pollTime) : _pollsUntil;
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
