using System;
using Serf.Primitives;

namespace Serf.Cluster.Results.Output;

/// <summary>A part of what the handlers of one node have printed for one event.</summary>
/// <param name="Offset">Of the first byte. It is later than the requested one if the bytes between are gone.</param>
/// <param name="Size">All bytes so far, including those that are gone; 0 if the node has no such output.</param>
internal readonly record struct OutputPiece(long Offset, ReadOnlyMemory<byte> Bytes, long Size)
{
    /// <summary>The bit of <see cref="Series"/> for <see cref="IsOwn"/>. Earlier releases never set it.</summary>
    public const ulong OwnSeriesBit = 1UL << 62;

    /// <summary>The whole output is known to be free of a persistent handler's stderr.</summary>
    public bool IsOwn => (Series & OwnSeriesBit) != 0;

    /// <summary>
    /// Differs for each output of an event, and after a restart of the agent; 0 if the node has no such output. A
    /// retry prints other bytes at the same offsets, and this tells a reader so.
    /// </summary>
    public ulong Series { get; init; }

    /// <summary>The bytes before this offset are left from the series before, as after a restart.</summary>
    public long SeriesStart { get; init; }
}

/// <summary>The host's copy of the output of its handlers. Calls come on the node's thread.</summary>
internal interface IOutputStore
{
    /// <summary>If there are no bytes at the offset, the next ones cause <see cref="ClusterNode.OnOutput"/>.</summary>
    /// <param name="found">
    /// Called later on the node's thread, and may call the node. The bytes are valid during the call.
    /// </param>
    void Read(EventId id, long offset, int sizeMax, Action<OutputPiece, Instant> found);
}

/// <summary>
/// Receives the output of the nodes, in addition to their reports. A node's final report follows its last output. The
/// sink must not call the node.
/// </summary>
internal interface IOutputSink : IResultSink
{
    /// <summary>The value of <c>skipped</c> if the number of bytes is not known.</summary>
    const long UnknownSize = -1;

    /// <summary>False if the sink needs only the reports.</summary>
    bool WantsOutput { get; }

    /// <summary>The client has the read-only token.</summary>
    bool IsReadOnly => false;

    /// <summary>Where a newer event has replaced this one, the sink gets the output of the newer.</summary>
    bool FollowsReplacement => true;

    /// <summary>The sink also gets output that may be about other events.</summary>
    bool TakesSharedOutput => true;

    /// <summary>While this is false, nobody is asked for more output.</summary>
    bool HasRoomForOutput { get; }

    /// <summary>The sink holds bytes that its client would lose if the agent ended now.</summary>
    bool HasUnsent => false;

    /// <summary>Output that is further behind a node's newest byte is skipped.</summary>
    long TailSize => long.MaxValue;

    /// <param name="skipped">The bytes that are missing before these.</param>
    /// <param name="bytes">They need not be whole lines; see <see cref="OutputLines"/>.</param>
    void Printed(ByteString node, long skipped, ReadOnlySpan<byte> bytes);
}
