using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers.Records;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>A name that is kept or being rolled out. The node's thread asks, and the handler thread answers.</summary>
/// <param name="Latest">The serial of its record or deletion; 0 for none.</param>
internal sealed record KeptName(ByteString Name, ulong Latest, bool IsDeleted)
{
    /// <summary>The lowest serial among the handlers; <see cref="ulong.MaxValue"/> without a handler.</summary>
    public ulong Serial { get; init; } = ulong.MaxValue;

    /// <summary>As in <see cref="KeptVersion"/>. Handlers that differ count as running, or as failed.</summary>
    public ulong Content { get; init; }
}

/// <summary>
/// Decides whether a handler runs for an event of a kept name, and records what it has run
/// (<c>docs/protocol/kept.md#runs</c>). On the handler thread.
/// </summary>
internal sealed class KeptRuns(HandlerTable table)
{
    private static readonly RunOutcome _unchanged = RunOutcome.Success with
    {
        Output = "already has this version"u8.ToArray(),
        IsUnchanged = true,
    };

    private List<KeptName> _names = [];
    private bool _isCurrent = true;
    private Action<List<KeptName>, UserEvent?, bool>? _report;

    /// <param name="isCurrent">False while a later record may be on its way. Marked events wait then.</param>
    /// <param name="report">Gets the states at each change, the event that is over, and whether it has failed.</param>
    public void Update(List<KeptName> names, bool isCurrent, Action<List<KeptName>, UserEvent?, bool> report)
    {
        (_names, _isCurrent, _report) = (names, isCurrent, report);
        OnHandlersChanged();
    }

    public void OnHandlersChanged()
    {
        table.Queues.ForEach(queue => queue.Stored?.HoldsKept = !_isCurrent);
        Report(over: null);
    }

    /// <summary>A run for the event changes which version the handler has.</summary>
    public bool Concerns(HandlerQueue queue, HandlerInvocation invocation) =>
        invocation.Event is UserEvent { Files: not { IsFetchOnly: true } } userEvent && queue.Stored is not null
        && (userEvent.Keep is not null || VersionOf(queue, userEvent.Name) is not null || LatestOf(userEvent) > 0);

    /// <returns>Null if the program is to run.</returns>
    public RunOutcome? Check(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (invocation.Event is not UserEvent { Keep: { } mark } userEvent)
        {
            return null;
        }

        if (queue.Stored is null)
        {
            return Skipped("this node has no event store, so it cannot run kept events");
        }

        KeptVersion? version = VersionOf(queue, userEvent.Name);
        if (mark.Serial < Math.Max(version?.Serial ?? 0, LatestOf(userEvent)))
        {
            return Skipped("skipped, because a later rollout replaces it");
        }

        if (version is null || userEvent.Files is { IsFetchOnly: true })
        {
            return null;
        }

        if (version.Content == KeptVersion.ContentOf(userEvent))
        {
            version.Serial = mark.Serial;
            table.Save(queue.Stored.Checkpoint);
            return _unchanged;
        }

        // Anybody can send a record again.
        return mark.Step == KeepStep.Record && invocation is { Attempt: 1, IsRepeat: false }
            && mark.Serial == version.Serial && version.Content != KeptVersion.Running
            ? Skipped("skipped, because this rollout has run here before")
            : null;
    }

    /// <summary>The program is about to start, for an event that <see cref="Concerns"/> a kept name.</summary>
    public void Begin(HandlerQueue queue, UserEvent userEvent)
    {
        KeptVersion version = VersionOf(queue, userEvent.Name) ?? queue.Stored!.Checkpoint.Progress.Kept.Add(
            userEvent.Name, _names.FindAll(static one => !one.IsDeleted).ConvertAll(static one => one.Name));

        // The record must not undo an event that was sent after it.
        ulong passed = (ulong)userEvent.SentAt > LatestOf(userEvent) ? LatestOf(userEvent) : 0;
        version.Serial = userEvent.Keep?.Serial ?? Math.Max(version.Serial, passed);
        version.Content = KeptVersion.Running;
        Report(over: null);
    }

    /// <summary>Call this before the handler's progress is saved, so that one write has both.</summary>
    public static void End(HandlerQueue queue, HandlerInvocation invocation, in RunOutcome outcome)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;

        // After a reload, the progress may belong to the handler's successor.
        if ((invocation.Source ?? queue.Stored)?.Checkpoint.Progress.Kept.Find(userEvent.Name)
                is { Content: KeptVersion.Running } version
            && outcome is { IsAttempt: true, IsFetched: false }
            && (userEvent.Keep?.Serial ?? version.Serial) == version.Serial)
        {
            version.Content = outcome.IsSuccess ? KeptVersion.ContentOf(userEvent) : KeptVersion.Failed;
        }
    }

    /// <summary>The highest serial that a handler has met for the name of a <see cref="RecordProbe"/>.</summary>
    /// <remarks>After a crash, a handler may run a stored batch that the table of kept events has lost.</remarks>
    /// <param name="recorded">The names that have a record. A handler for all events names none.</param>
    public ulong HighestSerial(EventId probe, IEnumerable<ByteString> recorded)
    {
        IEnumerable<ByteString> handled =
            table.Queues.SelectMany(static queue => queue.Filters).Select(static filter => filter.Name);
        ByteString name = _names.Select(static one => one.Name).Concat(handled).Concat(recorded)
            .FirstOrDefault(one => RecordProbe.For(one) == probe);
        ulong serial = 0;
        if (!name.IsEmpty)
        {
            table.Queues.ForEach(queue => serial = Math.Max(serial, VersionOf(queue, name)?.Serial ?? 0));
        }

        return serial;
    }

    /// <summary>A run for an event has ended.</summary>
    public void Report(UserEvent userEvent, bool isOver, bool hasFailed)
    {
        if (Find(userEvent.Name) is not null)
        {
            Report(isOver ? userEvent : null, hasFailed);
        }
    }

    private static RunOutcome Skipped(string reason) => new(reason) { IsFinal = true };

    private static KeptVersion? VersionOf(HandlerQueue queue, ByteString name) =>
        queue.Stored?.Checkpoint.Progress.Kept.Find(name);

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

    private void Report(UserEvent? over, bool hasFailed = false) =>
        _report?.Invoke(_names.ConvertAll(StateOf), over, hasFailed);

    private KeptName StateOf(KeptName name)
    {
        UserEvent plain = new(0, name.Name, null, coalesce: false);
        (ulong serial, ulong? content) = (ulong.MaxValue, null);
        foreach (HandlerQueue queue in table.Queues)
        {
            if (queue.Stored is not null && queue.Filters.Exists(filter => filter.Names(plain)))
            {
                KeptVersion version = VersionOf(queue, name.Name) ?? new(0);
                serial = Math.Min(serial, version.Serial);
                content = version.Content == (content ?? version.Content) ? version.Content
                    : version.Content == KeptVersion.Failed || content == KeptVersion.Failed ? KeptVersion.Failed
                    : KeptVersion.Running;
            }
        }

        return name with { Serial = serial, Content = content ?? KeptVersion.Running };
    }
}
