using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>Kinds of events, with the original's numbers.</summary>
internal enum SerfEventKind : byte
{
    MemberJoin = 0,
    MemberLeave = 1,
    MemberFailed = 2,
    MemberUpdate = 3,
    MemberReap = 4,
    User = 5,
    Query = 6,
}

/// <summary>
/// Labels of <see cref="SerfEventKind"/>. Handlers get them in SERF_EVENT, and event filters use them.
/// </summary>
internal static class SerfEventKinds
{
    public static string Label(this SerfEventKind kind) => kind switch
    {
        SerfEventKind.MemberJoin => "member-join",
        SerfEventKind.MemberLeave => "member-leave",
        SerfEventKind.MemberFailed => "member-failed",
        SerfEventKind.MemberUpdate => "member-update",
        SerfEventKind.MemberReap => "member-reap",
        SerfEventKind.User => "user",
        SerfEventKind.Query => "query",
        _ => throw new ArgumentOutOfRangeException(nameof(kind)),
    };
}

/// <summary>An event for the application. It never changes, so other threads may use it.</summary>
internal abstract class SerfEvent(SerfEventKind kind)
{
    public SerfEventKind Kind { get; } = kind;

    /// <summary>Null if the name needs no signature. It is set before other threads get the event.</summary>
    public Admission? Admission { get; set; }

    /// <summary>The label, <c>user-event: NAME</c> or <c>query: NAME</c>.</summary>
    public abstract override string ToString();
}

/// <summary>One or more members changed in the same way.</summary>
internal sealed class MemberEvent(SerfEventKind kind, IReadOnlyList<MemberInfo> members) : SerfEvent(kind)
{
    public IReadOnlyList<MemberInfo> Members { get; } = members;

    public override string ToString() => Kind.Label();
}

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
            _parts = previous is { _parts.HasOnlyMark: true } && previous.WireName == wireName
                ? previous._parts
                : new NameParts(wireName);
            Coalesce = coalesce && _parts.MayCoalesce;
        }
    }

    /// <summary>Makes an event that <see cref="IsLike"/> another, once it has its origin and its times.</summary>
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

    public EventRole Role => _parts?.Role ?? EventRole.Plain;

    /// <summary>Null for none.</summary>
    public EventFiles? Files => _parts?.Files;

    /// <summary>Its payload is in <see cref="Files"/>. Only a <c>one:</c> handler receives such an event.</summary>
    public bool HasLargePayload => Files is { IsPayload: true };

    /// <inheritdoc cref="EventTarget.Delay"/>
    public TimeSpan Delay => _parts?.Delay ?? TimeSpan.Zero;

    /// <summary>It has a delay, which may be over. Only a <c>one:</c> handler receives such an event.</summary>
    public bool IsDelayed => Delay > TimeSpan.Zero;

    /// <summary>Null unless the payload is a command that is to run. No handler receives such an event.</summary>
    public RemoteCommand? Command => Role.RunsCommand ? _parts!.Command : null;

    /// <summary>The rollout that the event is a batch of; the default for none.</summary>
    public EventId Rollout => _parts is null ? default : RolloutMark.Resolve(_parts.Rollout, LamportTime);

    /// <inheritdoc cref="EventTarget.Plan"/>
    public BatchPlan? Plan => _parts?.Plan;

    /// <summary>Null unless the event belongs to a kept rollout.</summary>
    public KeepMark? Keep => _parts?.Keep;

    /// <inheritdoc cref="EventTarget.Details"/>
    public KeptDetails? Details => _parts?.Details;

    /// <inheritdoc cref="EventTarget.IsDeploy"/>
    public bool IsDeploy => _parts is { Command: not null, Keep: not null };

    /// <summary>What follows the run; null for nothing. A deploy is also checked on a node that catches up.</summary>
    public HealthWait? Health => Role == EventRole.DeployCatchUp || OwesReturn ? Details?.Health : Plan?.Health;

    /// <summary>This catch-up of a kept event follows a missed restart, and expects one if its record does.</summary>
    public bool OwesReturn { get; private set; }

    /// <summary>The event only changes the table of kept events. No handler receives it.</summary>
    public bool IsKeptRecord => Role == EventRole.TableStep;

    /// <summary>The event ends a rollout. Only the history receives it.</summary>
    public bool IsClosing => Role == EventRole.Closing;

    /// <summary>The <see cref="EventTarget.Bytes"/> of a target that has options, less a delay; or empty.</summary>
    public ByteString WholeTarget => _parts?.WholeTarget ?? default;

    /// <summary>The name with the filters of the target. Events are merged by it.</summary>
    public ByteString MergeName => _parts?.MergeName ?? WireName;

    /// <summary>Null for none. <see cref="SignatureGate"/> checks it.</summary>
    public Signature? Signature => _parts?.Signature;

    /// <summary>The signature of a record also holds for the node that sends it to itself.</summary>
    public SignedContent Content => Keep is { Step: not KeepStep.Batch }
        ? new(SignedKind.Record, Name, EventTarget.Encode([], EventTarget.In(_parts!.Signed).WireTags), Payload)
        : new(SignedKind.Event, Name, _parts is null ? default : ByteString.Copy(_parts.Signed.Span[Name.Length..]),
            Payload);

    /// <inheritdoc cref="TraceMark.In"/>
    public string? Trace => TraceMark.In(WireName.Span);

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

    /// <summary>For a kept batch: this node has answered earlier that it cannot store it.</summary>
    public bool WasReportedUnwritable { get; internal set; }

    /// <summary>A client waits for the results. Only gossip carries this; stores do not.</summary>
    public bool IsAwaited { get; init; }

    /// <summary>
    /// When the event was sent, in milliseconds since 1970. The time in a valid signature takes precedence.
    /// If the sender did not add a time, this is the time of acceptance, or 0 if that is not known either.
    /// </summary>
    public long SentAt => Admission?.Signer is not null && Keep is not { Step: KeepStep.Record } ? Signature!.SignedAt
        : Origin.SentAt != 0 ? Origin.SentAt : AcceptedAt;

    /// <summary>When the delay is over, in milliseconds since 1970 by the cluster's time; 0 without a delay.</summary>
    public long DueAt
    {
        get
        {
            if (!IsDelayed)
            {
                return 0;
            }

            // The origin is not signed, so it must not be able to cancel a signed delay.
            long sentAt = Origin.IsKnown ? Origin.SentAt : AcceptedAt;
            return JobDelay.EndOf(Delay, Math.Max(sentAt, Signature is null ? 0 : Validity.Of(Signature).From));
        }
    }

    /// <summary>The time from which its age counts.</summary>
    public long AgesFrom => IsDelayed ? DueAt : SentAt;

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

    /// <summary>Whether this version of a kept name is for a node with these tags, whichever a batch names.</summary>
    public bool Suits(Tags tags) => Target?.FiltersMatch(tags) != false && !(IsDeploy && CommandsTag.RunsNone(tags));

    /// <summary>The order that all nodes agree on. A batch has the place of its rollout.</summary>
    public bool IsBefore(UserEvent other)
    {
        (EventId own, EventId theirs) = (Rollout, other.Rollout);
        return own == default && theirs == default && LamportTime != other.LamportTime
            ? LamportTime < other.LamportTime
            : EventId.Compare(own == default ? Id : own, theirs == default ? other.Id : theirs) < 0;
    }

    /// <summary>One sender has sent both in the same way, and they have reached this node in the same way.</summary>
    public bool IsLike(UserEvent other)
    {
        if (MergeName != other.MergeName || WholeTarget != other.WholeTarget || Sender != other.Sender)
        {
            return false;
        }

        if (SharedPartOf(Origin) != SharedPartOf(other.Origin))
        {
            return false;
        }

        if ((Signature is null) != (other.Signature is null) || (Payload is null) != (other.Payload is null))
        {
            return false;
        }

        return Coalesce == other.Coalesce && IsOwn == other.IsOwn && IsFetched == other.IsFetched
            && Delivery == other.Delivery && _isSelected == other._isSelected && IsDelayed == other.IsDelayed;
    }

    /// <summary>An event that <see cref="IsLike"/> this one, and holds no payload.</summary>
    public UserEvent WithoutContent() =>
        new(Id, WireName, Payload is null ? null : [], this) { Origin = Origin, AcceptedAt = AcceptedAt };

    /// <summary>The other event is a newer version of this one.</summary>
    public bool IsOutdatedBy(UserEvent other)
    {
        if (!IsBefore(other) || Name != other.Name)
        {
            return false;
        }

        return (Role, other.Role) switch
        {
            // Equal commands may each install something else.
            (EventRole.Command, EventRole.Command) => true,

            // The order of equal events makes no difference.
            (EventRole.Plain, EventRole.Plain or EventRole.KeptBatch) => !HasContentOf(other),
            (EventRole.KeptBatch, EventRole.Plain) => !HasContentOf(other),

            // Kept rollouts are ordered by their serials instead.
            _ => false,
        };
    }

    /// <summary>The name in wire format under which a node sends this kept record to itself.</summary>
    public ByteString WireNameFor(ByteString node) =>
        new EventTarget([node], EventTarget.In(WholeTarget).WireTags).AddTo(Signature?.AddTo(Name) ?? Name);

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

    /// <summary>A record includes the catch-up of a kept event only if it owes a return.</summary>
    public static UserEvent OfRecordedRun(ulong lamportTime, ByteString wireName, byte[] payload)
    {
        UserEvent recorded = new(lamportTime, wireName, payload, coalesce: false);
        recorded.OwesReturn = recorded.Role == EventRole.KeptCatchUp;
        return recorded;
    }

    /// <summary>Only the <see cref="Handlers.IRunRules"/> decide this, before the run is recorded.</summary>
    public void OweReturn() => OwesReturn = true;

    public override string ToString() => "user-event: " + Name;

    private static EventOrigin SharedPartOf(EventOrigin origin) =>
        origin with { SentAt = 0, PreviousTime = 0, Lifetime = 0, FirstTime = 0 };

    private bool HasContentOf(UserEvent other) =>
        (Files?.Id ?? default) == (other.Files?.Id ?? default) && Payload.AsSpan().SequenceEqual(other.Payload);

    private sealed class NameParts
    {
        public NameParts(ByteString wireName)
        {
            MergeName = Signed = Signature.TakeFrom(wireName, out Signature? signature);
            if (SenderMark.IsIn(Signed.Span))
            {
                MergeName = ByteString.Copy(SenderMark.RemoveFrom(Signed.Span));
            }

            (Name, Signature) = (EventTarget.NameIn(MergeName), signature);
            ReadOnlySpan<byte> rest = MergeName.Span[Name.Length..];
            if ((rest.IndexOf(EventFiles.TagName.Span) >= 0 || rest.IndexOf(RemoteCommand.TagName.Span) >= 0
                    || rest.IndexOf(RolloutMark.TagName.Span) >= 0 || rest.IndexOf(KeepMark.TagName.Span) >= 0
                    || JobDelay.MayBeIn(rest))
                && EventTarget.In(MergeName) is { HasOptions: true } target)
            {
                Delay = target.Delay;
                WholeTarget = Delay == TimeSpan.Zero ? ByteString.Copy(rest) : target.BytesWithoutDelay();
                (Files, Command, MergeName) = (target.Files, target.Command, target.AddFiltersTo(Name));
                (MayCoalesce, Rollout) = (target.MayCoalesce, target.Rollout);
                if (Command is null || target.IsDeploy)
                {
                    (Keep, Details) = (target.Keep, target.Details);
                }

                Plan = target.Plan;
            }

            Role = FindRole();
        }

        public EventRole Role { get; }

        /// <summary>The name with the whole target, without the signature.</summary>
        public ByteString Signed { get; }

        public ByteString Name { get; }

        public ByteString MergeName { get; }

        public ByteString WholeTarget { get; }

        public Signature? Signature { get; }

        public bool MayCoalesce { get; } = true;

        public EventFiles? Files { get; }

        public TimeSpan Delay { get; }

        public RemoteCommand? Command { get; }

        public EventId Rollout { get; }

        public KeepMark? Keep { get; }

        public KeptDetails? Details { get; }

        public BatchPlan? Plan { get; }

        /// <summary>Nothing here belongs to one event, or is filled in later.</summary>
        public bool HasOnlyMark => Name.Length == MergeName.Length && Signature is null && Files is null
            && Command is null;

        public EventTarget? Target => Name.Length == MergeName.Length ? null : field ??= EventTarget.In(MergeName);

        private EventRole FindRole() => Keep?.Step switch
        {
            null when Command is null && MergeName == ClosingEvent.MergeName => EventRole.Closing,
            null => Command is null ? EventRole.Plain : EventRole.Command,
            KeepStep.Batch => Command is null ? EventRole.KeptBatch : EventRole.DeployBatch,
            KeepStep.Record when Target is { Nodes.Count: > 0 } =>
                Command is null ? EventRole.KeptCatchUp : EventRole.DeployCatchUp,
            _ => EventRole.TableStep,
        };
    }
}

/// <summary>A query that this node may answer, once, with <see cref="ClusterNode.Respond"/>.</summary>
internal sealed class QueryEvent(
    ulong lamportTime, uint id, ByteString name, byte[]? payload, ByteString sourceNode, NodeAddress source,
    byte relayFactor, Instant deadline)
    : SerfEvent(SerfEventKind.Query)
{
    public ulong LamportTime { get; } = lamportTime;

    public uint Id { get; } = id;

    public ByteString Name { get; } = name;

    public byte[]? Payload { get; } = payload;

    public ByteString SourceNode { get; } = sourceNode;

    public NodeAddress Source { get; } = source;

    public byte RelayFactor { get; } = relayFactor;

    public Instant Deadline { get; } = deadline;

    /// <inheritdoc cref="UserEvent.Signature"/>
    public Signature? Signature { get; init; }

    /// <summary>The sender wants to know why there is no answer.</summary>
    public bool WantsReport { get; init; }

    /// <summary>It is a batch of a rollout, for which all handlers must succeed.</summary>
    public bool IsBatch { get; init; }

    /// <summary>The node has sent the answer. Only the node's thread uses this.</summary>
    public bool Responded { get; internal set; }

    /// <summary>The host's history has the query. Only the node's thread uses this.</summary>
    public bool IsRecorded { get; set; }

    public override string ToString() => "query: " + Name;
}

/// <summary>Why an event of the host was not sent.</summary>
/// <param name="Text">For the operator.</param>
internal sealed record EventRejection(EventRejectionKind Kind, string Text)
{
    public const string UnusableKeyPrefix = "the key cannot be used: ";

    public const string BusyKeyPrefix = "the key is not free yet: ";

    public const string UndelayablePrefix = "the job cannot be delayed: ";

    public const string RefusedByAllPrefix = "every node would refuse it: ";

    public static EventRejection OfDelay(string reason) => new(EventRejectionKind.Invalid, UndelayablePrefix + reason);

    public static EventRejection OfKey(string reason) =>
        new(EventRejectionKind.UnusableKey, UnusableKeyPrefix + reason);

    public static EventRejection OfBusyKey(string reason) =>
        new(EventRejectionKind.Overload, $"{BusyKeyPrefix}{reason}. Send it again later");

    /// <returns>Null if the text is null.</returns>
    public static EventRejection? Invalid(string? text) =>
        text is null ? null : new(EventRejectionKind.Invalid, text);
}

/// <summary>The cause of an <see cref="EventRejection"/>, classified by who can fix it.</summary>
internal enum EventRejectionKind : byte
{
    /// <summary>The sender: the same event will always be refused.</summary>
    Invalid,

    /// <summary>Nobody: a queue or buffer is full for the moment.</summary>
    Overload,

    /// <summary>An operator: this node is in no state to take the event. The sender may repeat it.</summary>
    Unfit,

    /// <summary>The operator of this node: its event store cannot write the event.</summary>
    Unwritten,

    /// <summary>The sender: the event cannot have a key, and may be accepted without one.</summary>
    UnusableKey,

    /// <summary>The host: the event has a key, and its name has no handler and is no queue yet.</summary>
    NoQueue,

    /// <summary>An operator: the event repeats a failed job, which needs a retry.</summary>
    FailedJob,

    /// <summary>The sender: the job is sent, and may be lost or may run. A repeat is a second job.</summary>
    Unconfirmed,
}
