using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Simulation.Once;

/// <summary>Virtual time, and machines whose packets are lost, late and doubled.</summary>
internal sealed class OnceNetwork(ulong seed)
{
    private readonly PriorityQueue<Action, (long Time, long Sequence)> _heap = new();
    private long _sequence;

    public SimRandom Random { get; } = new(seed);

    public Instant Now { get; private set; } = SimWorld.Origin;

    public List<OnceMachine> Machines { get; } = [];

    public Action<string>? Log { get; set; }

    public long PacketCount { get; private set; }

    /// <summary>The share of packets that are lost.</summary>
    public double Loss { get; set; }

    /// <summary>The share of packets that come a second time, up to three seconds later.</summary>
    public double Echo { get; set; }

    public OnceMachine Add(OnceMachineKind kind = OnceMachineKind.Voter)
    {
        Machines.Add(new OnceMachine(this, Machines.Count, kind));
        return Machines[^1];
    }

    public void After(double seconds, Action action) => At(Now + TimeSpan.FromSeconds(seconds), action);

    public void At(Instant time, Action action) =>
        _heap.Enqueue(action, (Instant.Max(time, Now).Nanoseconds, _sequence++));

    public void Run(double seconds)
    {
        Instant end = Now + TimeSpan.FromSeconds(seconds);
        while (_heap.TryPeek(out _, out (long Time, long Sequence) due) && due.Time <= end.Nanoseconds)
        {
            Now = new Instant(due.Time);
            _heap.Dequeue()();
        }

        Now = end;
    }

    /// <returns>The process at the address; null if there is none, or if it is beyond a cut.</returns>
    public OnceProcess? Reach(OnceMachine from, NodeAddress address) =>
        Machines.Find(machine => machine.Address == address && machine.Side == from.Side)?.Process;

    public void Send(OnceMachine from, NodeAddress target, byte[] packet)
    {
        PacketCount++;
        if (!Random.Happens(Loss))
        {
            After(Random.Between(0.0002, 0.005), Deliver);
        }

        if (Random.Happens(Echo))
        {
            After(Random.Between(0, 3), Deliver);
        }

        void Deliver() => Reach(from, target)?.Enter(node => node.Swim.Receive(from.Address, packet, Now));
    }
}
