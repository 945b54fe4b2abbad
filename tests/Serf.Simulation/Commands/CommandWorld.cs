using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Simulation.Commands;

/// <summary>Runs commands and follows their output. The last digit of the seed chooses the scenario. Times are in seconds.</summary>
internal sealed class CommandWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
{
    private readonly SimRandom _random = new(seed);
    private CommandCluster _cluster = null!;

    private CommandAgent AnyAgent => _random.Shuffled([.. _cluster.Agents])[0];

    /// <returns>Null, or what went wrong.</returns>
    public string? Run()
    {
        try
        {
            Action scenario = (seed % 10) switch { 0 => RunOnMany, 1 => ReadSlowly, 2 => MeetFaultyMembers, 3 => ReplayAfterRestarts, _ => MixFaults };
            scenario();
            return null;
        }
        catch (Exception exception)
        {
            return $"serf-sim -commands {seed}..{seed} -log: {(exception is SimFailureException ? exception.Message : exception.ToString())}";
        }
    }

    private static void Require(string? complaint) => _ = complaint is null ? 0 : throw new SimFailureException(complaint);

    private void Found(int count, Action<CommandMachine>? configure = null, bool drawsFaults = true)
    {
        _cluster = new(_random.Seed(), count, drawsFaults) { Sights = sights, HasQueue = count < 10 && _random.Below(3) == 0 };
        _cluster.Begin(logs);
        for (int index = 0; index < count; index++)
        {
            _cluster.Add(configure ?? (static _ => { }));
            _cluster.Run(0.05);
        }

        _cluster.RunUntil(_cluster.Unfinished);
        _cluster.Run(3);
    }

    private SentCommand Plan(int size, double seconds) => new(_cluster.Sends.Count, size, seconds) { SignedAt = SimStore.TimeOf(_cluster.World.Now) };

    private Follow SendAndFollow(SentCommand send, double bytesPerSecond = 1e9, CommandAgent? sender = null)
    {
        sender ??= _random.Shuffled([.. _cluster.Agents.Where(static agent => !agent.Machine.IsFaulty)])[0];
        Follow? follow = null;
        _cluster.Send(sender, send, id => follow = _cluster.Follow(sender, id, bytesPerSecond));
        _cluster.RunUntil(() => follow is null ? $"{send} is not sent" : null, step: 0.002);
        _cluster.RunUntil(() => follow!.IsOpen ? _cluster.Unfinished() : null, seconds: 2000);
        return follow!;
    }

    // Without faults, each node runs the command, and nothing is missing.
    private void RequireWhole(SentCommand send, double bytesPerSecond = 1e9, CommandAgent? sender = null)
    {
        Follow follow = SendAndFollow(send, bytesPerSecond, sender);
        Require(follow.IsEnded ? null : $"{follow} is refused");
        Require(_cluster.Machines.Find(machine => follow.Reports.GetValueOrDefault(machine.Slot) is not { State: RunState.Ended } report
            || report.IsSuccess != (machine is { AllowsCommands: true, IsOld: false })) is { } failed ? $"{follow} has the wrong report of {failed}" : null);
        Require(follow.GapCount == 0 ? null : $"{follow} has gaps");
    }

    private void BlockConnections(double seconds)
    {
        _cluster.See("connections blocked");
        foreach (CommandMachine from in _cluster.Machines)
        {
            _cluster.Machines.ForEach(to => _cluster.World.Network.Reject(
                from.Slot, to.Slot, _cluster.World.Now + TimeSpan.FromSeconds(seconds), Rejected.Connections));
        }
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
        _cluster.Machines.ForEach(static machine => machine.RingSize = 20_000);
        _cluster.After(1, () => _cluster.Restart(AnyAgent, isOrderly: false, downSeconds: 20));
        _ = SendAndFollow(Plan(100_000, 3), bytesPerSecond: 2e5);
    }

    // The client needs longer than the time limit, and loses nothing unless the nodes do.
    private void ReadSlowly()
    {
        Found(3 + _random.Below(10), drawsFaults: false);
        if (_random.Below(3) == 0)
        {
            BlockConnections(2000);
            RequireWhole(Plan(1000, 1));
            _cluster.Machines.ForEach(static machine => machine.RingSize = 50_000);
            _ = SendAndFollow(Plan(300_000, 2), bytesPerSecond: 20_000);
            return;
        }

        RequireWhole(Plan(1_500_000, 2), bytesPerSecond: 20_000);
        _cluster.Machines.ForEach(static machine => machine.RingSize = 100_000);
        _ = SendAndFollow(Plan(2_000_000, 10), bytesPerSecond: 50_000);
    }

    // The follow ends, and the others lose nothing.
    private void MeetFaultyMembers()
    {
        Found(7, machine => machine.IsFaulty = machine.Slot < 3);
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
            _cluster.Send(AnyAgent, send);
            _cluster.Run(_random.Between(0, 0.1));
            _random.Shuffled([.. _cluster.Agents]).Skip(1).ToList().ForEach(agent => _cluster.Restart(agent, isOrderly: false, 0.5));
            for (int count = 0; count < 3; count++)
            {
                _cluster.Run(3);
                _cluster.Agents.Take(1).ToList().ForEach(agent => _cluster.Send(agent, send));
            }

            _cluster.RunUntil(_cluster.Unfinished);
            _cluster.Run(3);
            _cluster.RunUntil(_cluster.Unfinished);
        }

        RollBack();
    }

    // The sender has not excluded the node, as if it had pruned it, and the command is still valid at its return.
    // After a short time, the node has not seen the sender fail.
    private void ReturnLate(double downSeconds)
    {
        CommandMachine machine = _cluster.Machines[1];
        _cluster.Isolate([machine.Slot], downSeconds + 5);
        _cluster.Run(downSeconds);
        SentCommand send = Plan(100, 0) with { LifetimeSeconds = 600 };
        _cluster.Send(_cluster.Machines[0].Agent!, send);
        _cluster.Run(120);
        Follow? follow = _cluster.Follow(_cluster.Machines[0].Agent!, send.Ids[0], 1e9);
        _cluster.RunUntil(() => follow!.IsOpen ? $"{follow} is open" : null, seconds: 200);
        Require(follow!.Reports[machine.Slot].Results is [{ } only] && only.Failure.Contains("was cut off", StringComparison.Ordinal)
            ? null
            : $"{machine} has not refused {send}");
    }

    // The command has begun, so the client must not be told that it was refused.
    private void RollBack()
    {
        _cluster.Run(61);
        (CommandAgent sender, CommandMachine machine) = (_cluster.Machines[0].Agent!, _cluster.Machines[1]);
        Follow? follow = null;
        EventId sent = default;

        // The length of a run is random.
        while (follow?.Reports.GetValueOrDefault(machine.Slot) is not { State: RunState.Waiting } || machine.RecordOf(sent).Ends.Count > 0)
        {
            _cluster.RunUntil(_cluster.Unfinished);
            _cluster.Send(sender, Plan(1000, 30), id => (sent, follow) = (id, _cluster.Follow(sender, id, 1e9)));
            _cluster.Run(3);
        }

        _cluster.Restart(machine.Agent!, isOrderly: false, 0.5);
        (machine.IsOld, machine.IsRolledBack) = (true, true);
        _cluster.RunUntil(() => follow!.IsOpen ? $"{follow} is open" : null, seconds: 200);
        Require(follow!.Reports[machine.Slot].Results is [{ Failure: "rolled back to release 1.12.33; no result" }]
            ? null
            : $"{follow} does not say that {machine} was rolled back");
    }

    // One node starts a copy with another Lamport time before the original reaches it.
    private void StopCopy()
    {
        SentCommand send = Plan(100, 1000) with { IsStopSigned = true };
        (CommandAgent sender, CommandAgent other) = (_cluster.Machines[0].Agent!, _cluster.Machines[1].Agent!);
        _cluster.Isolate([1], seconds: 1);
        _cluster.Send(sender, send);
        _cluster.Run(0.5);
        other.Send(ByteString.FromText("tick"), [], _ => _cluster.Send(other, send));
        _cluster.Run(5);
        _ = _cluster.Follow(sender, send.Ids[0], stop: send.Sign(SignatureGate.StopOf(send.Ids[0]), SentCommand.Key));
        _cluster.RunUntil(_cluster.Unfinished);
    }

    private void MixFaults()
    {
        double skew = _random.Swarm(2000, 30_000);
        int ringSize = _random.Below(2) == 0 ? 16 << 20 : 8000;
        Found(3 + _random.Below(6), machine => (machine.RingSize, machine.IsOld, machine.AllowsCommands) = (ringSize, _random.Below(10) == 0, _random.Below(10) > 0));
        List<CommandMachine> machines = _cluster.Machines;
        machines.ForEach(machine => machine.Skew = (long)_random.Between(-skew, skew));
        _cluster.World.Chaos.Resume();
        Repeat(_random.Below(5) == 0 ? 3 : 0.6, agent => SendAny(agent, (long)_random.Between(-skew, skew)));
        Repeat(0.3, agent => WithAnySent(send => _cluster.Follow(agent, send.Ids[0], AnySpeed())));
        Repeat(_random.Swarm(0.2, 1), agent => WithAnySent(send => Stop(agent, send)));
        Repeat(_random.Swarm(0.2, 1), agent => WithAnySent(send => (send.IsDeploy ? null : _cluster)?.Send(agent, send)));
        Repeat(_random.Swarm(0.2, 1), SendAltered);
        Repeat(_random.Swarm(0.05, 0.3), _ => _cluster.AbandonAny());
        Repeat(_random.Swarm(0.1, 0.6), agent => _cluster.Restart(agent, _random.Below(3) == 0, _random.Below(2) * _random.Between(0, 10)));
        Repeat(_random.Swarm(0.05, 0.2), _ => _cluster.Isolate(AnySlots(), _random.Between(0, 25)));
        Repeat(_random.Swarm(0.05, 0.2), _ => BlockConnections(_random.Between(0, 15)));
        Repeat(_random.Swarm(0.1, 0.6), agent => BreakLink(agent.Machine.Slot, _random.Below(machines.Count), _random.Between(0, 25)));
        Repeat(_random.Swarm(0.1, 0.4), agent => FillDisk(agent.Machine));
        _cluster.Run(30);
        _cluster.World.Chaos.Skip();
        _cluster.Run(45);
        _cluster.RunUntil(_cluster.Unfinished, 2000, step: 1);

        machines.ForEach(static machine => (machine.Skew, machine.RingSize) = (0, 16 << 20));
        _cluster.Run(30);
        RequireWhole(Plan(machines.Exists(static machine => machine.IsOld) ? 1000 : 400_000, 1));
        if (machines.TrueForAll(static machine => machine is { IsOld: false, AllowsCommands: true }))
        {
            RunOverBrokenLink();
        }
    }

    // Indirect pings keep both ends alive.
    private void RunOverBrokenLink()
    {
        CommandAgent sender = _cluster.Machines[0].Agent!;
        BreakLink(0, 1, seconds: 1000);
        RequireWhole(Plan(100_000, 1), sender: sender);

        SentCommand send = Plan(100, 1000) with { IsStopSigned = true };
        _cluster.Send(sender, send);
        _cluster.Run(3);
        Follow stop = _cluster.Follow(sender, send.Ids[0], stop: send.Sign(SignatureGate.StopOf(send.Ids[0]), SentCommand.Key));
        _cluster.Run(5);
        Require(stop.Reports.GetValueOrDefault(1) is { State: RunState.Ended } ? null : $"{send} is not stopped behind a broken link");
        _cluster.See("stopped through a relay");
    }

    // In either direction, or in both.
    private void BreakLink(int one, int other, double seconds)
    {
        foreach ((int from, int to) in _random.Shuffled([(one, other), (other, one)]).Take(1 + _random.Below(2)))
        {
            _cluster.Cut(from, to, seconds);
        }
    }

    private void FillDisk(CommandMachine machine)
    {
        (machine.IsSignatureFileFull, machine.Store.IsFull) = (_random.Below(3) > 0, _random.Below(2) == 0);
        _cluster.After(_random.Between(0, 8), () => (machine.IsSignatureFileFull, machine.Store.IsFull) = (false, false));
    }

    private int[] AnySlots() => [.. _cluster.Machines.Select(static machine => machine.Slot).Where(_ => _random.Below(3) == 0)];

    private double AnySpeed() => _random.Below(3) == 0 ? 20_000 : 1e9;

    private void WithAnySent(Action<SentCommand> act) => _random.Shuffled(
        [.. _cluster.Sends.TakeLast(_random.Below(4) == 0 ? 100 : 3).Where(static send => send.Ids.Count > 0)]).Take(1).ToList().ForEach(act);

    private void SendAny(CommandAgent sender, long skew)
    {
        SentCommand send = Plan((int)Math.Pow(10, _random.Between(0, 5.6)), _random.Below(10) == 0 ? 90 : _random.Below(3) * 4);
        send = _random.Below(4) == 0 ? send with { IsDeploy = true, Seconds = Math.Min(send.Seconds, 4) } : send with
        {
            SignedAt = send.SignedAt + skew,
            LifetimeSeconds = _random.Below(4) == 0 ? 2 : 20,
            Nodes = _random.Below(4) == 0 ? AnySlots() : [],
            Excluded = _random.Below(4) == 0 ? AnySlots() : [],
            Reboots = _random.Below(40) == 0,
        };
        _cluster.Send(sender, send, id =>
        {
            _ = _cluster.Follow(sender, id, AnySpeed());
            if (_random.Below(8) == 0)
            {
                Stop(sender, send);
            }
        });
    }

    // Some requests have another key, or the signature of something else.
    private void Stop(CommandAgent agent, SentCommand send)
    {
        EventId id = send.Ids[0];
        int kind = _random.Below(6);
        SignedContent content = kind switch
        {
            0 => SignatureGate.RetryOf(id),
            1 => SignatureGate.StopOf(id with { Hash = id.Hash + 1 }),
            _ => SignatureGate.StopOf(id),
        };
        if (!send.IsDeploy)
        {
            send.IsStopSigned |= kind > 2;
            _ = _cluster.Follow(agent, id, stop: send.Sign(content, kind == 2 ? SentCommand.OtherKey : SentCommand.Key));
        }
    }

    // The original is never sent, so its signature is still unused.
    private void SendAltered(CommandAgent sender)
    {
        SentCommand send = Plan(10, 0) with { Nodes = [sender.Machine.Slot], Excluded = [0, 1] };
        byte[] name = send.WireName.Span.ToArray();
        name[_random.Below(name.Length)] ^= (byte)(1 << _random.Below(8));
        ByteString signed = send.SignedName(SentCommand.Key);
        (ByteString wireName, byte[] payload) = _random.Below(6) switch
        {
            0 => (send.WireName, BitConverter.GetBytes(-1)),
            1 => (send.Target.With(new RemoteCommand(3600)).AddTo(signed), send.Payload),
            2 => (new EventTarget([], Tags.Empty).With(send.Target.Command!).AddTo(signed), send.Payload),
            3 => (send.Target.AddTo(RemoteCommand.EventName), send.Payload),
            4 => (send.Target.AddTo(send.SignedName(SentCommand.OtherKey)), send.Payload),
            _ => (new ByteString(name), send.Payload),
        };
        sender.Send(wireName, payload, _ => _cluster.See("altered command"));
    }

    private void Repeat(double rate, Action<CommandAgent> act) => _cluster.Repeat(_random, rate, () => _cluster.Agents, act);
}
