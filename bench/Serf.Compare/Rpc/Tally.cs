using System;
using System.Diagnostics;

namespace Serf.Compare.Rpc;

/// <summary>Keeps the time at which each event was sent, and its arrivals at each node.</summary>
internal sealed class Tally
{
    private readonly byte[] _counts;
    private readonly long[] _times;
    private readonly long[] _sentAt;

    public Tally(int nodeCount, int eventCount)
    {
        NodeCount = nodeCount;
        EventCount = eventCount;
        _counts = new byte[nodeCount * eventCount];
        _times = new long[nodeCount * eventCount];
        _sentAt = new long[eventCount];
    }

    public int NodeCount { get; }

    public int EventCount { get; }

    /// <summary>The number of pairs of a node and an event that arrived there.</summary>
    public int ArrivedCount { get; private set; }

    /// <summary>The number of arrivals after the first one.</summary>
    public int RepeatedCount { get; private set; }

    /// <summary>The number of arrivals that belong to an earlier count.</summary>
    public int StrayCount { get; private set; }

    public long LastArrivalAt { get; private set; }

    public void Sent(int number, long at) => _sentAt[number] = at;

    /// <param name="number">Negative for an event of an earlier count.</param>
    public void Arrived(int node, int number, long at)
    {
        if (number < 0 || number >= EventCount)
        {
            StrayCount++;
            return;
        }

        int index = (node * EventCount) + number;
        if (_counts[index] == 0)
        {
            _times[index] = at;
            ArrivedCount++;
        }
        else
        {
            RepeatedCount++;
        }

        _counts[index] = (byte)Math.Min(byte.MaxValue, _counts[index] + 1);
        LastArrivalAt = at;
    }

    public bool HasArrived(int node, int number) => _counts[(node * EventCount) + number] > 0;

    /// <summary>The time from the call to the arrival at a node.</summary>
    public TimeSpan LatencyOf(int node, int number) =>
        Stopwatch.GetElapsedTime(_sentAt[number], _times[(node * EventCount) + number]);

    /// <summary>The number of events that arrived at every given node.</summary>
    public int CountEverywhere(int eventCount)
    {
        int everywhere = 0;
        for (int number = 0; number < eventCount; number++)
        {
            int nodes = 0;
            for (int node = 0; node < NodeCount; node++)
            {
                nodes += HasArrived(node, number) ? 1 : 0;
            }

            everywhere += nodes == NodeCount ? 1 : 0;
        }

        return everywhere;
    }

    /// <summary>The number of events that arrived at a node.</summary>
    public int CountAt(int node, int eventCount) =>
        eventCount - _counts.AsSpan(node * EventCount, eventCount).Count((byte)0);
}
