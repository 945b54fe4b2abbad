using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.FailureDetection;
using Serf.Swim.PushPull;
using Serf.Wire.Messages;

namespace Serf.Swim.Membership;

/// <summary>
/// Handles claims that a member has failed or left, and declares a suspect dead when its timer expires
/// (<c>docs/protocol/membership.md#suspicion-timer</c>).
/// </summary>
internal sealed class FailureClaimHandler(
    SwimContext node, ClaimApplier accepted, LocalClaims own, ClaimVerifier verifier, PushPullScheduler exchanges,
    OutgoingPacket packet, DeathAnnouncer deathAnnouncer)
    : SwimPart(node)
{
    /// <summary>Members that pass a suspicion on to the suspect itself: all of a small cluster.</summary>
    private const int NotifierCount = 32;

    private readonly DeadlineIndex<Suspicion> _suspicions = new();

    public override Instant Deadline => _suspicions.Earliest;

    /// <inheritdoc cref="DeathAnnouncer.DelayedCount"/>
    public int RecentDeathCount => deathAnnouncer.DelayedCount;

    /// <summary>A peer accuses a member.</summary>
    public void HandleSuspect(in Suspect suspect, Instant now)
    {
        if (verifier.IsRefutable(suspect.Node, suspect.Incarnation, now))
        {
            Handle(suspect, now);
        }
    }

    /// <summary>A peer declares a member dead, or a member says that it leaves.</summary>
    public void HandleDead(in Dead dead, Instant now)
    {
        if (verifier.IsRefutable(dead.Node, dead.Incarnation, now))
        {
            Handle(dead, now, isAnnounced: (dead.IsForAll || dead.IsToAll) && !dead.Rejected.IsEmpty);
            if (dead.IsForAll)
            {
                deathAnnouncer.Announce(dead.Node, now);
            }
        }
    }

    /// <summary>
    /// This node accuses a member. If it has done so before, the first accusation may not have reached the
    /// members that are waiting for it: many of its recipients may be dead.
    /// </summary>
    public void Suspect(ByteString name, uint incarnation, Instant now)
    {
        Suspect suspect = Node.Accuse(name.Span, incarnation);
        if (Node.Members.Find(name.Span) is { Suspicion.IsShort: true } member
            && member.Incarnation == incarnation && member.Suspicion.Includes(Node.Self.Name.Span))
        {
            accepted.PassOn(member, suspect);
        }

        Handle(suspect, now);
    }

    /// <summary>
    /// Suspects a member that was silent at its known address, while a node with its name answers at another
    /// address. The member has the minimum time to refute. After that, the other node takes over the name.
    /// </summary>
    public void SuspectMoved(ByteString name, in NodeAddress known, in NodeAddress claimed, Instant now)
    {
        if (Node.Options.DeadNodeReclaimTime <= TimeSpan.Zero
            || Node.Members.Find(name.Span) is not { } member || member.Address != known)
        {
            return;
        }

        if (member.IsGone)
        {
            verifier.ProvokeRefutation(member, claimed);
            return;
        }

        Node.Log.Write(
            LogLevel.Info,
            $"memberlist: Suspect {name} has moved from {known} to {claimed}, no acks received");
        Suspect(name, member.Incarnation, now);
        if (Node.Members.Find(name.Span)!.Suspicion is { } suspicion)
        {
            suspicion.Rival = claimed;
            _suspicions.Set(suspicion, suspicion.NextAt);
        }
    }

    /// <summary>
    /// A suspect has answered through another member. That member can deliver the suspicion for the suspect
    /// to refute, which this node may be unable to do.
    /// </summary>
    public void Forward(SwimMember suspect, in NodeAddress relay) => verifier.ProvokeRefutation(suspect, relay);

    /// <summary>
    /// A member has answered over TCP only. If it is suspect, gossip will neither tell it nor bring its
    /// refutation, but a state exchange does.
    /// </summary>
    public void NotifyOverStream(ByteString name, Instant now)
    {
        if (Node.Members.Find(name.Span) is { State: MemberState.Suspect } suspect && exchanges.MayRepair(now))
        {
            exchanges.BeginRegular(suspect, now);
        }
    }

    /// <summary>Declares a member dead because its host refuses packets.</summary>
    /// <returns>False if the member has refuted the suspicion.</returns>
    public bool DeclareDead(Probe probe, Instant now)
    {
        (ByteString name, uint incarnation, ByteString witness) =
            (probe.Name, probe.Incarnation, probe.Witness);
        if (Node.Members.Find(name.Span) is not { } member || member.Incarnation != incarnation
            || (member.State == MemberState.Alive && probe.HasAccused))
        {
            return false;
        }

        if (!member.IsGone)
        {
            Node.Log.Write(LogLevel.Info, $"memberlist: Marking {name} as failed, connection refused");
            ReadOnlySpan<byte> self = Node.Self.Name.Span;
            Dead dead = new()
            {
                Incarnation = incarnation,
                Node = name.Span,
                From = self,
                Rejected = witness.IsEmpty ? self : witness.Span,
            };
            Handle(dead, now, isAnnounced: true);
            deathAnnouncer.Add(member.Name);
        }

        return true;
    }

    /// <summary>A claim shows that the member is alive.</summary>
    public void EndSuspicion(SwimMember member, Instant now)
    {
        if (member.Suspicion is { } suspicion && suspicion.IsBegunBy(Node.Self.Name))
        {
            exchanges.CatchUp(now);
        }

        Forget(member);
    }

    public override void Advance(Instant now)
    {
        while (_suspicions.First is { } suspicion && suspicion.Deadline <= now)
        {
            if (suspicion.NoticeEnd is null)
            {
                NotifySuspect(suspicion, now);
            }
            else if (suspicion.Extend())
            {
                _suspicions.Set(suspicion, suspicion.NextAt);
            }
            else
            {
                Expire(suspicion, now);
            }
        }
    }

    private void Handle(in Suspect suspect, Instant now)
    {
        // A suspicion keeps the names of its accusers, so the names must not exceed the limit for node names.
        SwimMember? member = Node.Members.Find(suspect.Node);
        if (member is null || suspect.Incarnation < member.Incarnation
            || suspect.From.Length > Limits.NameSizeMax)
        {
            if (member is not null && ReferenceEquals(member, Node.Self))
            {
                own.RepeatRefutation();
            }
            else if (member is { State: MemberState.Alive }
                && Node.Members.FindAt(Node.Packet.Source) is { } accuser
                && accuser.Name.Equals(suspect.From))
            {
                // The member has refuted this. Only a few members may be able to deliver the refutation to
                // the accuser.
                packet.Send(accuser, Node.EncodeAlive(member));
            }

            return;
        }

        if (member.Suspicion is { } suspicion)
        {
            if (suspicion.Confirm(suspect.From))
            {
                _suspicions.Set(suspicion, suspicion.NextAt);
                accepted.PassOn(member, suspect);
            }
        }
        else if (member.State == MemberState.Alive && ReferenceEquals(member, Node.Self))
        {
            own.HandleAccusation("suspect", suspect.Incarnation, suspect.From, now);
        }
        else if (member.State == MemberState.Alive)
        {
            member = accepted.AcceptSuspect(member, suspect, now);
            member.Suspicion = new Suspicion(
                member, suspect.From, Node.Members.Count, Node.Options, Node.Lag, now);
            _suspicions.Set(member.Suspicion, member.Suspicion.NextAt);

            // The accuser may not reach the member, and gossip is slow to find a member that does.
            if (!suspect.From.SequenceEqual(Node.Self.Name.Span)
                && Node.Random.Next(Node.Members.Count) < NotifierCount && Node.Requests.MayRepair(now))
            {
                packet.Send(member, Node.Encode(suspect));
            }
        }
    }

    private void Handle(in Dead dead, Instant now, bool isAnnounced = false)
    {
        SwimMember? member = Node.Members.Find(dead.Node);
        if (member is null || dead.Incarnation < member.Incarnation)
        {
            return;
        }

        if (ReferenceEquals(member, Node.Self) && !own.IsLeaving)
        {
            own.HandleAccusation("dead", dead.Incarnation, dead.From, now);
        }
        else if (!member.IsGone)
        {
            Forget(member);
            bool isDelayed = isAnnounced && deathAnnouncer.TryDelay(member, now);
            accepted.AcceptDead(member, dead, now, isGossiped: !isDelayed);
        }
    }

    // The suspect or this node may have been cut off while the suspicion was gossiped.
    private void NotifySuspect(Suspicion suspicion, Instant now)
    {
        suspicion.BeginNotice(now);
        _suspicions.Set(suspicion, suspicion.NextAt);
        SwimMember member = suspicion.Member;
        if (suspicion.Includes(Node.Self.Name.Span))
        {
            packet.Send(member, Node.Encode(Node.Accuse(member.Name.Span, member.Incarnation)));
        }
    }

    private void Expire(Suspicion suspicion, Instant now)
    {
        SwimMember member = suspicion.Member;
        Forget(member);
        if (suspicion.IsShort)
        {
            Node.Metrics.Add(Metric.DegradedTimeout, 1);
        }

        Node.Log.Write(
            LogLevel.Info,
            $"memberlist: Marking {member.Name} as failed, suspect timeout reached " +
            $"({suspicion.ConfirmationCount} peer confirmations)");
        member = Node.Members.EnsureWritable(member);
        member.GoneReason = suspicion.ConfirmationCount > 0
            ? $"no answer to pings, confirmed by {suspicion.ConfirmationCount}"
            : "no answer to pings";
        ReadOnlySpan<byte> self = Node.Self.Name.Span;
        Handle(new Dead { Incarnation = member.Incarnation, Node = member.Name.Span, From = self }, now);
        if (!suspicion.Rival.IsNone)
        {
            verifier.ProvokeRefutation(member, suspicion.Rival);
        }
    }

    private void Forget(SwimMember member)
    {
        if (member.Suspicion is { } suspicion)
        {
            member.Suspicion = null;
            _suspicions.Remove(suspicion);
        }
    }
}
