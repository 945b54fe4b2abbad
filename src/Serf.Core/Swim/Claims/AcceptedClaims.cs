using System;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Swim;

/// <summary>
/// Applies accepted claims: the member changes, gossip passes the claim on, and the layer above gets a
/// report.
/// </summary>
internal sealed class AcceptedClaims(SwimContext node, GossipQueue queue)
{
    /// <param name="ended">As for <see cref="GossipQueue.Add"/>.</param>
    public void AcceptAlive(
        Member member,
        uint incarnation,
        in NodeAddress address,
        ReadOnlySpan<byte> meta,
        NodeVersions versions,
        Instant now,
        Action<bool>? ended = null)
    {
        queue.Add(node.EncodeAlive(member, address, incarnation, meta, versions), member.Name, ended);
        node.Metrics.Add(Metric.AliveTaken, 1);

        bool wasGone = member.IsGone;
        bool isMetaNew = !meta.SequenceEqual(member.Meta);
        member = node.Members.EnsureWritable(member);
        node.Members.NoteClaim(member, now);
        member.Versions = versions;
        member.Incarnation = incarnation;
        member.RivalIncarnation = 0;
        member.RefusedAt = Member.LongAgo;
        if (member.Address != address)
        {
            member.IsStranger = true;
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
            node.Observer.MemberJoined(member, now);
        }
        else if (isMetaNew)
        {
            node.Observer.MemberUpdated(member, now);
        }
    }

    /// <summary>Another member repeats the last claim that the member is alive.</summary>
    public void NoteEcho(Member member) => queue.NoteEcho(default, member.Name.Span);

    /// <returns>The member, which may be another object than before.</returns>
    public Member AcceptSuspect(Member member, in Suspect suspect, Instant now)
    {
        PassOn(member, suspect);
        node.Metrics.Add(Metric.SuspectTaken, 1);
        member = node.Members.EnsureWritable(member);
        node.Members.NoteClaim(member, now);
        member.Incarnation = suspect.Incarnation;
        node.Members.SetState(member, MemberState.Suspect, now);
        node.Members.CountChange(member);
        return member;
    }

    /// <param name="ended">As for <see cref="GossipQueue.Add"/>.</param>
    /// <param name="isGossiped">False if the claim is gossiped later.</param>
    public void AcceptDead(
        Member member, in Dead dead, Instant now, Action<bool>? ended = null, bool isGossiped = true)
    {
        node.Metrics.Add(Metric.DeadTaken, 1);
        member = node.Members.EnsureWritable(member);
        if (isGossiped)
        {
            queue.Add(node.Encode(dead with { IsForAll = false, IsToAll = false }), member.Name, ended);
            node.Members.NoteClaim(member, now);
        }

        member.Incarnation = dead.Incarnation;
        member.Witness = dead.Refused.IsEmpty ? default : ByteString.Copy(dead.Refused);
        member.IsAnnounced = false;
        bool hasLeft = dead.Node.SequenceEqual(dead.From);
        if (hasLeft || !dead.Refused.IsEmpty || !dead.From.SequenceEqual(node.Self.Name.Span))
        {
            member.GoneReason = hasLeft ? "left"
                : dead.Refused.IsEmpty ? $"reported by {ByteString.Copy(dead.From)}"
                : dead.Refused.SequenceEqual(dead.From) ? "connection refused"
                : $"connection refused, confirmed by {member.Witness}";
        }

        node.Members.SetState(member, hasLeft ? MemberState.Left : MemberState.Dead, now);
        node.Members.CountChange(member);
        node.Observer.MemberGone(member, now);
    }

    /// <summary>Gossips a claim that changes nothing else.</summary>
    public void PassOn(Member member, in Suspect suspect) => queue.Add(node.Encode(suspect), member.Name);
}
