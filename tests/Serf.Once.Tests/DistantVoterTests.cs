using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Once;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Once.Tests;

public sealed class DistantVoterTests
{
    private readonly SimCluster _cluster = OnceMachines.NewCluster(seed: 1);

    [Theory]
    [InlineData(400)]
    [InlineData(800)]
    public void Servers_become_voters_and_one_of_their_competing_calls_wins(int roundTrip)
    {
        Machine[] all = Form(5, roundTrip, NodeLifetime.Lasting);
        for (int count = 0; count < 10; count++)
        {
            List<OnceResult>[] calls = [.. all.Select(machine => machine.Call($"key{count}"))];
            _cluster.Run(4 * roundTrip / 1000.0);

            Assert.Single(calls.Select(Assert.Single), result => result.Outcome == OnceOutcome.Won);
        }
    }

    [Theory]
    [InlineData(400, NodeLifetime.Unspecified, false)]
    [InlineData(800, NodeLifetime.Unspecified, false)]
    [InlineData(800, NodeLifetime.Ephemeral, false)]
    [InlineData(800, NodeLifetime.Lasting, false)]
    [InlineData(800, NodeLifetime.Lasting, true)]
    internal void The_others_stay_voters_when_one_leaves(int roundTrip, NodeLifetime lifetime, bool retires)
    {
        Machine[] all = Form(3, roundTrip, lifetime);
        foreach (Machine leaver in all)
        {
            Machine[] others = [.. all.Except([leaver])];
            leaver.Leave(retires);
            for (int step = 0; step < 100; step++)
            {
                _cluster.Run(0.2);
                Assert.All(others, other => Assert.True(other.Set!.Has(ByteString.FromText(other.Name))));

                // After a signal, the default leave_timeout is 13 s.
                Assert.True(retires || step < 64 || leaver.Agent is null);
            }

            Assert.Equal(OnceOutcome.Won, Call(others[0], leaver.Name));
            Start(leaver);
        }
    }

    [Fact]
    public void The_only_voter_hands_its_keys_to_a_distant_successor()
    {
        Machine server = Form(1, 800, NodeLifetime.Lasting)[0];
        Assert.Equal(OnceOutcome.Won, Call(server, "key"));
        Machine successor = Add(800, NodeLifetime.Ephemeral);

        server.Retire();
        _cluster.Run(30);

        Assert.Equal(OnceOutcome.Taken, Call(successor, "key"));
        Assert.Equal(OnceOutcome.Won, Call(successor, "next"));
    }

    [Fact]
    public void A_server_that_no_packet_reaches_gets_its_votes_over_tcp()
    {
        Machine[] all = Form(3, 20, NodeLifetime.Lasting);
        Assert.Equal(OnceOutcome.Won, Call(all[0], "before"));
        foreach (Machine other in all[..2])
        {
            _cluster.World.Network.Reject(other.Slot, 2, Instant.Never, Rejected.Packets | Rejected.OnTheWay);
            _cluster.World.Network.Reject(2, other.Slot, Instant.Never, Rejected.Packets | Rejected.OnTheWay);
        }

        Assert.Equal((OnceOutcome.Won, OnceOutcome.Taken), (Call(all[2], "after"), Call(all[0], "after")));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Many_votes_cross_a_thin_link_about_once()
    {
        const int Count = 4000;
        Machine[] old = Form(3, 0, NodeLifetime.Lasting);
        Random random = new(1);
        for (int index = 0; index < Count; index++)
        {
            Vote vote = new(Ballot.Final, Ballot.Final, new Winner(1, ByteString.FromText("n0")));
            VoteRequest request = new(ByteString.FromText(random.GetHexString(100)), vote, 3600);
            Array.ForEach(old, machine => machine.Agent!.Votes!.Cast(request, static _ => { }));
        }

        // They have 600 kB, which takes 38 s.
        Machine added = Add(800, NodeLifetime.Lasting, bytesPerSecond: 16_000);
        _cluster.Run(50);

        Assert.Equal((Count, added.Set!.Epoch), (added.Agent!.Votes!.Count, added.Agent.Votes.ReadyEpoch));
    }

    private Machine[] Form(int count, int roundTrip, NodeLifetime lifetime)
    {
        Machine[] all = [.. Enumerable.Range(0, count).Select(_ => Add(roundTrip, lifetime))];
        Assert.Equal(count, all[0].Set?.Voters.Length ?? 1);
        return all;
    }

    // The way between two machines leads over the links of both.
    private Machine Add(int roundTrip, NodeLifetime lifetime, double bytesPerSecond = 1e7)
    {
        Machine machine = _cluster.Add();
        machine.Lifetime = lifetime;
        _cluster.World.Network.Shape(machine.Slot, bytesPerSecond, TimeSpan.FromMilliseconds(roundTrip / 2));
        Start(machine);
        return machine;
    }

    private void Start(Machine machine)
    {
        machine.Start();
        machine.Join(_cluster.Machines);
        _cluster.Run(15);
    }

    private OnceOutcome Call(Machine machine, string key)
    {
        List<OnceResult> results = machine.Call(key);
        _cluster.Run(16);
        return Assert.Single(results).Outcome;
    }
}
