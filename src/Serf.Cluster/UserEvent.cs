using System;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>A custom event.</summary>
internal sealed class UserEvent : SerfEvent
{
    // Null for a plain name. Most events have one, and a node keeps thousands of them.
    private readonly NameParts? _parts;
    private bool _isSelected;

    // 0 until it is needed. Threads that compute it at the same time get the same value.
    private ulong _hash;

    /// <param name="lamportTime">The time of the event clock.</param>
    /// <param name="wireName">See <see cref="WireName"/>.</param>
    /// <param name="payload">Null for none.</param>
    /// <param name="coalesce">The event may be merged with other events of the same name.</param>
    /// <param name="previous">An event that is likely to have the same name, which is then not parsed again.</param>
    public UserEvent(ulong lamportTime, ByteString wireName, byte[]? payload, bool coalesce, UserEvent? previous = null)
        : base(SerfEventKind.User)
    {
        (LamportTime, Payload, Coalesce) = (lamportTime, payload, coalesce);
        WireName = wireName;
        if (wireName.Span.Contains((byte)0))
        {
            _parts = previous is { _parts.MayBeShared: true } && previous.WireName == wireName
                ? previous._parts
                : new NameParts(wireName);
            Coalesce = coalesce && _parts.Marks.MayCoalesce;
        }
    }

    /// <summary>Makes an event that has the sender of another, and means the same for this node.</summary>
    public UserEvent(EventId id, ByteString wireName, byte[]? payload, UserEvent like)
        : this(id.Time, wireName, payload, like.Coalesce, like)
    {
        _hash = id.Hash;
        _isSelected = like._isSelected;
        Sender = like.Sender;
        Delivery = like.Delivery;
        IsOwn = like.IsOwn;
    }

    public ulong LamportTime { get; }

    /// <summary>The name as it is sent and stored: with any signature, target and sender mark.</summary>
    public ByteString WireName { get; }

    /// <summary>What the sender has added to the target, for the files or for an extension.</summary>
    public EventMarks Marks => _parts?.Marks ?? EventMarks.None;

    /// <summary>Null for none.</summary>
    public EventFiles? Files => _parts?.Marks.Files;

    /// <summary>The event means nothing but what its handlers make of it.</summary>
    public bool IsPlain => _parts is null || _parts.Marks.Role == EventRole.Plain;

    /// <summary>False if the event is for an extension, and no handler or stream receives it.</summary>
    public bool IsForHandlers => _parts is null || _parts.Marks.Role.RunsHandlers;

    /// <summary>Names the events that a client has sent as one operation; the default for a single event.</summary>
    public EventId Series => _parts?.Marks.SeriesAt(LamportTime) ?? default;

    /// <summary>The <see cref="EventTarget.Bytes"/> of a target that has marks, less a delay; or empty.</summary>
    public ByteString WholeTarget => _parts?.WholeTarget ?? default;

    /// <summary>The name with the filters of the target. Events are merged by it.</summary>
    public ByteString MergeName => _parts?.MergeName ?? WireName;

    /// <summary>Null for none. <see cref="SignatureGate"/> checks it.</summary>
    public Signature? Signature => _parts?.Signature;

    /// <summary>What the signature covers.</summary>
    public SignedContent Content => _parts?.ContentOf(Payload) ?? new(SignedKind.Event, WireName, default, Payload);

    /// <summary>The name for handlers and clients.</summary>
    public ByteString Name => _parts?.Name ?? WireName;

    /// <summary>The nodes whose handlers run for the event; null for all.</summary>
    public EventTarget? Target => _parts?.Target;

    /// <summary>
    /// Handlers and streams of this node get the event. If the event has a target, call
    /// <see cref="CheckTarget"/> first.
    /// </summary>
    public bool IsForThisNode => Name.Length == MergeName.Length || _isSelected;

    /// <summary>It is set before other threads get the event.</summary>
    public DeliveryKind Delivery { get; set; }

    public byte[]? Payload { get; }

    public bool Coalesce { get; }

    /// <summary>The name of the node that has sent the event; empty if it is not known.</summary>
    public ByteString Sender { get; init; }

    /// <summary>Details that a sender with an event store has added about itself and the event.</summary>
    /// <remarks>Its <see cref="EventOrigin.Class"/> is set before other threads get the event.</remarks>
    public EventOrigin Origin { get; set; }

    /// <summary>
    /// When a node first accepted the event, in milliseconds since 1970; 0 without a store.
    /// </summary>
    public long AcceptedAt { get; init; }

    /// <summary>This node is about to store and send the event. It has not come from a peer.</summary>
    internal bool IsOwn { get; init; }

    /// <summary>
    /// The event is being written to this node's store and came from another node's store, not by gossip.
    /// </summary>
    internal bool IsFetched => AcceptedAt != 0;

    /// <summary>
    /// The event's position in this node's store; <see cref="EventStore.NoPosition"/> without one.
    /// </summary>
    public ulong Position { get; internal set; } = EventStore.NoPosition;

    public bool IsStored => Position != EventStore.NoPosition;

    /// <summary>A later event of the same name is delivered instead of this one.</summary>
    public bool IsSuperseded { get; internal set; }

    /// <summary>That event, if it was delivered before this one came.</summary>
    public UserEvent? Replacement { get; internal set; }

    /// <summary>Bits in which an extension notes what this node knows of the event. They are not stored.</summary>
    public byte Notes { get; set; }

    /// <summary>A client waits for the results. Only gossip carries this; stores do not.</summary>
    public bool IsAwaited { get; init; }

    /// <summary>
    /// When the event was sent, in milliseconds since 1970. The time in a valid signature takes precedence.
    /// If the sender did not add a time, this is the time of acceptance, or 0 if that is not known either.
    /// </summary>
    public long SentAt => Admission?.Signer is not null && !Marks.IsSentAgain ? Signature!.SignedAt
        : Origin.SentAt != 0 ? Origin.SentAt : AcceptedAt;

    /// <summary>No run begins before this time, in milliseconds since 1970 by the cluster's time; 0 for none.</summary>
    public long DueAt
    {
        get
        {
            if (_parts is not { Marks.IsForOneNode: true })
            {
                return 0;
            }

            // The origin is not signed, so it must not be able to cancel a signed delay.
            long sentAt = Origin.IsKnown ? Origin.SentAt : AcceptedAt;
            return Marks.DueAt(Math.Max(sentAt, Signature is null ? 0 : Validity.Of(Signature).From));
        }
    }

    /// <summary>The time from which its age counts.</summary>
    public long AgesFrom => DueAt is not 0 and long dueAt ? dueAt : SentAt;

    /// <summary>No run begins after this time; <see cref="long.MaxValue"/> for no limit.</summary>
    public long ExpiresAt => Origin.Lifetime == 0 || SentAt == 0
        ? long.MaxValue
        : (long)Math.Min((ulong)SentAt + (Origin.Lifetime * 1000UL), long.MaxValue);

    /// <summary>The same on every node.</summary>
    public EventId Id => new(LamportTime, _hash != 0 ? _hash : _hash = EventId.Of(0, WireName.Span, Payload).Hash);

    /// <summary>Older events with the same <see cref="MergeName"/> need not fetch their files.</summary>
    public bool ReplacesFiles => this is { Files: not null, Coalesce: true, Delivery: DeliveryKind.Handlers };

    /// <summary>Compares the target with this node, before other threads get the event.</summary>
    public void CheckTarget(ByteString node, Tags tags) => _isSelected = Target?.Selects(node, tags) == true;

    /// <summary>The order that all nodes agree on. An event has the place of its series.</summary>
    public bool IsBefore(UserEvent other)
    {
        (EventId own, EventId theirs) = (Series, other.Series);
        return own == default && theirs == default && LamportTime != other.LamportTime
            ? LamportTime < other.LamportTime
            : EventId.Compare(own == default ? Id : own, theirs == default ? other.Id : theirs) < 0;
    }

    /// <summary>An early event as other nodes receive it.</summary>
    internal UserEvent At(ulong time) => At(time, AcceptedAt);

    /// <summary>The event with another Lamport time and time of acceptance.</summary>
    internal UserEvent At(ulong time, long acceptedAt) => new(time, WireName, Payload, Coalesce)
    {
        Sender = Sender,
        Origin = Origin,
        AcceptedAt = acceptedAt,
        Position = Position,
        Admission = Admission,
    };

    public override string ToString() => "user-event: " + Name;
}
