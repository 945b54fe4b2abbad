using System;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>Events of one name in this node's event store that wait for a first worker.</summary>
/// <param name="sender">The hash of the sender's name; 0 for any sender.</param>
internal sealed class EventRange(uint sender)
{
    public uint Sender => sender;

    /// <summary>The position of the first event. Events of other names and senders may lie between the two.</summary>
    public ulong First { get; set; } = ulong.MaxValue;

    public ulong Last { get; set; }

    /// <summary>No event has an earlier Lamport time.</summary>
    public ulong FirstTime { get; set; } = ulong.MaxValue;

    public ulong LastTime { get; set; }

    public ulong Count { get; set; }

    /// <summary>When the first event was accepted, in milliseconds since 1970.</summary>
    public long FirstAt { get; private set; } = long.MaxValue;

    /// <summary>When all events have expired, in milliseconds since 1970.</summary>
    public long EndsAt { get; private set; }

    /// <summary>Long ago if an earlier agent has begun the range.</summary>
    public Instant OpenedAt { get; set; } = Instant.LongAgo;

    /// <summary>No event of the name has had a handler since the last one, so the range may grow.</summary>
    public bool IsOpen { get; set; }

    public static EventRange Read(ref VarintReader parts) => new((uint)parts.Fixed(sizeof(uint)))
    {
        First = parts.Number(),
        Last = parts.Number(),
        FirstTime = parts.Number(),
        LastTime = parts.Number(),
        Count = parts.Number(uint.MaxValue),
        FirstAt = (long)parts.Number(long.MaxValue),
        EndsAt = (long)parts.Number(long.MaxValue),
    };

    public void Write(ByteBuffer output)
    {
        Varint.WriteFixed(sender, sizeof(uint), output);
        foreach (ulong number in (ReadOnlySpan<ulong>)[First, Last, FirstTime, LastTime])
        {
            Varint.Write(number, output);
        }

        Varint.Write(Math.Min(Count, uint.MaxValue), output);
        Varint.Write((ulong)FirstAt, output);
        Varint.Write((ulong)EndsAt, output);
    }

    public void Add(ulong position, ulong time, long acceptedAt, long endsAt)
    {
        First = Math.Min(First, position);
        Last = Math.Max(Last, position);
        FirstTime = Math.Min(FirstTime, time);
        LastTime = Math.Max(LastTime, time);
        FirstAt = Math.Min(FirstAt, acceptedAt);
        EndsAt = Math.Max(EndsAt, endsAt);
        Count++;
    }

    /// <param name="stored">An event of the range's name.</param>
    public bool Contains(UserEvent stored) =>
        stored.Position >= First && stored.Position <= Last && stored.LamportTime >= FirstTime
        && (sender == 0 || sender == EventOrigin.HashOf(stored.Sender.Span)) && JobClassifier.CanBeJob(stored);
}
