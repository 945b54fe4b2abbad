using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// The path that every event takes to the application: first into the snapshot, then through the coalescers,
/// in one order.
/// </summary>
internal sealed class EventOutlet : NodePart
{
    private readonly LamportClock _memberClock;
    private readonly MemberCoalescer? _members;
    private readonly UserCoalescer? _users;

    /// <param name="memberClock">The snapshot stores this clock's time along with the members.</param>
    public EventOutlet(NodeContext node, LamportClock memberClock)
        : base(node)
    {
        _memberClock = memberClock;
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
        Node.Snapshot?.NextDeadlineAt(_memberClock.Time) ?? Instant.Never,
        Instant.Min(_members?.Deadline ?? Instant.Never, _users?.Deadline ?? Instant.Never));

    /// <summary>Receives each user event first. Jobs are never coalesced.</summary>
    public Action<UserEvent, Instant>? Accepted { get; set; }

    /// <summary>Some member events are held back, so the application does not know them yet.</summary>
    public bool HoldsMemberEvents => _members is not null && _members.Deadline != Instant.Never;

    public void Emit(SerfEventKind kind, ClusterMember member, Instant now)
    {
        MemberEvent happened = new(kind, [member.Info]);
        Node.Snapshot?.Record(happened, _memberClock.Time, now);
        Node.Once?.NoteMember(kind, member, now);
        Node.Roll?.Note(member.Name.Span);
        Node.Effects.MemberChanged(kind, member.Info);
        if (_members is null)
        {
            Node.Effects.Deliver(happened);
        }
        else
        {
            _members.Absorb(happened, now);
        }
    }

    public void Emit(UserEvent happened, Instant now)
    {
        happened.CheckTarget(Node.Name, Node.Tags);
        Node.Metrics.Add(Metric.UserEvents, 1);
        Node.Metrics.Add(Metric.UserEventsByName, happened.Name.Span, 1);
        Node.Snapshot?.RecordUserEvent(happened.LamportTime, now);
        if (Node.Effects.Gate is { Signers.IsEmpty: false } gate)
        {
            happened.Admission = gate.Admit(happened, Node.Effects.WallTime);
        }

        Accepted?.Invoke(happened, now);

        // A refused event must not replace one that may run.
        if (happened is { Coalesce: true, IsFetched: false } and not { Admission.Refusal: not null }
            && _users is not null)
        {
            happened.IsSuperseded = !_users.Absorb(happened, now);
            Node.Effects.Merging(happened);
        }
        else
        {
            // An older event must not run after this one, and undo it.
            if (happened is { IsForThisNode: true, Admission: null or { Refusal: null } })
            {
                _users?.ReleaseBefore(happened);
            }

            Emit(happened);
        }
    }

    /// <summary>
    /// Delivers a user event or a query at once. Joins that are held back go first, because the application
    /// must know the sender. Other member events stay held back, so that each event causes at most one more
    /// delivery.
    /// </summary>
    public void Emit(SerfEvent happened)
    {
        _members?.ReleaseJoins();
        Node.Effects.Deliver(happened);
    }

    /// <summary>
    /// A client has read the list of members and follows the events from here on. Each change that the list
    /// shows is therefore delivered, even if it is undone before its event is due.
    /// </summary>
    public void NoteListed() => _members?.NoteListed();

    public override void Advance(Instant now)
    {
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
}
