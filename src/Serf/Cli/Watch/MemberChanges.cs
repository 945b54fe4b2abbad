using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Watch;

/// <summary>Describes changes to the list of <c>serf watch</c>; see docs/protocol/commands.md#watch.</summary>
internal sealed class MemberChanges
{
    private const string Alive = "alive";

    // All members at the last update. Listed members are stored as the list showed them.
    private Dictionary<ByteString, Entry>? _before;

    /// <param name="list">The list of the watch.</param>
    /// <param name="known">All members that the agent knows, without filters.</param>
    /// <returns>A row of visible text for each change, ordered by name. Null at the first call.</returns>
    public List<ScreenRow>? Update(List<RpcMember> list, List<RpcMember> known)
    {
        Dictionary<ByteString, Entry> present = new(ByteString.Comparer);
        known.ForEach(member => present[member.Name] = new Entry(member, IsListed: false));
        list.ForEach(member => present[member.Name] = new Entry(member, IsListed: true));
        Dictionary<ByteString, Entry>? before = _before;
        _before = present;
        if (before is null)
        {
            return null;
        }

        List<ScreenRow> rows = [];
        foreach (Entry entry in present.Values)
        {
            Entry? old = before.GetValueOrDefault(entry.Member.Name);
            bool wasShown = old is { IsShown: true };

            // Keep tracking a leaving member until it has left.
            entry.IsFollowed = wasShown && entry.Member.Status != Alive;
            if (entry.IsListed || wasShown)
            {
                Describe(old, entry.Member, rows);
            }
        }

        foreach (Entry old in before.Values)
        {
            if (old.IsShown && !present.ContainsKey(old.Member.Name))
            {
                rows.Add(Row(old.Member, $"{old.Member.Status} → forgotten", Colour.Faint));
            }
        }

        rows.Sort(static (left, right) => string.CompareOrdinal(left.Text, right.Text));
        return rows;
    }

    private static void Describe(Entry? old, RpcMember member, List<ScreenRow> rows)
    {
        string tags = MemberList.TextOf(member.Tags);
        string reason = member.Reason == "" || member.Reason == member.Status ? "" : ": " + member.Reason;
        List<string> changes = [];
        if (old?.Member is { } before)
        {
            Add("", before.Status, member.Status, reason);
            Add("address ", before.Address.ToString(), member.Address.ToString());
            Add("tags ", MemberList.TextOf(before.Tags), tags);
        }

        if (changes.Count == 0 && old is not { IsShown: true })
        {
            changes.Add(member.Status == Alive
                ? $"joined: {member.Address} {tags}".TrimEnd()
                : member.Status + reason);
        }

        if (changes.Count > 0)
        {
            Colour colour = member.Status == "failed" ? Colour.Bad
                : member.Status != Alive ? Colour.Warning
                : old is { IsShown: true, Member.Status: Alive } ? Colour.None
                : Colour.Good;
            rows.Add(Row(member, string.Join("; ", changes), colour));
        }

        void Add(string what, string from, string to, string why = "")
        {
            if (from != to)
            {
                changes.Add($"{what}{(from == "" ? "none" : from)} → {(to == "" ? "none" : to)}{why}");
            }
        }
    }

    private static ScreenRow Row(RpcMember member, string text, Colour colour) =>
        new(VisibleText.Of($"{member.Name} {text}"), colour);

    private sealed record Entry(RpcMember Member, bool IsListed)
    {
        public bool IsFollowed { get; set; }

        public bool IsShown => IsListed || IsFollowed;
    }
}
