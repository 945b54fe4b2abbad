using System;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Events of one name in this node's event store that wait for a first worker.</summary>
/// <param name="sender">
/// <see cref="AnySender"/> or <see cref="OnlyDecided"/>. Release 1.20 wrote the hash of the node's own name.
/// </param>
internal sealed class EventRange(uint sender)
{
    public const uint AnySender = 0;

    /// <summary>The range has only events that are marked as waiting, so it may reach over any others.</summary>
    public const uint OnlyDecided = uint.MaxValue;

    public uint Sender => sender;

    /// <summary>The position of the first event. Events of other names may lie between the two.</summary>
    public ulong First { get; set; } = ulong.MaxValue;

    public ulong Last { get; set; }

    /// <summary>No event has an earlier Lamport time.</summary>
    public ulong FirstTime { get; set; } = ulong.MaxValue;

    public ulong LastTime { get; set; }

    public ulong Count { get; set; }

    /// <summary>When the first event was accepted, in milliseconds since 1970.</summary>
    public long FirstAt { get; set; } = long.MaxValue;

    /// <summary>When all events have expired, in milliseconds since 1970.</summary>
    public long EndsAt { get; set; }

    /// <summary>When the first event expires, if this agent has begun the range. Otherwise null.</summary>
    public long? FirstEndsAt { get; set; }

    /// <summary>All later events of the name have waited, so the range may grow.</summary>
    public bool IsOpen { get; set; }

    /// <summary>Some of its events may be withdrawn, so they must be counted again.</summary>
    public bool IsStale { get; set; }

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

    /// <summary>One range in place of two neighbours.</summary>
    public static EventRange Join(EventRange earlier, EventRange later) => new(OnlyDecided)
    {
        First = Math.Min(earlier.First, later.First),
        Last = Math.Max(earlier.Last, later.Last),
        FirstTime = Math.Min(earlier.FirstTime, later.FirstTime),
        LastTime = Math.Max(earlier.LastTime, later.LastTime),
        Count = earlier.Count + later.Count,
        FirstAt = Math.Min(earlier.FirstAt, later.FirstAt),
        EndsAt = Math.Max(earlier.EndsAt, later.EndsAt),
        FirstEndsAt = earlier.FirstEndsAt,
    };

    public void Write(ByteBuffer output)
    {
        Varint.WriteFixed(sender, sizeof(uint), output);
        foreach (ulong number in (ReadOnlySpan<ulong>)[First, Last, FirstTime, LastTime])
        {
            Varint.Write(number, output);
        }

        Varint.Write(Math.Min(Count, uint.MaxValue), output);
        Varint.Write((ulong)Math.Max(FirstAt, 0), output);
        Varint.Write((ulong)Math.Max(EndsAt, 0), output);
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
    public bool Contains(UserEvent stored)
    {
        if (stored.Position < First || stored.Position > Last || stored.LamportTime < FirstTime)
        {
            return false;
        }

        if (!JobClassifier.MayWait(stored) || stored.Origin.Class == EventClass.Handled)
        {
            return false;
        }

        return sender switch
        {
            AnySender => true,
            OnlyDecided => stored.Origin.Class == EventClass.Waiting,
            _ => sender == EventOrigin.HashOf(stored.Sender.Span),
        };
    }
}
