using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.PushPull;
using Serf.Wire.Messages;

namespace Serf.Swim.Membership;

/// <summary>
/// Asks a member itself about claims that no other node can verify
/// (<c>docs/protocol/membership.md#doubtful-claims</c>).
/// </summary>
internal sealed class ClaimVerifier(
    SwimContext node, LocalClaims own, OutgoingPacket packet, PushPullScheduler exchanges)
{
    /// <summary>
    /// The highest incarnation that is believed if another node reports it. A member only counts its own
    /// changes and refutations, and never comes near this limit. The numbers above are left for further
    /// refutations.
    /// </summary>
    public const uint IncarnationMax = uint.MaxValue - 65536;

    /// <summary>
    /// Above <see cref="IncarnationMax"/>, an alive claim may be this far ahead of the last known one,
    /// because some refutations may be lost.
    /// </summary>
    private const uint IncarnationStepMax = 16;

    private readonly OncePerWindow _asked = new(Limits.VerificationCountMax);
    private readonly OncePerWindow _synced = new(Limits.VerificationCountMax);

    /// <summary>
    /// Sends a member two different claims with the same incarnation, as after a restart. It refutes the
    /// wrong one. Otherwise peers that have the older claim would ignore the newer claim forever.
    /// </summary>
    public void AskOwner(SwimMember member, in Alive claim, NodeVersions versions, Instant now)
    {
        bool differs = versions != member.Versions || !claim.Meta.SequenceEqual(member.Meta);
        if (differs && !member.IsGone && claim.Incarnation == member.Incarnation
            && !ReferenceEquals(member, node.Self) && _asked.Allows(member.Name, now))
        {
            // Two claims with full metadata do not fit into one packet.
            Send(member, claim.Meta.IsEmpty ? default : claim.Meta, versions);
            Send(member, member.WireMeta, member.Versions);
        }
    }

    /// <summary>
    /// Returns whether an old claim is about a member that was just forgotten. The peer may not have heard of
    /// its end, but the member may also have restarted. The member is accused, and refutes the accusation if
    /// it is alive.
    /// </summary>
    public bool IsForgotten(in Alive claim, in NodeAddress address, Instant now)
    {
        uint? last = node.Members.Tombstones.Find(claim.Node, node.Options.GossipToTheDeadTime, now);
        if (last is null or >= IncarnationMax || claim.Incarnation > last)
        {
            return false;
        }

        if (_asked.Allows(ByteString.Copy(claim.Node), now))
        {
            ProvokeRefutation(claim.Node, last.Value, address);
        }

        return true;
    }

    /// <summary>
    /// Makes the node at the address announce itself with an incarnation that all members accept.
    /// </summary>
    public void ProvokeRefutation(SwimMember member, in NodeAddress address) => ProvokeRefutation(
        member.Name.Span, Math.Max(member.Incarnation, member.RivalIncarnation), address);

    /// <summary>Returns whether the member can refute a peer's claim that it has failed.</summary>
    public bool IsRefutable(ReadOnlySpan<byte> name, uint incarnation, Instant now)
    {
        bool isRefutable = incarnation < IncarnationMax
            || (node.IsSelf(name) && incarnation <= own.Incarnation);
        if (!isRefutable)
        {
            Reject(name, incarnation, now);
        }

        return isRefutable;
    }

    /// <summary>
    /// Returns whether an alive claim may be compared with the known record. If an incarnation is too high
    /// for that, the node itself is asked for its record
    /// (<c>docs/protocol/membership.md#refused-incarnations</c>).
    /// </summary>
    /// <param name="source">As for <see cref="AliveClaimHandler.HandleAlive"/>.</param>
    public bool IsComparable(
        in Alive alive, SwimMember? member, in NodeAddress address, in NodeAddress source, Instant now)
    {
        uint known = member?.Incarnation ?? 0;
        bool isNear = alive.Incarnation <= known || alive.Incarnation - known <= IncarnationStepMax;
        bool isTooHigh = alive.Incarnation > IncarnationMax && !isNear;
        bool hasRestarted = member is { IsGone: true, Incarnation: >= IncarnationMax }
            && alive.Incarnation < IncarnationMax;
        if ((!isTooHigh && !hasRestarted) || address == source)
        {
            return true;
        }

        if (isTooHigh)
        {
            Reject(alive.Node, alive.Incarnation, now);
        }

        if (!node.IsSelf(alive.Node))
        {
            ByteString name = ByteString.Copy(alive.Node);
            if (_synced.Allows(name, now) && exchanges.MayRepair(now))
            {
                exchanges.Begin(name, address, now);
            }
        }

        return false;
    }

    /// <summary>The member itself makes the claim, and its incarnation was driven too high to
    /// compare.</summary>
    public static bool IsOwnWord(
        in Alive alive, SwimMember member, in NodeAddress address, in NodeAddress source) =>
        address == source && alive.Incarnation != member.Incarnation
        && Math.Max(member.Incarnation, alive.Incarnation) >= IncarnationMax;

    private void ProvokeRefutation(ReadOnlySpan<byte> name, uint incarnation, in NodeAddress address)
    {
        packet.Begin(address);
        packet.Add(node.Encode(node.Accuse(name, incarnation)));
        packet.Send();
    }

    private void Send(SwimMember member, ReadOnlySpan<byte> meta, NodeVersions versions)
    {
        ReadOnlySpan<byte> claim = node.EncodeAlive(
            member, member.Address, member.Incarnation, meta, versions);
        if (claim.Length <= node.Options.BroadcastSizeMax)
        {
            packet.Send(member, claim);
        }
    }

    private void Reject(ReadOnlySpan<byte> name, uint incarnation, Instant now)
    {
        node.ThrottledLog.Write(
            now,
            LogLevel.Warn,
            $"memberlist: Ignoring a claim about '{SwimContext.Shown(name)}' with incarnation {incarnation}");
    }
}
