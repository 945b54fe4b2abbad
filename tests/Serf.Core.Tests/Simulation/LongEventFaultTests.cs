using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Network;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>
/// What events and jobs of 4 kB cost, and how late faults make them. Members that announce release 1.24 use no tree,
/// and so are the measure.
/// </summary>
[Trait("Category", "Long")]
public sealed class LongEventFaultTests
{
    private const int PayloadSize = 4000;
    private const int EventCount = 20;

    private static readonly ProgramRelease _earlier = ProgramRelease.Parse("1.24.0");

    public enum Fault
    {
        SenderDiesAfterFirstCopy,
        SenderAndChildDie,
        LinkIsCut,
        FirstChildIsSilent,
        PacketsAreLost,
        OnlyConnectionsPass,
    }

    public static MatrixTheoryData<Fault, int> Faults => new(Enum.GetValues<Fault>(), [10, 24]);

    [Theory]
    [InlineData(10, "job", 0.05)]
    [InlineData(10, "note", 1)]
    [InlineData(40, "note", 0.05)]
    public void Each_member_receives_about_one_copy(int count, string name, double interval)
    {
        Trial trial = new(seed: 1, count, machine => machine.Handlers.Add("one:job=work"));
        List<SimLink> links = trial.Cluster.Machines.ConvertAll(
            machine => trial.Network.Shape(machine.Slot, rate: 1e9, TimeSpan.Zero));
        for (int number = 0; number < EventCount; number++)
        {
            trial.Send(name);
            trial.Cluster.Run(interval);
        }

        trial.Cluster.Run(1);
        Assert.Null(trial.Missing());
        Assert.Equal(name == "job" ? EventCount : 0, trial.Cluster.Machines.Sum(static one => one.Runs.Count));
        double each = links.Skip(1).Average(static link => link.CarriedSize) / EventCount;
        Assert.InRange(each, PayloadSize, 1.5 * PayloadSize);
    }

    [Theory]
    [MemberData(nameof(Faults))]
    public void A_fault_delays_events_by_at_most_a_second_more_than_without_a_tree(Fault fault, int count)
    {
        for (ulong seed = 1; seed <= 2; seed++)
        {
            TimeSpan before = TimeWith(fault, seed, count, static _ => _earlier);
            TimeSpan time = TimeWith(fault, seed, count, static _ => ProgramRelease.Current);
            Assert.InRange(time, TimeSpan.Zero, before + TimeSpan.FromSeconds(1));
        }
    }

    [Theory]
    [InlineData(Fault.SenderDiesAfterFirstCopy)]
    [InlineData(Fault.LinkIsCut)]
    public void Beside_one_earlier_member_no_node_holds_an_event(Fault fault)
    {
        TimeSpan time = TimeWith(fault, seed: 2, count: 10, ReleaseOf);
        Assert.InRange(time, TimeSpan.Zero, TimeSpan.FromSeconds(0.2));

        static ProgramRelease ReleaseOf(int slot) => slot == 5 ? _earlier : ProgramRelease.Current;
    }

    // In even seeds, two of three machines have no event store.
    private static TimeSpan TimeWith(Fault fault, ulong seed, int count, Func<int, ProgramRelease> releaseOf)
    {
        Trial trial = new(seed, count, machine =>
        {
            machine.AnnouncedRelease = releaseOf(machine.Slot);
            if (seed % 2 == 0 && machine.Slot % 3 != 1)
            {
                machine.Store = null;
            }
        });
        trial.Cause(fault);

        // One event only, because the next would reveal a gap.
        Instant start = trial.Cluster.World.Now;
        trial.Send("note");
        trial.Cluster.RunUntil(trial.Missing, seconds: 5, step: 0.01);
        return trial.Cluster.World.Now - start;
    }

    private sealed class Trial : AgentObserver
    {
        private readonly HashSet<Machine> _receivers = [];
        private Action<SimAgent>? _onCopy;

        public Trial(ulong seed, int count, Action<Machine> configure)
        {
            Cluster = new SimCluster(SimCluster.NewWorld(seed, count));
            Cluster.Observers.Add(this);
            for (int slot = 0; slot < count; slot++)
            {
                Machine machine = Cluster.Add();
                machine.EventSizeMax = Limits.UserEventSizeMax;
                configure(machine);
            }

            Cluster.Form(count);
            Cluster.Run(10);
        }

        public SimCluster Cluster { get; }

        public SimNetwork Network => Cluster.World.Network;

        private Machine Sender => Cluster.Machines[0];

        public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
        {
            if (_receivers.Add(agent.Machine) && agent.Machine != Sender)
            {
                _onCopy?.Invoke(agent);
            }
        }

        public string? Missing() =>
            Cluster.Agents.FirstOrDefault(agent => !_receivers.Contains(agent.Machine)) is { } lacking
                ? $"{lacking.Machine} lacks the event"
                : null;

        public void Send(string name)
        {
            byte[] payload = new byte[PayloadSize];
            new Random(Cluster.Random.Below(int.MaxValue)).NextBytes(payload);
            Sender.Agent!.Send(
                ByteString.FromText(name), payload, coalesce: false, static (_, error) => Assert.Null(error));
        }

        public void Cause(Fault fault)
        {
            switch (fault)
            {
                case Fault.SenderDiesAfterFirstCopy:
                    _onCopy = _ => KillSoon(Sender);
                    break;
                case Fault.SenderAndChildDie:
                    // The sender has reached few members, and one of those dies with it.
                    _onCopy = agent =>
                    {
                        if (_receivers.Count == 4)
                        {
                            KillSoon(Sender);
                            KillSoon(agent.Machine);
                        }
                    };
                    break;
                case Fault.LinkIsCut:
                    Cluster.Cut(0, 1, double.PositiveInfinity);
                    Cluster.Cut(1, 0, double.PositiveInfinity);
                    break;
                case Fault.FirstChildIsSilent:
                    Cluster.Machines[1].Agent!.Kill(isPowerLost: true);
                    break;
                case Fault.PacketsAreLost:
                    (Network.CalmLoss, Network.HoldsUpStreams) = (0.1, true);
                    break;
                default:
                    const Rejected Silently = Rejected.Packets | Rejected.OnTheWay;
                    Cluster.Machines.ForEach(from => Cluster.Machines.ForEach(
                        to => Network.Reject(from.Slot, to.Slot, Instant.Never, Silently)));
                    break;
            }
        }

        // What it has sent and is still on its way is lost too.
        private void KillSoon(Machine machine)
        {
            Cluster.Isolate([machine.Slot], double.PositiveInfinity);
            Cluster.After(0, () => machine.Agent?.Kill(isPowerLost: true));
        }
    }
}
