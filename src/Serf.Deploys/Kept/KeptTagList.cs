using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Deploys.Kept;

/// <summary>
/// Collects the tags with which a node shows its versions, and fits them beside its other tags
/// (<c>docs/protocol/kept.md#tags</c>).
/// </summary>
internal sealed class KeptTagList
{
    // The first get room first.
    private List<VersionTag> _versions = [];

    public List<ByteString> Failed { get; } = [];

    public List<ByteString> Refused { get; } = [];

    /// <summary>Whether a member with these tags could identify all its versions, if it shortened the labels.</summary>
    public static bool FitsShortened(Tags tags) => KeptEntry.Fits(Tags.From(tags.Entries.ToArray().Select(
        static tag => tag.Key.ToString().StartsWith(KeptEntry.TagPrefix, StringComparison.Ordinal)
            ? Tag(tag.Key.ToString(), ShortLabel.Shortest(tag.Value.ToString()))
            : tag)));

    public void Show(KeptEntry entry, ulong content) => Add(entry, entry.LabelOf(content), isShown: true);

    /// <summary>Keeps the room of a tag that the node has given up during a run, or after a failure.</summary>
    public void Reserve(KeptEntry entry) => Add(entry, entry.Label, isShown: false);

    /// <summary>Orders the names so that a new one takes no room from those of the list before.</summary>
    public void Follow(KeptTagList before)
    {
        List<string> keys = before._versions.ConvertAll(static one => one.Key);
        _versions =
        [
            .. _versions.OrderBy(one => keys.IndexOf(one.Key) is >= 0 and int place ? place : keys.Count)
                .ThenBy(static one => one.FirstSerial),
        ];
    }

    public bool IsSameAs(KeptTagList other) => ToTags().IsSameAs(other.ToTags())
        && _versions.Select(static one => one.Key).SequenceEqual(other._versions.Select(static one => one.Key));

    /// <summary>As on a node that has room for all.</summary>
    public Tags ToTags() => Join(WithLists(Tags.Empty), _versions.Where(static one => one.IsShown));

    /// <summary>Whether each version can be identified beside these tags.</summary>
    public bool HasRoomBeside(Tags others) => _versions.Count == 0 || Fit(others, _versions, ShortLabel.Shortest);

    /// <returns>All tags of the node. No more labels are shortened than necessary.</returns>
    public Tags AddTo(Tags others)
    {
        List<VersionTag> shown = PlacedBeside(others).FindAll(static one => one.IsShown);
        if (Fit(WithLists(others), shown, ShortLabel.Shortest))
        {
            others = WithLists(others);
        }

        VersionTag[] forms = [.. shown];
        Func<string, string>[] steps = [ShortLabel.Readable, ShortLabel.Shortest, static _ => ShortLabel.Unknown];
        foreach (Func<string, string> shorten in steps)
        {
            for (int index = shown.Count - 1; index >= 0 && !KeptEntry.Fits(Join(others, forms)); index--)
            {
                if (shorten(shown[index].Label) is { } label && label.Length < forms[index].Label.Length)
                {
                    forms[index] = shown[index] with { Label = label };
                }
            }
        }

        return Join(others, forms);
    }

    private static bool Fit(Tags others, List<VersionTag> versions, Func<string, string> shorten) =>
        KeptEntry.Fits(Join(others, versions.Select(one => one with { Label = shorten(one.Label) })));

    private static Tags Join(Tags others, IEnumerable<VersionTag> versions) =>
        Tags.From([.. others.Entries, .. versions.Select(static one => Tag(one.Key, one.Label))]);

    private static Tags WithList(Tags tags, string key, List<ByteString> names) => names.Count == 0
        ? tags
        : Tags.From([.. tags.Entries, Tag(key, string.Join(',', names.ConvertAll(static name => name.ToString())))]);

    private static KeyValuePair<ByteString, ByteString> Tag(string key, string value) =>
        new(ByteString.FromText(key), ByteString.FromText(value));

    private void Add(KeptEntry entry, string label, bool isShown)
    {
        ulong firstSerial = entry.Record is { } record ? KeptEntry.FirstSerialOf(record) : ulong.MaxValue;
        _versions.Add(new(KeptEntry.TagPrefix + entry.Name, label, isShown, firstSerial));
    }

    private Tags WithLists(Tags tags) =>
        WithList(WithList(tags, KeptEntry.FailedTag, Failed), KeptEntry.RefusedTag, Refused);

    // Labels do not count here, so a new version of one name never takes the tag of another.
    private List<VersionTag> PlacedBeside(Tags others)
    {
        List<VersionTag> placed = [];
        foreach (VersionTag version in _versions)
        {
            if (Fit(others, [.. placed, version], static _ => ShortLabel.Unknown))
            {
                placed.Add(version);
            }
        }

        return placed;
    }

    private sealed record VersionTag(string Key, string Label, bool IsShown, ulong FirstSerial);
}
