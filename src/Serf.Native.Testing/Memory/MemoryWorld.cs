using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Serf.Primitives;

namespace Serf.Native.Memory;

/// <summary>
/// The thread that runs all nodes of a cluster in memory, and moves their clock while somebody waits. Only
/// <see cref="Post"/>, <see cref="Wake"/>, <see cref="RunAsync"/> and <see cref="Stop"/> are for other threads.
/// </summary>
internal sealed class MemoryWorld : IEntropy
{
    private readonly ConcurrentQueue<Action> _items = new();
    private readonly ManualResetEventSlim _changed = new();
    private readonly List<MemoryHost> _hosts = [];
    private readonly List<Waiter> _waiters = [];
    private Prng _random;
    private volatile bool _isStopped;

    // Handlers and timers that have exceeded the timeout, and since when others have been running.
    private int _stuckCount;
    private long _busySince;

    public MemoryWorld(ulong seed)
    {
        _random = new Prng(seed);
        Time = new VirtualTime(Wake);
        Agents = new MemoryAgents(this);
        new Thread(Run) { Name = "serf test cluster", IsBackground = true }.UnsafeStart();
    }

    /// <summary>The real time for which a handler holds the clock. It may wait for virtual time, or for ever.</summary>
    public static TimeSpan UserCodeTimeout => TimeSpan.FromSeconds(2);

    public static TimeSpan JoinTimeout => TimeSpan.FromSeconds(30);

    public VirtualTime Time { get; }

    public MemoryAgents Agents { get; }

    public double PacketLoss { get; set; }

    private IEnumerable<MemoryNode> Nodes => _hosts.Select(static host => host.Process).OfType<MemoryNode>();

    public void Post(Action work)
    {
        _items.Enqueue(work);
        Wake();
    }

    public void Wake() => _changed.Set();

    /// <summary>Moves the clock until a condition holds, or for a limited time.</summary>
    public Task RunAsync(TimeSpan limit, Func<bool> isDone, CancellationToken cancel)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() => _waiters.Add(new Waiter(Time.Now + limit, () => cancel.IsCancellationRequested || isDone(), done)));
        return done.Task.WaitAsync(cancel);
    }

    /// <summary>Moves the clock until a condition holds.</summary>
    public void RunUntil(Func<bool> isDone) => _waiters.Add(new Waiter(Instant.Never, isDone, null));

    public void Stop() => Post(() => _isStopped = true);

    public void Add(MemoryHost host) => _hosts.Add(host);

    public void Remove(MemoryHost host) => _hosts.Remove(host);

    public MemoryHost? HostAt(NodeAddress address) => _hosts.Find(host => host.Address == address);

    public bool LosesPacket() => PacketLoss > 0 && _random.NextDouble() < PacketLoss;

    /// <summary>Whether the node and all that it can reach list each other as alive.</summary>
    public bool IsKnown(MemoryNode node) => !_hosts.Contains(node.Host) || (Agents.IsKnown(node.Host.Machine)
        && Nodes.All(other => !node.Host.Reaches(other.Host) || (node.Knows(other) && other.Knows(node))));

    public void Fill(Span<byte> destination)
    {
        foreach (ref byte one in destination)
        {
            one = (byte)_random.NextUInt64();
        }
    }

    private void Run()
    {
        while (!_isStopped)
        {
            _changed.Reset();
            if (RunDueWork())
            {
                continue;
            }

            // The clients come first, because they pass work on to the handlers.
            bool hasBusyClient = Agents.HaveBusyClient;
            if (IsUserCodeRunning() || hasBusyClient)
            {
                _changed.Wait(1);
            }
            else if (_items.IsEmpty && !TryMoveClock())
            {
                _changed.Wait();
            }
        }

        Array.ForEach(_hosts.ToArray(), static host => host.End(null));
        _waiters.ForEach(static waiter => waiter.Done?.SetException(new ObjectDisposedException(nameof(TestCluster))));
    }

    private bool RunDueWork()
    {
        bool hasWorked = false;
        for (int count = _items.Count; count > 0 && _items.TryDequeue(out Action? work); count--)
        {
            work();
            hasWorked = true;
        }

        foreach (MemoryHost host in _hosts.ToArray())
        {
            hasWorked |= host.Advance();
        }

        Time.Fire();
        return hasWorked;
    }

    private bool IsUserCodeRunning()
    {
        int count = Time.BusyCount + Nodes.Sum(static node => node.BusyCount);
        _busySince = count <= _stuckCount ? 0 : _busySince != 0 ? _busySince : Stopwatch.GetTimestamp();
        if (_busySince == 0 || Stopwatch.GetElapsedTime(_busySince) > UserCodeTimeout)
        {
            (_stuckCount, _busySince) = (count, 0);
        }

        return _busySince != 0;
    }

    /// <returns>False if nobody waits.</returns>
    private bool TryMoveClock()
    {
        foreach (Waiter waiter in _waiters.FindAll(waiter => waiter.End <= Time.Now || waiter.IsDone()))
        {
            waiter.IsOver = true;
            waiter.Done?.SetResult();
        }

        _waiters.RemoveAll(static waiter => waiter.IsOver);
        Instant next = Time.NextDeadline;
        _waiters.ForEach(waiter => next = Instant.Min(next, waiter.End));
        _hosts.ForEach(host => next = Instant.Min(next, host.Process.NextDeadline));
        bool isAwaited = _waiters.Count > 0 || Time.HasAwaitedTimer || Agents.AreAwaited;
        if (!isAwaited || next == Instant.Never)
        {
            return false;
        }

        Time.Now = Instant.Max(next, Time.Now);
        return true;
    }

    private sealed record Waiter(Instant End, Func<bool> IsDone, TaskCompletionSource? Done)
    {
        public bool IsOver { get; set; }
    }
}
