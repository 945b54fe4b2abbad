using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Where a user event comes from, as reported by its sender. The original does not send an origin, and its
/// state exchange drops it (<c>docs/protocol/events.md#event-origin</c>).
/// </summary>
/// <param name="Sender">The hash of the sender's name, see <see cref="HashOf"/>; 0 if it is not
/// known.</param>
/// <param name="SentAt">Milliseconds since 1970.</param>
/// <param name="PreviousTime">Lamport time of the sender's previous event; 0 for none.</param>
/// <param name="Lifetime">Seconds after which handlers no longer run for the event; 0 for no limit.</param>
internal readonly record struct EventOrigin(uint Sender, long SentAt, ulong PreviousTime, uint Lifetime)
{
    private static readonly SipHash _public = new(0, 0);

    public bool IsKnown => Sender != 0;

    /// <summary>For a sender without an origin, the first node that stores the event sets it.</summary>
    public EventClass Class { get; init; }

    /// <summary>
    /// The event is a copy of the one that its sender has sent under this Lamport time in a provisional cluster
    /// (<c>docs/protocol/events.md#provisional-clusters</c>). 0 if it is no copy.
    /// </summary>
    public ulong FirstTime { get; init; }

    /// <returns>Never 0.</returns>
    public static uint HashOf(ReadOnlySpan<byte> name) => Math.Max((uint)_public.Of(name), 1);

    /// <returns>The default if the bytes are empty or damaged.</returns>
    internal static EventOrigin Read(ReadOnlySpan<byte> source)
    {
        VarintReader parts = new(source);
        EventOrigin origin = Read(ref parts);
        origin = parts.Rest.IsEmpty ? origin : origin with { FirstTime = parts.Number(Limits.LamportTimeMax - 1) };
        if (!parts.Rest.IsEmpty)
        {
            // A later release may use the other bits.
            origin = origin with { Class = (EventClass)(parts.Number() & 3) };
        }

        return parts.IsDamaged || !origin.IsKnown ? default : origin;
    }

    internal static EventOrigin Read(ref VarintReader parts) => new(
        (uint)parts.Number(uint.MaxValue),
        (long)parts.Number(long.MaxValue),
        parts.Number(),
        (uint)parts.Number(uint.MaxValue));

    internal byte[] ToBytes()
    {
        using ByteBuffer output = new();
        Write(output);
        if (FirstTime > 0 || Class != EventClass.Unknown)
        {
            Varint.Write(FirstTime, output);
        }

        if (Class != EventClass.Unknown)
        {
            Varint.Write((ulong)Class, output);
        }

        return output.Written.ToArray();
    }

    internal void Write(ByteBuffer output)
    {
        Varint.Write(Sender, output);
        Varint.Write((ulong)SentAt, output);
        Varint.Write(PreviousTime, output);
        Varint.Write(Lifetime, output);
    }
}
