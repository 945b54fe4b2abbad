using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Cluster.Tests.Events;

/// <summary>A node without an event store, such as an embedded one, stops and starts behind a slow link.</summary>
public sealed class SlowLinkEventTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(300, 0.03, true)]
    [InlineData(2000, 0, true)]
    [InlineData(2000, 0, false)]
    [Trait("Category", "Long")]
    public void A_leave_waits_until_a_member_has_the_events_of_the_node(int count, double loss, bool hasStores)
    {
        Trial trial = new(bitRate: 2e6, hasStores);
        trial.Cluster.World.Network.CalmLoss = loss;
        trial.Send(trial.Distant, count);

        output.WriteLine($"the leave takes {trial.Leave()}");
        trial.Cluster.Run(40);

        Assert.All(trial.Cluster.Machines, machine => Assert.Equal(count, trial.CountAt(machine)));
        Assert.Empty(trial.Unconfirmed);
    }

    [Fact]
    public void A_leave_that_runs_out_of_time_counts_the_unconfirmed_events()
    {
        Trial trial = new(bitRate: 256e3);
        trial.Send(trial.Distant, 2000);
        SerfOptions options = trial.Distant.Agent!.Host.Serf.Options;

        TimeSpan time = trial.Leave();
        trial.Cluster.Run(40);

        Assert.InRange(time, options.BroadcastTimeout, (2 * options.BroadcastTimeout) + options.LeavePropagateDelay);
        Assert.InRange(Assert.Single(trial.Unconfirmed), 2000 - trial.CountAt(trial.Cluster.Machines[0]), 2000);
    }

    [Fact]
    public void A_leave_after_confirmed_events_needs_no_member()
    {
        Trial trial = new(bitRate: 2e6);
        trial.Send(trial.Distant, 3);
        trial.Cluster.Run(2);
        trial.Cluster.Isolate([trial.Distant.Slot], seconds: 60);

        Assert.InRange(trial.Leave().TotalSeconds, 0, 2);
        Assert.Empty(trial.Unconfirmed);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_join_keeps_the_missed_events_although_a_shorter_state_has_arrived_first()
    {
        Trial trial = new(bitRate: 1e6);
        Machine near = trial.Cluster.Machines[0];
        trial.Send(near, 1);
        trial.Cluster.Run(5);
        trial.Distant.Agent!.Kill(isPowerLost: false);
        trial.Cluster.Run(15);
        trial.Send(near, 3000);
        trial.Cluster.Run(5);

        trial.Distant.Start(expectsPeers: true);
        ulong timeMin = trial.Distant.Agent!.Host.Serf.EventTimeMin;
        trial.Distant.Join([near]);
        near.Agent!.Enter(node => node.Swim.PushPull(trial.Distant.Address, join: false, trial.Cluster.World.Now));
        trial.Cluster.Run(200);

        Assert.Equal(3001, trial.CountAt(trial.Distant));

        // Subscribers get a gap when this time moves.
        Assert.Equal(timeMin, trial.Distant.Agent.Host.Serf.EventTimeMin);
    }

    private sealed class Trial : AgentObserver
    {
        private readonly HashSet<(Machine Machine, ulong Time)> _arrivals = [];

        public Trial(double bitRate, bool hasStores = true)
        {
            Cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
            Cluster.World.Network.Shape(slot: 2, bitRate / 8, TimeSpan.FromMilliseconds(300));
            for (int slot = 0; slot < 3; slot++)
            {
                Machine machine = Cluster.Add();
                machine.Store = hasStores && slot < 2 ? machine.Store : null;
            }

            Cluster.Observers.Add(this);
            Cluster.World.Log += (_, _, text) =>
            {
                if (text.Split("no member has confirmed: ") is [_, string count])
                {
                    Unconfirmed.Add(int.Parse(count, provider: null));
                }
            };
            Cluster.Form(3);
            Cluster.Run(15);
        }

        public SimCluster Cluster { get; }

        public Machine Distant => Cluster.Machines[2];

        /// <summary>The numbers in the warnings of leaves.</summary>
        public List<int> Unconfirmed { get; } = [];

        public int CountAt(Machine machine) => _arrivals.Count(one => one.Machine == machine);

        public void Send(Machine sender, int count)
        {
            for (int index = 0; index < count; index++)
            {
                byte[] payload = new byte[400];
                new Random(Cluster.Random.Below(int.MaxValue)).NextBytes(payload);
                sender.Agent!.Send(
                    ByteString.FromText("note"), payload, coalesce: false, static (_, error) => Assert.Null(error));
                Cluster.Run(0.0002);
            }
        }

        public TimeSpan Leave()
        {
            Instant start = Cluster.World.Now;
            Distant.Agent!.Terminate(leaves: true, static () => { });
            Cluster.RunUntil(() => Distant.Agent is null ? null : "the agent does not stop");
            return Cluster.World.Now - start;
        }

        public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging) =>
            _arrivals.Add((agent.Machine, userEvent.LamportTime));
    }
}
