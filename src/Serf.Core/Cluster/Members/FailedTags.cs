using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>
/// The tags of failed members in a state exchange (<c>docs/protocol/extensions.md#selected-nodes</c>). A node
/// that starts later hears only their names otherwise, and cannot tell whether a filter selects them.
/// </summary>
internal static class FailedTags
{
    public static void Write(ClusterMember member, ByteBuffer output)
    {
        Varint.WriteText(member.Name.Span, output);
        Varint.Write((ulong)member.Tags.Count, output);
        foreach ((ByteString key, ByteString value) in member.Tags.Entries)
        {
            Varint.WriteText(key.Span, output);
            Varint.WriteText(value.Span, output);
        }
    }

    /// <summary>Reads up to the first damaged or oversized entry.</summary>
    public static void Read(ReadOnlySpan<byte> source, RecentIntents early)
    {
        VarintReader parts = new(source);
        for (int count = 0; count < Limits.RecentIntentCountMax && !parts.Rest.IsEmpty; count++)
        {
            ReadOnlySpan<byte> name = parts.Text();
            int end = parts.Rest.Length - (2 * Limits.MetaSizeMax);
            List<KeyValuePair<ByteString, ByteString>> tags = [];
            for (ulong left = parts.Number(Limits.MetaSizeMax); left > 0 && parts.Rest.Length >= end; left--)
            {
                tags.Add(new(ByteString.Copy(parts.Text()), ByteString.Copy(parts.Text())));
            }

            if (parts.IsDamaged || parts.Rest.Length < end)
            {
                return;
            }

            early.SetTags(name, Tags.From(tags));
        }
    }
}
