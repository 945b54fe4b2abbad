using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.PushPull;

/// <summary>
/// Finds the Lamport times for which one node has user events that the other node lacks
/// (<c>docs/protocol/gossip.md#exchange-by-difference</c>). Each exchange looks at the times that every
/// state carries.
/// </summary>
internal sealed class EventDelta(UserEventState eventState)
{
    /// <summary>The earliest time whose events this node accepts.</summary>
    private ulong WantedFrom => Math.Max(Floor, eventState.TimeMin);

    /// <summary>The earliest time whose events this node sends.</summary>
    private ulong SentFrom => Math.Max(1, Math.Max(eventState.PeerFloor, Floor));

    private ulong Floor => Math.Max(eventState.Floor, eventState.ExpiredBefore);

    /// <summary>Writes the times that have events, with a short checksum of each.</summary>
    /// <param name="salt">A new random number for each exchange. Different events of one time may have equal
    /// checksums in one exchange, but not in every one.</param>
    public void WriteDigest(ulong salt, ByteBuffer output)
    {
        Varint.Write(WantedFrom, output);
        Varint.WriteFixed(salt, sizeof(ulong), output);
        ulong before = 0;
        for (ulong time = SentFrom; time < eventState.Clock.Time; time++)
        {
            ulong sum = eventState.Buffer.SumOf(time);
            if (sum != 0)
            {
                Varint.Write(time - before, output);
                Varint.WriteFixed(Check(sum, salt), sizeof(ushort), output);
                before = time;
            }
        }
    }

    /// <param name="missing">Receives the times for which the peer lacks events.</param>
    /// <param name="wanted">Receives the times for which this node lacks events.</param>
    /// <returns>False if the digest is damaged.</returns>
    public bool TryCompare(ReadOnlySpan<byte> digest, List<ulong> missing, List<ulong> wanted)
    {
        VarintReader parts = new(digest);
        ulong next = Math.Max(SentFrom, parts.Number());
        ulong salt = parts.Fixed(sizeof(ulong));
        ulong time = 0;
        for (int count = 0; !parts.Rest.IsEmpty; count++)
        {
            bool isTime = TryReadTime(ref parts, ref time);
            ushort check = (ushort)parts.Fixed(sizeof(ushort));
            if (count == Limits.PeerEventTimeCount || !isTime || parts.IsDamaged)
            {
                return false;
            }

            next = AddHeld(next, time, missing);
            ulong own = eventState.Buffer.SumOf(time);
            bool isSame = own != 0 && Check(own, salt) == check;
            if (!isSame && time >= WantedFrom)
            {
                wanted.Add(time);
            }

            if (!isSame && own != 0 && next == time)
            {
                missing.Add(time);
            }

            next = Math.Max(next, time + 1);
        }

        AddHeld(next, eventState.Clock.Time, missing);
        return !parts.IsDamaged;
    }

    public static void WriteTimes(List<ulong> times, ByteBuffer output)
    {
        ulong before = 0;
        foreach (ulong time in times)
        {
            Varint.Write(time - before, output);
            before = time;
        }
    }

    /// <summary>Reads what <see cref="WriteTimes"/> has written.</summary>
    /// <returns>False if it is damaged.</returns>
    public static bool TryReadTimes(ReadOnlySpan<byte> source, List<ulong> times)
    {
        VarintReader parts = new(source);
        ulong time = 0;
        while (!parts.Rest.IsEmpty)
        {
            if (times.Count == Limits.PeerEventTimeCount || !TryReadTime(ref parts, ref time))
            {
                return false;
            }

            times.Add(time);
        }

        return true;
    }

    private static ushort Check(ulong sum, ulong salt) => (ushort)((sum * (salt | 1)) >> 48);

    private static bool TryReadTime(ref VarintReader parts, ref ulong time)
    {
        ulong step = parts.Number(Limits.LamportTimeMax - time - 1);
        time += step;
        return step > 0;
    }

    /// <returns>The end of the range, or its start if that is later.</returns>
    private ulong AddHeld(ulong from, ulong to, List<ulong> times)
    {
        ulong end = Math.Min(to, eventState.Clock.Time);
        for (ulong time = from; time < end; time++)
        {
            if (eventState.Buffer.SumOf(time) != 0)
            {
                times.Add(time);
            }
        }

        return Math.Max(from, to);
    }
}
