using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Swim.Membership;

/// <summary>Handles claims that a node is alive (<c>docs/protocol/membership.md#alive-claims</c>).</summary>
internal sealed class AliveClaimHandler(
    SwimContext node,
    ClaimApplier accepted,
    LocalClaims own,
    LocalAddressChange moves,
    FailureClaimHandler failureClaims,
    ClaimVerifier verifier)
{
    /// <summary>A node record on the wire without name and metadata: field names, numbers, address.</summary>
    public const int MemberRecordOverhead = 96;

    /// <param name="source">
    /// The peer that this node has asked for its state, if the claim came from that state.
    /// </param>
    public void HandleAlive(in Alive alive, Instant now, in NodeAddress source = default)
    {
        bool isSelf = node.IsSelf(alive.Node);
        if (!IsPossible(alive, isSelf, now, out NodeAddress address, out NodeVersions versions)
            || (isSelf && (own.IsLeaving || moves.IsFormer(address))))
        {
            return;
        }

        SwimMember? member = node.Members.Find(alive.Node);
        if (!verifier.IsComparable(alive, member, address, source, now)
            || (member is null && verifier.IsForgotten(alive, address, now)))
        {
            return;
        }

        bool isReplaced = member is not null && member.Address != address;
        member = member is null ? Add(alive, address, versions, now)
            : IsAcceptable(member, alive, address, isSelf, now) ? member : null;
        if (member is null)
        {
            return;
        }

        bool isStale = isSelf
            ? alive.Incarnation < member.Incarnation
            : alive.Incarnation <= member.Incarnation
                && !ClaimVerifier.IsOwnWord(alive, member, address, source);
        if (isStale && !isReplaced)
        {
            if (alive.Incarnation == member.Incarnation && member.State == MemberState.Alive)
            {
                accepted.RecordEcho(member);
            }

            verifier.AskOwner(member, alive, versions, now);
            return;
        }

        failureClaims.EndSuspicion(member, now);
        if (isSelf)
        {
            own.HandleAlive(alive, versions, now);
        }
        else
        {
            accepted.AcceptAlive(member, alive.Incarnation, address, alive.Meta, versions, now);
        }
    }

    private bool IsPossible(
        in Alive alive, bool isSelf, Instant now, out NodeAddress address, out NodeVersions versions)
    {
        address = default;
        versions = default;
        string? error = null;
        if (alive.Node.IsEmpty || alive.Node.Length > Limits.NameSizeMax
            || alive.Meta.Length > Limits.MetaSizeMax
            || !NodeAddress.TryFromBytes(alive.Address, node.PortOrOwn(alive.Port), out address))
        {
            error = "has a name, address or metadata of impossible length";
        }
        else if (!NodeVersions.TryRead(alive.Versions, out versions) || !versions.IsPossible)
        {
            error = "has impossible protocol versions";
        }
        else if (!isSelf && !node.Observer.AcceptsAlive(alive.Node, address, alive.Meta, versions))
        {
            error = "was refused by the Serf layer";
        }

        if (error is not null)
        {
            Reject(alive, error, now);
        }

        return error is null;
    }

    private SwimMember? Add(in Alive alive, in NodeAddress address, NodeVersions versions, Instant now)
    {
        if (node.Members.Count >= Limits.MemberCountMax
            || !HasRoom(MemberRecordOverhead + alive.Node.Length + alive.Meta.Length))
        {
            Reject(alive, "does not fit into the member table", now);
            return null;
        }

        SwimMember member = new(ByteString.Copy(alive.Node))
        {
            Address = address, Meta = alive.Meta.ToArray(), Versions = versions, IsUnverified = true,
        };
        node.Members.Add(member, ref node.Random);
        return member;
    }

    private bool IsAcceptable(SwimMember member, in Alive alive, in NodeAddress address, bool isSelf, Instant now)
    {
        if (member.Address != address && !MayReplace(member, alive.Incarnation, now))
        {
            RejectRival(member, address, alive.Incarnation, now);
            return false;
        }

        if (member.Address != address)
        {
            node.Log.Write(
                LogLevel.Info,
                $"memberlist: Updating address for left or failed node {member.Name} " +
                $"from {member.Address} to {address}");
        }

        if (!isSelf && !HasRoom(alive.Meta.Length - member.Meta.Length))
        {
            Reject(alive, "exceeds the memory limit for metadata", now);
            return false;
        }

        return true;
    }

    private bool HasRoom(int growth) =>
        growth <= 0 || node.Members.RecordSize + growth <= Limits.MemberTableSizeMax;

    // Only a newer claim can change a dead member's address. An old claim with an earlier address would bring
    // it back for a moment. If a node has the name now, it hears of the death, and its refutation is newer.
    private bool MayReplace(SwimMember member, uint incarnation, Instant now) =>
        member.State == MemberState.Left
        || (member.State == MemberState.Dead && incarnation > member.Incarnation
            && node.Options.DeadNodeReclaimTime > TimeSpan.Zero
            && now - member.StateChange > node.Options.DeadNodeReclaimTime);

    private void RejectRival(SwimMember member, in NodeAddress claimed, uint incarnation, Instant now)
    {
        if (!ReferenceEquals(member, node.Self))
        {
            member = node.Members.EnsureWritable(member);
            member.RivalIncarnation = incarnation;
        }

        node.ThrottledLog.Write(
            now,
            LogLevel.Err,
            $"memberlist: Conflicting address for {member.Name}. Mine: {member.Address} " +
            $"Theirs: {claimed} Old state: {(int)member.State}");
        node.Observer.MemberConflict(member, claimed, now);
    }

    private void Reject(in Alive alive, string reason, Instant now)
    {
        node.ThrottledLog.Write(
            now,
            LogLevel.Warn,
            $"memberlist: Ignoring an alive message for '{SwimContext.Shown(alive.Node)}': it {reason}");
    }
}
