using System;
using BenchmarkDotNet.Attributes;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Bench.Swim;

/// <summary>The queue that Serf.Native nodes use with each other: events enter it, and leave in one packet.</summary>
public class EagerQueueBench : IBroadcastSink
{
    private const int EventCount = 20;

    private static readonly EagerRound _round =
        new(default, Instant.Never, ulong.MaxValue, TransmitLimit: 1, EagerLimit: 1, TickAt: default);

    private readonly byte[] _message = new byte[60];
    private readonly EagerQueue _queue = new(Limits.BroadcastCountMax, Limits.PacketBudget);
    private readonly PacketWriter _writer = new(default, compress: false);

    [Benchmark]
    public int PackTwentyEvents()
    {
        for (int count = 0; count < EventCount; count++)
        {
            _queue.Add(_message, default, onCompleted: null, sentTo: 0);
        }

        _writer.Begin();
        _queue.BeginRound(_round);
        _queue.BeginTarget();
        _queue.Take(new GossipTarget(1), 3, Limits.PacketBudget - 14, Limits.CompoundPartCountMax, this);
        _queue.EndRound();
        return _writer.Finish(checksum: true).Length;
    }

    public void Add(ReadOnlySpan<byte> message) => _writer.Add(message, MessageType.User);
}
