using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Faults;
using Serf.Simulation.Reports;
using static Serf.Simulation.Agents.Scenarios;

namespace Serf.Simulation.Commands;

/// <summary>Runs commands and follows their output. The last digit of the seed chooses the scenario. Times are in seconds.</summary>
internal sealed class CommandWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
{
    private readonly SimRandom _random = new(seed);
    private SimCluster _cluster = null!;
    private CommandWorkload _commands = null!;

    public ExcuseTally Excuses => _cluster.World.Report.Excuses;

    private SimAgent AnyAgent => _cluster.AnyAgent()!;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-commands", seed, (seed % 10) switch
    {
        0 => RunOnMany,
        1 => ReadSlowly,
        2 => MeetFaultyMembers,
        3 => ReplayAfterRestarts,
        4 => StopDuringCommands,
        _ => MixFaults,
    });

    private void Found(int count, Action<Machine>? configure = null, bool drawsFaults = true)
    {
        _cluster = new(SimCluster.NewWorld(_random.Seed(), count, drawsFaults, logs))
        {
            Sights = sights,
            DefaultStores = new(seed),
        };
        _commands = new(_cluster);
        bool hasQueue = count < 10 && _random.Below(3) == 0;
        for (int index = 0; index < count; index++)
        {
            // These handlers would take any other event that is named like a command.
            Machine machine = _cluster.Add();
            _commands.Equip(machine);
            machine.Handlers.AddRange(hasQueue ? ["user=any", "one:run=job"] : ["user=any"]);
            (machine.Concurrency, machine.Retries) = (2, machine.Retries with { KeepsOrder = false });
            configure?.Invoke(machine);
        }

        _cluster.Form(count);
        _cluster.Run(3);
    }

    private SentCommand Plan(int size, double seconds) => _commands.Plan(size, seconds);

    private Follow SendAndFollow(SentCommand send, double bytesPerSecond = 1e9, SimAgent? sender = null)
    {
        sender ??= _random.Shuffled([.. _cluster.Agents.Where(static agent => !agent.Machine.Outputs.IsFaulty)])[0];
        Follow? follow = null;
        _commands.Send(sender, send, id => follow = _commands.Follow(sender, id, bytesPerSecond));
        _cluster.RunUntil(() => follow is null ? $"{send} is not sent" : null, step: 0.002);
        _cluster.RunUntil(() => follow!.IsOpen ? _commands.Unfinished() : null, seconds: 2000);
        return follow!;
    }

    // Without faults, each node runs the command, and nothing is missing.
    private void RequireWhole(SentCommand send, double bytesPerSecond = 1e9, SimAgent? sender = null)
    {
        Follow follow = SendAndFollow(send, bytesPerSecond, sender);
        Require(follow.IsEnded ? null : $"{follow} is refused");
        Require(_cluster.Machines.Find(machine => follow.Reports.GetValueOrDefault(machine.Slot) is not { State: RunState.Ended } report
            || report.IsSuccess != machine.AllowsCommands) is { } failed ? $"{follow} has the wrong report of {failed}" : null);
        Require(follow.GapCount == 0 ? null : $"{follow} has gaps");
    }

    private void RunOnMany()
    {
        Found(66 + _random.Below(30), drawsFaults: false);
        RequireWhole(Plan(100, 0));
        RequireWhole(Plan(30_000, 3), bytesPerSecond: 1e6);

        // A silent command costs each member a few packets a second.
        long count = _cluster.PacketCount;
        Instant begunAt = _cluster.World.Now;
        RequireWhole(Plan(0, 20));
        double rate = (_cluster.PacketCount - count) / (_cluster.World.Now - begunAt).TotalSeconds / _cluster.Machines.Count;
        Require(rate < 10 ? null : $"each member sends {rate:F1} packets a second");

        _cluster.World.Network.CalmLoss = 0.05;
        _cluster.Machines.ForEach(static machine => machine.Outputs.RingSize = 20_000);
        _cluster.After(1, () => _cluster.Restart(AnyAgent, isOrderly: false, downSeconds: 20));
        _ = SendAndFollow(Plan(100_000, 3), bytesPerSecond: 2e5);
    }

    // The client needs longer than the time limit, and loses nothing unless the nodes do.
    private void ReadSlowly()
    {
        Found(3 + _random.Below(10), drawsFaults: false);
        if (_random.Below(3) == 0)
        {
            LinkFaults.BlockConnections(_cluster, 2000);
            RequireWhole(Plan(1000, 1));
            _cluster.Machines.ForEach(static machine => machine.Outputs.RingSize = 50_000);
            _ = SendAndFollow(Plan(300_000, 2), bytesPerSecond: 20_000);
            return;
        }

        RequireWhole(Plan(1_500_000, 2), bytesPerSecond: 20_000);
        _cluster.Machines.ForEach(static machine => machine.Outputs.RingSize = 100_000);
        _ = SendAndFollow(Plan(2_000_000, 10), bytesPerSecond: 50_000);
    }

    // Each agent gets its signal during the command or just after it, also that of the client, which may read slowly.
    private void StopDuringCommands()
    {
        Found(3 + _random.Below(6), drawsFaults: false);
        SimAgent sender = AnyAgent;
        List<SimAgent> agents = [.. _cluster.Agents];
        double delay = _random.Between(0.5, 2.5);
        foreach (SimAgent agent in agents)
        {
            agent.CommandSeconds = 3600;
            _cluster.After(delay, () => agent.Terminate(leaves: _random.Below(4) > 0, static () => { }));
        }

        SentCommand send = Plan(_random.Below(2) == 0 ? 1000 : 600_000, _random.Below(2) * 25);
        RequireWhole(send, bytesPerSecond: _random.Below(2) == 0 ? 20_000 : 1e9, sender);
        _cluster.RunUntil(() => _cluster.Agents.FirstOrDefault() is { } agent ? $"{agent} does not end" : null, 60);
    }

    // The follow ends, and the others lose nothing.
    private void MeetFaultyMembers()
    {
        Found(7, machine => machine.Outputs.IsFaulty = machine.Slot < 3);
        Follow follow = SendAndFollow(Plan(200_000, 2));
        Require(follow.Reports.Values.Count(static report => report.IsSuccess) == 7 ? null : $"{follow} lacks reports");
    }

    // The signer's clock is ahead, so its time does not show a restarted agent that the command is old.
    private void ReplayAfterRestarts()
    {
        Found(4);
        StopCopy();
        ReturnLate(downSeconds: 190);
        ReturnLate(downSeconds: 6);
        for (int round = 0; round < 8; round++)
        {
            // An agent that has just started refuses what is signed ahead of its clock.
            _cluster.Run(61);
            SentCommand send = Plan(100, 1);
            send = send with { SignedAt = send.SignedAt + 15_000, Reboots = _random.Below(2) == 0 };
            _commands.Send(AnyAgent, send);
            _cluster.Run(_random.Between(0, 0.1));
            _random.Shuffled([.. _cluster.Agents]).Skip(1).ToList().ForEach(agent => _cluster.Restart(agent, isOrderly: false, 0.5));
            for (int count = 0; count < 3; count++)
            {
                _cluster.Run(3);
                _cluster.Agents.Take(1).ToList().ForEach(agent => _commands.Send(agent, send));
            }

            _cluster.RunUntil(_commands.Unfinished);
            _cluster.Run(3);
            _cluster.RunUntil(_commands.Unfinished);
        }

    }

    // The sender has not excluded the node, as if it had pruned it, and the command is still valid at its return.
    // After a short time, the node has not seen the sender fail.
    private void ReturnLate(double downSeconds)
    {
        Machine machine = _cluster.Machines[1];
        _cluster.Isolate([machine.Slot], downSeconds + 5);
        _cluster.Run(downSeconds);
        SentCommand send = Plan(100, 0) with { LifetimeSeconds = 600 };
        _commands.Send(_cluster.Machines[0].Agent!, send);
        _cluster.Run(120);
        Follow? follow = _commands.Follow(_cluster.Machines[0].Agent!, send.Ids[0], 1e9);
        _cluster.RunUntil(() => follow!.IsOpen ? $"{follow} is open" : null, seconds: 200);
        Require(follow!.Reports[machine.Slot].Results is [{ } only] && only.Failure.Contains("was cut off", StringComparison.Ordinal)
            ? null
            : $"{machine} has not refused {send}");
    }

    // One node starts a copy with another Lamport time before the original reaches it.
    private void StopCopy()
    {
        SentCommand send = Plan(100, 1000);
        (SimAgent sender, SimAgent other) = (_cluster.Machines[0].Agent!, _cluster.Machines[1].Agent!);
        _cluster.Isolate([1], seconds: 1);
        _commands.Send(sender, send);
        _cluster.Run(0.5);
        other.Send(ByteString.FromText("tick"), [], coalesce: false, (_, _) => _commands.Send(other, send));
        _cluster.Run(5);
        _ = _commands.Follow(sender, send.Ids[0], stop: send.SignStop());
        _cluster.RunUntil(_commands.Unfinished);
    }

    private void MixFaults()
    {
        double skew = _random.Swarm(2000, 30_000);
        int ringSize = _random.Below(2) == 0 ? 16 << 20 : 8000;
        Found(3 + _random.Below(6), machine =>
        {
            (machine.Outputs.RingSize, machine.AllowsCommands) = (ringSize, _random.Below(10) > 0);
            machine.Skew = (long)_random.Between(-skew, skew);
        });
        List<Machine> machines = _cluster.Machines;
        _cluster.World.Chaos.Resume();
        _commands.SkewMax = skew;
        _commands.Begin();
        AgentFaults.Begin(_cluster);
        LinkFaults.Begin(_cluster);
        DiskFaults.Begin(_cluster);
        _cluster.Run(30);
        _cluster.World.Chaos.Skip();
        DiskFaults.End(_cluster);
        _cluster.Run(45);
        _cluster.RunUntil(_commands.Unfinished, 2000, step: 1);

        machines.ForEach(static machine => (machine.Skew, machine.Outputs.RingSize) = (0, 16 << 20));
        _cluster.Run(30);
        RequireWhole(Plan(400_000, 1));
        if (machines.TrueForAll(static machine => machine.AllowsCommands))
        {
            RunOverBrokenLink();
        }
    }

    // Indirect pings keep both ends alive.
    private void RunOverBrokenLink()
    {
        SimAgent sender = _cluster.Machines[0].Agent!;
        LinkFaults.Break(_cluster, 0, 1, seconds: 1000);
        RequireWhole(Plan(100_000, 1), sender: sender);

        SentCommand send = Plan(100, 1000);
        _commands.Send(sender, send);
        _cluster.Run(3);
        Follow stop = _commands.Follow(sender, send.Ids[0], stop: send.SignStop());
        _cluster.Run(5);
        Require(stop.Reports.GetValueOrDefault(1) is { State: RunState.Ended } ? null : $"{send} is not stopped behind a broken link");
        _cluster.See("stopped through a relay");
    }
}
