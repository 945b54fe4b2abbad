using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Outcomes;

public enum FaultKind
{
    Kill,
    Crash,
    Terminate,
    Leave,
    Restart,
    Reinstall,
    Replace,
    Freeze,
    Cut,
    Newcomer,
    OperatorRestart,
}

/// <summary>The faults of one round. No machine has two of them, and a round has at most one cut.</summary>
/// <param name="note">Adds a line to the story of the round.</param>
public sealed class OutcomeFaults(OutcomeCluster cluster, Random chance, Action<string> note)
{
    private readonly List<OutcomeMachine> _victims = [];
    private readonly List<Action> _repairs = [];

    /// <summary>The faults that have begun.</summary>
    public List<FaultKind> Kinds { get; } = [];

    /// <summary>None, one or two faults.</summary>
    public static FaultKind[] Draw(Random chance)
    {
        FaultKind[] all = [.. Enum.GetValues<FaultKind>(), FaultKind.Crash, FaultKind.Cut];
        FaultKind first = chance.Pick(all);
        FaultKind second = chance.Next(2) == 0 ? FaultKind.OperatorRestart : chance.Pick(all);
        return chance.Next(10) switch
        {
            < 2 => [],
            < 6 => [first],

            // With a second fault, it would be uncertain whether any reachable member knows the new one.
            _ when first == second || first == FaultKind.Newcomer || second == FaultKind.Newcomer => [first],
            _ => [first, second],
        };
    }

    public void Begin(FaultKind kind)
    {
        Kinds.Add(kind);
        if (kind == FaultKind.Cut)
        {
            OutcomeMachine[] machines = [.. cluster.Machines.Where(machine => !machine.IsRetired)];
            chance.Shuffle(machines);
            int size = chance.Next(1, 4);
            _repairs.Add(Cut(machines[..size], chance.Next(4) == 0 ? machines[^1..] : machines[size..], chance.Next(4) == 0));
        }
        else if (kind == FaultKind.Newcomer)
        {
            AddNewcomer();
        }
        else if (kind != FaultKind.OperatorRestart)
        {
            OutcomeMachine victim = chance.Pick([.. cluster.Machines.Skip(1).Except(_victims)]);
            _victims.Add(victim);
            note($"{kind}: {victim.Name}");
            Hit(kind, victim);
        }
        else
        {
            FaultKind how = chance.Pick([FaultKind.Restart, FaultKind.Reinstall, FaultKind.Reinstall]);
            note($"{how}: {cluster.Operator.Name}");
            Hit(how, cluster.Operator);
        }
    }

    public void End()
    {
        _repairs.ForEach(repair => repair());
        _repairs.Clear();
    }

    private void Hit(FaultKind kind, OutcomeMachine victim)
    {
        if (kind == FaultKind.Freeze)
        {
            victim.Freeze();
            _repairs.Add(() =>
            {
                note($"{victim.Name} continues");
                victim.Thaw();
            });
            return;
        }

        victim.Stop(kind switch
        {
            FaultKind.Kill or FaultKind.Crash => Signal.Kill,
            FaultKind.Terminate => Signal.Terminate,
            FaultKind.Leave => Signal.Interrupt,
            _ => chance.Pick([Signal.Kill, Signal.Terminate, Signal.Interrupt]),
        });
        note($"{victim.Name} has {(double.IsInfinity(victim.Absences[^1].To) ? "left" : "stopped without leaving")}");
        if (kind is FaultKind.Crash or FaultKind.Reinstall or FaultKind.Replace)
        {
            cluster.Ledger.Kill(victim.Name);
        }

        switch (kind)
        {
            case FaultKind.Replace:
                victim.IsRetired = true;
                _victims.Add(cluster.Add(victim.Role));
                Start(_victims[^1]);
                break;
            case FaultKind.Reinstall:
                victim.Wipe();
                Start(victim);
                break;
            case FaultKind.Restart:
                Start(victim);
                break;
            default:
                _repairs.Add(() => Start(victim));
                break;
        }
    }

    private void Start(OutcomeMachine machine)
    {
        note($"{machine.Name} starts");
        machine.Disturb();
        cluster.Start(machine);
    }

    /// <summary>Often the operator's machine is cut off until the gossip about the new member has ended.</summary>
    private void AddNewcomer()
    {
        OutcomeMachine[] servers = [.. cluster.Machines.Skip(1)];
        OutcomeMachine newcomer = cluster.Add("web");
        Action? heal = chance.Next(3) > 0 ? Cut([cluster.Operator], [.. servers, newcomer], isOneWay: false) : null;
        note($"Newcomer: {newcomer.Name}");
        newcomer.Start(servers[..1]);
        Eventually.True(
            $"{servers[0].Name} lists {newcomer.Name}", TimeSpan.FromMinutes(1), () => servers[0].Members().ContainsKey(newcomer.Name));
        newcomer.Absences[0].End();
        if (heal is not null)
        {
            chance.Pause(1, 2);
            heal();
        }
    }

    /// <returns>What ends the cut.</returns>
    private Action Cut(OutcomeMachine[] one, OutcomeMachine[] other, bool isOneWay)
    {
        static string Names(OutcomeMachine[] side) => string.Join(", ", side.Select(machine => machine.Name));

        // Members on either side can be accused, and the accusations spread when the cut ends.
        foreach (OutcomeMachine machine in cluster.Machines)
        {
            machine.Disturb();
        }

        note($"Cut: {Names(one)} {(isOneWay ? "to" : "to and from")} {Names(other)}");
        List<(int From, int To)> ways = [.. one.SelectMany(_ => other, (from, to) => (from.Host, to.Host))];
        ways.AddRange(isOneWay ? [] : [.. ways.Select(way => (way.To, way.From))]);
        ways.ForEach(way => cluster.Network.Cut(way.From, way.To));
        return () =>
        {
            ways.ForEach(way => cluster.Network.Heal(way.From, way.To));
            note("the cut has ended");
        };
    }
}
