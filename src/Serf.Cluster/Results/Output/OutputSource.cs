using Serf.Primitives;

namespace Serf.Cluster.Results.Output;

/// <summary>How far an <see cref="OutputFollower"/> has read the output of one node.</summary>
internal sealed class OutputSource(ByteString name, EventId id)
{
    public ByteString Name => name;

    /// <summary>The event, or the newer one that has replaced it on the node.</summary>
    public EventId Id => id;

    /// <summary>Of the next byte.</summary>
    public long Offset { get; set; }

    /// <summary>The size of the output, as the node has last told it.</summary>
    public long Size { get; set; }

    /// <inheritdoc cref="OutputPiece.Series"/>
    public ulong Series { get; set; }

    /// <summary>The sink has received some of the output, so that in the results would be a repetition.</summary>
    public bool HasPrinted { get; set; }

    /// <summary>The last that the sink has received is a gap of unknown size.</summary>
    public bool EndsWithGap { get; set; }

    /// <summary>That of the open request. Responses with another token are duplicates.</summary>
    public ulong Token { get; set; }

    /// <summary>When the node is asked next; never while a call over TCP is open or waits.</summary>
    public Instant AskAt { get; set; } = Instant.Never;

    /// <summary>The requests since the last new bytes.</summary>
    public int AskCount { get; set; }

    /// <summary>A call over TCP is open, or waits for its turn.</summary>
    public bool IsCalled { get; set; }

    /// <summary>A call has brought nothing. Until then, the output comes in packets.</summary>
    public Instant CallsFrom { get; set; }

    /// <summary>The node's handlers have ended, or the wait for them has. Only the rest is fetched.</summary>
    public bool IsEnding { get; set; }

    /// <summary>The size in the first response after that; null before.</summary>
    public long? End { get; set; }

    /// <summary>The bytes of the rest that have arrived.</summary>
    public long RestSize { get; set; }

    /// <summary>The last report, until the output is complete.</summary>
    public EventReport? Held { get; set; }

    public bool IsDone { get; set; }
}
