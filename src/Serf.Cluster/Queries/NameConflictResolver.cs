using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>
/// Decides which node keeps a name that two nodes claim (<c>docs/protocol/cluster.md#name-conflicts</c>).
/// This node asks the other members which address they have for the name. If most of them have another
/// address, this node pings that address, and shuts down if a node of the name answers. A node that moved
/// during a partition has no rival: the members know its old address for a while, but no node answers there.
/// </summary>
internal sealed class NameConflictResolver(
    NodeContext node, IMemberView members, QuerySender queries, PeerClient peers, Action<Instant> shutDown)
{
    // Pings to each rival, so that a lost packet does not decide the outcome.
    private const int RivalPingCount = 3;

    private bool _isUnderWay;
    private Instant _nextVote = new(long.MinValue);

    /// <summary>An alive claim for this node's own name came with another address.</summary>
    public void Claim(NodeAddress claimed, Instant now)
    {
        bool resolves = node.Options.NameConflictResolution;
        node.ThrottledLog.Write(
            now,
            LogLevel.Err,
            $"serf: Node name conflicts with another node at {claimed}. Names must be unique! "
            + $"(Resolution enabled: {(resolves ? "true" : "false")})");

        // Ignore a claim that arrives soon after a vote. A genuine claim will be repeated.
        if (resolves && node.IsAlive && !_isUnderWay && now >= _nextVote)
        {
            // The claim may come in a state exchange. The vote begins after the merge, when all voters are
            // known.
            _isUnderWay = true;
            node.Later(Begin);
        }
    }

    private void Begin(Instant now)
    {
        _nextVote = now + queries.DefaultTimeout + node.Options.NameConflictDelay;
        QueryParameters parameters = new()
        {
            Name = ByteString.FromText("_serf_conflict"),
            Payload = node.Name.Span.ToArray(),
        };
        if (node.IsAlive && queries.Begin(parameters, new Tally(node, this), now) is { } rejection)
        {
            _isUnderWay = false;
            node.Log.Write(LogLevel.Err, "serf: Failed to start name resolution query: " + rejection.Text);
        }
    }

    private void End(int supporterCount, int voterCount, List<NodeAddress> rivals)
    {
        _isUnderWay = false;
        if (!node.IsAlive)
        {
            return;
        }

        // The majority is counted among all eligible voters. Otherwise a lost packet could break a tie.
        string tally = $"[{supporterCount} / {voterCount}]";
        if (2 * (voterCount - supporterCount) > Math.Max(voterCount, CountElectorate()))
        {
            _isUnderWay = true;
            node.Later(now => AskRival(rivals, 0, tally, now));
        }
        else if (2 * supporterCount > voterCount)
        {
            node.Log.Write(LogLevel.Info, "serf: majority in name conflict resolution " + tally);
        }
        else
        {
            // The original shuts down here, and so does the other node with this name.
            node.Log.Write(LogLevel.Warn, "serf: no majority in name conflict resolution, staying " + tally);
        }
    }

    /// <param name="done">Pings sent so far, to the rivals in turn.</param>
    private void AskRival(List<NodeAddress> rivals, int done, string tally, Instant now)
    {
        bool isAsked = node.IsAlive && done < RivalPingCount * rivals.Count && peers.Ping(
            node.Name,
            rivals[done % rivals.Count],
            now,
            (isAnswered, at) =>
            {
                if (isAnswered)
                {
                    Yield(tally, at);
                }
                else
                {
                    AskRival(rivals, done + 1, tally, at);
                }
            });
        if (!isAsked)
        {
            _isUnderWay = false;
            node.Log.Write(
                LogLevel.Warn,
                "serf: minority in name conflict resolution, but no other node answers, staying " + tally);
        }
    }

    private void Yield(string tally, Instant now)
    {
        if (node.IsAlive)
        {
            node.Log.Write(LogLevel.Warn, "serf: minority in name conflict resolution, quitting " + tally);
            shutDown(now);
            node.Effects.NameLost();
        }
    }

    private int CountElectorate()
    {
        int count = 0;
        foreach (ClusterMember member in members.All)
        {
            count += MayVote(member.Name) ? 1 : 0;
        }

        return count;
    }

    private bool MayVote(ByteString name) =>
        name != node.Name && members.Find(name.Span) is { Status: MemberStatus.Alive };

    /// <summary>
    /// Counts the members that know a living node by this name. Silence is not evidence against this node.
    /// Neither are answers from non-members, or answers about a node that has failed or left.
    /// </summary>
    private sealed class Tally(NodeContext node, NameConflictResolver nameConflicts) : IQuerySink
    {
        // The maximum number of other addresses to check for the name. An honest vote has one or two.
        private const int RivalCountMax = 4;

        private readonly List<NodeAddress> _rivals = [];
        private int _supporterCount;
        private int _voterCount;

        public void Answered(ByteString name, byte[]? payload)
        {
            if (!nameConflicts.MayVote(name)
                || payload is not [(byte)SerfMessageType.ConflictResponse, not MsgpackCode.Nil, ..]
                || WireCodec.Read(payload.AsSpan(1), out ConflictResponse record) != ReadStatus.Ok
                || !node.Name.Equals(record.Name)
                || record.Status is not ((long)MemberStatus.Alive or (long)MemberStatus.Leaving)
                || !NodeAddress.TryFromBytes(record.Address, record.Port, out NodeAddress address))
            {
                return;
            }

            _voterCount++;
            if (address == node.Swim.Address)
            {
                _supporterCount++;
            }
            else if (!_rivals.Contains(address) && _rivals.Count < RivalCountMax)
            {
                _rivals.Add(address);
            }
        }

        public void Ended() => nameConflicts.End(_supporterCount, _voterCount, _rivals);
    }
}
