using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Simulation.Jobs;

/// <summary>Work for another thread of an agent: done in its order, a little later, and now and then much later.</summary>
internal sealed class JobLane(SimWorld world, SimHost host, TimeSpan delayMax, TimeSpan stallMax)
{
    private const int StallShare = 200;

    private readonly Queue<Action> _waiting = [];
    private Instant _lastAt;

    public void Post(Action work)
    {
        _waiting.Enqueue(work);
        TimeSpan longest = _waiting.Count == 1 && world.Random.Below(StallShare) == 0 ? stallMax : delayMax;
        _lastAt = Instant.Max(_lastAt, world.Now + world.Random.Between(TimeSpan.Zero, longest));
        world.ScheduleAt(_lastAt, () => host.Enter(() => _waiting.Dequeue()()));
    }

    /// <summary>The process is about to end in order.</summary>
    public void Drain()
    {
        while (_waiting.TryDequeue(out Action? work))
        {
            work();
        }
    }
}
