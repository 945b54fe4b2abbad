using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Persistence;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Deploys.Records;

/// <summary>
/// Records the last run of each name, refuses batches that are older, and holds a run open until the node has returned
/// and passed its check (<c>docs/protocol/rollouts.md#records</c>). On the handler thread.
/// </summary>
/// <param name="processes">Null if the host starts no commands.</param>
internal sealed class RunRecorder(
    IHandlerObserver observer, IHandlerHost host, CommandRunner commands, ICommandHost? processes)
{
    /// <summary>A rollout that begins no batch for this long after a success counts as stopped.</summary>
    public const long RecentMilliseconds = 60_000;

    // The summary of a node with many names should still fit into a packet.
    private const int PlainSummaryCountMax = 8;

    // Plain events may come by the thousand each second, so their records are written only this often.
    private const long LazySaveMilliseconds = 10_000;

    private readonly List<HealthCheck> _checks = [];
    private RecordTable _table = new();
    private StateFile? _file;
    private IRecordHost? _node;
    private long _saveAt = long.MaxValue;

    // The disk's thread sets it.
    private volatile string? _writeError;

    /// <summary>Null unless the last write of the records has failed.</summary>
    public string? WriteError => _writeError;

    /// <summary>The node may have run events that no record shows.</summary>
    public bool MayLackRecords => _file is null || _table.HasUnrecordedPast;

    public DeployDirectories Directories => field ??= new(processes, KeptRunOf);

    /// <summary>The names that have a record.</summary>
    public List<ByteString> Names => [.. _table.Slots.Select(static slot => slot.Key)];

    /// <summary>Runs when the check of an event has its verdict, and is told whether it has failed.</summary>
    public Action<UserEvent, bool>? OnVerdict { get; set; }

    /// <inheritdoc cref="RecordTable.IsKept"/>
    public Predicate<ByteString> IsKept
    {
        get => _table.IsKept;
        set => _table.IsKept = value;
    }

    /// <summary>Takes over the records of the earlier agent. Without this call, records stay in memory.</summary>
    /// <param name="boot">The boot ID of the machine; empty if it is not known.</param>
    public void Open(StateFile file, RecordTable table, string boot, IRecordHost node)
    {
        table.IsKept = IsKept;
        (_file, _table, _node) = (file, table, node);
        bool hasRebooted = boot != table.Boot;
        table.Boot = boot;
        foreach (RecordTable.Slot slot in table.Slots)
        {
            if (slot.Run.State == RecordState.Running)
            {
                slot.Run.State = RecordState.Failed;
                slot.Run.Failure =
                    slot.Key == RecordProbe.Commands ? "it has crashed during the command" : FailureText.Interrupted;
            }
            else if (slot.Run.State == RecordState.Unchecked)
            {
                Resume(slot, hasRebooted);
            }

            if (slot.Run is { HasMissedReturn: true, Batch: { Keep: not null, Health: { } health } })
            {
                slot.Run.HasReturnedLate |= slot.Run.HasReturned || health.IsReturn(hasRebooted);
            }
        }

        _saveAt = host.Now + (_checks.Count > 0 ? 0 : LazySaveMilliseconds);
    }

    /// <param name="key">See <see cref="RecordProbe.KeyOf"/>.</param>
    /// <returns>Null unless the last run under this key was for a kept batch or a deploy.</returns>
    public RecordedRun? KeptRunOf(ByteString key) =>
        _table.Find(key) is { Run.Batch.Keep: not null } slot ? slot.Run : null;

    /// <param name="key">See <see cref="RecordProbe.KeyOf"/>.</param>
    /// <returns>Null unless an earlier agent has begun the last run under this key.</returns>
    public RecordedRun? EarlierRunOf(ByteString key) =>
        _table.Find(key) is { Run.IsOfEarlierAgent: true } slot ? slot.Run : null;

    /// <inheritdoc cref="RecordedRun.LastKeptBatchTime"/>
    public ulong LastKeptBatchTimeOf(ByteString name) => _table.Find(name)?.Run.LastKeptBatchTime ?? 0;

    /// <returns>The deploy of this name; null unless it is in service here, and has a check.</returns>
    public UserEvent? VersionToCheck(ByteString name) => VersionToCheckIn(_table.Find(RecordProbe.KeyOfDeploy(name)));

    public RecordAnswer Answer(EventId probe) =>
        new(_table.Find(probe) is { Run.Exists: true } slot ? slot.Run.ToRecord() : null)
        {
            Version = _table.Find(probe)?.Run.Batch is { Keep: not null } batch ? ContentHash.OfVersion(batch) : 0,
            Boot = _table.Boot,
            HasUnrecordedPast = _table.HasUnrecordedPast && _file is not null,
            IsDurable = _file is not null,
            OffersCheck = VersionToCheckIn(_table.Find(probe)) is not null,
            IsStopping = commands.IsClosed
                && _table.Find(probe)?.Run is not { Exists: true, State: RecordState.Running or RecordState.Unchecked },
        };

    /// <returns>The most important first.</returns>
    public List<RecordSummary> Summarize() =>
    [
        .. _table.ByWorth().Where(static (slot, index) => slot.Run.IsOfBatch || index < PlainSummaryCountMax)
            .OrderBy(static slot => !slot.Run.IsOfBatch).ThenBy(static slot => slot.Run.State == RecordState.Ok)
            .Select(SummaryOf),
    ];

    /// <returns>Null if the program may run. A batch must not undo something newer.</returns>
    public RunOutcome? Check(UserEvent userEvent)
    {
        if (userEvent.Rollout == default || _table.Find(RecordProbe.KeyOf(userEvent)) is not { Run.Exists: true } slot)
        {
            return null;
        }

        RunMark last = slot.Run.Mark;
        if (!last.IsNewerThan(userEvent.Rollout))
        {
            return null;
        }

        // Serials order the rollouts of a kept name.
        if (last.Origin == RunOrigin.Kept && userEvent.Keep is not null)
        {
            return null;
        }

        // The order of equal events makes no difference, but equal commands may each install something else.
        if (userEvent.Command is null && last.Content == ContentHash.Of(userEvent.Files, userEvent.Payload))
        {
            return null;
        }

        string kind = last.Rollout == default ? "event" : "rollout";
        return RunOutcome.Refused($"a newer {kind} has run here ({last.Event})") with { IsFinal = true };
    }

    /// <summary>
    /// Whether the batch expects a return that the last run of its version has not brought. To skip the handler would
    /// then report a restart that has never happened.
    /// </summary>
    public bool LacksReturn(UserEvent userEvent)
    {
        if (userEvent.Health is not { AwaitsReturn: true } || _table.Find(RecordProbe.KeyOf(userEvent)) is not { } slot)
        {
            return false;
        }

        RecordedRun last = slot.Run;
        if (last is not { HasStarted: true, HasReturned: false, Event.Health.AwaitsReturn: true })
        {
            return false;
        }

        return last.State == RecordState.Unchecked || last.HasMissedReturn;
    }

    /// <summary>The program is about to start.</summary>
    /// <returns>Work for the disk's thread that must precede the start; null for none.</returns>
    public Action? Begin(UserEvent userEvent, bool isRepeat)
    {
        if (!RecordProbe.Counts(userEvent) || Take(userEvent) is not { } slot)
        {
            return null;
        }

        slot.Run.State = RecordState.Running;
        slot.Run.Kind = RunKind.Program;
        if (isRepeat)
        {
            slot.Run.Failure = null;
            slot.Run.HasMissedReturn = false;
        }

        return RecordProbe.IsDurable(userEvent) ? Snapshot() : null;
    }

    /// <summary>A run has ended, or will not take place.</summary>
    /// <param name="isOver">The handler does not run for the event again.</param>
    /// <param name="isLast">No other handler has yet to run for it.</param>
    public void End(UserEvent userEvent, in RunOutcome outcome, bool isOver, bool isLast)
    {
        if (!RecordProbe.Counts(userEvent) || SlotOf(userEvent, outcome) is not { } slot)
        {
            return;
        }

        ref RecordedRun run = ref slot.Run;
        bool hasNotStarted = !outcome.IsAttempt || outcome.Kind.IsRefusal;
        if (hasNotStarted && run is { State: RecordState.Running, HasEnded: false })
        {
            run = slot.Before;
            SaveSoon(isUrgent: RecordProbe.IsDurable(userEvent));
            return;
        }

        if (!isOver)
        {
            return;
        }

        run.HasEnded = true;

        // Each handler has its own copy of the event, and the first has found out whether a restart is owed.
        UserEvent recorded = run.Event ?? userEvent;
        if (recorded.Health is { AwaitsReturn: true } && FailureText.IsCutOff(outcome.Kind, outcome.Duration))
        {
            run.IsCutOff = true;
        }
        else
        {
            run.Failure ??= outcome.Failure;
        }

        if (isLast)
        {
            Conclude(slot, recorded);
        }
    }

    /// <summary>Call this after <see cref="End"/>.</summary>
    /// <returns>Whether <see cref="Directories"/> has taken over the directory, for the check of a deploy.</returns>
    public bool TryPassOnDirectory(HandlerInvocation command)
    {
        // The next agent copies the files anew.
        if (command.Event is not UserEvent { IsDeploy: true, Health.AwaitsReturn: false } deploy || commands.IsClosed)
        {
            return false;
        }

        if (!_checks.Exists(check => check.Slot.Run.Event == deploy))
        {
            return false;
        }

        Directories.TakeOver(command);
        return true;
    }

    /// <summary>Runs the checks and the write that are due.</summary>
    /// <returns>When to call this again; <see cref="long.MaxValue"/> for never.</returns>
    public long Advance()
    {
        long next = long.MaxValue;
        for (int index = _checks.Count - 1; index >= 0; index--)
        {
            next = Math.Min(next, _checks[index].Advance());
        }

        Directories.RemoveUnneeded();
        if (_saveAt != long.MaxValue && _saveAt <= host.Now)
        {
            Save();
        }

        return Math.Min(next, _saveAt);
    }

    /// <summary>The agent ends, and the next one goes on with the checks.</summary>
    public void StopChecks()
    {
        _checks.ForEach(static check => check.StopTry(FailureText.Interrupted));
        Directories.RemoveAll();
    }

    /// <summary>Writes what has changed. The agent calls this when its last run has ended.</summary>
    public void Flush()
    {
        if (_saveAt != long.MaxValue)
        {
            Save();
        }
    }

    /// <summary>Only the simulator and tests call this.</summary>
    public void Verify()
    {
        _table.Verify();
        foreach (RecordTable.Slot slot in _table.Slots)
        {
            int count = _checks.FindAll(check => check.Slot == slot).Count;
            Invariant.Holds(count == (slot.Run.State == RecordState.Unchecked ? 1 : 0), "an unchecked run has a check");
        }
    }

    private static UserEvent? VersionToCheckIn(RecordTable.Slot? slot) =>
        slot?.Run is { State: RecordState.Ok, Batch: { IsDeploy: true, Health.Check.Length: > 0 } deploy }
            ? deploy
            : null;

    private RecordSummary SummaryOf(RecordTable.Slot slot) =>
        RecordSummary.Of(slot.Key, slot.Run, IsRecent(slot.Run)) with { IsSlow = IsSlow(slot.Run) };

    private bool IsSlow(RecordedRun run) =>
        run is { State: RecordState.Running or RecordState.Unchecked, Event.Keep: not null }
        && host.Now - run.BegunAt >= RecentMilliseconds;

    private bool IsRecent(RecordedRun run) => run.State switch
    {
        RecordState.Ok =>
            host.Now - run.EndedAt < RecentMilliseconds + (1000L * (run.Event?.Plan?.PauseSeconds ?? 0)),
        RecordState.Failed => false,
        _ => true,
    };

    /// <returns>Null if the event does not become the record.</returns>
    private RecordTable.Slot? Take(UserEvent userEvent)
    {
        RecordTable.Slot slot = _table.Use(RecordProbe.KeyOf(userEvent));
        bool isSame = slot.Run.Exists && slot.Run.IsOf(userEvent);

        // One handler lags behind another, and will get the recorded event too.
        bool runsLater = slot.Run.State == RecordState.Running && slot.Run.Event?.LamportTime > userEvent.LamportTime;
        if (runsLater && userEvent.Rollout == default)
        {
            return null;
        }

        if (slot.Run.State == RecordState.Unchecked)
        {
            Supersede(slot, isSame ? "the handler runs again" : $"the event {userEvent.Id} has replaced it");
        }

        Invariant.Holds(slot.Run.State != RecordState.Unchecked, "a run replaces none that awaits its verdict");
        SaveSoon(isUrgent: slot.Run.IsOfBatch);
        slot.Before = slot.Run;
        if (!isSame || slot.Run.Event is null)
        {
            slot.Run = RunAfter(slot.Run, userEvent);
        }

        return slot;
    }

    private RecordedRun RunAfter(RecordedRun last, UserEvent userEvent)
    {
        // The record of that batch may be late, and until then nothing else refuses the plain events before it.
        if (userEvent.Keep is null)
        {
            return new() { Event = userEvent, KeptBatchTimeBefore = last.LastKeptBatchTime };
        }

        int restartCount = userEvent.Role.IsCatchUp ? last.RestartCountBefore(userEvent) : 0;
        return new() { Event = userEvent, RestartCount = restartCount, BegunAt = host.Now };
    }

    private void Supersede(RecordTable.Slot slot, string reason) =>
        _checks.Find(check => check.Slot == slot)!.End(reason);

    private RecordTable.Slot? SlotOf(UserEvent userEvent, in RunOutcome outcome)
    {
        RecordTable.Slot? slot = _table.Find(RecordProbe.KeyOf(userEvent));

        // A finished record from before the agent's start lacks its event, which a new check needs.
        bool needsNewRecord = slot is { Run.Event: null } && userEvent.Health is not null
            && (outcome.IsUnchanged || outcome.IsRecheck);
        if (slot is { Run.Exists: true } && slot.Run.IsOf(userEvent) && !needsNewRecord)
        {
            return slot.Run.State == RecordState.Unchecked ? null : slot;
        }

        if (outcome.IsRecheck && Take(userEvent) is { } again)
        {
            again.Run.Kind = RunKind.CheckAfterFailure;
            return again;
        }

        // A handler that has a kept version already succeeds without a start.
        if (!outcome.IsUnchanged)
        {
            return null;
        }

        // A skipped catch-up changes nothing, unless it ends the failure of a missed restart.
        if (userEvent.Rollout == default && !userEvent.OwesReturn)
        {
            return null;
        }

        // A rollout sends a node its batch again when the pause after it is over.
        bool isAfterPause = slot is { Run: { Exists: true, HasStarted: true, IsOfDeploy: true } }
            && slot.Run.Mark.Rollout == userEvent.Rollout;
        slot = Take(userEvent)!;
        slot.Run.Kind = isAfterPause ? RunKind.CheckAfterPause : RunKind.Skipped;
        return slot;
    }

    private void Conclude(RecordTable.Slot slot, UserEvent userEvent)
    {
        ref RecordedRun run = ref slot.Run;
        if (run.Failure is not null || userEvent.Health is not { } health || _node is null)
        {
            run.State = run.Failure is null ? RecordState.Ok : RecordState.Failed;
            run.EndedAt = host.Now;
            ReplaceWorkersAfter(run);
            SaveSoon(isUrgent: RecordProbe.IsDurable(userEvent));
            return;
        }

        run.State = RecordState.Unchecked;
        run.Deadline = host.Now + (long)health.Timeout.TotalMilliseconds;
        run.HasReturned = run.Kind == RunKind.CheckAfterFailure;
        Watch(slot);
        SaveBeforeReport(userEvent.Id);
    }

    // The monotonic clock outlives an agent, and only a reboot starts the timeout anew.
    private void Resume(RecordTable.Slot slot, bool hasRebooted)
    {
        HealthWait health = slot.Run.Event!.Health!;
        bool isLate = !hasRebooted && host.Now > slot.Run.Deadline;
        if (hasRebooted)
        {
            slot.Run.Deadline = host.Now + (long)health.Timeout.TotalMilliseconds;
        }

        if (health.IsReturn(hasRebooted))
        {
            slot.Run.HasReturned = true;
        }

        HealthCheck check = Watch(slot);
        if (isLate)
        {
            slot.Run.HasMissedReturn = slot.Run is { IsOfDeploy: true, HasStarted: true } && health.AwaitsReturn;
            check.End(health.AtTimeout(HealthWait.NotBack));
        }
    }

    private HealthCheck Watch(RecordTable.Slot slot)
    {
        Invariant.Holds(slot.Run.State == RecordState.Unchecked, "only an unchecked run has a check");
        Invariant.Holds(slot.Run.Event is not null, "an unchecked run has its event");
        HealthCheck check = new(slot, host, commands, processes, _node!, observer, OnChecked);
        _checks.Add(check);
        return check;
    }

    private void OnChecked(HealthCheck check)
    {
        _checks.Remove(check);
        Directories.OnChecked(check.Slot.Run.Event!);
        check.Slot.Run.EndedAt = host.Now;
        RecordedRun run = check.Slot.Run;
        observer.Report(
            run.Failure is null ? LogLevel.Info : LogLevel.Warn,
            $"agent: Check after {run.Event!.Name} {run.Event.Id}: {run.Failure ?? "ok"}");
        SaveSoon(isUrgent: true);
        ReplaceWorkersAfter(run);
        OnVerdict?.Invoke(run.Event, run.Failure is not null);
    }

    // A deploy that has failed may have left broken code, while the running processes still work.
    private void ReplaceWorkersAfter(RecordedRun ended)
    {
        if (ended is { IsOfDeploy: true, HasStarted: true, Failure: null })
        {
            processes?.ReplaceWorkers();
        }
    }

    // A client that knows of the end may restart the agent at once.
    private void SaveBeforeReport(EventId id)
    {
        Action write = Snapshot()!;
        _node!.OnSaving(id);
        observer.RunOnDisk(() =>
        {
            write();
            host.Post(() => _node.OnSaved(id));
        });
    }

    private void SaveSoon(bool isUrgent)
    {
        if (_file is not null && (isUrgent || _saveAt == long.MaxValue))
        {
            _saveAt = host.Now + (isUrgent ? 0 : LazySaveMilliseconds);
        }
    }

    private void Save()
    {
        if (Snapshot() is { } write)
        {
            observer.RunOnDisk(write);
        }
    }

    // A failed write stops only deploys, because another rollout may be what makes room on the disk.
    private Action? Snapshot()
    {
        _saveAt = long.MaxValue;
        if (_file is not { } file)
        {
            return null;
        }

        byte[] body = _table.Encode();
        return () =>
        {
            _writeError = file.Replace(body);
            if (_writeError is { } error)
            {
                host.Post(() => OnWriteFailed(error));
            }
        };
    }

    private void OnWriteFailed(string error)
    {
        observer.Report(LogLevel.Err, $"agent: Cannot save the records of rollouts: {error}");
        SaveSoon(isUrgent: false);
    }
}
