using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Kept;

/// <summary>Collects the tags with which a node shows its versions (<c>docs/protocol/kept.md#tags</c>).</summary>
internal sealed class KeptTagList
{
    private readonly List<KeyValuePair<ByteString, ByteString>> _versions = [];

    public List<ByteString> Failed { get; } = [];

    public List<ByteString> Refused { get; } = [];

    public void Show(KeptEntry entry, ulong content) =>
        _versions.Add(Tag(KeptEntry.TagPrefix + entry.Name, entry.LabelOf(content)));

    public Tags ToTags()
    {
        List<KeyValuePair<ByteString, ByteString>> tags = [.. _versions];
        if (Failed.Count > 0)
        {
            tags.Add(ListOf(KeptEntry.FailedTag, Failed));
        }

        if (Refused.Count > 0)
        {
            tags.Add(ListOf(KeptEntry.RefusedTag, Refused));
        }

        return Tags.From(tags);
    }

    private static KeyValuePair<ByteString, ByteString> ListOf(string key, List<ByteString> names) =>
        Tag(key, string.Join(',', names.ConvertAll(static name => name.ToString())));

    private static KeyValuePair<ByteString, ByteString> Tag(string key, string value) =>
        new(ByteString.FromText(key), ByteString.FromText(value));
}
