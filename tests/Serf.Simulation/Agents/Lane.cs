using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Simulation.Nodes;

namespace Serf.Simulation.Agents;

/// <summary>Work for another thread of an agent: done in its order, a little later, and now and then much later.</summary>
internal sealed class Lane(SimWorld world, SimHost host, TimeSpan delayMax, TimeSpan stallMax)
{
    private const int StallShare = 200;

    private readonly Queue<Action> _waiting = [];
    private Instant _lastAt;
    private Instant _stallEnd;
    private TimeSpan _stallSum;

    /// <summary>The time that it has spent in the stalls that the seed has drawn.</summary>
    public TimeSpan StalledTime => _stallSum - (Instant.Max(_stallEnd, world.Now) - world.Now);

    /// <summary>To a thread that waits for a disk.</summary>
    public static Lane ToDisk(SimWorld world, SimHost host) =>
        new(world, host, TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(world.DisksStall ? 700 : 2));

    /// <summary>To the thread of the node or of the handlers.</summary>
    public static Lane ToThread(SimWorld world, SimHost host) =>
        new(world, host, TimeSpan.FromMilliseconds(0.5), TimeSpan.FromMilliseconds(world.ThreadsStall ? 100 : 0.5));

    public void Post(Action work)
    {
        _waiting.Enqueue(work);
        bool stalls = _waiting.Count == 1 && world.Random.Below(StallShare) == 0;
        TimeSpan delay = world.Random.Between(TimeSpan.Zero, stalls ? stallMax : delayMax);
        if (stalls)
        {
            (_stallEnd, _stallSum) = (world.Now + delay, _stallSum + delay);
        }

        _lastAt = Instant.Max(_lastAt, world.Now + delay);
        world.ScheduleAt(_lastAt, () => host.Enter(() => _waiting.Dequeue()()));
    }

    /// <summary>Work that is posted from now on is not done before this time has passed.</summary>
    public void Stall(TimeSpan time) => _lastAt = Instant.Max(_lastAt, world.Now + time);

    /// <summary>The process is about to end in order.</summary>
    public void Drain()
    {
        while (_waiting.TryDequeue(out Action? work))
        {
            work();
        }
    }
}
