using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Wire.Messages;

/// <summary>Tags in node metadata (<c>docs/protocol/cluster.md#tags</c>).</summary>
internal static class TagsCodec
{
    /// <summary>First byte of metadata that contains a map; no other metadata begins with it.</summary>
    private const byte Magic = 0xff;

    /// <summary>The first protocol version with tags; before it the metadata is the role alone.</summary>
    private const int TagsProtocolVersion = 3;

    /// <returns>The metadata, the magic byte included.</returns>
    public static byte[] Encode(Tags tags, int protocolVersion) => protocolVersion < TagsProtocolVersion
        ? tags["role"u8].Span.ToArray()
        : MsgpackWriter.ToBytes((ref MsgpackWriter writer) =>
        {
            writer.WriteByte(Magic);
            WriteMap(tags, ref writer);
        });

    /// <summary>Whether metadata contains a map. Otherwise all its bytes are the role.</summary>
    public static bool HasMap(ReadOnlySpan<byte> meta) => !meta.IsEmpty && meta[0] == Magic;

    /// <summary>
    /// Always yields tags: on an error those decoded before it, with a status other than Ok.
    /// </summary>
    public static ReadStatus Read(ReadOnlySpan<byte> meta, out Tags tags)
    {
        if (!HasMap(meta))
        {
            tags = Tags.From([new(ByteString.Copy("role"u8), ByteString.Copy(meta))]);
            return ReadStatus.Ok;
        }

        MsgpackReader reader = new(meta[1..]);
        return ReadMap(ref reader, out tags);
    }

    /// <summary>
    /// A bare MessagePack map from string to string, no magic byte; nil gives no tags. On an error the tags
    /// are those decoded before it.
    /// </summary>
    public static ReadStatus ReadMap(
        ref MsgpackReader reader, out Tags tags, int countMax = Limits.StreamSizeMax)
    {
        ReadStatus status = reader.ReadMapHeader(countMax, out int count);

        // Grows with the entries that are there, whatever number was announced.
        List<KeyValuePair<ByteString, ByteString>> entries = [];
        while (status == ReadStatus.Ok && entries.Count < count)
        {
            ReadOnlySpan<byte> value = default;
            status = reader.ReadKey(Limits.StreamSizeMax, out ReadOnlySpan<byte> key);
            status = status == ReadStatus.Ok ? reader.ReadRaw(Limits.StreamSizeMax, out value) : status;
            if (status == ReadStatus.Ok)
            {
                entries.Add(new(ByteString.Copy(key), ByteString.Copy(value)));
            }
        }

        tags = Tags.From(entries);
        return status;
    }

    /// <summary>Keys in ascending byte order; null is nil.</summary>
    public static void WriteMap(Tags? tags, ref MsgpackWriter writer)
    {
        writer.WriteMapHeader(tags?.Count);
        foreach (ref readonly KeyValuePair<ByteString, ByteString> entry in (tags ?? Tags.Empty).Entries)
        {
            writer.WriteText(entry.Key.Span);
            writer.WriteText(entry.Value.Span);
        }
    }
}
