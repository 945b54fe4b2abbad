using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Decides whether a handler runs for an event of a kept name, records what it has run, and tells the table of kept
/// events (<c>docs/protocol/kept.md#runs</c>). On the handler thread.
/// </summary>
internal sealed class KeptRuns
{
    private readonly HandlerTable _table;
    private readonly RunRecorder _records;
    private readonly KeptDeploys _deploys;
    private List<KeptName> _names = [];
    private bool _isCurrent = true;
    private Action<List<KeptState>, KeptEnd?>? _report;

    public KeptRuns(HandlerTable table, RunRecorder records)
    {
        (_table, _records, _deploys) = (table, records, new KeptDeploys(records));
        records.OnVerdict = (userEvent, hasFailed) => Report(userEvent, isOver: true, hasFailed);
    }

    public static RunOutcome Unchanged { get; } = RunOutcome.Success with
    {
        Output = "already has this version; -force runs it again"u8.ToArray(),
        IsUnchanged = true,
    };

    public static RunOutcome Replaced => Skipped("skipped, because a later rollout replaces it");

    public static RunOutcome RunBefore => Skipped("skipped, because this rollout has run here before");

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
    public bool Concerns(HandlerQueue queue, HandlerInvocation invocation) =>
        invocation.Event is UserEvent { Files: not { IsFetchOnly: true } } userEvent && queue.Stored is not null
        && (userEvent.Keep is not null || VersionOf(queue, userEvent.Name) is not null || LatestOf(userEvent) > 0);

    /// <returns>Null if the program is to run.</returns>
    public RunOutcome? Check(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (invocation.Event is not UserEvent userEvent)
        {
            return null;
        }

        if (userEvent.Keep is not { } mark)
        {
            return queue.Stored is not null && IsReplaced(userEvent) ? Replaced : null;
        }

        if (queue.Stored is null)
        {
            return Skipped("this node has no event store, so it cannot run kept events");
        }

        KeptVersion? version = VersionOf(queue, userEvent.Name);
        if (mark.Serial < Math.Max(version?.Serial ?? 0, LatestOf(userEvent)))
        {
            return Replaced;
        }

        // The retries of a bad version must not hold up its rollback.
        if (invocation.Attempt > 1 && IsOfEarlierRollout(userEvent))
        {
            return Replaced;
        }

        if (version?.Serial < Find(userEvent.Name)?.DeletedAt)
        {
            return null;
        }

        if (version is null)
        {
            return mark.Step == KeepStep.Record ? CheckErased(queue, userEvent) : null;
        }

        if (userEvent is { Files.IsFetchOnly: true } or { Details.IsForced: true, Keep.Step: KeepStep.Batch })
        {
            return null;
        }

        if (version.Content == KeptVersion.ContentOf(userEvent) && !_records.LacksReturn(userEvent))
        {
            version.Serial = mark.Serial;
            _table.Save(queue.Stored.Checkpoint);
            return Unchanged;
        }

        // Anybody can send a record again.
        return mark.Step == KeepStep.Record && invocation is { Attempt: 1, IsRepeat: false }
            && mark.Serial == version.Serial && version.Content != KeptVersion.Running
            ? RunBefore
            : null;
    }

    /// <inheritdoc cref="KeptDeploys.Check"/>
    public RunOutcome? CheckDeploy(UserEvent deploy) =>
        _deploys.Check(deploy, Find(deploy.Name) ?? new(deploy.Name, 0, IsDeleted: false));

    /// <summary>The program is about to start, for an event that <see cref="Concerns"/> a kept name.</summary>
    public void Begin(HandlerQueue queue, UserEvent userEvent)
    {
        KeptVersion version = VersionOf(queue, userEvent.Name) ?? Add(queue, userEvent.Name);
        version.Before = (version.Serial, version.Content);
        version.Serial = userEvent.Keep?.Serial ?? Math.Max(version.Serial, SerialPassedBy(userEvent));
        version.Content = KeptVersion.Running;
        Report(end: null);
    }

    /// <summary>Call this before the handler's progress is saved, so that one write has both.</summary>
    public static void End(HandlerQueue queue, HandlerInvocation invocation, in RunOutcome outcome)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;

        // After a reload, the progress may belong to the handler's successor.
        if ((invocation.Source ?? queue.Stored)?.Checkpoint.Progress.Kept.Find(userEvent.Name)
                is not { Content: KeptVersion.Running } version
            || outcome is not { IsAttempt: true, IsFetched: false }
            || outcome.Failure == Erased.Failure
            || (userEvent.Keep?.Serial ?? version.Serial) != version.Serial)
        {
            return;
        }

        (ulong Serial, ulong Content)? before = version.Before;
        version.Before = null;

        // A later record has arrived while the run waited for the disk, so no program has changed anything.
        if (before is not null && outcome.Failure == Replaced.Failure)
        {
            (version.Serial, version.Content) = before.Value;
            return;
        }

        version.Content = outcome.IsSuccess ? KeptVersion.ContentOf(userEvent) : KeptVersion.Failed;

        // The node stays behind, and so tries again. But a handler that reboots the machine must not do so for ever.
        bool isCutOff = outcome.Kind is FailureKind.Interrupted or FailureKind.Terminated;
        bool isCatchUp = userEvent.Keep is { Step: KeepStep.Record, Serial: > 1 };
        if (isCatchUp && !outcome.IsSuccess && !isCutOff && !queue.IsOnce)
        {
            version.Serial--;
        }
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

        return _table.Queues.Select(queue => VersionOf(queue, name)?.Serial ?? 0).Append(_deploys.SerialOf(name)).Max();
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

    private static RunOutcome Erased => Skipped(
        "skipped, because an earlier release has run here since and may have installed a later version. "
        + "Keep the right version again");

    private static RunOutcome Skipped(string reason) => new(reason) { IsFinal = true };

    private static KeptVersion? VersionOf(HandlerQueue queue, ByteString name) =>
        queue.Stored?.Checkpoint.Progress.Kept.Find(name);

    private static KeptVersion ProgressOf(HandlerQueue queue, KeptName name) =>
        VersionOf(queue, name.Name) is { } version && version.Serial >= name.DeletedAt ? version : new(0);

    // The handler has no version, and is about to get the kept one.
    private static bool IsCatchingUp(HandlerQueue queue, KeptName name)
    {
        KeptVersion version = ProgressOf(queue, name);
        bool runsRecord =
            queue.Running is UserEvent { Keep.Step: KeepStep.Record } request && request.Name == name.Name;
        return version.Content <= KeptVersion.Failed && (version.Serial < name.Latest || runsRecord);
    }

    private KeptVersion Add(HandlerQueue queue, ByteString name) => queue.Stored!.Checkpoint.Progress.Kept.Add(
        name, _names.FindAll(static one => !one.IsDeleted).ConvertAll(static one => one.Name));

    // The node has run this name, and no handler remembers that: an earlier release has been here.
    private RunOutcome? CheckErased(HandlerQueue queue, UserEvent request)
    {
        if (!queue.Stored!.Checkpoint.Progress.Kept.MayBeErased
            || request.Keep!.Serial != Find(request.Name)?.SerialAtStart
            || _table.Queues.Exists(other => VersionOf(other, request.Name) is { Content: not KeptVersion.Running }))
        {
            return null;
        }

        Add(queue, request.Name).Serial = request.Keep.Serial;
        _table.Save(queue.Stored.Checkpoint);
        return Erased;
    }

    // Between its batch and the record, only the node's last run shows that it has a later version.
    private bool IsReplaced(UserEvent plain) => Find(plain.Name) is { } name
        && (plain.LamportTime < name.Cutoff || plain.LamportTime < _records.KeptRunOf(plain.Name)?.Batch!.Rollout.Time);

    // The record must not undo a plain event that was sent after it.
    private ulong SerialPassedBy(UserEvent plain)
    {
        if (Find(plain.Name) is not { } name)
        {
            return 0;
        }

        // The record of an earlier release has only its serial to compare with.
        bool isLater = name.Cutoff > 0 ? plain.LamportTime >= name.Cutoff : (ulong)plain.SentAt > name.Latest;
        return isLater ? name.Latest : 0;
    }

    // A plain event that this agent has just sent has not waited anywhere.
    private bool MayBeReplaced(UserEvent userEvent) => userEvent.Keep is not null
        || (!userEvent.IsOwn && Find(userEvent.Name) is { IsDeleted: false, IsDeploy: not true });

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

    private ulong LatestOf(UserEvent userEvent) => Find(userEvent.Name)?.Latest ?? 0;

    private void Report(KeptEnd? end) => _report?.Invoke(_names.ConvertAll(StateOf), end);

    private KeptState StateOf(KeptName name)
    {
        if (name.IsDeploy ?? _deploys.HasRun(name.Name))
        {
            return _deploys.StateOf(name);
        }

        return StateOfHandlers(name) with { Recorded = _records.KeptRunOf(name.Name)?.Batch };
    }

    private KeptState StateOfHandlers(KeptName name)
    {
        UserEvent plain = new(0, name.Name, null, coalesce: false);
        List<HandlerQueue> queues = _table.Queues.FindAll(
            queue => queue.Stored is not null && queue.Filters.Exists(filter => filter.Names(plain)));
        List<KeptVersion> versions = queues.ConvertAll(queue => ProgressOf(queue, name));
        if (versions.Count == 0)
        {
            return new(name, ulong.MaxValue, KeptVersion.Running);
        }

        ulong serial = versions.Select(static one => one.Serial).Min();
        if (ContentDuringCheck(name) is { } unproven)
        {
            return new(name, serial, unproven);
        }

        if (versions.TrueForAll(one => one.Content == versions[0].Content))
        {
            return new(name, serial, versions[0].Content);
        }

        bool hasFailed = versions.Exists(static one => one.Content == KeptVersion.Failed);
        KeptState state = new(name, serial, hasFailed ? KeptVersion.Failed : KeptVersion.Running);

        // A handler that was added to all nodes must not take them all out of service while it catches up.
        List<HandlerQueue> others = queues.FindAll(queue => !IsCatchingUp(queue, name));
        bool stillServes = name.LastContent != 0 && others.Count > 0
            && others.TrueForAll(queue => ProgressOf(queue, name).Content == name.LastContent);
        return stillServes ? state with { Shown = name.LastContent } : state;
    }

    /// <returns>Null unless the last run expects a restart or a reboot that has not come.</returns>
    private ulong? ContentDuringCheck(KeptName name) => _records.KeptRunOf(name.Name) switch
    {
        { State: RecordState.Unchecked, HasStarted: true } => KeptVersion.Running,
        { State: RecordState.Failed, HasStarted: true, HasReturned: false, Batch.Health: not null } =>
            KeptVersion.Failed,
        _ => null,
    };
}
