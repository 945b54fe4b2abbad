using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Lines;

/// <summary>
/// Slows the events down while a live member runs HashiCorp Serf. That program sends and handles the newest event
/// first, and drops one that is 512 behind the newest. It refuses none, and fetches none later.
/// </summary>
/// <param name="members">Those at the start.</param>
internal sealed class GossipPacer(CliContext context, RpcClient client, List<RpcMember> members)
{
    // The agent then has at most twice as many queued, and a member that relays them stays below the 256 that it keeps.
    private const int EventCountMax = 64;

    // The agent's queue does not show what a member has yet to handle, or to pass on in its next round of gossip.
    private const int RoundMilliseconds = 300;
    private const int ListMilliseconds = 1000;

    // Gossip misses a member now and then. A state exchange repairs that, but only for the last 512 events.
    private const int UnrepairedCountMax = 256;

    private List<RpcMember> _slowMembers = SlowMembersOf(members);
    private long _listedAt = Environment.TickCount64;
    private long _roundAt = Environment.TickCount64;
    private int _sentCount;
    private int _unrepairedCount;
    private bool _hasTold;

    /// <param name="isIdle">No request is open, so the agent can be asked.</param>
    public bool HasRoom(bool isIdle)
    {
        if (_sentCount < EventCountMax)
        {
            return true;
        }

        long now = Environment.TickCount64;
        if (now - _listedAt >= ListMilliseconds)
        {
            if (!isIdle)
            {
                return false;
            }

            _slowMembers = SlowMembersOf(client.MembersOfCluster());
            _listedAt = Environment.TickCount64;
        }

        if (_slowMembers.Count > 0 && (!isIdle || now - _roundAt < RoundMilliseconds || QueuedCount() >= EventCountMax))
        {
            Tell();
            return false;
        }

        if (_unrepairedCount >= UnrepairedCountMax)
        {
            Repair();
        }

        (_sentCount, _roundAt) = (0, now);
        return true;
    }

    public void CountEvent()
    {
        _sentCount++;
        _unrepairedCount++;
    }

    /// <summary>Called after the last event, when no request is open.</summary>
    public void Finish()
    {
        if (_unrepairedCount == 0)
        {
            return;
        }

        if (Environment.TickCount64 - _listedAt >= ListMilliseconds)
        {
            _slowMembers = SlowMembersOf(client.MembersOfCluster());
        }

        Repair();
    }

    // Has the agent exchange states with those members.
    private void Repair()
    {
        _unrepairedCount = 0;
        if (_slowMembers.Count == 0)
        {
            return;
        }

        try
        {
            // Without the replay, an agent of HashiCorp Serf would drop the events that are on their way to it.
            List<ByteString> addresses = _slowMembers.ConvertAll(static one => ByteString.FromText($"{one.Address}"));
            int count = client.Join(new(addresses, Replay: true));
            if (count < addresses.Count)
            {
                Warn($"the agent has reached {count} of {addresses.Count}");
            }
        }
        catch (RpcClientException exception) when (!exception.IsAway)
        {
            Warn(exception.Message);
        }
    }

    // An agent that is alone gossips nothing, and its queue never shrinks.
    private static List<RpcMember> SlowMembersOf(List<RpcMember> members)
    {
        List<RpcMember> alive = members.FindAll(ClusterSelection.IsAlive);
        return alive.Count <= 1
            ? []
            : alive.FindAll(static member => !ProgramRelease.Parse(member.Release ?? "").IsKnown);
    }

    private void Tell()
    {
        if (!_hasTold)
        {
            _hasTold = true;
            string names = VisibleText.Of(NameList.Of(_slowMembers.ConvertAll(static member => member.Name)));
            Hint.Write(context, $"sending slowly, because HashiCorp Serf would lose events of a burst on {names}");
        }
    }

    private void Warn(string reason) =>
        context.Error.Write($"Warning: members with HashiCorp Serf may lack events: {reason}\n");

    private int QueuedCount() =>
        int.TryParse(client.Stat("serf", "event_queue"u8), NumberStyles.None, null, out int count) ? count : 0;
}
