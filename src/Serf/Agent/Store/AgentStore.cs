using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Handlers;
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

    private readonly StoreDirectory _directory;
    private readonly WorkerThread<StoreWork> _thread;
    private readonly UnusedStores _unused;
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
        _unused = new UnusedStores(
            DefaultStore.ParentOf(Environment.GetEnvironmentVariable), store.Options.AgeMax, agentLog);
        store.Aged += _ => SweepUnused();
        Checkpoints = new CheckpointDirectory(path, store.End, log);
        if (store.UnsavedEnd > 0)
        {
            ulong finishedEnd = Math.Clamp(Checkpoints.FirstUnfinished(), store.End, store.UnsavedEnd);
            store.UnrunCount = store.UnsavedEnd - finishedEnd;
        }

        if (store.UnrunCount > 0)
        {
            agentLog.Write(
                LogLevel.Warn,
                $"agent: Up to {store.UnrunCount} events are lost: they waited for a handler, and the disk had not "
                + "taken them when the last agent ended");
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

        if (path.Length == 0 && options.NeedOfStore is { } need
            && StoreDirectory.ProbeDefault(options.Config.DefaultStore) is { } error)
        {
            throw RefusalOfDefault(error, need);
        }
    }

    /// <param name="reportWait">Gets a line for the operator if the previous agent still has the store.</param>
    /// <param name="error">Why the default store cannot be used; otherwise null.</param>
    /// <returns>Null if the agent runs without a store. The options then have no path for one either.</returns>
    /// <exception cref="SerfException">The text for the line <c>Error creating Serf: </c>.</exception>
    public static AgentStore? Open(AgentOptions options, ILog log, Action<string> reportWait, out string? error)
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
            directory = isDefault ? OpenDefault(options.Config) : new StoreDirectory(path);
            path = options.Config.StorePath;
            EventStore store = StoreLoader.Open(directory, OptionsOf(options, isDefault), log);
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
            if (!isDefault)
            {
                throw Settings.EventStore.Reject(Prefix + exception.Message);
            }

            if (options.NeedOfStore is { } need)
            {
                throw RefusalOfDefault(exception.Message, need);
            }

            error = exception.Message;
            options.Config.DefaultStore = "";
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
        Run((_, _) =>
        {
            SweepUnused();
            return null;
        });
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

    private static SerfException RefusalOfDefault(string error, string need) => new(Prefix + error)
    {
        Hint = $"Set event_store to a directory that only this agent writes, because {need}",
    };

    private static StoreOptions OptionsOf(AgentOptions options, bool isDefault) => new()
    {
        Node = ByteString.FromText(options.Get(Settings.NodeName)),
        IsDefault = isDefault,
        SizeMax = options.Get(Settings.EventStoreSize),
        AgeMax = options.Get(Settings.EventStoreAge),
        OnPieceLoaded = new GarbageLimit().Enforce,
    };

    private static StoreDirectory OpenDefault(AgentConfig config)
    {
        StoreOwner owner = StoreOwner.Of(config);
        string path = config.DefaultStore;
        try
        {
            StoreDirectory directory = StoreDirectory.OpenDefault(path);
            owner.Claim(directory);
            return directory;
        }
        catch (SerfException) when (StoreDirectory.IsInUse(path))
        {
            // Another agent has started at the same moment, and claims the directory meanwhile.
            StoreDirectory.AwaitEndingAgent(path);
            string node = config.Get(Settings.NodeName);
            config.DefaultStore = owner.FindStore(Path.Join(Path.GetDirectoryName(path), DefaultStore.NameOf(node)));
            if (config.DefaultStore == path)
            {
                throw;
            }

            return OpenDefault(config);
        }
    }

    private void SweepUnused()
    {
        UnusedStores.RecordUse(_directory, Events.Options);
        _unused.Sweep(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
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
            Events.Close();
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
