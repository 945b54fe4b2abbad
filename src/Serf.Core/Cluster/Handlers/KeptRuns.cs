using System;
using System.Collections.Generic;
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
    };

    private List<KeptName> _names = [];
    private bool _isCurrent = true;
    private Action<List<KeptName>, UserEvent?>? _report;

    /// <param name="isCurrent">False while a later record may be on its way. Marked events wait then.</param>
    /// <param name="report">Receives the states now and at each change, with the event that is over.</param>
    public void Update(List<KeptName> names, bool isCurrent, Action<List<KeptName>, UserEvent?> report)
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
    public static bool Concerns(HandlerQueue queue, HandlerInvocation invocation) =>
        invocation.Event is UserEvent { Files: not { IsFetchOnly: true } } userEvent && queue.Stored is not null
        && (userEvent.Keep is not null || VersionOf(queue, userEvent.Name) is not null);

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
        if (mark.Serial < Math.Max(version?.Serial ?? 0, _names.Find(one => one.Name == userEvent.Name)?.Latest ?? 0))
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
        (version.Serial, version.Content) = (userEvent.Keep?.Serial ?? version.Serial, KeptVersion.Running);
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

    /// <summary>A run for an event has ended.</summary>
    public void Report(UserEvent userEvent, bool isOver)
    {
        for (int index = 0; index < _names.Count; index++)
        {
            if (_names[index].Name == userEvent.Name)
            {
                Report(isOver ? userEvent : null);
            }
        }
    }

    private static RunOutcome Skipped(string reason) => new(reason) { IsFinal = true };

    private static KeptVersion? VersionOf(HandlerQueue queue, ByteString name) =>
        queue.Stored?.Checkpoint.Progress.Kept.Find(name);

    private void Report(UserEvent? over) => _report?.Invoke(_names.ConvertAll(StateOf), over);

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
