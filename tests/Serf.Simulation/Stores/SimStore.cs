using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Persistence;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;
using Serf.Simulation.Handlers;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Stores;

/// <summary>
/// The event store of one node, through all its lives. Its work is done a little later, one after the other.
/// A crash may come in the middle of a write and between any two of them; a failure of power also takes what
/// was not synced. Now and then the disk is full.
/// </summary>
internal sealed partial class SimStore(SimWorld world, ByteString node, bool isDefault) : IStoreDirectory, IStoreRunner
{
    private const int NulCountMax = 64;
    private const int CrashStepMax = 4;
    private const int StallShare = 100;

    /// <summary>The first life begins at this time, in milliseconds since 1970.</summary>
    private const long Epoch = 1_800_000_000_000;

    private const int ClockShare = 200;

    // The machine's clock is wrong by as much, for a while.
    private static readonly TimeSpan[] _clockFaults =
        [default, TimeSpan.FromHours(-5), TimeSpan.FromDays(30), TimeSpan.FromDays(-20_000), default];

    // A store believes a clock that says the same for an hour.
    private static readonly TimeSpan _clockFaultMax = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan _workMax = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _stallMax = TimeSpan.FromSeconds(2);

    private readonly MemoryDirectory _files = new() { Capacity = isDefault ? long.MaxValue : world.Options.Stores!.DiskSize };

    // By file, the bytes that survive a failure of power.
    private readonly Dictionary<string, int> _synced = [];
    private (string Name, byte[] Content)? _removed;
    private Queue<StoreWork> _waiting = new();
    private Instant _lastWork;
    private Instant _lastReply;
    private Instant _fullUntil;
    private SimHost? _owner;
    private int _faultCount;
    private bool _isTailLost;
    private TimeSpan _clockFault;
    private Instant _clockFaultEnd;

    // Writes until the process ends; 0 for none.
    private int _stepsLeft;

    public ByteString Node { get; } = node;

    /// <summary>Null while the node is down.</summary>
    public EventStore? Events { get; private set; }

    /// <summary>The store has dropped events before this Lamport time.</summary>
    public ulong Floor => field = Events?.Floor ?? field;

    /// <summary>The handlers of this life; null while the node is down.</summary>
    internal SimHandlers? Handlers { get; private set; }

    internal SimMachine Machine => field ??= new SimMachine(
        world,
        world.Options.Stores!.SeedOf(Node),
        () => Fault,
        () => world.Random.Happens(world.Options.Stores!.SyncFaults));

    private string? Fault => world.Now < _fullUntil ? "no space left on device" : null;

    /// <summary>Milliseconds since 1970, by the clock of this machine.</summary>
    public long WallTime => TimeOf(world.Now + (world.Now < _clockFaultEnd ? _clockFault : default));

    bool IStoreDirectory.IsFull => _files.IsFull;

    /// <summary>The right time.</summary>
    public static long TimeOf(Instant now) => Epoch + ((now - SimWorld.Origin).Ticks / TimeSpan.TicksPerMillisecond);

    /// <summary>Runs the action once all that was given to the disk so far is written, unless a write fails.</summary>
    public void AfterWrites(SimHost owner, Action written)
    {
        int faultCount = Fault is null ? _faultCount : -1;
        world.ScheduleAt(_lastWork + _stallMax, () =>
        {
            if (_owner == owner && !owner.IsStopped && !owner.IsPaused && _faultCount == faultCount)
            {
                written();
            }
        });
    }

    public override string ToString() => Node.ToString();

    /// <summary>Nothing can be written before this.</summary>
    public void Fill(Instant until)
    {
        _fullUntil = until;
        _faultCount++;
    }

    /// <summary>A life begins with what is left of the one before.</summary>
    public EventStore Open(SimHost owner)
    {
        _owner = owner;
        _waiting = new Queue<StoreWork>();
        _lastWork = world.Now;

        // An agent with a full disk does not start.
        _fullUntil = default;
        SimStoreOptions options = world.Options.Stores!;
        Events = StoreLoader.Open(
            this,
            new StoreOptions { Node = Node, IsDefault = isDefault, SegmentSize = options.SegmentSize, SizeMax = options.SizeMax },
            owner);
        Events.Verify();
        owner.Require(world.Events.BeginStored(this, ReadAll(Events), _isTailLost));
        _isTailLost = false;
        if (Events.HasDamage)
        {
            world.Report.See(CoveragePoint.StoreMissesEvents);
        }

        SimHandlers handlers = new(world, owner, Machine, Events.End);
        Events.FirstNeeded = () => handlers.FirstNeeded;
        Handlers = handlers;
        return Events;
    }

    /// <summary>The life is over.</summary>
    /// <param name="isPowerLost">Everything that was not synced is gone, too.</param>
    public void Crash(bool isPowerLost)
    {
        RecoverDisk();
        bool isCutOff = _waiting.TryDequeue(out StoreWork? work) && !IsDiskFaulty && world.Random.Below(2) == 0;
        if (isCutOff)
        {
            _stepsLeft = 1 + world.Random.Below(CrashStepMax);
            try
            {
                _ = work!(Events!, WallTime);
            }
            catch (ProcessEndException)
            {
                world.Report.See(CoveragePoint.StoreWriteCutOff);
            }

            _stepsLeft = 0;
        }

        // While a file is being mended, only the one beside it knows its events.
        bool isWhole = !Events!.HasDamage;
        _owner = null;
        Events = null;
        Handlers = null;
        if (isPowerLost)
        {
            Machine.LosePower();
            LosePower();
        }
        else if (IsDiskFaulty && isWhole)
        {
            Damage();
        }

        IsDiskFaulty = false;
    }

    /// <summary>The process has ended in order: all work is done that was given to it.</summary>
    public void Finish()
    {
        Handlers!.Finish();
        Handlers = null;
        while (_waiting.TryDequeue(out StoreWork? work))
        {
            _ = work(Events!, WallTime);
        }

        _ = Events!.Sync();
        RecoverDisk();
        _owner = null;
        Events = null;
    }

    void IStoreRunner.Run(StoreWork work)
    {
        TimeSpan longest = world.Random.Below(StallShare) == 0 ? _stallMax : _workMax;
        Instant at = world.Now + world.Random.Between(TimeSpan.Zero, longest);
        _lastWork = at > _lastWork ? at : _lastWork;
        _waiting.Enqueue(work);
        SimHost owner = _owner!;
        world.ScheduleAt(_lastWork, () => owner.Enter(() => WorkOn(owner)));
    }

    IReadOnlyList<StoreFile> IStoreDirectory.List() => _files.List();

    string? IStoreDirectory.Append(string file, ReadOnlySpan<byte> bytes)
    {
        if (Fault is { } fault)
        {
            world.Report.See(CoveragePoint.StoreDiskFull);
            return fault;
        }

        if (_stepsLeft == 1)
        {
            _ = _files.Append(file, bytes[..world.Random.Below(Math.Max(bytes.Length, 1))]);
        }

        Step();
        return _files.Append(file, bytes);
    }

    string? IStoreDirectory.Read(string file, long offset, int size, ByteBuffer output) =>
        _files.Read(file, offset, size, output);

    string? IStateDirectory.Replace(string file, ReadOnlySpan<byte> content)
    {
        Step();
        if (Fault is { } fault)
        {
            return fault;
        }

        // The directory is synced with it.
        _removed = null;
        _lostPages.RemoveAll(page => page.Name == file);
        _synced[file] = content.Length;
        return _files.Replace(file, content);
    }

    string? IStoreDirectory.Truncate(string file, long size)
    {
        _synced[file] = Math.Min(_synced.GetValueOrDefault(file), (int)size);
        return _files.Truncate(file, size);
    }

    string? IStoreDirectory.Move(string file, string newName)
    {
        _lostPages.RemoveAll(page => page.Name == file);
        return _files.Move(file, newName);
    }

    void IStoreDirectory.Remove(string file)
    {
        Step();
        world.Report.See(CoveragePoint.StoreFileRemoved);
        _removed = _files.Files.TryGetValue(file, out byte[]? content) ? (file, content) : null;
        _files.Remove(file);
    }

    string? IStoreDirectory.Sync(string file)
    {
        Step();
        CopyNowAndThen(file);
        int size = _files.Files.TryGetValue(file, out byte[]? content) ? content.Length : 0;
        if (SyncFault(file, _synced.GetValueOrDefault(file), size) is { } fault)
        {
            return fault;
        }

        _synced[file] = size;
        return null;
    }

    /// <summary>Everything in the store, in its order.</summary>
    public static List<UserEvent> ReadAll(EventStore store)
    {
        List<UserEvent> all = [];
        List<UserEvent> events = [];
        ulong position = 0;
        while (position < store.End)
        {
            store.Read(ref position, events);
            all.AddRange(events);
        }

        return all;
    }

    private void WorkOn(SimHost owner)
    {
        StoreWork work = _waiting.Dequeue();
        if (world.Random.Below(ClockShare) == 0)
        {
            world.Report.See(CoveragePoint.WallClockJump);
            _clockFault = _clockFaults[world.Random.Below(_clockFaults.Length)];
            _clockFaultEnd = world.Now + _clockFaultMax;
        }

        bool hadDamage = Events!.HasDamage;
        ulong floor = Events.Floor;
        Action<Instant>? replies = work(Events, WallTime);
        Events.Verify();
        SimStoreOptions options = world.Options.Stores!;
        owner.Require(Events.Floor > floor && options.IsRoomy ? "a store with room has dropped events" : null);
        if (hadDamage && !Events.HasDamage)
        {
            owner.Require(world.Events.EndSearch(this));
        }

        if (replies is { } reply)
        {
            Instant at = world.Now + world.Random.Between(TimeSpan.Zero, _workMax);
            _lastReply = at > _lastReply ? at : _lastReply;
            world.ScheduleAt(_lastReply, () => owner.Enter(() => reply(world.Now)));
        }
    }

    // A default store loses what only its memory has. This world's checkers excuse no such loss, so it does not occur.
    private void RecoverDisk()
    {
        while (Events!.DiskError is not null)
        {
            _fullUntil = default;
            Events.SavePostponed();
        }
    }

    private void Step()
    {
        if (_stepsLeft > 0 && --_stepsLeft == 0)
        {
            throw new ProcessEndException();
        }
    }

    private void LosePower()
    {
        _isTailLost = true;
        WasDamaged = true;
        if (_removed is { } removed && world.Random.Below(2) == 0)
        {
            _ = _files.Files.TryAdd(removed.Name, removed.Content);
        }

        _removed = null;
        LosePages();
        foreach ((string name, byte[] content) in new List<KeyValuePair<string, byte[]>>(_files.Files))
        {
            int synced = _synced.GetValueOrDefault(name);
            if (synced < content.Length)
            {
                world.Report.See(CoveragePoint.StoreTorn);
                int size = synced + world.Random.Below(content.Length - synced);
                int nulCount = world.Random.Below(2) == 0 ? world.Random.Below(NulCountMax) : 0;
                _files.Files[name] = [.. content[..size], .. new byte[nulCount]];
            }
        }
    }

    private sealed class ProcessEndException : Exception;
}
