using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Simulation.Nodes;

// Work that costs CPU time, and waits for it. The costs are estimates from agents under a quota.
internal sealed partial class SimHost
{
    // Packets, and other items, that one turn takes before the timers.
    private const int TurnItemCountMax = 64;

    // With this many items waiting, connections go unanswered.
    private const int WaitingItemCountMax = 1024;

    // Both ends pay for packets, connections and bytes.
    private static readonly TimeSpan _wakeCost = TimeSpan.FromMicroseconds(100);
    private static readonly TimeSpan _packetCost = TimeSpan.FromMicroseconds(20);
    private static readonly TimeSpan _connectionCost = TimeSpan.FromMicroseconds(250);
    private static readonly TimeSpan _kilobyteCost = TimeSpan.FromMicroseconds(50);

    // As in the agent.
    private static readonly TimeSpan _lagMin = TimeSpan.FromMilliseconds(2);

    private readonly Queue<Action> _waitingPackets = new();
    private readonly Queue<Action> _waitingItems = new();
    private Instant _turnDueAt = Instant.Never;
    private TimeSpan _turnCost;
    private bool _isRunnable;

    /// <summary>Null if work takes no time. A host with a processor cannot be paused.</summary>
    public SimProcessor? Processor { get; set; }

    /// <summary>One pass of the agent's loop: packets, other work, and timers.</summary>
    /// <returns>The CPU time that it takes.</returns>
    public TimeSpan RunTurn()
    {
        _turnCost = _wakeCost;
        Take(_waitingPackets);
        Take(_waitingItems);
        if (!IsStopped)
        {
            Run(() =>
            {
                if (_world.Now > _turnDueAt && _world.Now - _turnDueAt > _lagMin)
                {
                    Wiring.RecordLag(_world.Now - _turnDueAt, _world.Now);
                }

                Wiring.Advance(_world.Now);
                _turnDueAt = Instant.Max(Wiring.NextDeadline, _world.Now);
            });
        }

        return _turnCost;
    }

    public void EndTurn()
    {
        _isRunnable = false;
        if (_waitingPackets.Count + _waitingItems.Count > 0)
        {
            AwaitTurn();
        }
    }

    private void Take(Queue<Action> waiting)
    {
        for (int count = 0; count < TurnItemCountMax && !IsStopped && waiting.TryDequeue(out Action? work); count++)
        {
            work();
        }
    }

    private void AwaitTurn()
    {
        if (!_isRunnable && !IsStopped)
        {
            _isRunnable = true;
            Processor!.Enqueue(this);
        }
    }

    private void ChargePacket(int size) => _turnCost += _packetCost + (_kilobyteCost * size / 1000);

    private void ChargeConnection() => _turnCost += _connectionCost;
}
