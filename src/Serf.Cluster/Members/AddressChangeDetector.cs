using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;

namespace Serf.Cluster.Members;

/// <summary>
/// Finds out whether a member has moved when another address claims its name
/// (<c>docs/protocol/absence.md#moved-members</c>). The member is pinged at its old address, and if it is
/// silent there, at the new one. If only the new address answers, the old one is suspected, and the suspicion
/// is treated as confirmed: nodes that moved together would wait for a confirmation in vain. A member that
/// has not moved refutes the suspicion and keeps its name.
/// </summary>
internal sealed class AddressChangeDetector(NodeContext node, PeerClient peers)
{
    /// <summary>
    /// Members that a node checks for a move at the same time, and in one second. All nodes of one machine
    /// may move together.
    /// </summary>
    private const int MoveCountMax = 16;

    // Pings to each address, so that one lost packet does not decide the outcome.
    private const int PingCount = 2;

    private readonly HashSet<ByteString> _names = new(ByteString.Comparer);
    private readonly OncePerWindow _claims = new(MoveCountMax);

    /// <summary>An alive claim for a known member came with another address.</summary>
    public void Claim(SwimMember member, NodeAddress claimed, Instant now)
    {
        node.ThrottledLog.Write(
            now,
            LogLevel.Warn,
            $"serf: Name conflict for '{member.Name}' both {member.Address} and {claimed} are claiming");
        if (!node.IsAlive || member.IsGone || _names.Count >= MoveCountMax || _names.Contains(member.Name))
        {
            return;
        }

        if (_claims.Allows(member.Name, now))
        {
            // Probes have pinged a suspect at its old address already.
            int done = member.State == MemberState.Suspect ? PingCount : 0;
            Move move = new(member.Name, member.Address, claimed);
            _names.Add(member.Name);
            node.Later(at => Ask(move, done, at));
        }
    }

    /// <param name="done">Pings sent so far. The first <see cref="PingCount"/> go to the old address.</param>
    private void Ask(Move move, int done, Instant now)
    {
        if (!node.IsAlive || done >= 2 * PingCount)
        {
            _names.Remove(move.Name);
            return;
        }

        bool asksNew = done >= PingCount;
        bool isAsked = peers.Ping(
            move.Name,
            asksNew ? move.Claimed : move.Known,
            now,
            (isAnswered, at) => End(move, done + 1, isAnswered, at),
            isRelayed: done == PingCount - 1);
        if (!isAsked)
        {
            _names.Remove(move.Name);
        }
    }

    private void End(Move move, int done, bool isAnswered, Instant now)
    {
        if (!isAnswered)
        {
            Ask(move, done, now);
            return;
        }

        _names.Remove(move.Name);
        if (node.IsAlive && done > PingCount)
        {
            node.Swim.SuspectMoved(move.Name, move.Known, move.Claimed, now);
        }
    }

    private sealed record Move(ByteString Name, NodeAddress Known, NodeAddress Claimed);
}
