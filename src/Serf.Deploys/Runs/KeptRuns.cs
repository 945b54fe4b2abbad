using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Deploys.Records;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

/// <summary>
/// Applies <see cref="VersionRules"/> to the runs of handlers and deploys, and tells the table of kept events each
/// change of a <see cref="NodeVersion"/> (<c>docs/protocol/kept.md#runs</c>). On the handler thread.
/// </summary>
internal sealed class KeptRuns
{
    private readonly HandlerTable _table;
    private readonly RunRecorder _records;
    private List<KeptName> _names = [];
    private bool _isCurrent = true;
    private Action<List<KeptState>, KeptEnd?>? _report;

    public KeptRuns(HandlerTable table, RunRecorder records)
    {
        (_table, _records) = (table, records);
        records.IsKept = name => _report is null || Find(name) is { IsDeleted: false };
        records.Directories.FindName = Find;
        records.OnVerdict = (userEvent, hasFailed) => Report(userEvent, isOver: true, hasFailed);
    }

    /// <summary>How a run ends that a later rollout has made pointless.</summary>
    public static RunOutcome Replaced => Skipped(FailureText.LaterRollout) with { IsReplaced = true };

    /// <summary>
    /// The handler waits for the files of a rollout, whose sender may be dead, and a later one waits for the handler.
    /// </summary>
    /// <remarks>The table cannot tell that: it also has attempts that fail at once, or are for other nodes.</remarks>
    public static bool HoldsUpLaterRollout(HandlerQueue fetching)
    {
        // A node asks for a catch-up only when it has the files.
        if (fetching.RunningInvocation is not
            { Event: UserEvent { Keep.Step: KeepStep.Batch } earlier, Source: StoredEventQueue stored })
        {
            return false;
        }

        foreach (HandlerInvocation waiting in stored.Waiting)
        {
            if (waiting.Event is UserEvent { Admission: null or { Rejection: null } } later
                && later.Name == earlier.Name && later.Keep?.Serial > earlier.Keep!.Serial)
            {
                return true;
            }
        }

        return false;
    }

    /// <param name="isCurrent">False while a later record may be on its way. Events of kept names wait then.</param>
    /// <param name="report">Gets the states at each change, and the run that has ended.</param>
    public void Update(List<KeptName> names, bool isCurrent, Action<List<KeptState>, KeptEnd?> report)
    {
        (_names, _isCurrent, _report) = (names, isCurrent, report);
        OnHandlersChanged();
    }

    public void OnHandlersChanged()
    {
        foreach (HandlerQueue queue in _table.Queues)
        {
            queue.Stored?.Holds = _isCurrent ? null : MayBeReplaced;
            queue.Stored?.EndDelays(IsOfEarlierRollout);
        }

        Report(end: null);
    }

    /// <summary>A run for the event changes which version the handler has.</summary>
    public bool Concerns(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (invocation.Event is not UserEvent { Files: not { IsFetchOnly: true } } userEvent || queue.Stored is null)
        {
            return false;
        }

        if (userEvent.Keep is not null)
        {
            return true;
        }

        // A plain event replaces what a rollout of its name has installed.
        return EntryOf(queue, userEvent.Name) is not null || Find(userEvent.Name)?.Latest > 0;
    }

    /// <param name="queue">Null for a deploy.</param>
    /// <returns>Null if the program is to run.</returns>
    public RunOutcome? Check(HandlerQueue? queue, HandlerInvocation invocation)
    {
        if (invocation.Event is not UserEvent userEvent || (userEvent.Keep is null && Find(userEvent.Name) is null))
        {
            return null;
        }

        if (queue is { Stored: null })
        {
            return userEvent.Keep is null
                ? null
                : Skipped("this node has no event store, so it cannot run kept events");
        }

        KeptName name = Find(userEvent.Name) ?? new(userEvent.Name, 0, IsDeleted: false);
        if (queue is null)
        {
            // The Lamport times of an earlier agent may be those of another cluster.
            KeptState state = StateOfDeploy(name);
            bool isOvertaken = state.EarlierRun is null && state.Recorded?.LamportTime > userEvent.LamportTime;
            return OutcomeOf(VersionRules.Decide(state.Version, name, new(userEvent) { IsOvertaken = isOvertaken }))
                ?? CheckPremise(name, userEvent, invocation);
        }

        bool owesReturn = userEvent.Role.IsCatchUp && OwesReturn(queue, name);
        if (owesReturn)
        {
            userEvent.OweReturn();
        }

        // A later record may expect no restart. Its batches have then skipped such a handler too.
        bool repeatsForReturn = owesReturn && userEvent.Health is { AwaitsReturn: true };
        VersionDecision decision = VersionRules.Decide(VersionOf(queue, name), name, new(userEvent)
        {
            IsFurtherAttempt = invocation.Attempt > 1,
            IsRepeat = invocation.IsRepeat,
            LacksReturn = userEvent.Role.IsCatchUp ? repeatsForReturn : _records.LacksReturn(userEvent),
            IsErased = userEvent.Keep?.Serial == name.SerialAtStart && IsErased(queue, name.Name),
            LastBatchTime = _records.LastKeptBatchTimeOf(name.Name),
        });

        // Otherwise the handler would stay behind, and the node would ask again.
        if (decision is VersionDecision.SkipUnchanged or VersionDecision.RefuseErased)
        {
            KeptProgress.Entry entry = Use(queue, name.Name);
            entry.Version = entry.Version.Reach(userEvent.Keep!.Serial);
            _table.Save(queue.Stored!.Checkpoint);
        }

        return OutcomeOf(decision) ?? CheckPremise(name, userEvent, invocation);
    }

    /// <summary>The program is about to start, for an event that <see cref="Concerns"/> a kept name.</summary>
    public void Begin(HandlerQueue queue, UserEvent userEvent)
    {
        KeptProgress.Entry entry = Use(queue, userEvent.Name);
        entry.Before = entry.Version;
        entry.Running = userEvent;
        entry.IsNew &= userEvent.Role.IsCatchUp;
        entry.Version = entry.Version.Begin(userEvent.Keep?.Serial ?? SerialPassedBy(userEvent));
        Report(end: null);
    }

    /// <summary>Call this before the handler's progress is saved, so that one write has both.</summary>
    public static void End(HandlerQueue queue, HandlerInvocation invocation, in RunOutcome outcome)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;

        // After a reload, the progress may belong to the handler's successor.
        KeptProgress.Entry? entry = (invocation.Source ?? queue.Stored)?.Checkpoint.Progress.Kept.Find(userEvent.Name);
        if (entry is not { Version.State: VersionState.Running })
        {
            return;
        }

        entry.Running = null;

        // The program is still to run.
        if (!outcome.IsAttempt || outcome.IsFetched)
        {
            return;
        }

        // The run that has begun is of another rollout.
        if (userEvent.Keep is { } mark && !entry.Version.IsAt(mark.Serial))
        {
            return;
        }

        if (outcome.IsReplaced && entry.Before is { } before)
        {
            // A later record has arrived while the run waited for the disk, so no program has changed anything.
            entry.Version = before;
        }
        else if (outcome.IsSuccess)
        {
            entry.Version = entry.Version.Succeed(userEvent);
            entry.IsNew = false;
        }
        else
        {
            // A handler that reboots the machine must not do so for ever.
            bool isCutOff = outcome.Kind is FailureKind.Interrupted or FailureKind.Terminated;
            entry.Version = entry.Version.Fail(userEvent, mayRepeat: !isCutOff && !queue.IsOnce && !outcome.IsFatal);
        }

        entry.Before = null;
    }

    /// <summary>The highest serial that this node has met for the name of a <see cref="RecordProbe"/>.</summary>
    /// <remarks>After a crash, a handler may run a stored batch that the table of kept events has lost.</remarks>
    public ulong HighestSerial(EventId probe)
    {
        // A handler for all events names none.
        IEnumerable<ByteString> handled =
            _table.Queues.SelectMany(static queue => queue.Filters).Select(static filter => filter.Name);
        ByteString name = _names.Select(static one => one.Name).Concat(handled)
            .Concat(_records.Names.Select(RecordProbe.NameOf))
            .FirstOrDefault(one => RecordProbe.For(one) == probe);
        if (name.IsEmpty)
        {
            return 0;
        }

        // Only the table has an attempt that no batch has followed, and the client's agent may have joined since.
        ulong ofTable = Find(name)?.Newest ?? 0;
        ulong ofDeploy = LastDeployOf(name)?.Batch!.Keep!.Serial ?? 0;
        return _table.Queues.Select(queue => EntryOf(queue, name)?.StoredSerial ?? 0).Concat([ofTable, ofDeploy]).Max();
    }

    /// <summary>A run for an event has ended. Call this after its record has changed.</summary>
    public void Report(UserEvent userEvent, bool isOver, bool hasFailed)
    {
        if (Find(userEvent.Name) is not null)
        {
            bool awaitsCheck = _records.KeptRunOf(RecordProbe.KeyOf(userEvent)) is { State: RecordState.Unchecked } run
                && run.IsOf(userEvent);
            Report(awaitsCheck ? null : new KeptEnd(userEvent, isOver, hasFailed));
        }
    }

    /// <summary>The record of a deploy has changed.</summary>
    public void OnDeployBegun() => Report(end: null);

    private static RunOutcome? OutcomeOf(VersionDecision decision) => decision switch
    {
        VersionDecision.Run or VersionDecision.Retry => null,
        VersionDecision.Recheck => RunOutcome.Success with
        {
            Output = "the command had succeeded, and is not repeated"u8.ToArray(),
            IsRecheck = true,
        },
        VersionDecision.SkipUnchanged => RunOutcome.Unchanged,
        VersionDecision.SkipReplaced => Replaced,
        VersionDecision.SkipRunBefore => Skipped("skipped, because this rollout has run here before"),
        VersionDecision.RefuseErased => Skipped(
            "skipped, because an earlier release has run here since and may have installed a later version. "
            + "Keep the right version again"),
        _ => throw new InvariantException("a run is selected and admitted before it begins"),
    };

    private static RunOutcome Skipped(string reason) => new(reason) { IsFinal = true };

    private static KeptProgress.Entry? EntryOf(HandlerQueue queue, ByteString name) =>
        queue.Stored?.Checkpoint.Progress.Kept.Find(name);

    private static NodeVersion VersionOf(HandlerQueue queue, KeptName name) =>
        EntryOf(queue, name.Name)?.Version.Since(name.DeletedAt) ?? NodeVersion.None;

    // The handler was added after the rollout, and is about to get the kept version.
    private static bool IsCatchingUp(HandlerQueue queue, KeptName name)
    {
        // It may have left a part of another version, so the node no longer has the last one.
        if (EntryOf(queue, name.Name) is { IsNew: false })
        {
            return false;
        }

        NodeVersion version = VersionOf(queue, name);
        bool runsRecord = queue.Running is UserEvent { Role.IsCatchUp: true } request && request.Name == name.Name;
        return version.State != VersionState.Ok && (version.IsBehind(name.Latest) || runsRecord);
    }

    // Whether the client may give the place of a server that reports a full disk to another.
    private static bool MayGoOnAfterFullDisk(UserEvent batch)
    {
        if (batch.Details is { IsRollback: true })
        {
            return true;
        }

        // The client of a command is not told of that report, and waits for the node's refusal.
        if (batch.IsDeploy)
        {
            return false;
        }

        // It counts a failure, which -failures or -expect may allow. No other batch follows one of all servers.
        return batch.Plan?.NodeCount > batch.Target!.Nodes.Count;
    }

    // The client may have gone on with other servers, because it takes this batch for one that costs nothing.
    private RunOutcome? CheckPremise(KeptName name, UserEvent batch, HandlerInvocation invocation)
    {
        bool isCountedAsFree = batch.Plan?.HasPremiseFor(batch.Target!, invocation.SelfName) == true
            || (batch.WasReportedUnwritable && MayGoOnAfterFullDisk(batch));
        if (!isCountedAsFree || invocation.IsRepeat)
        {
            return null;
        }

        // The batch has begun here already.
        RunRecord? last = _records.Answer(RecordProbe.For(RecordProbe.KeyOf(batch))).Last;
        if (last?.Mark.Event == batch.Id)
        {
            return null;
        }

        // A handler that lags replaces the record with an earlier run, so only the handlers know how far the node is.
        List<ulong> serials = batch.IsDeploy ? [] : SerialsOfHandlers(name);
        bool isHalfDone = serials.Exists(serial => serial != serials[0]);
        if (isHalfDone && serials.Max() == batch.Keep?.Serial)
        {
            return null;
        }

        // A node without a record may serve something else.
        bool lacksSuccess = isHalfDone || last is { State: not RecordState.Ok, IsUnchanged: false };
        bool isOutOfService = lacksSuccess && StateOf(name).Shown is null;
        return isOutOfService ? null : RunOutcome.Refused(FailureText.InService) with { IsFinal = true };
    }

    // The last rollout that each handler has reached, without those that have never run for the name.
    private List<ulong> SerialsOfHandlers(KeptName name) => HandlersOf(name)
        .ConvertAll(queue => VersionOf(queue, name))
        .FindAll(static version => version.State != VersionState.None)
        .ConvertAll(static version => version.Serial);

    private List<HandlerQueue> HandlersOf(KeptName name)
    {
        UserEvent plain = new(0, name.Name, null, coalesce: false);
        return _table.Queues.FindAll(
            queue => queue.Stored is not null && queue.Filters.Exists(filter => filter.Names(plain)));
    }

    private KeptProgress.Entry Use(HandlerQueue queue, ByteString name) =>
        EntryOf(queue, name) ?? queue.Stored!.Checkpoint.Progress.Kept.Add(
            name,
            _names.FindAll(static one => !one.IsDeleted && one.IsDeploy != true).ConvertAll(static one => one.Name));

    // For a name that the node had run before its start: no handler remembers that.
    private bool IsErased(HandlerQueue queue, ByteString name)
    {
        if (!queue.Stored!.Checkpoint.Progress.Kept.MayBeErased || EntryOf(queue, name) is not null)
        {
            return false;
        }

        return !_table.Queues.Exists(other => EntryOf(other, name) is { Version.HasResult: true });
    }

    private bool OwesReturn(HandlerQueue queue, KeptName name) => !queue.IsOnce
        && VersionOf(queue, name).State == VersionState.Ok
        && RecordedVersions.StateOfReturn(_records.KeptRunOf(name.Name)) == VersionState.Failed;

    // The record must not undo a plain event that was sent after it.
    private ulong SerialPassedBy(UserEvent plain)
    {
        if (Find(plain.Name) is not { } name)
        {
            return 0;
        }

        // After a deletion there is no record. The node has forgotten only the runs before it.
        if (name.Latest == name.DeletedAt)
        {
            return name.Latest;
        }

        // The record of an earlier release has only its serial to compare with.
        bool isLater = name.Cutoff > 0 ? plain.LamportTime >= name.Cutoff : (ulong)plain.SentAt > name.Latest;
        return isLater ? name.Latest : 0;
    }

    private bool MayBeReplaced(UserEvent userEvent)
    {
        if (userEvent.Keep is not null)
        {
            return true;
        }

        // A plain event that this agent has just sent has not waited anywhere.
        if (userEvent.IsOwn)
        {
            return false;
        }

        // A name that is deleted here, or whose first rollout was only announced, may have been kept since.
        return Find(userEvent.Name) is { IsDeploy: not true };
    }

    private bool IsOfEarlierRollout(UserEvent userEvent) => userEvent.Keep?.Serial < Find(userEvent.Name)?.Newest;

    // Each run of any event asks, so this allocates no closure.
    private KeptName? Find(ByteString name)
    {
        foreach (KeptName one in _names)
        {
            if (one.Name == name)
            {
                return one;
            }
        }

        return null;
    }

    private RecordedRun? LastDeployOf(ByteString name) => _records.KeptRunOf(RecordProbe.KeyOfDeploy(name));

    private void Report(KeptEnd? end) => _report?.Invoke(_names.ConvertAll(StateOf), end);

    private KeptState StateOf(KeptName name)
    {
        bool isDeploy = name.IsDeploy ?? LastDeployOf(name.Name).HasValue;
        return isDeploy ? StateOfDeploy(name) : StateOfHandlers(name);
    }

    private KeptState StateOfDeploy(KeptName name)
    {
        if (LastDeployOf(name.Name) is not { } run)
        {
            return new(name, NodeVersion.None);
        }

        NodeVersion version = RecordedVersions.OfDeploy(run);
        return new(name, version.Since(name.DeletedAt))
        {
            Recorded = run.Batch,
            EarlierRun = _records.EarlierRunOf(RecordProbe.KeyOfDeploy(name.Name)),
            Installing = version.IsInstalling ? run.Batch : null,
            HoldsNode = run.HoldsNode,
        };
    }

    private KeptState StateOfHandlers(KeptName name)
    {
        List<HandlerQueue> queues = HandlersOf(name);
        if (queues.Count == 0)
        {
            return new(name, NodeVersion.None) { CanRun = false };
        }

        RecordedRun? run = _records.KeptRunOf(name.Name);
        NodeVersion version = RecordedVersions.OfHandlers(queues.ConvertAll(queue => VersionOf(queue, name)), run);
        if (version.Serial > 0 && queues.Exists(queue => OwesReturn(queue, name)))
        {
            version = version with { AwaitsRetry = true };
        }

        KeptState state = new(name, version)
        {
            Recorded = run?.Batch,
            EarlierRun = _records.EarlierRunOf(name.Name),
            Installing = version.State == VersionState.Unchecked
                ? run?.Batch
                : queues.Select(queue => EntryOf(queue, name.Name)?.Running).OfType<UserEvent>().FirstOrDefault(),
        };
        if (version.State == VersionState.Ok || RecordedVersions.StateOfReturn(run) is not null)
        {
            return state;
        }

        // A handler that was added to all nodes must not take them all out of service while it catches up.
        List<HandlerQueue> others = queues.FindAll(queue => !IsCatchingUp(queue, name));
        if (others.Count > 0 && others.TrueForAll(queue => VersionOf(queue, name).Content == name.LastContent))
        {
            return state with { Shown = name.LastContent };
        }

        return state;
    }
}
