using System;
using Serf.Primitives;

namespace Serf.Swim.Gossip.Eager;

/// <summary>
/// The byte that a node appends to its metadata to ask for eager gossip
/// (<c>docs/protocol/extensions.md#program-release</c>). The original reads metadata only as far as the tags
/// go.
/// </summary>
internal static class EagerFlag
{
    // Neither MessagePack nor UTF-8 has this byte, so no metadata ends with it by chance.
    private const byte Mark = 0xC1;

    public static bool IsIn(ReadOnlySpan<byte> meta) => !meta.IsEmpty && meta[^1] == Mark;

    /// <returns>The metadata with the flag, or without it if there is no room.</returns>
    public static byte[] AddTo(byte[] meta) => meta.Length < Limits.MetaSizeMax ? [.. meta, Mark] : meta;
}
