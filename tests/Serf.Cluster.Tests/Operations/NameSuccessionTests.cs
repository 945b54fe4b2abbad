using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Events;
using Serf.Simulation.Faults;
using Serf.Simulation.Once;
using Xunit;

namespace Serf.Cluster.Tests.Operations;

/// <summary>Nodes that start with data that was last used under another name.</summary>
public sealed class NameSuccessionTests
{
    private SimCluster _cluster = NewCluster(1);

    public enum Ending
    {
        Stop,
        Kill,
        PowerLoss,
    }

    public static TheoryData<int, int, Ending, bool> Renames()
    {
        TheoryData<int, int, Ending, bool> cases = [];
        foreach ((int size, int renamed) in ((int, int)[])[(1, 1), (2, 1), (3, 1), (3, 2), (3, 3), (7, 7)])
        {
            foreach (Ending ending in Enum.GetValues<Ending>())
            {
                cases.Add(size, renamed, ending, false);

                // Without DNS, a node must find some peer at its former address.
                if (renamed < size || size == 1)
                {
                    cases.Add(size, renamed, ending, true);
                }
            }
        }

        return cases;
    }

    [Theory]
    [Trait("Category", "Long")]
    [MemberData(nameof(Renames))]
    public void No_member_or_voter_of_the_old_name_remains_and_keys_stay_taken(
        int size, int renamedCount, Ending ending, bool moves)
    {
        for (ulong seed = 1; seed <= 3; seed++)
        {
            _cluster = NewCluster(seed);
            Machine[] all = Form(size);
            End(all[..renamedCount], ending);
            foreach (Machine machine in _cluster.Random.Shuffled([.. all[..renamedCount]]))
            {
                machine.Name = "new-" + machine.Name;
                machine.Address = moves ? NodeAddress.FromIPv4(0x0A000101 + (uint)machine.Slot, 7946) : default;
                machine.Start(expectsPeers: false);
                _cluster.Run(_cluster.Random.Between(0, 1.5));
            }

            _cluster.Run(30);

            AssertClusterIs(all);
        }
    }

    [Theory]
    [InlineData(NodeLifetime.Unspecified)]
    [InlineData(NodeLifetime.Ephemeral)]
    internal void Nodes_that_have_left_one_after_the_other_come_back_under_new_names(NodeLifetime lifetime)
    {
        Machine[] all = Form(3, lifetime);
        Array.ForEach(all, machine => End([machine], Ending.Stop));

        foreach (Machine machine in all)
        {
            machine.Name = "new-" + machine.Name;
            machine.Start(expectsPeers: true);
            machine.Join(all[..1]);
        }

        _cluster.Run(30);
        AssertClusterIs(all);
    }

    [Fact]
    public void A_node_that_is_renamed_twice_while_it_is_cut_off_removes_both_names_later()
    {
        Machine[] all = Form(3);
        _cluster.Isolate(all[0]);
        foreach (string name in (string[])["second", "third"])
        {
            End([all[0]], Ending.Kill);
            all[0].Name = name;
            all[0].Start(expectsPeers: false);
            _cluster.Run(20);
        }

        _cluster.World.Network.Heal();
        _cluster.Run(60);

        AssertClusterIs(all);
    }

    [Fact]
    public void The_old_name_stays_until_a_state_exchange_has_told_a_member_the_new_one()
    {
        Machine[] all = Form(3);
        LinkFaults.BlockConnections(_cluster, seconds: 20);
        End([all[0]], Ending.Kill);
        all[0].Name = "new";
        all[0].Start(expectsPeers: false);

        // Gossip for the old name tells the node of a member. Its own gossip may be lost.
        all[1].Agent!.Host.SetTags(SentEvent.TagsOf("web"));
        _cluster.RunUntil(() => ViewOf(all[0]).Contains("n1=Alive") ? null : "no gossip arrives", seconds: 2, step: 0.01);
        _cluster.Run(15);
        Assert.False(all[1].Agent!.Host.Serf.Absent.IsRetired(ByteString.FromText("n0")));

        _cluster.Run(60);
        AssertClusterIs(all);
    }

    [Fact]
    public void The_event_store_of_an_earlier_release_tells_the_old_name()
    {
        Machine[] all = Form(3);
        End([all[0]], Ending.Kill);
        all[0].Name = "new";
        all[0].StateFiles.Remove(Machine.MembersFile);

        all[0].Start(expectsPeers: false);
        _cluster.Run(30);

        AssertClusterIs(all);
    }

    [Fact]
    public void With_a_plain_snapshot_another_name_is_another_node()
    {
        Machine plain = _cluster.Add();
        (plain.Store, plain.Lifetime) = (null, NodeLifetime.Unspecified);
        Machine other = _cluster.Add();
        plain.Start(expectsPeers: false);
        other.Start(expectsPeers: true);
        other.Join([plain]);
        _cluster.Run(5);
        End([plain], Ending.Kill);

        plain.Name = "new";
        plain.Start(expectsPeers: false);
        _cluster.Run(60);

        Assert.Equal(["n0=Failed", "n1=Alive", "new=Alive"], ViewOf(other));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(6)]
    public void Clones_become_nodes_of_their_own_and_do_not_disturb_the_original(int size)
    {
        Machine[] all = Form(size);
        Machine[] clones = [CloneOf(all[0]), CloneOf(all[0], keepsPlace: true)];

        Array.ForEach(clones, clone => clone.Start(expectsPeers: false));
        for (int step = 0; step < 600; step++)
        {
            _cluster.Run(0.05);
            Assert.All(all, machine => Assert.Contains("n0=Alive", ViewOf(machine)));
            Assert.True(all[0].Set!.Has(new Voter(ByteString.FromText("n0"), all[0].Agent!.Votes!.Id)));
        }

        AssertClusterIs([.. all, .. clones]);

        // The decision is stored: the original's next absence changes nothing.
        End([all[0], .. clones], Ending.Stop);
        Array.ForEach(clones, clone => clone.Start(expectsPeers: false));
        _cluster.Run(30);
        Assert.False(clones[0].Agent!.Host.Serf.Absent.IsRetired(ByteString.FromText("n0")));
    }

    [Fact]
    public void A_clone_gives_a_minority_no_majority_and_the_original_keeps_its_name()
    {
        Machine[] all = Form(3);
        Machine clone = CloneOf(all[0], keepsPlace: true);
        _cluster.Isolate(all[2], clone);
        Assert.Equal(OnceOutcome.Won, Call(all[0], "apart"));

        clone.Start(expectsPeers: false);
        _cluster.Run(60);
        Assert.Contains($"{clone.Name}=Alive", ViewOf(all[2]));
        Assert.Equal(OnceOutcome.NoMajority, Call(clone, "apart"));

        _cluster.World.Network.Heal();
        _cluster.Run(120);
        AssertClusterIs([.. all, clone]);
        Assert.Equal(OnceOutcome.Taken, Call(clone, "apart"));
    }

    [Fact]
    public void An_original_that_was_down_when_its_clone_started_comes_back_under_its_name()
    {
        Machine[] all = Form(3);
        End([all[0]], Ending.Stop);
        Machine clone = CloneOf(all[0], keepsPlace: true);
        clone.Start(expectsPeers: false);
        _cluster.Run(30);

        all[0].Start(expectsPeers: false);
        _cluster.Run(30);

        AssertClusterIs([.. all, clone]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_copy_in_another_place_leaves_a_stopped_original_its_name_and_its_vote(int size)
    {
        Machine[] all = Form(size);
        End([all[0]], Ending.Stop);
        Machine clone = CloneOf(all[0]);
        for (int life = 0; life < 2; life++)
        {
            clone.Start(expectsPeers: false);
            _cluster.Run(30);
            Assert.All(
                [.. all[1..], clone],
                machine => Assert.False(machine.Agent!.Host.Serf.Absent.IsRetired(ByteString.FromText("n0"))));
            Assert.All(size > 1 ? [.. all[1..], clone] : all[1..], one => Assert.Contains("n0=Left", ViewOf(one)));
            Assert.Equal(size == 3 ? OnceOutcome.Won : OnceOutcome.NoMajority, Call(clone, $"key{life}"));
            End([clone], Ending.Kill);
        }

        all[0].Start(expectsPeers: false);
        clone.Start(expectsPeers: false);
        clone.Join(all[..1]);
        _cluster.Run(30);

        AssertClusterIs([.. all, clone]);
    }

    [Theory]
    [InlineData(1, 9, false)]
    [InlineData(0, 9, true)]
    [InlineData(1, 0, true)]
    public void A_new_place_is_a_rename_at_the_same_address_or_if_a_place_is_unknown(
        ulong before, ulong after, bool moves)
    {
        Machine[] all = Form(3);
        End([all[0]], Ending.Stop);
        all[0].Place = before;
        all[0].Start(expectsPeers: false);
        _cluster.Run(10);
        End([all[0]], Ending.Stop);

        (all[0].Name, all[0].Place) = ("new", after);
        all[0].Address = moves ? NodeAddress.FromIPv4(0x0A000101, 7946) : default;
        all[0].Start(expectsPeers: false);
        _cluster.Run(30);

        AssertClusterIs(all);
    }

    [Theory]
    [InlineData(2, 2, Ending.Stop)]
    [InlineData(3, 2, Ending.Stop)]
    [InlineData(3, 2, Ending.PowerLoss)]
    [InlineData(3, 3, Ending.Stop)]
    [InlineData(5, 2, Ending.Stop)]
    [InlineData(5, 4, Ending.Kill)]
    [Trait("Category", "Long")]
    public void Voters_that_swap_names_go_on_voting_and_no_key_runs_twice(int size, int swappedCount, Ending ending)
    {
        for (ulong seed = 1; seed <= 4; seed++)
        {
            _cluster = NewCluster(seed);
            Machine[] all = Form(size);
            End(all[..swappedCount], ending);
            List<List<OnceResult>> calls = [];
            foreach (Machine machine in _cluster.Random.Shuffled([.. all[..swappedCount]]))
            {
                machine.Name = $"n{(machine.Slot + 1) % swappedCount}";
                machine.Start(expectsPeers: false);

                // A node does not dial its own name, which is the only peer that these two remember.
                machine.Join(size == 2 ? all : []);
                calls.Add(machine.Call("during"));
                _cluster.Run(_cluster.Random.Between(0, 4));
            }

            _cluster.Run(120);

            AssertClusterIs(all);
            calls.AddRange(all.Select(machine => machine.Call("during")));
            _cluster.Run(10);
            Assert.Single(calls, results => results[0].Outcome == OnceOutcome.Won);
        }
    }

    [Fact]
    public void A_blocked_call_asks_to_start_the_missing_voters_but_not_a_former_name()
    {
        Machine[] all = Form(3);
        End(all[1..], Ending.Stop);
        all[1].Name = "new";
        all[1].Start(expectsPeers: false);
        _cluster.Run(15);

        List<OnceResult> results = all[0].Call("key");
        _cluster.RunUntil(() => results.Count == 0 ? "the call goes on" : null);

        Assert.Matches(@"n1 was renamed or removed, n2 stopped \d+s ago\. Start n2 again\. If", results[0].Detail);
        all[2].Start(expectsPeers: false);
        _cluster.Run(30);
        AssertClusterIs(all);
    }

    [Fact]
    public void A_renamed_voter_takes_over_although_a_short_lived_one_has_vanished()
    {
        Machine[] all = Form(3, NodeLifetime.Ephemeral);
        End(all[1..], Ending.PowerLoss);
        all[1].Name = "new";
        all[1].Start(expectsPeers: false);
        _cluster.Run(30);

        Assert.Equal((OnceOutcome.Taken, OnceOutcome.Won), (Call(all[1], "before"), Call(all[0], "after")));
    }

    [Fact]
    public void A_vanished_voter_that_returns_does_not_revive_the_set_from_before_a_succession()
    {
        Machine[] all = Form(3, NodeLifetime.Ephemeral);
        End(all[1..], Ending.PowerLoss);
        all[1].Name = "new";
        all[1].Start(expectsPeers: false);
        _cluster.Run(30);
        Machine added = _cluster.Add();
        added.Lifetime = NodeLifetime.Ephemeral;
        added.Start(expectsPeers: true);
        added.Join(all[..1]);
        _cluster.Run(60);

        _cluster.Isolate(all[1], added);
        _cluster.Run(30);
        Assert.Equal(OnceOutcome.Won, Call(added, "apart"));
        all[2].Start(expectsPeers: false);
        _cluster.Run(30);

        Assert.Equal(OnceOutcome.NoMajority, Call(all[0], "apart"));
    }

    private static SimCluster NewCluster(ulong seed) => new(SimCluster.NewWorld(seed, machineCountMax: 10));

    private Machine[] Form(int count, NodeLifetime lifetime = NodeLifetime.Lasting)
    {
        Machine[] all = [.. Enumerable.Range(0, count).Select(_ => _cluster.Add())];
        Array.ForEach(all, machine => machine.Lifetime = lifetime);
        Array.ForEach(all, machine => machine.Start(expectsPeers: count > 1));
        Array.ForEach(all, machine => machine.Join(all[..1]));
        _cluster.Run(10);
        Assert.Equal(OnceOutcome.Won, Call(all[0], "before"));
        return all;
    }

    private Machine CloneOf(Machine original, bool keepsPlace = false)
    {
        Machine clone = _cluster.Add();
        clone.CopyStateOf(original);
        clone.Place = keepsPlace ? original.Place : clone.Place;
        return clone;
    }

    private void End(Machine[] machines, Ending ending)
    {
        foreach (Machine machine in machines)
        {
            if (ending == Ending.Stop)
            {
                machine.Agent!.Terminate(leaves: true, static () => { });
            }
            else
            {
                machine.Agent!.Kill(isPowerLost: ending == Ending.PowerLoss);
            }
        }

        _cluster.RunUntil(() => Array.Exists(machines, machine => machine.Agent is not null) ? "one runs" : null);
    }

    private string[] ViewOf(Machine machine) =>
        [.. machine.Agent!.Host.Serf.MembersOfCluster(_cluster.World.Now)
            .Where(member => member.Status != MemberStatus.Left || member.IsExpected
                || machine.Agent.Host.Serf.Members().Exists(listed => listed.Name == member.Name))
            .Select(member => $"{member.Name}={member.Status}").Order(StringComparer.Ordinal)];

    private void AssertClusterIs(Machine[] all)
    {
        foreach (Machine machine in all)
        {
            Assert.Equal(all.Select(one => $"{one.Name}=Alive").Order(StringComparer.Ordinal), ViewOf(machine));
        }

        Assert.Equal((OnceOutcome.Taken, OnceOutcome.Won), (Call(all[^1], "before"), Call(all[0], "after")));
        string[] voters = [.. all[0].Set!.Voters.Select(voter => $"{voter.Name}")];
        Assert.Equal(Math.Min(all.Length, Limits.VoterCountMax), voters.Length);
        Assert.Subset(all.Select(machine => machine.Name).ToHashSet(), voters.ToHashSet());
    }

    private OnceOutcome Call(Machine machine, string key)
    {
        List<OnceResult> results = machine.Call(key);
        _cluster.RunUntil(() => results.Count == 0 ? "the call goes on" : null);
        _cluster.Run(1);
        return results[0].Outcome;
    }
}
