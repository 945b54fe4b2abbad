using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Handlers;
using Serf.Cluster;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Host;
using Serf.Hosts;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Store;

/// <summary>
/// The event store of an agent: its files, the thread that waits for their disk, and the checkpoints of
/// handlers. The node hands work to the thread and does not wait.
/// </summary>
internal sealed class AgentStore : HostStore
{
    private const string Prefix = "Failed to set up the event store: ";

    // Results that arrive within this time are batched into one write.
    private const int GatherMilliseconds = 2;

    private const string MachineIdPath = "/etc/machine-id";
    private const int MachineIdSize = 32;

    private readonly StoreDirectory _directory;
    private readonly WorkerThread<StoreWork> _thread;
    private NodeLoop? _loop;

    // Records that wait for the disk. They are written as one batch.
    private readonly ByteBuffer _notes = new();
    private bool _isGathering;
    private Instant _notedAt = Instant.LongAgo;

    private AgentStore(StoreDirectory directory, string path, EventStore store, ILog agentLog)
        : base(store)
    {
        ILog log = store.Options.IsDefault ? new DiskErrorFilter(agentLog, store) : agentLog;
        _directory = directory;
        _thread = new WorkerThread<StoreWork>("events", Handle);
        Checkpoints = new CheckpointDirectory(path, store.End, log);
        if (store.IsDisplaced)
        {
            log.Write(LogLevel.Info, "agent: The event store is from another machine or port, so handlers begin anew");
            Checkpoints.RemoveAll();
        }

        Votes = new VoteStore(
            new StateDirectory(directory.PathOf("")),
            WriteVotes,
            static () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            static () => Environment.TickCount64,
            log);
    }

    public CheckpointDirectory Checkpoints { get; }

    public override VoteStore Votes { get; }

    /// <summary>Checks whether the directory exists or can be created, without creating it.</summary>
    /// <exception cref="SerfException">With the text of <see cref="Open"/>.</exception>
    public static void Validate(AgentOptions options)
    {
        string path = options.Config.ConfiguredStore;
        if (path.Length > 0 && StoreDirectory.Probe(path) is { } reason)
        {
            throw Settings.EventStore.Reject(Prefix + reason);
        }
    }

    /// <param name="port">The gossip port that is configured.</param>
    /// <param name="reportWait">Gets a line for the operator if the previous agent still has the store.</param>
    /// <param name="error">Why the default store cannot be used; otherwise null.</param>
    /// <returns>Null if the agent runs without a store.</returns>
    /// <exception cref="SerfException">The text for the line <c>Error creating Serf: </c>.</exception>
    public static AgentStore? Open(
        AgentOptions options, ushort port, ILog log, Action<string> reportWait, out string? error)
    {
        error = null;
        if (options.Config.ReplaysAtEachStart)
        {
            log.Write(LogLevel.Info, "agent: Storing no events, so that each start replays them. See event_store");
        }

        if (options.Config.IsStoreOff)
        {
            return null;
        }

        bool isDefault = options.Config.ConfiguredStore.Length == 0;
        string path = options.Config.StorePath;
        StoreDirectory? directory = null;
        try
        {
            StoreDirectory.AwaitStoppingAgent(path, reportWait);
            directory = isDefault ? StoreDirectory.OpenDefault(path) : new StoreDirectory(path);
            EventStore store = StoreLoader.Open(directory, OptionsOf(options, isDefault, port), log);
            directory.Restored = file =>
            {
                log.Write(LogLevel.Err, $"serf: Event store: {file} was deleted and has been rewritten");
                store.RestoreHead();
            };
            if (isDefault)
            {
                log.Write(LogLevel.Info, $"agent: Storing events in {path}");
            }

            return new AgentStore(directory, path, store, log);
        }
        catch (SerfException exception)
        {
            directory?.Dispose();
            error = isDefault ? exception.Message : throw Settings.EventStore.Reject(Prefix + exception.Message);
            log.Write(
                LogLevel.Warn,
                $"agent: Running without an event store: {error}. Set event_store to a directory, or to off");
            return null;
        }
    }

    public void Start(NodeLoop loop)
    {
        _loop = loop;
        _thread.Start();
    }

    public override void Run(StoreWork work) => _thread.Add(work);

    /// <summary>
    /// The node has stopped. Waits until everything so far is written, for a limited time. From then on, a new agent
    /// waits for <see cref="Close"/> instead of failing. Any thread but the node's.
    /// </summary>
    public bool Finish()
    {
        Run(_directory.AnnounceStop);
        return _thread.Flush(TimeSpan.FromMilliseconds(Limits.SnapshotCloseMillisecondsMax));
    }

    /// <summary>Ends the thread when all work is done, and waits for that. Any thread but the node's,
    /// once.</summary>
    /// <param name="millisecondsMax">The longest wait.</param>
    public void Close(int millisecondsMax = Limits.SnapshotCloseMillisecondsMax) =>
        _ = _thread.Stop(TimeSpan.FromMilliseconds(millisecondsMax));

    protected override void Record(Action<ByteBuffer> write)
    {
        bool mustWake;
        lock (_notes)
        {
            mustWake = _notes.Length == 0 && !_isGathering;
            write(_notes);
        }

        if (mustWake)
        {
            Run(static (_, _) => null);
        }
    }

    private static StoreOptions OptionsOf(AgentOptions options, bool isDefault, ushort port) => new()
    {
        Node = ByteString.FromText(options.Get(Settings.NodeName)),
        IsDefault = isDefault,
        Machine = isDefault ? FingerprintOfMachine() ^ port : 0,
        SizeMax = options.Get(Settings.EventStoreSize),
        AgeMax = options.Get(Settings.EventStoreAge),
        OnPieceLoaded = new GarbageLimit().Enforce,
    };

    private static ulong FingerprintOfMachine()
    {
        try
        {
            return RecordFile.Read(MachineIdPath, MachineIdSize) is { Length: > 0 } id ? EventId.Of(0, id, []).Hash : 0;
        }
        catch (SerfException)
        {
            return 0;
        }
    }

    // A vote does not wait for a sync of the events.
    private void WriteVotes(Func<string?> work, Action<string?, Instant> onCompleted) => Run((store, _) =>
    {
        store.SavePostponed();
        string? error = work();
        return now => onCompleted(error, now);
    });

    /// <returns>Whether they come densely. The thread then looks for more without being woken.</returns>
    private bool WriteNotes()
    {
        // After a single note, that look would only be one more wake-up.
        Instant now = MonotonicClock.Now;
        bool isDense = now < _notedAt + TimeSpan.FromMilliseconds(2 * GatherMilliseconds);
        byte[] records;
        lock (_notes)
        {
            records = _notes.Written.ToArray();
            _notes.Clear();
            _isGathering = records.Length > 0 && isDense;
        }

        if (records.Length == 0)
        {
            return false;
        }

        // On a full disk the records are lost. The log reports the disk when events cannot be written.
        _ = Events.AddNotes(records);
        _notedAt = now;
        return isDense;
    }

    private Instant Handle(List<StoreWork> batch)
    {
        // Notes come first: the work may read or sync them.
        bool isGathering = WriteNotes();
        foreach (StoreWork work in batch)
        {
            // With no other work waiting, running an idle node here is quicker than waking its thread.
            if (work(Events, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()) is { } reply
                && !(batch.Count == 1 && _loop!.TryRunTurn(reply)))
            {
                _loop!.Post(reply);
            }
        }

        if (_thread.IsLastBatch)
        {
            _ = WriteNotes();
            _ = Events.Sync();
            _directory.Dispose();
        }

        return isGathering ? MonotonicClock.Now + TimeSpan.FromMilliseconds(GatherMilliseconds) : Instant.Never;
    }

    // A default store has said that its disk fails. The files beside it need not say so again.
    private sealed class DiskErrorFilter(ILog log, EventStore store) : ILog
    {
        public void Write(LogLevel level, string text) =>
            log.Write(store.DiskError is null ? level : LogLevel.Debug, text);
    }
}
