using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>An event that a client wants to send, with all its options.</summary>
/// <param name="WireName">With the signature and the target, if it has them.</param>
/// <param name="Payload">Null for none.</param>
internal readonly record struct EventOrder(ByteString WireName, byte[]? Payload, bool Coalesce = false)
{
    /// <summary>Seconds after which no handler runs for the event; 0 for no limit.</summary>
    public uint Lifetime { get; init; }

    /// <summary>The client will wait for the results.</summary>
    public bool IsAwaited { get; init; }

    /// <summary>Empty, or valid for a <see cref="TraceMark"/>. A job with a key does without it.</summary>
    public ByteString Trace { get; init; }

    /// <summary>A job with this name, key and payload is sent only once. Empty for none.</summary>
    public ByteString Key { get; init; }

    /// <summary>See <see cref="EventOrigin.SentAt"/>; 0 for this node's clock. The node sets it for a delay.</summary>
    public long SentAt { get; init; }
}

/// <summary>The answer to an <see cref="EventOrder"/> that was accepted.</summary>
/// <param name="IsRepeat">Nothing was sent, and the ID is that of the first job with the key.</param>
internal readonly record struct EventReceipt(EventId Id, bool IsRepeat = false)
{
    /// <summary>See <see cref="UserEvent.DueAt"/>. Also 0 for the repeat of a job that has ended.</summary>
    public long DueAt { get; init; }

    /// <summary>What the sender of a delayed job should know; null for nothing.</summary>
    public string? Warning { get; init; }
}
