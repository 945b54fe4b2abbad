using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Tests.Snapshot;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Reconnect;

/// <summary>A restarted node finds its cluster (docs/protocol/absence.md#rejoining).</summary>
public sealed class SnapshotRejoinerTests
{
    private const string Attempt = "Attempting re-join to previously known node: ";

    private readonly MemoryDirectory _folder = new();

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(100)]
    public void A_node_is_back_within_two_seconds_after_a_thousand_dead_machines(int deadLastPeerCount)
    {
        for (ulong seed = 1; seed <= 5; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(2, seed);
            SerfHost back = Start(world, "back", Alive(world.Hosts) + Dead("alive", deadLastPeerCount, 2000) + Dead("# failed", 1000));
            Assert.True(back.Serf.IsRejoining);

            world.Run(2);

            Assert.All(world.Hosts, host => Assert.Equal(3, host.Serf.Swim.AliveCount));
            Assert.False(back.Serf.IsRejoining || back.Serf.Absent.IsRejoining);
            world.Run(60);
            Assert.InRange(AttemptsOf(back).Count, 1, 128 + 16);
        }
    }

    [Fact]
    public void Without_live_peers_the_latest_failure_is_tried_first_and_nobody_is_waited_for()
    {
        ClusterWorld world = ClusterWorld.Joined(1, 6);
        SerfHost back = Start(world, "back", Dead("# failed", 1000) + $"# failed: n0 {world.Hosts[0].Address}\n");
        Assert.False(back.Serf.IsRejoining || back.Serf.Absent.IsRejoining);

        world.Run(2);

        Assert.Equal(["n0"], AttemptsOf(back));
        Assert.Equal(2, back.Serf.Swim.AliveCount);
    }

    [Fact]
    public void The_file_of_members_tells_the_last_peers_from_those_that_the_snapshot_still_calls_alive()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 7);
        string snapshot = Alive(world.Hosts);
        SerfHost first = Start(world, "back", snapshot);
        world.Run(5);
        world.Kill(first);

        SerfHost back = Start(world, "back", Dead("alive", 1000) + snapshot, first.Address);
        Assert.Equal(["n0", "n1"], back.Serf.Absent.LastPeers.Select(name => $"{name}"));
        world.Run(2);

        Assert.Single(AttemptsOf(back));
        Assert.Equal(3, back.Serf.Swim.AliveCount);
    }

    [Fact]
    public void The_live_peers_of_the_original_snapshot_count_as_down_also_after_another_restart()
    {
        ClusterWorld world = new(8);
        for (int life = 0; life < 2; life++)
        {
            SerfHost back = Start(world, "back", Dead("alive", 2));
            world.Run(15);

            Assert.False(back.Serf.IsRejoining);
            Assert.Equal(
                ["dead0", "dead1"],
                back.Serf.MembersOfCluster(world.Now).Where(member => member.IsExpected).Select(member => $"{member.Name}"));
            world.Kill(back);
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Nodes_that_start_together_in_any_order_form_one_cluster_within_two_seconds()
    {
        const int Count = 8;
        NodeAddress[] addresses = [.. Enumerable.Range(0, Count).Select(index => NodeAddress.FromIPv4(0x0A000101 + (uint)index, 7946))];
        string snapshot = string.Concat(addresses.Select((address, index) => $"alive: n{index} {address}\n")) + Dead("# failed", 1000);
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = new(seed);
            for (int index = 0; index < Count; index++)
            {
                _folder.Files.Clear();
                Start(world, $"n{index}", snapshot, addresses[index]);
                world.Run(seed % 4 * 0.07);
            }

            world.Run(2);

            Assert.All(world.Hosts, host => Assert.Equal(Count, host.Serf.Swim.AliveCount));
        }
    }

    private static string Alive(IEnumerable<SerfHost> hosts) =>
        string.Concat(hosts.Select(host => $"alive: {host.Serf.Name} {host.Address}\n"));

    private static string Dead(string kind, int count, int first = 0) => string.Concat(Enumerable.Range(first, count)
        .Select(number => $"{kind}: dead{number} {NodeAddress.FromIPv4(0x0B000001 + (uint)number, 7946)}\n"));

    private static List<string> AttemptsOf(SerfHost host) =>
        [.. host.Lines.Where(line => line.Contains(Attempt, StringComparison.Ordinal))
            .Select(line => line.Split(Attempt)[1].Split(':')[0])];

    private SerfHost Start(ClusterWorld world, string name, string snapshot, NodeAddress address = default)
    {
        world.Net.IgnoresDials = dialled => $"{dialled}".StartsWith("11.", StringComparison.Ordinal);
        return world.Add(
            name,
            address: address,
            snapshot: new MemorySnapshot(snapshot).Open(),
            prepare: node => node.KeepMembers(_folder, "members", (work, written) => written(work(), world.Now), world.Now));
    }
}
