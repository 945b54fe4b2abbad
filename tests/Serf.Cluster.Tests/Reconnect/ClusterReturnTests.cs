using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Reconnect;

/// <summary>How soon the halves of a cluster that was cut in two for minutes are one again.</summary>
public sealed class ClusterReturnTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void Everybody_hears_of_the_other_half_soon_after_the_first_exchange()
    {
        List<double> times = [];
        for (ulong seed = 1; seed <= 40; seed++)
        {
            ClusterWorld world = Healed(seed, ClusterWorld.Plain);
            Meet(world);
            Instant met = world.Now;
            while (world.Hosts.Exists(host => AliveCount(host) < 6))
            {
                world.Run(0.1);
            }

            times.Add((world.Now - met).TotalSeconds);
        }

        times.Sort();
        Assert.True(times[^1] <= 1, string.Join(' ', times));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Who_was_reaped_a_moment_ago_is_looked_for_in_every_round()
    {
        SerfOptions forgetful = ClusterWorld.Plain with { ReconnectTimeout = TimeSpan.FromSeconds(30) };
        List<double> times = [];
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = Healed(seed, forgetful);
            Assert.All(world.Hosts, host => Assert.Equal(3, host.Serf.Members().Count));
            Instant healed = world.Now;
            Meet(world);
            times.Add((world.Now - healed).TotalSeconds);
        }

        // The longest round, and the ping and exchange at its end.
        times.Sort();
        Assert.True(times[^1] <= (1.25 * 30) + 1, string.Join(' ', times));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Who_was_out_of_reach_for_seconds_hears_soon_what_it_missed()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(4, seed);
            SerfHost away = world.Hosts[3];
            for (int cut = 0; cut < 3; cut++)
            {
                Cut(world, away);
                world.Run(0.1);
                Assert.Null(world.Hosts[0].SendEvent("missed" + cut));
                world.Run(2.9);
                Heal(world);
                world.Run(6);
                Assert.Equal(1, away.CountOf("user missed" + cut));
            }
        }
    }

    [Theory]
    [InlineData(8)]
    [InlineData(15)]
    [Trait("Category", "Long")]
    public void Who_was_given_up_and_did_not_notice_is_taken_back_at_its_next_ping(double seconds)
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(4, seed);
            Cut(world, world.Hosts[3]);
            world.Run(seconds);
            Heal(world);

            // Cut off, a node probes up to eight times as slowly.
            world.Run(9);
            Assert.All(world.Hosts, host => Assert.Equal(4, AliveCount(host)));
        }
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(60, 6)]
    [InlineData(300, 15)]
    public void Whoever_failed_is_found_soon_after_its_return(double secondsAway, double secondsMax)
    {
        List<double> times = [];
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(4, seed);
            Cut(world, world.Hosts[3]);
            world.Run(secondsAway);
            Assert.Equal(1, AliveCount(world.Hosts[3]));
            Heal(world);
            Instant healed = world.Now;
            while (world.Hosts.Exists(host => AliveCount(host) < 4))
            {
                world.Run(0.1);
            }

            times.Add((world.Now - healed).TotalSeconds);
        }

        times.Sort();
        Assert.True(times[^1] <= secondsMax, string.Join(' ', times));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [Trait("Category", "Long")]
    public void Who_died_and_starts_at_another_address_has_its_name_again_soon(double secondsDead)
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(4, seed);
            world.Kill(world.Hosts[3]);
            world.Run(secondsDead);
            SerfHost back = world.Add("n3");
            back.Join([world.Hosts[0]]);

            // At first the old address has to be given up.
            world.Run(secondsDead > 0 ? 1 : 6);
            Assert.All(world.Hosts, host => Assert.Equal(4, AliveCount(host)));
            Assert.All(world.Hosts, host => Assert.Equal(
                back.Address, host.Serf.Members().Single(member => member.Name == back.Serf.Name).Address));
        }
    }

    [Fact]
    public void Its_name_is_given_back_too_where_it_has_refuted_the_suspicion_of_its_old_address()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(4, seed);
            world.Kill(world.Hosts[3]);
            SerfHost back = world.Add("n3");
            back.Join([world.Hosts[0]]);
            world.Run(0.5);

            // Its incarnation is higher now than that with which the others will give up the old address.
            back.Node.Receive(world.Hosts[0].Address, SwimMessage.Suspect("n3", 7, "n0"), world.Now);

            world.Run(15);
            Assert.All(world.Hosts, host => Assert.Equal(4, AliveCount(host)));
        }
    }

    [Fact]
    public void Who_restarts_unnoticed_and_has_nobody_to_join_is_not_alone_for_long()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(4, seed);
            SerfHost first = world.Hosts[0];
            world.Kill(first);
            world.Run(0.1);
            SerfHost back = world.Add("n0", address: first.Address);

            // Three others ping one member a second each.
            world.Run(6);
            Assert.Equal(4, AliveCount(back));
            Assert.All(world.Hosts, host => Assert.Equal(0, host.CountOf("member-failed n0")));
        }
    }

    [Theory]
    [InlineData(5, 2)]
    [InlineData(10, 5)]
    [InlineData(30, 5)]
    [Trait("Category", "Long")]
    public void Those_that_died_and_start_at_other_addresses_together_know_each_other_soon(
        int count, int movedCount)
    {
        List<double> times = [];
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(count, seed);
            for (int number = 0; number < movedCount; number++)
            {
                world.Kill(world.Hosts[^1]);
            }

            List<SerfHost> moved =
                [.. Enumerable.Range(count - movedCount, movedCount).Select(number => world.Add("n" + number))];
            moved.ForEach(host => host.Join([world.Hosts[0]]));
            Instant start = world.Now;
            while (world.Hosts.Exists(host => !moved.TrueForAll(other => host.Serf.Members().Any(member =>
                member.Name == other.Serf.Name && member.Address == other.Address
                && member.Status == MemberStatus.Alive))))
            {
                world.Run(0.1);
            }

            times.Add((world.Now - start).TotalSeconds);
        }

        times.Sort();
        Assert.True(times[^1] <= 15, string.Join(' ', times));
    }

    [Fact]
    public void Forged_deaths_cause_few_exchanges()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 1);
        world.Run(60);
        int calls = 0;
        world.Net.StreamPasses = (from, _) =>
        {
            calls += from == world.Hosts[0] ? 1 : 0;
            return true;
        };
        for (uint number = 0; number < 300; number++)
        {
            byte[] dead = SwimMessage.Dead("n0", 100 + (2 * number), "n1");
            world.Hosts[0].Node.Receive(world.Hosts[1].Address, dead, world.Now);
            world.Run(0.1);
        }

        Assert.InRange(calls, 1, 9);
    }

    private static void Cut(ClusterWorld world, SerfHost away)
    {
        world.Net.PacketPasses = (from, to) => from == away == (to == away);
        world.Net.StreamPasses = world.Net.PacketPasses;
    }

    private static void Heal(ClusterWorld world)
    {
        world.Net.PacketPasses = (_, _) => true;
        world.Net.StreamPasses = (_, _) => true;
    }

    private static ClusterWorld Healed(ulong seed, SerfOptions options)
    {
        ClusterWorld world = ClusterWorld.Joined(6, seed, options);
        HashSet<SerfHost> half = [.. world.Hosts.Take(3)];
        world.Net.PacketPasses = (from, to) => half.Contains((SerfHost)from) == half.Contains((SerfHost)to);
        world.Net.StreamPasses = world.Net.PacketPasses;
        world.Run(120);
        Assert.All(world.Hosts, host => Assert.Equal(3, AliveCount(host)));
        Heal(world);
        return world;
    }

    private static void Meet(ClusterWorld world)
    {
        while (world.Hosts.TrueForAll(host => AliveCount(host) == 3))
        {
            world.Run(0.1);
        }
    }

    private static int AliveCount(SerfHost host) =>
        host.Serf.Members().Count(member => member.Status == MemberStatus.Alive);
}
