using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Checkers;
using Serf.Simulation.Nodes;
using Serf.Simulation.Queries;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Faults;

// Queries, force-leaves and key operations at any time.
internal sealed partial class SimChaos
{
    private const int BurstCountMax = 4;
    private const int StrayKeyCountMax = 3;

    private readonly List<byte[]> _strayKeys = [];

    // Leads from each slot to the one that stands for all that it has met in any life, itself or through others.
    private readonly Dictionary<int, int> _met = [];

    /// <summary>Two nodes have exchanged states.</summary>
    public void NoteMeeting(SimHost one, SimHost other)
    {
        if (ClusterOf(one) != ClusterOf(other))
        {
            _met[ClusterOf(one)] = ClusterOf(other);
        }
    }

    private void Ask()
    {
        // Several of one node, and several nodes at the same time.
        SimHost? host = Draw();
        for (int count = world.Random.Below(3) == 0 ? BurstCountMax : 1; count > 0; count--)
        {
            if (host is not null)
            {
                world.Queries.Ask(host);
            }

            host = world.Random.Below(2) == 0 ? Draw() : host;
        }
    }

    private void ForceLeave()
    {
        if (Draw() is not { } host)
        {
            return;
        }

        ByteString name = DrawName(host);
        bool prune = world.Random.Below(2) == 0;
        world.Report.See(host.StatusOf(name) switch
        {
            MemberStatus.Alive => prune ? CoveragePoint.PruneAlive : CoveragePoint.ForceLeaveAlive,
            MemberStatus.Failed => prune ? CoveragePoint.PruneFailed : CoveragePoint.ForceLeaveFailed,
            MemberStatus.None => CoveragePoint.ForceLeaveUnknown,
            _ => CoveragePoint.ForceLeaveLeft,
        });
        host.ForceLeave(name, prune);
    }

    /// <summary>Any node, or an unknown name. Nodes that are gone are chosen more often.</summary>
    private ByteString DrawName(SimHost host)
    {
        List<ByteString> gone = [];
        foreach (MemberInfo member in host.Serf.Members())
        {
            if (member.Status is MemberStatus.Failed or MemberStatus.Left)
            {
                gone.Add(member.Name);
            }
        }

        return gone.Count > 0 && world.Random.Below(2) == 0
            ? gone[world.Random.Below(gone.Count)]
            : SimHost.NameOf(world.Random.Below(world.Options.NodeCount + 1));
    }

    // Two parts whose operators had each forget the other look for nobody any more: they are joined by hand.
    private void JoinForgotten()
    {
        List<SimHost> running = [];
        foreach (SimHost? host in world.Hosts)
        {
            if (host is not null)
            {
                running.Add(host);
            }
        }

        List<SimHost> together = [running[0]];
        for (int index = 0; index < together.Count; index++)
        {
            SimHost one = together[index];
            together.AddRange(running.FindAll(
                other => !together.Contains(other) && (IsKnown(one, other) || IsKnown(other, one))));
        }

        if (running.Find(host => !together.Contains(host)) is { } forgotten)
        {
            world.Report.Excuses.Use(NodeExcuses.JoinByHand);
            forgotten.Join([new JoinTarget(together[0].Address.ToString(), together[0].Address, null)]);
            world.Schedule(_joinByHandPause, JoinForgotten);
        }
    }

    // Nodes that were joined only to each other, while all others were down, are a second cluster. Without seeds, no
    // node has an address in the other one.
    private void JoinStrangers()
    {
        List<SimHost> joined = [.. world.Hosts.OfType<SimHost>().Where(IsJoined)];
        if (joined.Find(host => ClusterOf(host) != ClusterOf(joined[0])) is { } stranger)
        {
            world.Report.Excuses.Use(NodeExcuses.StrangersJoinedByHand);
            stranger.Join([new JoinTarget(joined[0].Address.ToString(), joined[0].Address, null)]);
            world.Schedule(_joinByHandPause, JoinStrangers);
        }
    }

    private int ClusterOf(SimHost host)
    {
        int slot = host.Slot;
        while (_met.TryGetValue(slot, out int next))
        {
            slot = next;
        }

        return slot;
    }

    private static bool IsJoined(SimHost host) => host.HasJoined || host.Serf.Swim.AliveCount > 1;

    private static bool IsKnown(SimHost by, SimHost host) =>
        by.StatusOf(host.Name) is not (MemberStatus.None or MemberStatus.Left);

    /// <summary>
    /// Key operations that cannot split a cluster. Keys that no node seals with are added and removed, and
    /// all nodes refuse to use a key that they do not have.
    /// </summary>
    private void OperateKeys()
    {
        if (world.Options.Keys is null || Draw() is not { } host)
        {
            return;
        }

        if (_strayKeys.Count < StrayKeyCountMax)
        {
            _strayKeys.Add(SimKeys.NewKey(world.Random));
        }

        byte[] key = _strayKeys[world.Random.Below(_strayKeys.Count)];
        KeyOperation operation = (KeyOperation)world.Random.Below(4);
        if (operation == KeyOperation.Use)
        {
            key = SimKeys.NewKey(world.Random);
        }

        host.OperateKeys(operation, operation == KeyOperation.List ? [] : key, (report, error) =>
        {
            world.Report.See(error is null ? CoveragePoint.KeyOperationDone : CoveragePoint.KeyOperationFailed);
            host.Require(world.Options.IsHostile ? null : KeyReportChecker.Observe(operation, report, error));
        });
    }
}
