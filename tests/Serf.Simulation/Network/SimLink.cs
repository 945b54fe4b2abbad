using System;
using Serf.Primitives;

namespace Serf.Simulation.Network;

/// <summary>One direction of a machine's link: a rate, a queue that drops packets when it is full, and a delay.</summary>
/// <param name="rate">Bytes per second.</param>
internal sealed class SimLink(double rate, TimeSpan delay)
{
    /// <summary>The headers of Ethernet, IP and UDP.</summary>
    public const int PacketOverhead = 42;

    /// <summary>The same with TCP.</summary>
    public const int SegmentOverhead = 66;

    private readonly TimeSpan _queueTime = TimeSpan.FromSeconds(0.2 + (3000 / rate));
    private Instant _busyUntil = SimWorld.Origin;

    public TimeSpan Delay => delay;

    /// <summary>The bytes that it has carried, with their headers.</summary>
    public long CarriedSize { get; private set; }

    /// <summary>When a connection may send again. Its congestion control leaves a part of the queue free.</summary>
    public Instant OpenAt => _busyUntil + -(_queueTime * 0.7);

    public bool IsFull(Instant now) => _busyUntil > now + _queueTime;

    /// <returns>When the last byte has left the queue.</returns>
    public Instant Enqueue(int size, Instant now)
    {
        CarriedSize += size;
        return _busyUntil = Instant.Max(_busyUntil, now) + TimeSpan.FromSeconds(size / rate);
    }
}
