using System;

namespace Serf.Cluster.Handlers;

/// <summary>How many events an <see cref="ApplicationHandler"/> gets together with the first of a run.</summary>
internal sealed class BatchSize
{
    /// <summary>A crash may repeat that many.</summary>
    public const int CountMax = 255;

    private int _count = CountMax;
    private int _singleCount;

    /// <summary>Call this once for each run.</summary>
    /// <param name="waitingCount">The events behind the first.</param>
    public int Next(int attempt, long waitingCount)
    {
        // A crash counts against the first event of a batch. If another has caused it, that must be the first soon.
        if (attempt > 1)
        {
            _singleCount = (int)Math.Min(waitingCount, CountMax);
            return 0;
        }

        if (_singleCount > 0)
        {
            _singleCount--;
            return 0;
        }

        return _count;
    }

    /// <summary>Events that the client has not begun are sent again, so a slow handler gets few.</summary>
    public void Record(int sentCount, int begunCount)
    {
        int wanted = Math.Clamp(2 * begunCount, 4, CountMax);
        _count = begunCount < sentCount ? wanted : Math.Max(_count, wanted);
    }
}
