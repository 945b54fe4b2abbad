using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cluster;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>
/// The node thread. It processes a limited batch of items and datagrams, then advances all timers, and so on.
/// While it sleeps, a thread with a datagram or a written event takes its place for one turn
/// (<see cref="TryRunTurn"/>). Code "on the node thread" runs on whichever holds the node.
/// An exception there ends the process.
/// </summary>
internal sealed unsafe class NodeLoop : IPlatform
{
    /// <summary>
    /// Items that the node thread handles before it checks the clock, so that a flood cannot delay failure
    /// detection.
    /// </summary>
    private const int ItemCountMax = 256;

    // Minimum lateness that counts as lost time. An idle machine wakes the thread up sooner.
    private static readonly TimeSpan _lagMin = TimeSpan.FromMilliseconds(2);

    private readonly List<ILoopTimer> _timers = [];
    private readonly Thread _thread;
    private readonly TimerDescriptor _alarm = new();

    // Held by the thread that runs the node. Only the node thread ever waits for it.
    private readonly Lock _owner = new();
    private bool _hasStarted;
    private volatile bool _stopping;

    // What the last wait has found. If there was no wait, streams may be ready, and so may polled datagrams.
    private bool _areStreamsReady = true;
    private bool? _isUdpReady;

    // The time by which the next call of Advance is due.
    private Instant _dueAt = Instant.Never;

    public NodeLoop(NodeMailbox mailbox)
    {
        Mailbox = mailbox;
        _thread = new Thread(Run) { Name = "node", IsBackground = true };
    }

    public NodeMailbox Mailbox { get; }

    public IEntropy Entropy { get; } = new SystemEntropy();

    Instant IHostClock.Now => MonotonicClock.Now;

    long IHostClock.WallTime => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Starts the thread. The calling thread must have started the node before.</summary>
    public void Start() => _thread.Start();

    /// <summary>Runs an action on the node thread, after earlier items. Any other thread.</summary>
    /// <param name="canWait">Does not wake up the thread only for this.</param>
    public void Post(Action<Instant> action, bool canWait = false)
    {
        Invariant.Holds(!_owner.IsHeldByCurrentThread);
        Mailbox.Post(action, canWait);
    }

    void IPlatform.Post(Action<Instant> work) => Post(work);

    void IPlatform.PostWithoutWaking(Action<Instant> work) => Post(work, canWait: true);

    /// <summary>Adds a timer. Before <see cref="Start"/>, or on the node thread.</summary>
    public void Add(ILoopTimer timer) => _timers.Add(timer);

    /// <summary>Removes a timer. On the node thread, but not from within a timer.</summary>
    public void Remove(ILoopTimer timer) => _timers.Remove(timer);

    /// <summary>Ends the thread after the current batch, and waits for its end.</summary>
    public void Stop()
    {
        Invariant.Holds(!_owner.IsHeldByCurrentThread);
        _stopping = true;
        Mailbox.PostAtOnce(static _ => { });
        if (_thread.IsAlive)
        {
            _thread.Join();
        }
    }

    /// <summary>Runs the node on the calling thread, if the node thread sleeps. That saves waking it.</summary>
    /// <param name="first">Runs after the items that the calling thread has posted, and before the timers.</param>
    /// <returns>False if the node is busy or late, or does not run.</returns>
    public bool TryRunTurn(Action<Instant> first)
    {
        if (!_owner.TryEnter())
        {
            return false;
        }

        // After a pause, the node thread reads all acks that wait before it lets their timeouts expire.
        bool isRunning =
            _hasStarted && !_stopping && Mailbox.Queue.Count < ItemCountMax && !IsLate(MonotonicClock.Now);
        bool needsThread = isRunning && RunTurn(first);
        _owner.Exit();
        if (needsThread)
        {
            Mailbox.Queue.Wake();
        }

        return isRunning;
    }

    /// <returns>Whether the node thread has work, or must wait for something else than before.</returns>
    private bool RunTurn(Action<Instant> first)
    {
        UdpReceiveLoop? packets = Mailbox.Packets;
        bool isBusy = TakeItems();
        first(MonotonicClock.Now);

        // Peers and clients get what the datagram has caused before the next one is asked for.
        Instant deadline = Advance(MonotonicClock.Now);
        Instant now = MonotonicClock.Now;
        bool hasMore = Mailbox.Packets?.Listen(this, now) == true;
        _alarm.Set(hasMore || deadline <= now ? Advance(MonotonicClock.Now) : deadline);
        return isBusy || packets != Mailbox.Packets || packets?.IsListening != true;
    }

    private void Run()
    {
        _owner.Enter();
        _hasStarted = true;
        while (!_stopping)
        {
            bool isBusy = TakeItems() | TakeReadable();
            Instant deadline = Advance(MonotonicClock.Now);
            if (!isBusy && !_stopping)
            {
                WaitUntil(deadline);
            }
        }

        _owner.Exit();
        Mailbox.Close();
    }

    /// <returns>Whether more items may wait.</returns>
    private bool TakeItems()
    {
        int taken = 0;
        while (taken < ItemCountMax && Mailbox.TryTake(out Action<Instant>? item))
        {
            item(MonotonicClock.Now);
            taken++;
        }

        return taken == ItemCountMax;
    }

    /// <returns>Whether more datagrams may wait.</returns>
    private bool TakeReadable()
    {
        if (_areStreamsReady)
        {
            // A node that is short of CPU time may lose the processor at any moment. Pings and acks go first.
            Instant start = MonotonicClock.Now;
            if (IsLate(start) && Mailbox.Packets is { } waiting && waiting.ReadyAt <= start)
            {
                _ = waiting.Receive(start);
            }

            Mailbox.Sockets.Take(MonotonicClock.Now);
        }

        bool? isUdpReady = _isUdpReady;
        (_areStreamsReady, _isUdpReady) = (true, null);
        if (Mailbox.Packets is not { } packets)
        {
            return false;
        }

        // The clock is read again after the work on streams. Otherwise the round trip of a ping would be too
        // short. After a pause of the process, acks must be read before their timeouts expire.
        Instant now = MonotonicClock.Now;
        bool mustRead = (isUdpReady ?? !packets.IsListening) || IsLate(now);
        bool isFull = mustRead && packets.ReadyAt <= now && packets.Receive(now);
        _ = packets.Listen(this, now);
        return isFull;
    }

    private bool IsLate(Instant now) => now > _dueAt && now - _dueAt > _lagMin;

    private Instant Advance(Instant now)
    {
        if (IsLate(now))
        {
            TimeSpan lateness = now - _dueAt;
            Mailbox.Packets?.RecordLag(lateness, now);
            foreach (ILoopTimer timer in _timers)
            {
                timer.RecordLag(lateness, now);
            }
        }

        // By index, because a timer may add another one.
        for (int index = 0; index < _timers.Count; index++)
        {
            _timers[index].Advance(now);
        }

        Instant deadline = Instant.Never;
        foreach (ILoopTimer timer in _timers)
        {
            deadline = Instant.Min(deadline, timer.NextDeadline);
        }

        _dueAt = Instant.Max(deadline, now);
        return deadline;
    }

    private void WaitUntil(Instant deadline)
    {
        Instant now = MonotonicClock.Now;
        PollEntry udp = new() { Descriptor = -1 };
        if (Mailbox.Packets is { } packets)
        {
            // Errors, such as refused datagrams, end the wait even if no event is asked for.
            bool isReady = packets.ReadyAt <= now;
            udp.Descriptor = isReady ? packets.Descriptor : -1;
            udp.Events = packets.IsListening ? (short)0 : Libc.PollIn;
            deadline = isReady ? deadline : Instant.Min(deadline, packets.ReadyAt);
        }

        if (deadline <= now || !Mailbox.Queue.TrySleep())
        {
            Mailbox.Queue.Awake(isSignalled: false);
            return;
        }

        _alarm.Set(deadline);
        PollEntry* entries = stackalloc PollEntry[]
        {
            udp,
            new() { Descriptor = Mailbox.Sockets.Descriptor, Events = Libc.PollIn },
            new() { Descriptor = Mailbox.Queue.Descriptor, Events = Libc.PollIn },
            new() { Descriptor = _alarm.Descriptor, Events = Libc.PollIn },
        };
        _owner.Exit();
        bool isKnown = Libc.Poll(entries, 4, timeoutMilliseconds: -1) >= 0;
        _owner.Enter();
        _isUdpReady = isKnown && udp.Descriptor >= 0 ? entries[0].Returned != 0 : null;
        _areStreamsReady = !isKnown || entries[1].Returned != 0;
        Mailbox.Queue.Awake(isSignalled: entries[2].Returned != 0);
    }
}
