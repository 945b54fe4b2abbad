using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Serf.Swim;
using Serf.Wire.Messages;

namespace Serf.Simulation.Failures;

/// <summary>One cluster in which members die, or only seem to. It measures how soon the others see a death, and counts
/// the living members that were taken for dead.</summary>
internal sealed class FailureTrial
{
    private static readonly TimeSpan _settling = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(200);
    private static readonly TimeSpan _trouble = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan _outage = TimeSpan.FromSeconds(3);

    private readonly SimWorld _world;
    private readonly FailureKind _kind;
    private readonly int _nodeCount;
    private readonly HashSet<ByteString> _dead = [];
    private Instant _begun;
    private long _awaited = -1;

    public FailureTrial(FailureKind kind, int nodeCount, ulong seed, SwimOptions? swim = null)
    {
        _kind = kind;
        _nodeCount = nodeCount;
        _world = new SimWorld(seed, new SimOptions
        {
            NodeCount = nodeCount,
            Swim = swim ?? SwimOptions.Lan,
            Serf = new SerfOptions(),
            Chaos = TimeSpan.Zero,
            LatencyMin = TimeSpan.FromMilliseconds(0.1),
            LatencyMax = TimeSpan.FromMilliseconds(2),
            NotesLag = true,
            SendsFail = true,
        });
        _world.Chaos.Skip();
    }

    /// <summary>Takes the nodes' log lines, with the time since the trouble began; null for nobody.</summary>
    public Action<string>? Log { get; set; }

    /// <summary>How often a node took a living one for dead.</summary>
    public int AlarmCount { get; private set; }

    /// <summary>When the first node saw the first death.</summary>
    public TimeSpan First { get; private set; }

    /// <summary>When all living nodes had seen all deaths.</summary>
    public TimeSpan Last { get; private set; }

    public void Run()
    {
        for (int slot = 0; slot < _nodeCount; slot++)
        {
            Start(slot);
        }

        _world.RunUntil(_world.Now + _settling + _world.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(2)));
        _world.FoundDead = FoundDead;
        _begun = _world.Now;
        if (Log is not null)
        {
            _world.Log = (host, _, text) => Log(string.Create(
                CultureInfo.InvariantCulture, $"{(_world.Now - _begun).TotalSeconds,9:F4} {host.Name} {text}"));
        }

        switch (_kind)
        {
            case FailureKind.Killed or FailureKind.Silent:
                Kill(1);
                break;
            case FailureKind.MostKilled or FailureKind.MostSilent:
                Kill(_nodeCount - Math.Max(2, _nodeCount * 3 / 20));
                break;
            default:
                Trouble();
                _world.RunUntil(_begun + _trouble);
                break;
        }
    }

    private void Start(int slot)
    {
        NodeAddress address = NodeAddress.FromIPv4(0x0A000001 + (uint)slot, 7946);
        SimHost host = new(_world, slot, address, Tags.Empty, _world.Random.Seed()) { HasJoined = slot == 0 };
        _world.Put(host);
        host.Start();
        if (slot != 0 || _world.Now > SimWorld.Origin)
        {
            _world.Chaos.Join(host);
        }
    }

    private void FoundDead(SimHost host, ByteString name)
    {
        if (!_dead.Contains(name))
        {
            AlarmCount++;
            return;
        }

        First = First == TimeSpan.Zero ? _world.Now - _begun : First;
        if (--_awaited == 0)
        {
            Last = _world.Now - _begun;
        }
    }

    private void Kill(int count)
    {
        bool isSilent = _kind is FailureKind.Silent or FailureKind.MostSilent;
        SimHost[] killed = _world.Random.Shuffled([.. _world.Hosts])[..count]!;
        _awaited = (long)count * (_nodeCount - count);
        foreach (SimHost host in killed)
        {
            _dead.Add(host.Name);
            _world.Remove(host, isSilent);
        }

        while (_awaited > 0 && _world.Now - _begun < _limit)
        {
            _world.RunUntil(_world.Now + TimeSpan.FromSeconds(1));
        }

        Last = _awaited > 0 ? _limit : Last;
    }

    private void Trouble()
    {
        switch (_kind)
        {
            case FailureKind.Loss:
                _world.Network.CalmLoss = 0.4;
                _world.Network.HoldsUpStreams = true;
                break;
            case FailureKind.Starved:
                for (int slot = 0; slot < _nodeCount; slot++)
                {
                    Starve(_world.Hosts[slot]!);
                }

                break;
            case FailureKind.Pauses:
                Pause();
                break;
            case FailureKind.Restarts:
                Restart(0);
                break;
            case FailureKind.LinkDown:
                Interrupt((slot, other, until) =>
                {
                    _world.Network.Cut(slot, other, until);
                    _world.Network.Cut(other, slot, until);
                });
                break;
            case FailureKind.OwnFirewall:
                Interrupt((slot, other, until) => _world.Network.Reject(slot, other, until, Rejected.Both | Rejected.OnTheWay));
                break;
            case FailureKind.UdpRejected:
                RejectPackets(_world.DrawRunning());
                break;
            default:
                Reject();
                break;
        }
    }

    // The agent runs for some milliseconds between pauses of up to two seconds.
    private void Starve(SimHost host)
    {
        host.Pause();
        _world.Schedule(_world.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(2)), () =>
        {
            host.Resume();
            TimeSpan slice = _world.Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(20));
            _world.Schedule(slice, () => Starve(host));
        });
    }

    private void Pause()
    {
        SimHost host = _world.DrawRunning();
        host.Pause();
        _world.Schedule(_pause, host.Resume);
        _world.Schedule(_world.Random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(8)), Pause);
    }

    // Applies a fault to all links of one host after another.
    private void Interrupt(Action<int, int, Instant> fault)
    {
        int slot = _world.DrawRunning().Slot;
        for (int other = 0; other < _nodeCount; other++)
        {
            fault(slot, other, _world.Now + _outage);
        }

        TimeSpan calm = _world.Random.Between(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(12));
        _world.Schedule(_outage + calm, () => Interrupt(fault));
    }

    private void RejectPackets(SimHost host)
    {
        for (int other = 0; other < _nodeCount; other++)
        {
            _world.Network.Reject(other, host.Slot, _begun + _trouble, Rejected.Packets);
        }

        for (TimeSpan at = _trouble / 4; at < _trouble; at += _trouble / 4)
        {
            _world.Schedule(at, host.Pause);
            _world.Schedule(at + TimeSpan.FromSeconds(2), host.Resume);
        }
    }

    private void Restart(int slot)
    {
        _world.Remove(_world.Hosts[slot]!);
        _world.Schedule(_world.Random.Between(TimeSpan.FromSeconds(0.05), TimeSpan.FromSeconds(0.95)), () =>
        {
            Start(slot);
            _world.Schedule(_world.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(4)), () => Restart((slot + 1) % _nodeCount));
        });
    }

    // One node, and up to all others but one. Packets are rejected in both directions or in one.
    private void Reject()
    {
        int[] slots = new int[_nodeCount];
        for (int slot = 0; slot < _nodeCount; slot++)
        {
            slots[slot] = slot;
        }

        int[] nodes = _world.Random.Shuffled(slots);
        bool isOneWay = _world.Random.Below(2) == 0;
        foreach (int other in nodes[1..(2 + _world.Random.Below(_nodeCount - 2))])
        {
            _world.Network.Reject(other, nodes[0], _begun + _trouble);
            if (!isOneWay)
            {
                _world.Network.Reject(nodes[0], other, _begun + _trouble);
            }
        }
    }
}
