using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Serf.Wire.Messages;

namespace Serf.Simulation.Network;

/// <summary>Moves packets, and does to them what networks do.</summary>
internal sealed class SimNetwork(SimWorld world)
{
    public static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(20);
    public static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(3);
    public static readonly TimeSpan ReorderMax = TimeSpan.FromMilliseconds(40);

    private const byte LabelMark = (byte)MessageType.HasLabel;
    // Linux waits so long for the answer to the first packet of a connection.
    private static readonly TimeSpan _firstRepetition = TimeSpan.FromSeconds(1);

    // From, to: nothing passes before this instant.
    private readonly Instant[,] _cutUntil = new Instant[world.Options.NodeCount, world.Options.NodeCount];

    private readonly (Rejected What, Instant Until)[,] _rejects =
        new (Rejected, Instant)[world.Options.NodeCount, world.Options.NodeCount];

    private readonly SimPath[] _links = new SimPath[world.Options.NodeCount];

    /// <summary>The connections that all nodes have tried to open.</summary>
    public long DialCount { get; set; }

    /// <summary>Probability that a packet is lost although there is no chaos.</summary>
    public double CalmLoss { get; set; }

    /// <summary>Connections lose their packets as well, and repeat them.</summary>
    public bool HoldsUpStreams { get; set; }

    /// <summary>By slot: the bytes per second of each connection of a slow host.</summary>
    public Dictionary<int, double> StreamRates { get; } = [];

    /// <summary>When the last cut of any link ends or has ended.</summary>
    public Instant WholeSince { get; private set; }

    /// <summary>Puts a machine behind a thin or long link.</summary>
    /// <param name="rate">Bytes per second, in each direction.</param>
    /// <returns>The direction towards the machine.</returns>
    public SimLink Shape(int slot, double rate, TimeSpan roundTrip)
    {
        _links[slot] = new SimPath(new SimLink(rate, roundTrip / 2), new SimLink(rate, roundTrip / 2));
        return _links[slot].Down!;
    }

    public SimPath PathOf(SimHost? from, SimHost? to) => from == to ? default
        : new(from is null ? null : _links[from.Slot].Up, to is null ? null : _links[to.Slot].Down);

    public TimeSpan Latency() => world.Random.Between(world.Options.LatencyMin, world.Options.LatencyMax);

    /// <summary>The time until a lost packet of a connection was repeated often enough.</summary>
    public TimeSpan RepetitionTime()
    {
        TimeSpan time = TimeSpan.Zero;
        for (TimeSpan pause = _firstRepetition; HoldsUpStreams && world.Random.Happens(CalmLoss); pause *= 2)
        {
            time += pause;
        }

        return time;
    }

    public bool Passes(SimHost from, SimHost to) => _cutUntil[from.Slot, to.Slot] <= world.Now;

    /// <summary>When the last cut or firewall from one slot to another ends or has ended.</summary>
    public Instant OpenSince(int from, int to) => Instant.Max(_cutUntil[from, to], _rejects[from, to].Until);

    /// <summary>A firewall answers such traffic between the two with a refusal.</summary>
    public bool Rejects(SimHost from, SimHost to, Rejected what) =>
        _rejects[from.Slot, to.Slot] is (Rejected rejected, Instant until) && until > world.Now && (rejected & what) == what;

    public void Reject(int from, int to, Instant until, Rejected what = Rejected.Both) => _rejects[from, to] = (what, until);

    public void Cut(int from, int to, Instant until)
    {
        if (_cutUntil[from, to] < until)
        {
            _cutUntil[from, to] = until;
            WholeSince = until > WholeSince ? until : WholeSince;
        }
    }

    public void Heal()
    {
        Array.Clear(_cutUntil);
        WholeSince = Instant.Min(WholeSince, world.Now);
    }

    /// <summary>The sender's own system has no way to the target, and says so at once.</summary>
    public bool FailsAtOnce(SimHost from, NodeAddress target) =>
        world.Options.SendsFail && world.At(target) is { } to && !Passes(from, to);

    /// <returns>False if the sender's system has refused the packet.</returns>
    public bool Send(SimHost from, NodeAddress target, ReadOnlySpan<byte> packet)
    {
        if (FailsAtOnce(from, target))
        {
            world.Report.See(CoveragePoint.SendFailed);
            return false;
        }

        Transmit(from, target, packet);
        return true;
    }

    private void Transmit(SimHost from, NodeAddress target, ReadOnlySpan<byte> packet)
    {
        SimHost? to = world.At(target);
        if (to is null)
        {
            world.Report.See(CoveragePoint.PacketToNobody);
            if (world.Refuses(target))
            {
                Refuse(from, target);
            }

            return;
        }

        if (Rejects(from, to, Rejected.Packets))
        {
            if (!Rejects(from, to, Rejected.OnTheWay))
            {
                Refuse(from, target);
            }

            return;
        }

        if (!Passes(from, to))
        {
            world.Report.See(CoveragePoint.PacketCut);
            return;
        }

        if (!world.Chaos.IsOn)
        {
            if (Happens(CalmLoss, CoveragePoint.LossWhileHealing))
            {
                return;
            }

            Deliver(from, target, packet.ToArray(), Latency());
            return;
        }

        SimOptions options = world.Options;
        if (Happens(options.Loss, CoveragePoint.PacketLost))
        {
            return;
        }

        byte[] copy = packet.ToArray();
        if (world.Random.Happens(options.Corruption) && !Corrupt(copy))
        {
            return;
        }

        TimeSpan time = Latency();
        if (Happens(options.Delay, CoveragePoint.PacketDelayed))
        {
            time += world.Random.Between(DelayMin, DelayMax);
        }
        else if (Happens(options.Reordering, CoveragePoint.PacketReordered))
        {
            time += world.Random.Between(TimeSpan.Zero, ReorderMax);
        }

        Deliver(from, target, copy, time);
        if (Happens(options.Duplication, CoveragePoint.PacketDuplicated))
        {
            Deliver(from, target, copy, time + world.Random.Between(TimeSpan.Zero, options.DuplicateDelayMax));
        }
    }

    // A packet with the refusal comes back, if neither of the two is lost.
    private void Refuse(SimHost from, NodeAddress target)
    {
        double loss = world.Chaos.IsOn ? world.Options.Loss : CalmLoss;
        if (!world.Random.Happens(loss) && !world.Random.Happens(loss))
        {
            world.Report.See(CoveragePoint.PacketRefused);
            world.Schedule(Latency() + Latency(), () => from.Refuse(target));
        }
    }

    // The node that has the address on arrival gets the packet.
    private void Deliver(SimHost from, NodeAddress target, byte[] packet, TimeSpan time)
    {
        SimPath path = PathOf(from, world.At(target));
        if (path.IsFull(world.Now))
        {
            return;
        }

        NodeAddress source = from.Address;
        time += path.Carry(packet.Length + SimLink.PacketOverhead, world.Now);
        world.Schedule(time, () => world.At(target)?.Receive(source, packet));
    }

    private bool Happens(double probability, CoveragePoint sight)
    {
        bool happens = world.Random.Happens(probability);
        if (happens)
        {
            world.Report.See(sight);
        }

        return happens;
    }

    /// <returns>False when the checksum of UDP, which alone protects this packet, finds the damage.</returns>
    private bool Corrupt(byte[] packet)
    {
        int start = packet[0] == LabelMark && packet.Length > 1 ? 2 + packet[1] : 0;
        bool isProtected = world.Options.Keys is not null
            || (start < packet.Length && packet[start] == (byte)MessageType.HasCrc);
        if (!isProtected && !world.Options.IsHostile)
        {
            return false;
        }

        world.Report.See(isProtected ? CoveragePoint.PacketCorrupted : CoveragePoint.UnprotectedPacketCorrupted);
        for (int flips = 1 + world.Random.Below(3); flips > 0; flips--)
        {
            packet[world.Random.Below(packet.Length)] ^= (byte)(1 << world.Random.Below(8));
        }

        return true;
    }
}
