using System;
using Serf.Primitives;
using Serf.Swim.Gossip;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Swim.PushPull;

/// <summary>Merges the state of another node
/// (<c>docs/protocol/membership.md#merging-a-received-state</c>).</summary>
internal sealed class StateMerge(
    SwimContext node, GossipPeerSet gossipPeers, AliveClaimHandler claims, FailureClaimHandler failureClaims,
    LocalAddressChange moves)
{
    public const string Undecodable = "failed to decode the message";

    /// <param name="state">
    /// Everything that the peer sent after the type byte, or the part that differs.
    /// </param>
    /// <returns>Null, or the reason why the whole state was refused.</returns>
    public string? Merge(ReadOnlySpan<byte> state, SwimStream stream, bool isJoin, Instant now)
    {
        MsgpackReader reader = new(state);
        if (WireCodec.Read(ref reader, out PushPullHeader header) != ReadStatus.Ok)
        {
            return Undecodable;
        }

        // Two compared states without a difference have no versions to check.
        bool isEmpty = stream.IsCompared && header.NodeCount == 0;
        string? error = isEmpty ? null : FindError(reader, header.NodeCount, isJoin);
        if (error is null && !stream.IsCompared && header.UserStateSize > 0 && header.UserStateSize <= state.Length)
        {
            error = node.Observer.RejectState(state[^(int)header.UserStateSize..]);
        }

        node.OwnMetaAtPeer = null;
        for (long index = 0; index < header.NodeCount && error is null; index++)
        {
            NodeRecord record = Next(ref reader);
            if (node.IsSelf(record.Name))
            {
                node.OwnMetaAtPeer = record.Meta.ToArray();
            }

            moves.RecordOldRecord(record, stream.Peer, now);
            Merge(record, stream.IsAccepted ? default : stream.Peer, now);
        }

        gossipPeers.ExpectsEager = false;
        gossipPeers.ExpectsOthers = false;
        if (error is null && header.UserStateSize > 0 && header.UserStateSize <= reader.Remaining.Length)
        {
            node.Observer.MergeRemoteState(
                reader.Remaining[..(int)header.UserStateSize], isJoin, stream.Id, now);
        }

        return error;
    }

    // FindError has read all records before.
    private static NodeRecord Next(ref MsgpackReader reader)
    {
        Invariant.Holds(WireCodec.Read(ref reader, out NodeRecord record) == ReadStatus.Ok);
        return record;
    }

    /// <param name="source">The peer if this node has dialled it, or none.</param>
    private void Merge(in NodeRecord record, in NodeAddress source, Instant now)
    {
        switch (record.State)
        {
            case (long)MemberState.Alive:
                Alive alive = new()
                {
                    Incarnation = record.Incarnation,
                    Node = record.Name,
                    Address = record.Address,
                    Port = record.Port,
                    Meta = record.Meta,
                    Versions = record.Versions,
                };
                claims.HandleAlive(alive, now, source);
                break;
            case (long)MemberState.Left:
                ReadOnlySpan<byte> name = record.Name;
                Dead left = new() { Incarnation = record.Incarnation, Node = name, From = name };
                failureClaims.HandleDead(left, now);
                break;
            case (long)MemberState.Dead:
            case (long)MemberState.Suspect:
                // A dead member becomes suspect at first, and has a chance to refute.
                failureClaims.HandleSuspect(node.Accuse(record.Name, record.Incarnation), now);
                break;
        }
    }

    /// <summary>
    /// Checks the whole state before any of it is merged. All living nodes must understand each other
    /// (<c>docs/protocol/membership.md#version-check</c>), and in a join the layer above must agree.
    /// </summary>
    /// <returns>Null, or the reason why the state is refused.</returns>
    private string? FindError(MsgpackReader records, long count, bool isJoin)
    {
        VersionRange range = VersionRange.Widest;
        MsgpackReader reader = records;
        for (long index = 0; index < count; index++)
        {
            if (WireCodec.Read(ref reader, out NodeRecord record) != ReadStatus.Ok)
            {
                return Undecodable;
            }

            if (record.State == (long)MemberState.Alive
                && NodeVersions.TryRead(record.Versions, out NodeVersions versions))
            {
                range.Narrow(versions);
            }
        }

        foreach (SwimMember member in node.Members.List)
        {
            if (member.State == MemberState.Alive)
            {
                range.Narrow(member.Versions);
            }
        }

        string? error = null;
        for (long index = 0; index < count && error is null; index++)
        {
            NodeRecord record = Next(ref records);
            NodeVersions.TryRead(record.Versions, out NodeVersions versions);
            error = range.Violation(record.Name, versions) ?? (isJoin ? AskLayerAbove(record) : null);
            if (record.State == (long)MemberState.Alive && !node.IsSelf(record.Name))
            {
                bool isEager = node.Options.EagerGossip && EagerFlag.IsIn(record.Meta);
                gossipPeers.ExpectsEager |= isEager;
                gossipPeers.ExpectsOthers |= !isEager;
            }
        }

        foreach (SwimMember member in node.Members.List)
        {
            error ??= range.Violation(member.Name.Span, member.Versions);
        }

        return error;
    }

    private string? AskLayerAbove(in NodeRecord record) =>
        record.State is >= (long)MemberState.Alive and <= (long)MemberState.Left
        && NodeAddress.TryFromBytes(record.Address, node.PortOrOwn(record.Port), out NodeAddress address)
            ? node.Observer.RejectMerge(record.Name, address, record.Meta, (MemberState)record.State) : null;
}
