using System;
using System.Buffers;
using System.Diagnostics;
using System.Linq;
using System.Text;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// Adds numbered entries to a Valkey or Redis stream, and counts them at its subscribers, each of which has a blocking
/// read open. As many entries may be unanswered as with <see cref="EventSender"/>.
/// </summary>
internal sealed class RedisEvents : BrokerEvents
{
    private static readonly byte[] _head =
        Encoding.ASCII.GetBytes($"*5\r\n$4\r\nXADD\r\n$5\r\nevent\r\n$1\r\n*\r\n$1\r\np\r\n${Parcel.Size}\r\n");

    private readonly RedisConnection _publisher;
    private readonly RedisConnection[] _subscribers;
    private readonly ArrayBufferWriter<byte> _output = new();
    private int _openCount;

    public RedisEvents(RedisCluster cluster, int subscriberCount)
        : base(subscriberCount)
    {
        _publisher = cluster.Open(0);
        _subscribers = [.. Enumerable.Range(1, subscriberCount).Select(cluster.Open)];
        Array.ForEach(_subscribers, subscriber => AskAfter(subscriber, "0-0"u8));
        Watch(_subscribers.Select(subscriber => subscriber.Descriptor), _publisher.Descriptor);
    }

    public override bool IsConfirmed => _openCount == 0;

    public override void Send(int number)
    {
        Add(number);
        Flush();
    }

    public override void Dispose()
    {
        _publisher.Dispose();
        Array.ForEach(_subscribers, subscriber => subscriber.Dispose());
    }

    protected override void Refill(ref int next)
    {
        while (next < Tally.EventCount && _openCount < EventSender.WindowCount)
        {
            Add(next++);
        }

        Flush();
    }

    protected override void ReadConfirmations() => _publisher.Read(_ => _openCount--);

    private static void AskAfter(RedisConnection subscriber, ReadOnlySpan<byte> id) =>
        subscriber.Send($"XREAD COUNT 1000 BLOCK 0 STREAMS event {Encoding.ASCII.GetString(id)}");

    /// <summary>A reply has the name of the stream, and then the ID, the field's name and its value of each entry.</summary>
    protected override void ReadArrivals(int subscriber) => _subscribers[subscriber].Read(reply =>
    {
        long now = Stopwatch.GetTimestamp();
        ReadOnlySpan<byte> id = default;
        _ = RedisConnection.TakeString(ref reply);
        while (!reply.IsEmpty)
        {
            id = RedisConnection.TakeString(ref reply);
            _ = RedisConnection.TakeString(ref reply);
            Tally.Arrived(subscriber, Parcel.NumberIn(RedisConnection.TakeString(ref reply), Mark), now);
        }

        AskAfter(_subscribers[subscriber], id);
    });

    private void Add(int number)
    {
        Span<byte> parcel = stackalloc byte[Parcel.Size];
        Parcel.Write(parcel, Mark, (uint)number);
        Parcel.Scramble(parcel);
        _output.Write(_head);
        _output.Write(parcel);
        _output.Write("\r\n"u8);
        _openCount++;
        Tally.Sent(number, Stopwatch.GetTimestamp());
    }

    private void Flush()
    {
        _publisher.Send(_output.WrittenSpan);
        _output.ResetWrittenCount();
    }
}
