using System;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Delivery;

/// <summary>
/// The path that every event takes to the application: first into the snapshot, then through the coalescers,
/// in one order.
/// </summary>
internal sealed class EventDispatcher : NodePart
{
    private readonly LamportClock _memberClock;
    private readonly MemberCoalescer? _members;
    private readonly UserCoalescer? _users;

    /// <param name="memberClock">The snapshot stores this clock's time along with the members.</param>
    public EventDispatcher(NodeContext node, IMemberView members, LamportClock memberClock)
        : base(node)
    {
        (CutOff, _memberClock) = (new CutOffDetector(node, members), memberClock);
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

    public CutOffDetector CutOff { get; }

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
        userEvent.CheckTarget(Node.Name, Node.Tags);
        Node.Metrics.Add(Metric.UserEvents, 1);
        Node.Metrics.Add(Metric.UserEventsByName, userEvent.Name.Span, 1);
        Node.Snapshot?.RecordUserEvent(userEvent.LamportTime, now);
        if (Node.Effects.Gate is { } gate && (!gate.Signers.IsEmpty || userEvent.Command is not null))
        {
            string? refusal = userEvent.Command is null ? null : userEvent.Admission?.Rejection;
            Admission? admission = gate.Admit(userEvent, Node.Effects.WallTime);
            refusal ??= userEvent.Command is not null && admission is { Rejection: null }
                && CutOff.WasCutOff(userEvent, now)
                ? $"this node was cut off from {(userEvent.Sender.IsEmpty ? "a member" : userEvent.Sender.ToString())} "
                    + "after the command was signed"
                : null;
            userEvent.Admission = refusal is null ? admission : admission! with { Rejection = refusal };
        }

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
            // An older event must not run after this one, and undo it.
            if (userEvent is { IsForThisNode: true, Command: null, Admission: null or { Rejection: null } })
            {
                _users?.ReleaseBefore(userEvent);
            }

            Emit(userEvent);
        }
    }

    /// <summary>Checks the target and the signature of an event that was read from the store.</summary>
    public void ReviewStored(UserEvent userEvent)
    {
        userEvent.CheckTarget(Node.Name, Node.Tags);
        if (userEvent is { Admission: null, IsStored: true } && Node.Effects.Gate is { } gate)
        {
            // A command is admitted only when it arrives.
            userEvent.Admission = userEvent.Command is null
                ? gate.Admit(userEvent, Node.Effects.WallTime)
                : gate.IdentifyCommand(userEvent);
        }
    }

    /// <summary>An event waits for room on the disk. A command must not: its sender is told at once.</summary>
    public void RefuseIfCommand(UserEvent userEvent, string error)
    {
        if (userEvent is { Command: not null, Admission: null })
        {
            userEvent.CheckTarget(Node.Name, Node.Tags);
            userEvent.Admission = new Admission(null, "the event store cannot be written: " + error);
            Node.Effects.Refused(userEvent);
        }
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
