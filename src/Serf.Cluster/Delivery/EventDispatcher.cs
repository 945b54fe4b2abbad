using System;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Delivery;

/// <summary>
/// The path that every event takes to the application: first into the snapshot, then through the coalescers,
/// in one order. It decides the <see cref="DeliveryKind"/> of each user event.
/// </summary>
internal sealed class EventDispatcher : NodePart
{
    private readonly LamportClock _memberClock;
    private readonly MemberCoalescer? _members;
    private readonly UserCoalescer? _users;

    // The metrics get the events of one name together, at the end of a batch.
    private readonly Action<Instant> _addToMetrics;
    private ByteString _uncountedName;
    private int _uncountedCount;

    /// <param name="memberClock">The snapshot stores this clock's time along with the members.</param>
    public EventDispatcher(NodeContext node, IMemberView members, LamportClock memberClock)
        : base(node)
    {
        (CutOff, _memberClock) = (new CutOffDetector(node, members), memberClock);
        _addToMetrics = _ => AddToMetrics();
        SerfOptions options = node.Options;
        if (options.CoalescePeriod > TimeSpan.Zero && options.QuiescentPeriod > TimeSpan.Zero)
        {
            _members = new(options.CoalescePeriod, options.QuiescentPeriod, node.Effects);
        }

        if (options.UserCoalescePeriod > TimeSpan.Zero && options.UserQuiescentPeriod > TimeSpan.Zero)
        {
            _users = new(options.UserCoalescePeriod, options.UserQuiescentPeriod, node.Effects);
        }
    }

    public override Instant Deadline => Instant.Min(
        Instant.Min(
            Node.Snapshot?.NextDeadlineAt(_memberClock.Time) ?? Instant.Never,
            _users?.Awaited.Deadline ?? Instant.Never),
        Instant.Min(_members?.Deadline ?? Instant.Never, _users?.Deadline ?? Instant.Never));

    public CutOffDetector CutOff { get; }

    /// <summary>Null if no extension has events of its own.</summary>
    public IDeliveryRules? Rules { get; set; }

    /// <summary>Set before the start.</summary>
    public MissedDepartures? Departures { get; set; }

    /// <summary>Some member events are held back, so the application does not know them yet.</summary>
    public bool HoldsMemberEvents => _members is not null && _members.Deadline != Instant.Never;

    public void Emit(SerfEventKind kind, ClusterMember member, Instant now)
    {
        MemberEvent memberEvent = new(kind, [member.Info]);
        Node.Snapshot?.Record(memberEvent, _memberClock.Time, now);
        Node.Observer.OnMemberEvent(kind, member, now);
        Node.Effects.MemberChanged(kind, member.Info);
        if (kind == SerfEventKind.MemberLeave)
        {
            CutOff.OnMemberLeft();
        }

        Deliver(memberEvent, now);
    }

    /// <summary>For a member that the parts of this node have already dropped.</summary>
    public void TellApplication(SerfEventKind kind, MemberInfo member, Instant now)
    {
        Node.Effects.MemberChanged(kind, member);
        Deliver(new MemberEvent(kind, [member]), now);
    }

    private void Deliver(MemberEvent memberEvent, Instant now)
    {
        Departures?.OnMemberEvent(memberEvent.Members[0]);
        if (_members is null)
        {
            Node.Effects.Deliver(memberEvent);
        }
        else
        {
            _members.Absorb(memberEvent, now);
        }
    }

    public void Emit(UserEvent userEvent, Instant now)
    {
        Count(userEvent);
        Node.Snapshot?.RecordUserEvent(userEvent.LamportTime, now, userEvent.IsStored);
        Decide(userEvent, AdmitArrival(userEvent, now));
        Node.Observer.OnEventAccepted(userEvent, now);

        // A refused event must not replace one that may run.
        if (userEvent is { Coalesce: true, IsFetched: false } and not { Admission.Rejection: not null }
            && _users is not null)
        {
            userEvent.IsSuperseded = !_users.Absorb(userEvent, now);
            Node.Effects.Merging(userEvent);
        }
        else
        {
            // A sender's events keep their order. Its jobs have none, so they need not end its coalescing.
            if (userEvent.Delivery == DeliveryKind.Handlers && (userEvent.IsAwaited || !userEvent.Marks.IsForOneNode))
            {
                _members?.ReleaseJoins();
                _users?.ReleaseEarlierOfSender(userEvent);
            }

            // An older event must not run after this one, and undo it.
            if (userEvent is { Delivery: DeliveryKind.Handlers or DeliveryKind.Prefetch, Marks.IsNowOrNever: false }
                or { Delivery: DeliveryKind.Refused, Admission.IsInDoubt: true })
            {
                _users?.ReleaseBefore(userEvent);
            }

            Emit(userEvent);
        }
    }

    /// <summary>Decides about an event that was read from the store.</summary>
    public void ReviewStored(UserEvent userEvent)
    {
        Admission? admission = userEvent.Admission;
        if (admission is null && userEvent.IsStored && Node.Effects.Gate is { } gate)
        {
            admission = RulesOf(userEvent) is { } rules
                ? rules.AdmitStored(gate, userEvent)
                : gate.Admit(userEvent, Node.Effects.WallTime);
        }

        Decide(userEvent, admission);
    }

    /// <summary>
    /// Decides anew about a refused event for handlers, which is to be retried. The key may have been added since,
    /// or the clock may have caught up.
    /// </summary>
    public void ReviewRefused(UserEvent userEvent)
    {
        if (userEvent.Admission is { Rejection: not null })
        {
            Decide(userEvent, Node.Effects.Gate!.Admit(userEvent, Node.Effects.WallTime));
        }
    }

    /// <inheritdoc cref="IDeliveryRules.OnUnwritten"/>
    public void OnUnwritten(UserEvent userEvent, string error) => RulesOf(userEvent)?.OnUnwritten(userEvent, error);

    /// <summary>Decides what an event with this admission means for this node.</summary>
    public void Decide(UserEvent userEvent, Admission? admission)
    {
        userEvent.CheckTarget(Node.Name, Node.Tags);
        userEvent.Admission = admission;
        userEvent.Delivery = userEvent switch
        {
            { IsForThisNode: false } => DeliveryKind.NotSelected,
            { Admission.Rejection: not null } => DeliveryKind.Refused,
            _ when RulesOf(userEvent)?.DeliveryOf(userEvent) is { } kind => kind,
            { Files.IsFetchOnly: true } => DeliveryKind.Prefetch,
            _ => DeliveryKind.Handlers,
        };
    }

    /// <summary>
    /// Delivers a user event or a query at once. Joins that are held back go first, because the application
    /// must know the sender. Other member events stay held back, so that each event causes at most one more
    /// delivery.
    /// </summary>
    public void Emit(SerfEvent serfEvent)
    {
        _members?.ReleaseJoins();
        Node.Effects.Deliver(serfEvent);
    }

    /// <summary>
    /// A client has read the list of members and follows the events from here on. Each change that the list
    /// shows is therefore delivered, even if it is undone before its event is due.
    /// </summary>
    public void OnMembersListed() => _members?.OnMembersListed();

    public override void Advance(Instant now)
    {
        if (_users is not null && _users.Awaited.Deadline <= now)
        {
            _members?.ReleaseJoins();
            _users.Awaited.Advance(_users.Release, now);
            _users.Trim();
        }

        if (_users is not null && _users.Deadline <= now)
        {
            _members?.ReleaseJoins();
            _users.Flush();
        }

        _members?.Advance(now);
        Node.Snapshot?.Advance(_memberClock.Time, now);
    }

    /// <summary>Delivers everything that is held back.</summary>
    public void Flush()
    {
        _members?.ReleaseJoins();
        _users?.Flush();
        _members?.Flush();
    }

    private void Count(UserEvent userEvent)
    {
        if (_uncountedCount == 0)
        {
            Node.Later(_addToMetrics);
        }
        else if (userEvent.Name != _uncountedName)
        {
            AddToMetrics();
        }

        _uncountedName = userEvent.Name;
        _uncountedCount++;
    }

    private void AddToMetrics()
    {
        Node.Metrics.AddUserEvents(_uncountedName.Span, _uncountedCount);
        _uncountedCount = 0;
    }

    private IDeliveryRules? RulesOf(UserEvent userEvent) => userEvent.IsForHandlers ? null : Rules;

    private Admission? AdmitArrival(UserEvent userEvent, Instant now) => Node.Effects.Gate switch
    {
        null => userEvent.Admission,
        { } gate when RulesOf(userEvent) is { } rules => rules.AdmitArrival(gate, userEvent, now),
        { Signers.IsEmpty: true } => userEvent.Admission,
        { } gate => gate.AdmitArrival(userEvent, Node.Effects.WallTime),
    };
}
