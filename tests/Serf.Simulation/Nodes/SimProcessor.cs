using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Simulation.Nodes;

/// <summary>
/// A processor that hosts share, scheduled as Linux does in a cgroup: the host that has run least goes first, and
/// all wait for the next period when the quota is used up.
/// </summary>
internal sealed class SimProcessor(SimWorld world)
{
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(100);

    // A host that has slept is at most this far ahead of those that have run.
    private static readonly TimeSpan _sleepCredit = TimeSpan.FromMilliseconds(3);

    private readonly PriorityQueue<SimHost, (TimeSpan RunTime, int Slot)> _runnable = new();
    private readonly Dictionary<SimHost, TimeSpan> _runTimes = [];
    private TimeSpan _runTimeFloor;
    private TimeSpan _left;
    private Instant _periodEnd = world.Now;
    private bool _isBusy;

    /// <summary>The share of the time in which hosts may run.</summary>
    public double Quota { get; set; } = 1;

    public TimeSpan UsedTime { get; private set; }

    /// <summary>Gives the host one turn.</summary>
    public void Enqueue(SimHost host)
    {
        TimeSpan runTime = _runTimes.GetValueOrDefault(host);
        _runnable.Enqueue(host, (runTime > _runTimeFloor ? runTime : _runTimeFloor, host.Slot));
        if (!_isBusy)
        {
            _isBusy = true;
            world.Schedule(TimeSpan.Zero, RunNext);
        }
    }

    private void RunNext()
    {
        for (; _periodEnd <= world.Now; _periodEnd += _period)
        {
            _left = (_left < TimeSpan.Zero ? _left : TimeSpan.Zero) + (Quota * _period);
        }

        if (_left <= TimeSpan.Zero)
        {
            world.ScheduleAt(_periodEnd, RunNext);
        }
        else if (_runnable.TryDequeue(out SimHost? host, out (TimeSpan RunTime, int) rank))
        {
            TimeSpan cost = host.RunTurn();
            _runTimes[host] = rank.RunTime + cost;
            _runTimeFloor = rank.RunTime - _sleepCredit > _runTimeFloor ? rank.RunTime - _sleepCredit : _runTimeFloor;
            (_left, UsedTime) = (_left - cost, UsedTime + cost);
            host.EndTurn();
            world.Schedule(cost, RunNext);
        }
        else
        {
            _isBusy = false;
        }
    }
}
