using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// The end of a job's name on the wire, which gives equal jobs of different senders different IDs
/// (<c>docs/protocol/queue.md#equal-jobs</c>). It is part of the name because all releases compute the ID from name
/// and payload. It has the form of the last filter of an <see cref="EventTarget"/>, and every node matches it.
/// </summary>
internal readonly struct SenderMark
{
    private const int RandomSize = 6;

    // A tag that no node has, and the empty expression.
    public const int Size = 3 + RandomSize + 1;

    private readonly byte[] _bytes;

    /// <param name="random">Drawn for each process: after a crash, a sender can use a Lamport time again.</param>
    public SenderMark(ulong random)
    {
        _bytes = new byte[Size];
        Start.CopyTo(_bytes);
        for (int index = 0; index < RandomSize; index++)
        {
            _bytes[Start.Length + index] = Digits[(int)(random >> (6 * index)) & 63];
        }
    }

    // The length of the tag, and its first bytes.
    private static ReadOnlySpan<byte> Start => [2 + RandomSize, 0x00, (byte)'#'];

    // The tag is printable.
    private static ReadOnlySpan<byte> Digits => "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_"u8;

    // The separator, and an empty list of nodes.
    private static ReadOnlySpan<byte> EmptyTarget => [0x00, 0xC1, 0x00];

    public static bool IsIn(ReadOnlySpan<byte> wireName) =>
        wireName.Length >= EmptyTarget.Length + Size && wireName[^1] == 0 && wireName[^Size..].StartsWith(Start)
        && wireName[..^(Size + 1)].IndexOf(EventTarget.Separator) >= 0;

    /// <returns>The name as it was before <see cref="AddTo"/>, and without a <see cref="TraceMark"/>.</returns>
    public static ReadOnlySpan<byte> RemoveFrom(ReadOnlySpan<byte> wireName)
    {
        if (!IsIn(wireName))
        {
            return wireName;
        }

        ReadOnlySpan<byte> rest = TraceMark.RemoveFrom(wireName[..^Size]);
        int targetStart = rest.IndexOf(EventTarget.Separator);
        return rest[targetStart..].SequenceEqual(EmptyTarget) ? rest[..targetStart] : rest;
    }

    /// <param name="wireName">Without a signature, and with a valid target or none.</param>
    public ByteString AddTo(ReadOnlySpan<byte> wireName) => wireName.IndexOf(EventTarget.Separator) >= 0
        ? new([.. wireName, .. _bytes])
        : new([.. wireName, .. EmptyTarget, .. _bytes]);
}
