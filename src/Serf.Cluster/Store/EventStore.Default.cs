using System;

namespace Serf.Cluster.Store;

// What only a default store does (docs/protocol/event-store.md#the-default-store).
internal sealed partial class EventStore
{
    /// <inheritdoc cref="FallbackDirectory.Error"/>
    public string? DiskError => Fallback?.Error;

    /// <summary>The position after the events that the last agent had only in memory; 0 if it had none.</summary>
    public ulong UnsavedEnd { get; private set; }

    /// <summary>How many of those events a handler had not finished. The host sets it at the start.</summary>
    public ulong UnrunCount { get; set; }

    private FallbackDirectory? Fallback => _directory as FallbackDirectory;

    /// <summary>The sender of this event is told that it will run, which takes a disk.</summary>
    internal static bool IsOwnJob(UserEvent userEvent) =>
        userEvent.IsOwn && (userEvent.Origin.Class == EventClass.Job || userEvent.Marks.IsDelayed);

    /// <summary>As <see cref="Append"/>, but jobs of this node are not kept only in memory.</summary>
    /// <param name="refusal">Null, or the reason why those jobs have no position.</param>
    internal string? AppendWithJobs(UserEvent[] events, long now, out string? refusal)
    {
        FallbackDirectory fallback = Fallback!;
        fallback.Save();
        fallback.IsStrict = true;
        refusal = fallback.Error ?? Append(events, now);
        fallback.IsStrict = false;
        return refusal is null ? null : Append(Array.FindAll(events, static one => !IsOwnJob(one)), now);
    }

    /// <summary>Writes what a default store has only in memory, and so finds out whether its disk works.</summary>
    public void SavePostponed() => Fallback?.Save();

    /// <summary>No handler of this agent starts for a later event, so the next agent may fetch those again.</summary>
    public void EndProgress() => Fallback?.HasEnded = HasPast;

    /// <summary>The last agent has delivered events that its disk did not take. They must not run again.</summary>
    internal void SkipUnsaved(UnsavedProgress unsaved)
    {
        if (unsaved.End > End)
        {
            UnsavedEnd = unsaved.End;
            TimeMax = Math.Max(TimeMax, unsaved.Time);
            _head.Since = HasPast ? TimeMax + 1 : 0;
        }

        // The events from its log may lose that log before this agent adds any.
        Fallback?.Record(new UnsavedProgress(TimeMax, End));
    }
}
