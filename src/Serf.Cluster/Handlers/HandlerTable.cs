using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The configured handlers, and their checkpoints in the event store.
/// </summary>
internal sealed class HandlerTable(IHandlerObserver observer, IHandlerHost host, int queueDepthMax)
{
    private readonly List<HandlerQueue> _queues = [];

    // Checkpoints of removed handlers. The next change of the configuration closes them.
    private readonly List<HandlerCheckpoint> _unusedCheckpoints = [];

    /// <summary>Only for reading. Through an interface, each loop over it would allocate.</summary>
    public List<HandlerQueue> Queues => _queues;

    public AwakeHandlers Awake => field ??= new(_queues, host);

    /// <summary>
    /// Assigns each handler a checkpoint in the event store. Set this before the first
    /// <see cref="Configure"/>.
    /// </summary>
    public IHandlerCheckpoints? Checkpoints { get; set; }

    /// <summary>Null if no handler has a <c>one:</c> filter. Set this like <see cref="Checkpoints"/>.</summary>
    public IHandlerSupplier? Supplier { get; set; }

    /// <summary>
    /// The delay between the agent's start and the first retry of a run that an earlier agent left
    /// unfinished.
    /// </summary>
    public TimeSpan InterruptedDelay { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The position of the first stored event that some handler still needs.</summary>
    public ulong FirstNeeded
    {
        get
        {
            ulong first = ulong.MaxValue;
            foreach (HandlerQueue queue in Awake.Queues)
            {
                first = Math.Min(first, queue.Stored?.FirstNeeded ?? first);
            }

            return first;
        }
    }

    /// <summary>
    /// Replaces the handlers. A command that stays keeps its queue. A command that was removed still receives
    /// the events that wait for it, so that a reload loses none.
    /// </summary>
    /// <param name="end">The position of the next stored event. New handlers begin there.</param>
    public void Configure(IReadOnlyList<HandlerRule> handlers, ulong end)
    {
        Awake.WakeAll();
        List<HandlerQueue> previous = [.. _queues];
        _queues.Clear();
        Dictionary<(HandlerGroup, int), HandlerQueue> known = [];
        foreach (HandlerQueue queue in previous)
        {
            queue.BeginChange();
            known.TryAdd((queue.Group, queue.SlotNumber), queue);
        }

        for (int rank = 0; rank < handlers.Count; rank++)
        {
            HandlerRule handler = handlers[rank];
            for (int slot = 0; slot < (handler.Options.Concurrency ?? 1); slot++)
            {
                // A new client may have the name of one that has left a job in its slot.
                HandlerQueue queue =
                    known.GetValueOrDefault((handler.Group, slot)) is { } old && old.Client == handler.Client
                    && old.Application == handler.Application
                        ? old
                        : NewQueue(handler, slot);
                known[(handler.Group, slot)] = queue;
                if (queue.Filters.Count == 0)
                {
                    _queues.Add(queue);
                }

                if (queue.IsQuerySlot)
                {
                    queue.ShareWith(known[(handler.Group, 0)]);
                }

                queue.AddFilter(handler.Filter, rank);
                queue.Options[handler.Filter] =
                    handler.Options.Or(queue.Options.GetValueOrDefault(handler.Filter));
                queue.IsOnce |= handler.IsOnce;
            }
        }

        AttachStored(previous, end);
        foreach (HandlerQueue queue in previous)
        {
            if (queue.Filters.Count > 0)
            {
                continue;
            }

            // A removed command stays in the list until it is idle. If a reload adds it again, its runs must
            // not overlap.
            if (queue.IsActive || queue.IsWorker)
            {
                _queues.Add(queue);
            }
            else
            {
                Remove(queue);
            }
        }

        Awake.Reset();
        OpenCheckpoints();
        SaveCheckpoints();
    }

    /// <summary>The progress of the handlers on an event, according to the event store.</summary>
    public EventHandling Describe(UserEvent userEvent)
    {
        EventHandling handling = default;
        foreach (HandlerQueue queue in _queues)
        {
            if (!queue.Matches(userEvent))
            {
                continue;
            }

            // An event is pending until the result of its run has been reported.
            bool isPending = userEvent.Position != EventStore.NoPosition
                && (queue.Stored?.IsOpen(userEvent.Position) == true
                    || (queue.Running is UserEvent running && running.Position == userEvent.Position));
            handling = new EventHandling(
                handling.Count + 1,
                handling.JobCount + (queue.IsSupplied ? 1 : 0),
                handling.IsPending || isPending)
            {
                IsIdle = (handling.Count == 0 || handling.IsIdle)
                    && !(queue.Running is UserEvent begun && begun.Id == userEvent.Id),
                JobCommands = queue.IsSupplied
                    ? [.. handling.JobCommands ?? [], queue.Command]
                    : handling.JobCommands,
                Commands = queue.IsSupplied ? handling.Commands : [.. handling.Commands ?? [], queue.Command],
                Applications = isPending && queue.Application is not null
                    ? [.. handling.Applications ?? [], queue.Command]
                    : handling.Applications,
            };
        }

        return handling.Count > 0 ? handling : handling with { Nearest = NearestTo(userEvent.Name) };
    }

    /// <param name="probe">See <see cref="HandlerProbe"/>.</param>
    public bool HasHandler(EventId probe) =>
        _queues.Exists(queue => queue.Filters.Exists(filter => HandlerProbe.Matches(filter, probe)));

    private string? NearestTo(ByteString name)
    {
        List<string> names = [];
        foreach (HandlerQueue queue in _queues)
        {
            names.AddRange(queue.Filters
                .FindAll(filter => filter.Type is "user" or "one" && filter.Name != name)
                .ConvertAll(static filter => filter.Name.ToString()));
        }

        return NearestName.Of(name.ToString(), names);
    }

    /// <param name="isWanted">Returns whether the handler with this command is meant.</param>
    /// <param name="serfEvent">
    /// The handler must match this event's name. Permission to run one name does not allow running the
    /// handler of another name.
    /// </param>
    public HandlerQueue? Find(Func<string, bool> isWanted, SerfEvent serfEvent) =>
        _queues.Find(one => one.Filters.Exists(filter => filter.Names(serfEvent)) && isWanted(one.Command));

    /// <summary>Writes the checkpoints of all handlers, and has another thread sync them.</summary>
    public void SaveCheckpoints()
    {
        List<HandlerCheckpoint> checkpoints = AllCheckpoints();
        SaveForSync(checkpoints);
        if (checkpoints.Count > 0)
        {
            observer.RunOnDisk(() => checkpoints.ForEach(Sync));
        }
    }

    /// <summary>Writes checkpoints that the caller is about to sync.</summary>
    public void SaveForSync(List<HandlerCheckpoint> checkpoints)
    {
        foreach (HandlerCheckpoint checkpoint in checkpoints)
        {
            checkpoint.Restore();
            Report(checkpoint, checkpoint.Save());
            checkpoint.IsBusy = false;
        }
    }

    /// <summary>
    /// The agent is shutting down: writes the checkpoints of all handlers, and waits for the disk.
    /// </summary>
    public void Close()
    {
        _queues.ForEach(queue => queue.Stored?.Leave());
        foreach (HandlerCheckpoint checkpoint in AllCheckpoints())
        {
            Save(checkpoint);
            Sync(checkpoint);
            checkpoint.Dispose();
        }
    }

    public void Save(HandlerCheckpoint checkpoint)
    {
        checkpoint.IsBusy = true;
        Report(checkpoint, checkpoint.Save());
    }

    public void Sync(HandlerCheckpoint checkpoint) => Report(checkpoint, checkpoint.Sync());

    /// <summary>Discards a removed handler that has no work left.</summary>
    public void Remove(HandlerQueue queue)
    {
        _queues.Remove(queue);
        Awake.Queues.Remove(queue);
        if (queue.Source is { } source)
        {
            source.Remove();
            _unusedCheckpoints.Add(source.Checkpoint);
        }
    }

    private HandlerQueue NewQueue(HandlerRule handler, int slot) => new(handler.Command, queueDepthMax)
    {
        Group = handler.Group,
        IsWorker = handler.IsWorker,
        IsUrl = handler.IsUrl,
        IsSupplied = handler.Filter.IsForJobs,
        SlotNumber = slot,
        Client = handler.Client,
        Application = handler.Application,
    };

    public List<HandlerCheckpoint> AllCheckpoints()
    {
        List<HandlerCheckpoint> checkpoints = [.. _unusedCheckpoints];
        foreach (HandlerQueue queue in _queues)
        {
            if (queue.Source is { } source)
            {
                checkpoints.Add(source.Checkpoint);
            }
        }

        return checkpoints;
    }

    private void Report(HandlerCheckpoint checkpoint, string? error)
    {
        // Handlers may go on while the disk fails, and each run saves its checkpoint.
        if (error is not null && error != checkpoint.ReportedError)
        {
            checkpoint.ReportedError = error;
            observer.Report(LogLevel.Err, $"agent: {error}");
        }
    }

    private void AttachStored(List<HandlerQueue> previous, ulong end)
    {
        if (Checkpoints is null)
        {
            return;
        }

        foreach (HandlerQueue queue in _queues)
        {
            if (queue.IsQuerySlot)
            {
                continue;
            }

            // A handler that was edited continues where it was.
            HandlerQueue? edited = queue.Source is not null ? queue : FindEdited(queue, previous);
            HandlerSource? taken = edited?.Source;
            edited?.Source = null;
            queue.Source = taken ?? (queue.IsSupplied
                ? Supplier!.NewSource(NewCheckpoint(queue), end)
                : new StoredEventQueue(host, NewCheckpoint(queue), end, InterruptedDelayOf(queue)));
            queue.Source.Filters = queue.Filters;
            queue.Source.Attach(queue, Awake);
            queue.Source.Checkpoint.Key = queue.Key;
            queue.Source.Checkpoint.IsRemoved = false;
        }

        foreach (HandlerQueue queue in previous)
        {
            if (queue is { Filters.Count: 0, Source: { } stored })
            {
                if (!stored.Checkpoint.IsRemoved && queue.Application is null
                    && queue.Stored?.CountWaiting(end) is > 0 and long count)
                {
                    observer.Report(
                        LogLevel.Warn,
                        $"agent: Script '{queue.Command}' is no longer configured: "
                        + $"{count.ToString(CultureInfo.InvariantCulture)} events are kept for it");
                }

                stored.Checkpoint.IsRemoved = true;
            }
        }
    }

    private HandlerQueue? FindEdited(HandlerQueue queue, List<HandlerQueue> previous)
    {
        List<HandlerQueue> removed = previous.FindAll(
            old => old is { Filters.Count: 0, Source: not null } && (queue.Client ?? old.Client) is null);
        int index = queue.Key.FindEarlier(
            removed.ConvertAll(static old => old.Source!.Checkpoint.Key),
            _queues.FindAll(static one => one.Source is null && !one.IsQuerySlot).ConvertAll(static one => one.Key));
        return index < 0 ? null : removed[index];
    }

    // The end of the agent does not end a run in an application, which then has the result.
    private TimeSpan InterruptedDelayOf(HandlerQueue queue) =>
        queue.Application is null ? InterruptedDelay : TimeSpan.FromSeconds(1);

    private HandlerCheckpoint NewCheckpoint(HandlerQueue queue) =>
        queue.Client is null ? Checkpoints!.Create(queue.Key) : new UnsavedCheckpoint(queue.Key);

    private void OpenCheckpoints()
    {
        if (Checkpoints is null)
        {
            return;
        }

        // A new handler may inherit the file of a removed handler, or of one that had its name, so handle
        // those first.
        AllCheckpoints().ForEach(Save);
        _unusedCheckpoints.ForEach(checkpoint => checkpoint.Dispose());
        _unusedCheckpoints.Clear();
        List<HandlerKey> keys = [];
        foreach (HandlerQueue queue in _queues)
        {
            if (queue.Filters.Count > 0)
            {
                keys.Add(queue.Key);
            }
        }

        foreach (HandlerQueue queue in _queues)
        {
            if (queue is { Filters.Count: > 0, Source: { IsOpening: true } source })
            {
                source.Open(queue.Client is null ? Checkpoints.Open(source.Checkpoint, keys) : [], queue.IsWorker);
                if (queue.Stored is { FirstNeeded: ulong first })
                {
                    Supplier?.OnHandlerResumed(queue, first);
                }
            }
        }

        Checkpoints.SetAside(keys);
    }
}

/// <summary>The handlers of a node for one event.</summary>
/// <param name="Count">Handlers whose filters match.</param>
/// <param name="JobCount">The matching handlers for which the event is a job.</param>
/// <param name="IsPending">
/// A handler has not finished the event. The work queue knows the rest about jobs.
/// </param>
/// <param name="Nearest">If no handler matches: a similar name that has a handler, or null.</param>
internal readonly record struct EventHandling(int Count, int JobCount, bool IsPending, string? Nearest = null)
{
    /// <summary>Handlers match, and none of them runs the event now.</summary>
    public bool IsIdle { get; init; }

    /// <summary>The commands of the matching <c>one:</c> handlers; null for none.</summary>
    public List<string>? JobCommands { get; init; }

    /// <summary>The commands of the other matching handlers; null for none.</summary>
    public List<string>? Commands { get; init; }

    /// <summary>The handlers of applications that may not have finished the event; null for none.</summary>
    public List<string>? Applications { get; init; }
}
