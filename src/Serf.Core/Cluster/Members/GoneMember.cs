using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// A member that has failed or left, in a state exchange (<c>docs/protocol/extensions.md#selected-nodes</c>).
/// A node that starts later hears only its name otherwise, and cannot tell whether an event is for it.
/// </summary>
/// <param name="GoneAt">See <see cref="ClusterMember.GoneAt"/>.</param>
internal sealed record GoneMember(Tags Tags, ulong GoneAt)
{
    // Ten years, in seconds. The difference of two instants must not overflow.
    private const ulong AgeMax = 10UL * 365 * 24 * 3600;

    /// <summary>Writes an element of the state's key <c>GoneFor</c>.</summary>
    public static void WriteAge(long milliseconds, ByteBuffer output) =>
        Varint.Write(Math.Min((ulong)Math.Max(milliseconds, 0) / 1000, AgeMax), output);

    public void Write(ByteString name, ByteBuffer output)
    {
        Varint.WriteText(name.Span, output);
        Varint.Write(GoneAt, output);
        WriteTags(Tags, output);
    }

    public static void WriteTags(Tags tags, ByteBuffer output)
    {
        Varint.Write((ulong)tags.Count, output);
        foreach ((ByteString key, ByteString value) in tags.Entries)
        {
            Varint.WriteText(key.Span, output);
            Varint.WriteText(value.Span, output);
        }
    }

    /// <summary>Reads up to the first damaged or oversized entry.</summary>
    /// <param name="goneFor">The age of each entry. Earlier releases send none.</param>
    public static void Read(ReadOnlySpan<byte> source, ReadOnlySpan<byte> goneFor, RecentIntents early, Instant now)
    {
        VarintReader ages = new(goneFor);
        VarintReader parts = new(source);
        for (int count = 0; count < Limits.RecentIntentCountMax && !parts.Rest.IsEmpty; count++)
        {
            ReadOnlySpan<byte> name = parts.Text();
            if (ReadAfterName(ref parts) is not { } gone)
            {
                return;
            }

            TimeSpan age = TimeSpan.FromSeconds((long)ages.Number(AgeMax));
            early.Describe(name, gone, ages.IsDamaged ? null : now + -age);
        }
    }

    /// <returns>Null if the entry is damaged or oversized.</returns>
    public static GoneMember? ReadAfterName(ref VarintReader parts)
    {
        ulong goneAt = parts.Number();
        return ReadTags(ref parts) is { } tags ? new GoneMember(tags, goneAt) : null;
    }

    /// <returns>Null if the tags are damaged or oversized.</returns>
    public static Tags? ReadTags(ref VarintReader parts)
    {
        int end = parts.Rest.Length - (2 * Limits.MetaSizeMax);
        List<KeyValuePair<ByteString, ByteString>> tags = [];
        for (ulong left = parts.Number(Limits.MetaSizeMax); left > 0 && parts.Rest.Length >= end; left--)
        {
            tags.Add(new(ByteString.Copy(parts.Text()), ByteString.Copy(parts.Text())));
        }

        return parts.IsDamaged || parts.Rest.Length < end ? null : Tags.From(tags);
    }
}
