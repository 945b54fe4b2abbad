using System;
using System.Globalization;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The end of a keyed job's name on the wire (<c>docs/protocol/queue.md#keys</c>). It follows from the name, the key
/// and the payload alone, so the IDs of equal sends have the same hash. Sends that differ only in their delays have the
/// same mark.
/// </summary>
/// <remarks>
/// A <see cref="SenderMark"/> is too short to tell a million keys apart, and earlier releases would take any new
/// filter for a target. So the digest has the place of a <see cref="TraceMark"/>, which they hide. Its parent ID is
/// zero, which makes it no valid trace.
/// </remarks>
internal static class KeyMark
{
    /// <summary>The filters that the earliest releases see in it.</summary>
    public const int FilterCount = 2;

    // All nodes must compute the same digest, so the keys are public: "serf job key one" and "serf job key two".
    private static readonly SipHash _first = new(0x73657266206A6F62, 0x206B6579206F6E65);
    private static readonly SipHash _second = new(0x73657266206A6F62, 0x206B65792074776F);

    /// <param name="wireName">Without a signature or a mark, and with a valid target or none.</param>
    public static ByteString AddTo(ReadOnlySpan<byte> wireName, ReadOnlySpan<byte> key, ReadOnlySpan<byte> payload)
    {
        using ByteBuffer nameAndKey = new();
        Varint.WriteText(WithoutDelay(wireName), nameAndKey);
        nameAndKey.Write(key);
        ulong first = _first.Of(nameAndKey.Written, payload);
        ulong second = _second.Of(nameAndKey.Written, payload);
        byte[] digest = Encoding.ASCII.GetBytes($"00-{first:x16}{second:x16}{TraceMark.DigestEnd}");
        return TraceMark.AddTo(new SenderMark(first).AddTo(wireName).Span, digest);
    }

    public static bool IsIn(ReadOnlySpan<byte> wireName) => TraceMark.HasDigest(wireName);

    /// <param name="keyed">A name with the mark.</param>
    /// <returns>The second half of the digest; 0 if it is not valid.</returns>
    public static ulong DigestIn(ReadOnlySpan<byte> keyed)
    {
        const int DigitCount = 16;
        ReadOnlySpan<byte> start = keyed[..^(SenderMark.Size + TraceMark.DigestEnd.Length + 1)];
        ReadOnlySpan<byte> digits = start[Math.Max(start.Length - DigitCount, 0)..];
        return ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong digest)
            ? digest
            : 0;
    }

    /// <param name="wireName">As for <see cref="AddTo"/>.</param>
    /// <returns>The name that the job would have without a delay.</returns>
    public static ReadOnlySpan<byte> WithoutDelay(ReadOnlySpan<byte> wireName)
    {
        int targetStart = wireName.IndexOf(EventTarget.Separator);
        if (targetStart < 0 || !JobDelay.MayBeIn(wireName))
        {
            return wireName;
        }

        ByteString target = EventTarget.In(ByteString.Copy(wireName)).BytesWithout(JobDelay.TagName);
        byte[] name = [.. wireName[..targetStart], .. target.Span];
        return name;
    }
}
