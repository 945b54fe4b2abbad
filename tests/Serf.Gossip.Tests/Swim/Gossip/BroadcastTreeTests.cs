using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Swim.Membership;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Gossip;

/// <summary>Each fault is compared with a cluster whose members take no trees, and gossip all events.</summary>
public sealed class BroadcastTreeTests(ITestOutputHelper output)
{
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(5)]
    [InlineData(30)]
    [InlineData(70)]
    public void An_event_costs_each_receiver_about_three_packets_and_steady_ones_half_of_that(int count)
    {
        Trial trial = new(count, ProgramRelease.Current, hasStores: true);

        Assert.InRange(trial.PacketsFor(eventCount: 20, interval: 0.5), 1, 3.3);
        Assert.InRange(trial.PacketsFor(eventCount: 200, interval: 0.01), 0.5, 1.6);
    }

    [Fact]
    public void One_outdated_member_makes_all_gossip()
    {
        Trial trial = new(12, ProgramRelease.Current, lastRelease: new ProgramRelease(1, 24, 0));

        Assert.InRange(trial.PacketsFor(eventCount: 20, interval: 0.5), 5, 12);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(5, 0.05, 0.01)]
    [InlineData(5, 0.4, 0.5)]
    [InlineData(30, 0.05, 0.01)]
    [InlineData(30, 0.05, 0.5)]
    [InlineData(30, 0.4, 0.01)]
    [InlineData(30, 0.4, 0.5)]
    public void Under_loss_all_events_arrive_about_as_quickly_as_by_gossip(int count, double loss, double interval) =>
        Compare(count, percentile: 0.95, trial =>
        {
            trial.Cluster.World.Network.CalmLoss = loss;
            trial.Send(eventCount: 100, interval);
            trial.Cluster.Run(5);
            trial.Cluster.World.Network.CalmLoss = 0;
            trial.Cluster.Run(40);
            return trial.Receivers;
        });

    [Fact]
    [Trait("Category", "Long")]
    public void The_members_below_a_frozen_one_get_their_events() => Compare(50, percentile: 1, trial =>
    {
        SimAgent inner = trial.Receivers[0];
        inner.Freeze(seconds: 4);
        trial.Send(eventCount: 30, interval: 0.1);
        trial.Cluster.Run(0.5);
        return trial.Receivers[1..];
    });

    [Fact]
    public void A_member_that_the_sender_cannot_reach_gets_its_events_from_the_others() =>
        Compare(8, percentile: 1, trial =>
        {
            trial.Cluster.Cut(0, trial.Receivers[4].Machine.Slot, seconds: 60);
            trial.Send(eventCount: 30, interval: 0.1);
            trial.Cluster.Run(1);
            return trial.Receivers;
        });

    [Theory]
    [InlineData(0, 5)]
    [InlineData(7, 1)]
    public void An_event_reaches_all_although_its_sender_dies_halfway(int first, int count) => Compare(12, percentile: 1, trial =>
    {
        List<SimAgent> unreached = [.. trial.Receivers[..first], .. trial.Receivers[(first + count)..]];
        unreached.ForEach(agent => trial.Cluster.Cut(0, agent.Machine.Slot, seconds: 60));
        trial.Send(eventCount: 1, interval: 0.008);
        trial.Sender.Kill(isPowerLost: true);
        trial.Cluster.Run(1);
        return trial.Receivers;
    }, allowance: 0.2);

    [Fact]
    public void A_member_that_the_sender_has_not_heard_of_gets_its_event()
    {
        Trial trial = new(4, ProgramRelease.Current);
        Machine late = trial.Cluster.Add();
        late.Store = null;
        trial.Cluster.Machines[1..].ForEach(machine => trial.Cluster.Cut(machine.Slot, 0, seconds: 1));
        late.Start(expectsPeers: true);
        late.Join([trial.Receivers[0].Machine]);
        trial.Cluster.Run(0.1);
        Assert.Equal(4, trial.Sender.Host.Serf.Swim.AliveCount);

        trial.Send(eventCount: 1, interval: 0.03);

        Assert.Single(trial.DelaysOf([late.Agent!]));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void The_tree_is_used_again_after_the_loss_has_ended()
    {
        Trial trial = new(12, ProgramRelease.Current);
        trial.Cluster.World.Network.CalmLoss = 0.2;
        trial.Send(eventCount: 100, interval: 0.2);
        trial.Cluster.World.Network.CalmLoss = 0;
        trial.Cluster.Run(90);

        Assert.InRange(trial.PacketsFor(eventCount: 20, interval: 0.5), 1, 3.3);
    }

    /// <param name="play">Returns the agents that must have all events.</param>
    /// <param name="allowance">Seconds that the tree may add to half more than the delay of gossip.</param>
    private void Compare(int count, double percentile, Func<Trial, List<SimAgent>> play, double allowance = 0.06)
    {
        (double tree, double gossip) = (DelayWith(ProgramRelease.Current), DelayWith(new ProgramRelease(1, 24, 0)));

        output.WriteLine($"tree {tree:F3} s, gossip {gossip:F3} s");
        Assert.InRange(tree, 0, (1.5 * gossip) + allowance);

        double DelayWith(ProgramRelease release)
        {
            // In a small cluster, one unlucky second would decide the percentile.
            List<double> delays = [];
            for (ulong seed = 1; seed <= (count < 8 ? 6UL : 1); seed++)
            {
                Trial trial = new(count, release, seed: seed);
                List<SimAgent> receivers = play(trial);
                List<double> ofSeed = trial.DelaysOf(receivers);
                Assert.Equal(trial.SentCount * receivers.Count, ofSeed.Count);
                output.WriteLine($"{release}, seed {seed}: {ofSeed[(int)(percentile * (ofSeed.Count - 1))]:F3} s");
                delays.AddRange(ofSeed);
            }

            delays.Sort();
            return delays[(int)(percentile * (delays.Count - 1))];
        }
    }

    private sealed class Trial : AgentObserver
    {
        private readonly Dictionary<int, Instant> _sentAt = [];
        private readonly List<(SimAgent Agent, double Delay)> _arrivals = [];

        public Trial(int count, ProgramRelease release, ProgramRelease? lastRelease = null, bool hasStores = false, ulong seed = 1)
        {
            Cluster = new(SimCluster.NewWorld(seed, count + 1));
            for (int slot = 0; slot < count; slot++)
            {
                // The stalls of a simulated disk would hide the delays of the network.
                Machine machine = Cluster.Add();
                machine.AnnouncedRelease = slot == count - 1 ? lastRelease ?? release : release;
                machine.Store = hasStores ? machine.Store : null;
            }

            Cluster.Observers.Add(this);
            Cluster.Form(count);
            Cluster.Run(10);
            Sender = Cluster.Machines[0].Agent!;
            ulong start = PositionOf(Sender);
            Receivers = [.. Cluster.Agents.Skip(1).OrderBy(agent => PositionOf(agent) - start)];
        }

        public SimCluster Cluster { get; }

        public SimAgent Sender { get; }

        /// <summary>In the order of the tree.</summary>
        public List<SimAgent> Receivers { get; }

        public int SentCount => _sentAt.Count;

        public void Send(int eventCount, double interval)
        {
            for (int count = 0; count < eventCount; count++)
            {
                _sentAt.Add(SentCount, Cluster.World.Now);
                byte[] payload = BitConverter.GetBytes(SentCount - 1);
                Sender.Send(ByteString.FromText("event"), payload, coalesce: false, static (_, _) => { });
                Cluster.Run(interval);
            }
        }

        /// <returns>The packets for an event and a receiver, beyond those of an idle cluster.</returns>
        public double PacketsFor(int eventCount, double interval)
        {
            long start = Cluster.PacketCount;
            Cluster.Run((eventCount * interval) + 1);
            (long idle, int arrivalCount) = (Cluster.PacketCount - start, _arrivals.Count);
            Send(eventCount, interval);
            Cluster.Run(1);
            Assert.Equal(eventCount * (Receivers.Count + 1), _arrivals.Count - arrivalCount);
            return (double)(Cluster.PacketCount - start - (2 * idle)) / eventCount / Receivers.Count;
        }

        /// <returns>Seconds, in ascending order.</returns>
        public List<double> DelaysOf(List<SimAgent> agents) =>
            [.. _arrivals.Where(one => agents.Contains(one.Agent)).Select(static one => one.Delay).Order()];

        public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging) =>
            _arrivals.Add((agent, (Cluster.World.Now - _sentAt[BitConverter.ToInt32(userEvent.Payload)]).TotalSeconds));

        private static ulong PositionOf(SimAgent agent) => new SwimMember(agent.Host.Name).RingPosition;
    }
}
