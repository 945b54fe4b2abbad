using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;

namespace Serf.Cluster.Store;

// What only a default store does (docs/protocol/event-store.md#the-default-store).
internal sealed partial class EventStore
{
    /// <inheritdoc cref="FallbackDirectory.Error"/>
    public string? DiskError => Fallback?.Error;

    /// <inheritdoc cref="StoreHeader.IsStale"/>
    internal bool IsStale => _head.IsStale;

    /// <inheritdoc cref="StoreHeader.IsDisplaced"/>
    internal bool IsDisplaced => _head.IsDisplaced;

    /// <inheritdoc cref="StoreHeader.Joining"/>
    internal ulong Joining => _head.Joining;

    /// <inheritdoc cref="StoreHeader.Peers"/>
    internal IReadOnlyList<uint> Peers => _head.Peers;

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

    internal void SetJoining(ulong hash)
    {
        _head.Joining = hash;
        _ = WriteHead();
    }

    internal void SetPeers(uint[] peers)
    {
        _head.Peers = peers;
        _ = WriteHead();
    }

    /// <summary>The events of earlier agents belong to another cluster. No node gets them any more.</summary>
    /// <param name="position">The end of the store at this start.</param>
    /// <param name="time">The event clock at this start.</param>
    internal void LeaveCluster(ulong position, ulong time)
    {
        _head.Floor = Math.Max(Floor, time);
        _head.Since = 0;
        _head.Unsent = new UnsentRange(position);
        _head.Lineages.Clear();
        _head.Peers = [];
        _ = WriteHead();
        Forget();
    }

    // Without a store, an event that may be merged away does not wait for a disk, and it is no worse off with this one.
    private bool NeedsSync(UserEvent userEvent) => userEvent.IsOwn
        && (!_options.IsDefault || userEvent is not { Coalesce: true, IsPlain: true } || IsOwnJob(userEvent));
}
