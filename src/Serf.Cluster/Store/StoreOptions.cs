using System;
using Serf.Primitives;

namespace Serf.Cluster.Store;

/// <summary>Settings of an <see cref="EventStore"/>.</summary>
internal sealed record StoreOptions
{
    public const long SizeDefault = 64 * 1024 * 1024;

    /// <summary>The node that uses the store. It may have had another name before.</summary>
    public required ByteString Node { get; init; }

    /// <summary>
    /// No setting names the store, so it must do no harm to a user who does not know of it
    /// (<c>docs/protocol/event-store.md#the-default-store</c>).
    /// </summary>
    public bool IsDefault { get; init; }

    /// <summary>The size limit on disk. Beyond it, the oldest events are dropped.</summary>
    public long SizeMax { get; init; } = SizeDefault;

    /// <summary>Older events are dropped.</summary>
    public TimeSpan AgeMax { get; init; } = TimeSpan.FromDays(7);

    /// <summary>Runs after each piece of the journal that a start has read, so that the host can free memory.</summary>
    public Action? OnPieceLoaded { get; init; }

    /// <summary>Bytes of records after which a new file is begun.</summary>
    public int SegmentSize { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The segment size for this store. A small store has smaller files, because otherwise it would drop all
    /// events at once.
    /// </summary>
    internal long FileSize => Math.Min(SegmentSize, Math.Max(SizeMax / 4, 64 * 1024));
}
