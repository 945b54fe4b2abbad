using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cluster;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>A timer on the node thread.</summary>
internal interface ILoopTimer
{
    /// <summary>When work is next due, or <see cref="Instant.Never"/>.</summary>
    Instant NextDeadline { get; }

    /// <summary>Does the work that is due. Called after every batch of the inbox.</summary>
    void Advance(Instant now);

    /// <summary>
    /// Called before <see cref="Advance"/> if the thread has lost time, because it or the machine was
    /// overloaded.
    /// </summary>
    void RecordLag(TimeSpan lateness, Instant now)
    {
    }
}

/// <summary>
/// The node thread. It processes a limited batch of inbox items, then advances all timers, and so on. An
/// exception on it ends the process.
/// </summary>
internal sealed class NodeLoop
{
    /// <summary>
    /// Items that the node thread handles before it checks the clock, so that a flood cannot delay failure
    /// detection.
    /// </summary>
    private const int InboxBatchCountMax = 256;

    private static readonly TimeSpan _longestWait = TimeSpan.FromHours(1);

    // Minimum lateness that counts as lost time. An idle machine wakes the thread up sooner.
    private static readonly TimeSpan _lagMin = TimeSpan.FromMilliseconds(2);

    private readonly List<ILoopTimer> _timers = [];
    private readonly Thread _thread;
    private volatile bool _stopping;

    // Datagrams and other sockets that the last wait has found. If there was no wait, either may be ready.
    private Readable _readable = Readable.Both;

    // The time by which the next call of Advance is due.
    private Instant _dueAt = Instant.Never;

    public NodeLoop(SerfNode node, NodeMailbox mailbox)
        : this(new NodeTimer(node), mailbox)
    {
    }

    /// <param name="node">The first timer, which represents the node.</param>
    internal NodeLoop(ILoopTimer node, NodeMailbox mailbox)
    {
        Mailbox = mailbox;
        _timers.Add(node);
        _thread = new Thread(Run) { Name = "node", IsBackground = true };
    }

    public NodeMailbox Mailbox { get; }

    /// <summary>Starts the thread. The calling thread must have started the node before.</summary>
    public void Start() => _thread.Start();

    /// <summary>Runs an action on the node thread, after earlier items. Any other thread.</summary>
    /// <param name="canWait">Does not wake up the thread only for this.</param>
    public void Post(Action<Instant> action, bool canWait = false)
    {
        Invariant.Holds(Thread.CurrentThread != _thread);
        Mailbox.Post(action, canWait);
    }

    /// <summary>Adds a timer. Before <see cref="Start"/>, or on the node thread.</summary>
    public void Add(ILoopTimer timer) => _timers.Add(timer);

    /// <summary>Removes a timer. On the node thread, but not from within a timer.</summary>
    public void Remove(ILoopTimer timer) => _timers.Remove(timer);

    /// <summary>Ends the thread after the current batch, and waits for its end.</summary>
    public void Stop()
    {
        Invariant.Holds(Thread.CurrentThread != _thread);
        _stopping = true;
        Mailbox.PostAtOnce(static _ => { });
        if (_thread.IsAlive)
        {
            _thread.Join();
        }
    }

    private void Run()
    {
        while (!_stopping)
        {
            bool isBusy = TakeItems() | TakeReadable();
            Instant deadline = Advance(MonotonicClock.Now);
            if (!isBusy && !_stopping)
            {
                WaitUntil(deadline);
            }
        }

        Mailbox.Close();
    }

    /// <returns>Whether more items may wait.</returns>
    private bool TakeItems()
    {
        int taken = 0;
        while (taken < InboxBatchCountMax && Mailbox.TryTake(out Action<Instant>? item))
        {
            item(MonotonicClock.Now);
            taken++;
        }

        return taken == InboxBatchCountMax;
    }

    /// <returns>Whether more datagrams may wait.</returns>
    private bool TakeReadable()
    {
        Readable readable = _readable;
        _readable = Readable.Both;
        if ((readable & Readable.Second) != 0)
        {
            Mailbox.Sockets.Take(MonotonicClock.Now);
        }

        // The clock is read again after the work on streams. Otherwise the round trip of a ping would be too
        // short.
        Instant now = MonotonicClock.Now;
        return (readable & Readable.First) != 0 && Mailbox.Packets is { } packets && packets.ReadyAt <= now
            && packets.Receive(now);
    }

    private Instant Advance(Instant now)
    {
        if (now > _dueAt && now - _dueAt > _lagMin)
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
        int descriptor = -1;
        if (Mailbox.Packets is { } packets)
        {
            bool isReady = packets.ReadyAt <= now;
            descriptor = isReady ? packets.Descriptor : -1;
            deadline = isReady ? deadline : Instant.Min(deadline, packets.ReadyAt);
        }

        if (deadline > now)
        {
            TimeSpan left = deadline == Instant.Never ? _longestWait : deadline - now;
            _readable = Mailbox.Wait(left < _longestWait ? left : _longestWait, descriptor)
                | (descriptor < 0 ? Readable.First : 0);
        }
    }

    private sealed class NodeTimer(SerfNode node) : ILoopTimer
    {
        public Instant NextDeadline => node.NextDeadline;

        public void Advance(Instant now) => node.Advance(now);

        public void RecordLag(TimeSpan lateness, Instant now) => node.Swim.RecordLag(lateness, now);
    }
}
