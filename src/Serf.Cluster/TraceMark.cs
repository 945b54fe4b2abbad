using System;
using System.Text;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// The W3C <c>traceparent</c> of a job, in its name on the wire (<c>docs/protocol/queue.md#traces</c>). There it
/// passes through the stores and tables of all releases. Like the <see cref="SenderMark"/> that follows it, it is a
/// filter that every node matches.
/// </summary>
internal static class TraceMark
{
    /// <summary>A parent ID of zero is no valid trace. The trace ID before it is then the digest of a key.</summary>
    public const string DigestEnd = "-0000000000000000-00";

    private const int TextSize = 55;

    // A tag that no node has, and the empty expression.
    private const int Size = 3 + TextSize + 1;

    // The end of such a trace, and its empty expression.
    private static readonly byte[] _digestFilterEnd = [.. Encoding.ASCII.GetBytes(DigestEnd), 0];

    // The length of the tag, and its first bytes.
    private static ReadOnlySpan<byte> Start => [2 + TextSize, 0x00, (byte)'%'];

    /// <summary>Whether the text has the form of version 0.</summary>
    public static bool IsTrace(ReadOnlySpan<byte> text)
    {
        if (text.Length != TextSize || !text.StartsWith("00"u8))
        {
            return false;
        }

        for (int index = 0; index < text.Length; index++)
        {
            bool isValid = index is 2 or 35 or 52 ? text[index] == '-' : char.IsAsciiHexDigitLower((char)text[index]);
            if (!isValid)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether a text from any tracer can be passed on. IDs of zero are not valid, and mean a key.</summary>
    public static bool IsValid(ReadOnlySpan<byte> text) =>
        IsTrace(text) && text[3..35].ContainsAnyExcept((byte)'0') && text[36..52].ContainsAnyExcept((byte)'0');

    /// <param name="marked">A name with a <see cref="SenderMark"/>.</param>
    /// <param name="trace">See <see cref="IsTrace"/>.</param>
    public static ByteString AddTo(ReadOnlySpan<byte> marked, ReadOnlySpan<byte> trace) =>
        new([.. marked[..^SenderMark.Size], .. Start, .. trace, 0, .. marked[^SenderMark.Size..]]);

    /// <param name="name">A name with a target, up to its <see cref="SenderMark"/>.</param>
    public static ReadOnlySpan<byte> RemoveFrom(ReadOnlySpan<byte> name) => IsAtEnd(name) ? name[..^Size] : name;

    /// <summary>The sender means equal events to have the same hash, whichever node sends them.</summary>
    public static bool HasDigest(ReadOnlySpan<byte> wireName) =>
        SenderMark.IsIn(wireName) && wireName[..^SenderMark.Size].EndsWith(_digestFilterEnd);

    /// <returns>Null if the job has no trace.</returns>
    public static string? In(ReadOnlySpan<byte> wireName) =>
        SenderMark.IsIn(wireName) && IsAtEnd(wireName[..^SenderMark.Size]) && !HasDigest(wireName)
            ? Encoding.ASCII.GetString(wireName[..^(SenderMark.Size + 1)][^TextSize..])
            : null;

    private static bool IsAtEnd(ReadOnlySpan<byte> name) =>
        name.Length > Size && name[^1] == 0 && name[^Size..].StartsWith(Start) && IsTrace(name[^(TextSize + 1)..^1])
        && name[..^(Size + 1)].IndexOf(EventTarget.Separator) >= 0;
}
