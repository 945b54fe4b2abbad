using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Hosts.History;

/// <summary>Tells the history which tags a member has changed (<c>docs/protocol/commands.md#history</c>).</summary>
internal sealed class TagChanges
{
    // Stored entries have only this text to tell the two kinds apart.
    private const string OwnPrefix = "Serf's tags: ";
    private const string OtherPrefix = "tags: ";

    private readonly Dictionary<ByteString, MemberInfo> _members = new(ByteString.Comparer);

    /// <summary>The member has changed nothing but the tags with which Serf shows its versions.</summary>
    public static bool IsOfOwnTags(HistoryEntry entry) =>
        entry.Kind == HistoryEntry.MemberUpdate && entry.Detail.StartsWith(OwnPrefix, StringComparison.Ordinal);

    /// <summary>Takes every event of every member.</summary>
    /// <returns>The <see cref="HistoryEntry.Detail"/> for the event.</returns>
    public string Record(SerfEventKind kind, MemberInfo member)
    {
        _members.Remove(member.Name, out MemberInfo? before);
        if (kind != SerfEventKind.MemberReap)
        {
            _members[member.Name] = member;
        }

        if (kind != SerfEventKind.MemberUpdate || before is null || before.Tags.IsSameAs(member.Tags))
        {
            return member.Reason;
        }

        List<(string Key, string Text)> changes = Compare(before.Tags, member.Tags);
        bool isOwn = before.Address == member.Address && changes.TrueForAll(static change => IsOwn(change.Key));
        return (isOwn ? OwnPrefix : OtherPrefix) + string.Join(", ", changes.ConvertAll(static change => change.Text));
    }

    private static bool IsOwn(string key) => key is KeptEntry.FailedTag or KeptEntry.RefusedTag
        || key.StartsWith(KeptEntry.TagPrefix, StringComparison.Ordinal);

    private static List<(string Key, string Text)> Compare(Tags before, Tags after)
    {
        Dictionary<ByteString, ByteString> rest = new(before.Entries.ToArray(), ByteString.Comparer);
        List<(string Key, string Text)> changes = [];
        foreach ((ByteString key, ByteString value) in after.Entries)
        {
            if (!rest.Remove(key, out ByteString old) || old != value)
            {
                changes.Add((key.ToString(), $"{key}={value}"));
            }
        }

        foreach ((ByteString key, _) in before.Entries)
        {
            if (rest.ContainsKey(key))
            {
                changes.Add((key.ToString(), $"{key} removed"));
            }
        }

        return changes;
    }
}
