using System;
using Serf.Primitives;
using Serf.Wire.Framing;

namespace Serf.Swim.PushPull;

/// <summary>The purpose of a stream, and the index of its part in <see cref="StreamTable.Users"/>.</summary>
internal enum StreamKind : byte
{
    /// <summary>A peer has dialled this node.</summary>
    Accepted,

    /// <summary>This node exchanges its state with a peer.</summary>
    PushPull,

    /// <summary>This node pings a member that did not answer packets.</summary>
    Ping,

    /// <summary>This node sends a user message.</summary>
    UserMessage,

    /// <summary>This node compares its state with a peer's, and both send what differs.</summary>
    Comparison,

    /// <summary>This node sends user messages that have a response.</summary>
    Call,
}

/// <summary>
/// One TCP connection, for one message each way, two from the dialling side in a comparison, or a series of calls.
/// It has time limits (<c>docs/protocol/wire.md#time-limits-of-streams</c>).
/// </summary>
internal sealed class SwimStream : DeadlineEntry
{
    public SwimStream(StreamKind kind, in NodeAddress peer, SwimOptions options)
    {
        Kind = kind;
        Peer = peer;
        Reader = new GossipStreamReader(options.Label.Span, IsAccepted, options.Encryption)
        {
            LabelTransition = options.LabelTransition,
        };
    }

    public StreamId Id { get; set; }

    public StreamKind Kind { get; }

    public NodeAddress Peer { get; }

    /// <summary>Own exchange: the member, for the log; empty if it is not known.</summary>
    public ByteString PeerName { get; init; }

    /// <summary>Own ping: its number.</summary>
    public uint PingNumber { get; init; }

    public GossipStreamReader Reader { get; private set; }

    public bool IsAccepted => Kind == StreamKind.Accepted;

    public bool IsConnected { get; set; }

    /// <summary>The dial has failed with "connection refused".</summary>
    public bool IsRefused { get; set; }

    /// <summary>This node has sent a message, and the label with it.</summary>
    public bool HasSent { get; set; }

    /// <summary>Both sides have compared their states.</summary>
    public bool IsCompared { get; set; }

    /// <summary>The first byte has arrived.</summary>
    public bool HasReceived { get; set; }

    /// <summary>Accepted: the stream counts as a state exchange that is being served.</summary>
    public bool IsServedPushPull { get; set; }

    /// <summary>Accepted: bytes of memory that the stream was last counted with.</summary>
    public int CountedSize { get; set; }

    /// <summary>Own exchange: the join flag.</summary>
    public bool IsJoin { get; init; }

    /// <summary>Called at the end if the layer above has asked for the stream, else null.</summary>
    public Action<PeerOutcome>? OnCompleted { get; init; }

    /// <summary>Own exchange: this node's end of the connection, if the host knows it.</summary>
    public NodeAddress Local { get; set; }

    /// <summary>Own exchange: this node itself has accepted the connection.</summary>
    public bool IsToItself { get; set; }

    /// <summary>When this node dialled it.</summary>
    public Instant BegunAt { get; set; }

    /// <summary>The size of the last message that this node has sent.</summary>
    public int SentSize { get; set; }

    /// <summary>The bytes of unfinished messages have earned the stream this much time.</summary>
    public Instant ReceivingUntil { get; set; } = Instant.LongAgo;

    public bool HasTimedOut { get; set; }

    /// <summary>It stays open between calls.</summary>
    public bool IsKept { get; set; }

    /// <summary>Own user message: its bytes.</summary>
    public byte[] Message { get; init; } = [];

    /// <summary><see cref="Message"/> is compressed already.</summary>
    public bool IsPacked { get; init; }

    /// <summary>The call of this node that waits for its response.</summary>
    public OutgoingCall? OwnCall { get; set; }

    /// <summary>Accepted: the user message that waits for its response, or for the peer to close.</summary>
    public StreamCall? Call { get; set; }

    /// <summary>Forgets the message that was read, and begins with the next one.</summary>
    public void ReadNext()
    {
        GossipStreamReader last = Reader;
        Reader = last.Next();
        last.Dispose();
    }
}

/// <summary>The outcome of a stream that the layer above asked for.</summary>
/// <param name="Error">
/// Null on success, or an error such as <c>dial tcp 10.0.0.1:7946: connect: connection refused</c>.
/// </param>
/// <param name="IsItself">The address led back to this node.</param>
/// <param name="Response">The response to a user message. The receiver disposes of it.</param>
internal readonly record struct PeerOutcome(string? Error, bool IsItself = false, ByteBuffer? Response = null);
