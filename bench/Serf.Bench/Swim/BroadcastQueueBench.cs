using System;
using BenchmarkDotNet.Attributes;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip;

namespace Serf.Bench.Swim;

/// <summary>
/// A queue with a given number of messages: one more enters while the last one leaves, and one packet is filled.
/// </summary>
public class BroadcastQueueBench : IBroadcastSink
{
    private const int NodeCount = 1000;
    private readonly byte[] _message = new byte[60];
    private BroadcastQueue _queue = new(1);
    private int _takenSize;

    [Params(1, 1000, Limits.BroadcastCountMax)]
    public int Count { get; set; }

    [GlobalSetup]
    public void Prepare()
    {
        _queue = new BroadcastQueue(Count);
        for (int index = 0; index < Count; index++)
        {
            _queue.Add(_message.AsSpan(0, 40 + (index % 20)));
        }
    }

    /// <summary>The queue is full, so each new message drops the last one.</summary>
    [Benchmark]
    public int AddToFull()
    {
        _queue.Add(_message);
        return _queue.Count;
    }

    /// <summary>The figure includes refilling the queue.</summary>
    [Benchmark]
    public int TakeOnePacket()
    {
        _takenSize = 0;
        _queue.Take(
            3,
            Limits.PacketBudget - 14,
            Limits.CompoundPartCountMax,
            BroadcastQueue.RetransmitLimit(4, NodeCount),
            this);
        while (_queue.Count < Count)
        {
            _queue.Add(_message);
        }

        return _takenSize;
    }

    public void Add(ReadOnlySpan<byte> message) => _takenSize += message.Length;
}
