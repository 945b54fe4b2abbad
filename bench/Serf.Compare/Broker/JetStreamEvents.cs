using System;
using System.Diagnostics;
using System.Linq;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// Publishes numbered messages to a stream, and counts them at its subscribers. Each has a push consumer without
/// acknowledgements, like a client that streams an agent's events.
/// </summary>
internal sealed class JetStreamEvents : BrokerEvents
{
    private readonly JetStreamPublisher _publisher;
    private readonly NatsConnection[] _subscribers;

    public JetStreamEvents(JetStreamCluster cluster, int subscriberCount)
        : base(subscriberCount)
    {
        _publisher = cluster.CreateStream("event", "limits");
        _subscribers = [.. Enumerable.Range(0, subscriberCount).Select(cluster.Open)];
        for (int number = 0; number < subscriberCount; number++)
        {
            _subscribers[number].Send($"SUB to{number} 1\n");
            _ = cluster.Call("CONSUMER.CREATE.event", $$$"""
                {"stream_name":"event","config":{"deliver_subject":"to{{{number}}}","ack_policy":"none"}}
                """);
        }

        Watch(_subscribers.Select(subscriber => subscriber.Descriptor), _publisher.Descriptor);
    }

    public override bool IsConfirmed => _publisher.OpenCount == 0;

    public override void Send(int number)
    {
        Add(number);
        _publisher.Flush();
    }

    public override void Dispose()
    {
        _publisher.Dispose();
        Array.ForEach(_subscribers, subscriber => subscriber.Dispose());
    }

    protected override void Refill(ref int next)
    {
        while (next < Tally.EventCount && _publisher.CanSend)
        {
            Add(next++);
        }

        _publisher.Flush();
    }

    protected override void ReadConfirmations() => _publisher.Read();

    protected override void ReadArrivals(int subscriber)
    {
        long now = 0;
        _subscribers[subscriber].Read(payload =>
        {
            now = now == 0 ? Stopwatch.GetTimestamp() : now;
            Tally.Arrived(subscriber, Parcel.NumberIn(payload, Mark), now);
        });
    }

    private void Add(int number)
    {
        _publisher.Add(Mark, number);
        Tally.Sent(number, Stopwatch.GetTimestamp());
    }
}
