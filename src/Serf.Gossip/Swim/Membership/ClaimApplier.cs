using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Gossip;
using Serf.Wire.Messages;

namespace Serf.Swim.Membership;

/// <summary>
/// Applies accepted claims: the member changes, gossip passes the claim on, and the layer above gets a
/// report.
/// </summary>
internal sealed class ClaimApplier(SwimContext node, GossipQueue queue)
{
    /// <param name="onCompleted">As for <see cref="GossipQueue.Add"/>.</param>
    public void AcceptAlive(
        SwimMember member,
        uint incarnation,
        in NodeAddress address,
        ReadOnlySpan<byte> meta,
        NodeVersions versions,
        Instant now,
        Action<bool>? onCompleted = null)
    {
        queue.Add(node.EncodeAlive(member, address, incarnation, meta, versions), member.Name, onCompleted);
        node.Metrics.Add(Metric.AliveTaken, 1);

        bool wasGone = member.IsGone;
        bool isMetaNew = !meta.SequenceEqual(member.Meta);
        member = node.Members.EnsureWritable(member);
        node.Members.RecordClaim(member, now);
        member.Versions = versions;
        member.Incarnation = incarnation;
        member.RivalIncarnation = 0;
        member.RefusedAt = Instant.LongAgo;
        if (member.Address != address)
        {
            member.IsUnverified = true;
            member.WasAsked = false;
        }

        member.Address = address;
        if (isMetaNew)
        {
            node.Members.SetMeta(member, meta);
        }

        if (member.State != MemberState.Alive)
        {
            node.Members.SetState(member, MemberState.Alive, now);
        }

        node.Members.CountChange(member);
        if (wasGone)
        {
            node.Requests.RecordReturn(address);
            node.Observer.MemberJoined(member, now);
        }
        else if (isMetaNew)
        {
            node.Observer.MemberUpdated(member, now);
        }
    }

    /// <summary>Another member repeats the last claim that the member is alive.</summary>
    public void RecordEcho(SwimMember member) => queue.RecordEcho(default, member.Name.Span);

    /// <returns>The member, which may be another object than before.</returns>
    public SwimMember AcceptSuspect(SwimMember member, in Suspect suspect, Instant now)
    {
        PassOn(member, suspect);
        node.Metrics.Add(Metric.SuspectTaken, 1);
        member = node.Members.EnsureWritable(member);
        node.Members.RecordClaim(member, now);
        member.Incarnation = suspect.Incarnation;
        node.Members.SetState(member, MemberState.Suspect, now);
        node.Members.CountChange(member);
        return member;
    }

    /// <param name="onCompleted">As for <see cref="GossipQueue.Add"/>.</param>
    /// <param name="isGossiped">False if the claim is gossiped later.</param>
    public void AcceptDead(
        SwimMember member, in Dead dead, Instant now, Action<bool>? onCompleted = null, bool isGossiped = true)
    {
        node.Metrics.Add(Metric.DeadTaken, 1);
        member = node.Members.EnsureWritable(member);
        if (isGossiped)
        {
            queue.Add(node.Encode(dead with { IsForAll = false, IsToAll = false }), member.Name, onCompleted);
            node.Members.RecordClaim(member, now);
        }

        member.Incarnation = dead.Incarnation;
        member.Witness = dead.Rejected.IsEmpty ? default : ByteString.Copy(dead.Rejected);
        member.IsAnnounced = false;
        bool hasLeft = dead.Node.SequenceEqual(dead.From);
        if (hasLeft || !dead.Rejected.IsEmpty || !dead.From.SequenceEqual(node.Self.Name.Span))
        {
            member.GoneReason = hasLeft ? "left"
                : dead.Rejected.IsEmpty ? $"reported by {ByteString.Copy(dead.From)}"
                : dead.Rejected.SequenceEqual(dead.From) ? "connection refused"
                : $"connection refused, confirmed by {member.Witness}";
        }

        node.Members.SetState(member, hasLeft ? MemberState.Left : MemberState.Dead, now);
        node.Members.CountChange(member);
        node.Observer.MemberGone(member, now);
    }

    /// <summary>Gossips a claim that changes nothing else.</summary>
    public void PassOn(SwimMember member, in Suspect suspect) => queue.Add(node.Encode(suspect), member.Name);
}
