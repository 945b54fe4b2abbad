using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;

namespace Serf.Simulation.Overload;

/// <summary>
/// Agents that share little more CPU time than they need when idle are cut in half. After the cut they must become
/// whole and calm by themselves, with few connections. With odd seeds, the cut lasts until members have failed.
/// </summary>
internal sealed class OverloadWorld
{
    private const int MachineCount = 60;
    private const double Headroom = 1.5;
    private const int IdleSeconds = 5;
    private const int RecoverySecondsMax = 60;
    private const int CalmSeconds = 15;

    // For each machine in a second, from the beginning of the cut.
    private const double DialRateMax = 0.4;

    private readonly ulong _seed;
    private readonly SimCluster _cluster;
    private Instant _troubledAt;

    public OverloadWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
    {
        _seed = seed;
        _cluster = new SimCluster(SimCluster.NewWorld(seed, MachineCount, logs: logs))
        {
            Sights = sights,
            DefaultStores = new(seed),
        };
        World.Log += (_, _, text) =>
            _troubledAt = text.StartsWith("memberlist: Suspect ", StringComparison.Ordinal) ? World.Now : _troubledAt;
    }

    private SimWorld World => _cluster.World;

    private int CutSeconds => _seed % 2 == 0 ? 30 : 90;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-overload", _seed, Play);

    private void Play()
    {
        Form();
        (long dialCount, long packetCount) = (World.Network.DialCount, _cluster.PacketCount);
        _cluster.Isolate([.. Enumerable.Range(0, MachineCount / 2)], CutSeconds);
        _cluster.Run(CutSeconds);
        double seconds = Recover();
        (dialCount, packetCount) = (World.Network.DialCount - dialCount, _cluster.PacketCount - packetCount);
        string text = $"a cut of {CutSeconds} s takes {dialCount} connections and {packetCount} packets, "
            + $"and members are missing or suspected {seconds:F0} s after it";
        _cluster.See(text);
        double dialCountMax = DialRateMax * MachineCount * (CutSeconds + seconds + CalmSeconds);
        Scenarios.Require(seconds > RecoverySecondsMax || dialCount > dialCountMax ? text : null);
    }

    // Not SimCluster.Form, whose joins would heal the cluster from outside.
    private void Form()
    {
        SimProcessor processor = new(World);
        for (int count = 0; count < MachineCount; count++)
        {
            Machine machine = _cluster.Add();
            _cluster.Start(machine);
            machine.Agent!.Host.Processor = processor;
            _cluster.Run(0.02);
        }

        _cluster.RunUntil(_cluster.Unsettled);
        _cluster.Run(CalmSeconds);
        TimeSpan used = processor.UsedTime;
        _cluster.Run(IdleSeconds);
        processor.Quota = Headroom * (processor.UsedTime - used).TotalSeconds / IdleSeconds;
    }

    /// <returns>The seconds until the last missing member or failed probe.</returns>
    private double Recover()
    {
        Instant healedAt = _troubledAt = World.Now;
        while ((World.Now - _troubledAt).TotalSeconds < CalmSeconds
            && (_troubledAt - healedAt).TotalSeconds <= RecoverySecondsMax)
        {
            _cluster.Run(1);
            _troubledAt = _cluster.Unsettled() is null ? _troubledAt : World.Now;
        }

        return (_troubledAt - healedAt).TotalSeconds;
    }
}
