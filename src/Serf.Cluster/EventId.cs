using System;
using System.Globalization;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Identifies a user event, with the same value on every node: its Lamport time, and a hash of its name and
/// payload. Other fields do not reach every node, because the state exchanges of originals leave them out.
/// </summary>
internal readonly record struct EventId(ulong Time, ulong Hash)
{
    // All nodes must compute the same hash, so the key is public: "serf event store" in ASCII.
    private static readonly SipHash _public = new(0x7365726620657665, 0x6E742073746F7265);

    /// <summary>Time and hash as one number, for sums over many events.</summary>
    internal ulong Mixed
    {
        get
        {
            ulong mixed = (Hash ^ (Time * 0x9E3779B97F4A7C15)) * 0xBF58476D1CE4E5B9;
            return mixed ^ (mixed >> 31);
        }
    }

    /// <param name="payload">An empty payload is the same as no payload.</param>
    public static EventId Of(ulong time, ReadOnlySpan<byte> name, ReadOnlySpan<byte> payload) =>
        new(time, _public.Of(name, payload));

    /// <summary>Orders by Lamport time, then by hash.</summary>
    internal static int Compare(EventId left, EventId right) =>
        left.Time != right.Time ? left.Time.CompareTo(right.Time) : left.Hash.CompareTo(right.Hash);

    /// <summary>Reads the form that <see cref="ToString"/> writes.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out EventId id)
    {
        id = default;
        int split = text.IndexOf('-');
        CultureInfo culture = CultureInfo.InvariantCulture;
        if (split >= 0 && text.Length - split == 17
            && ulong.TryParse(text[..split], NumberStyles.None, culture, out ulong time)
            && ulong.TryParse(text[(split + 1)..], NumberStyles.AllowHexSpecifier, culture, out ulong hash))
        {
            id = new EventId(time, hash);
            return true;
        }

        return false;
    }

    // Events that are close in time are used together, so they get close buckets, which the processor has cached.
    public override int GetHashCode() => unchecked(Time.GetHashCode() + (byte)Hash);

    /// <returns><c>1842-8f1d0c5be2a94f07</c>.</returns>
    public override string ToString() => $"{Time}-{Hash:x16}";
}
