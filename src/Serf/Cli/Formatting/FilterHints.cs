using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using TagFilter = System.Collections.Generic.KeyValuePair<Serf.Primitives.ByteString, Serf.Primitives.ByteString>;

namespace Serf.Cli.Formatting;

/// <summary>Names the filters of <c>serf wait</c> that leave too few members.</summary>
internal static class FilterHints
{
    private const int MemberCountMax = 5;

    /// <param name="nodes">From <c>-node</c>; empty for all.</param>
    /// <param name="members">All members.</param>
    /// <param name="wanted">How many members must match.</param>
    /// <returns>Visible text.</returns>
    public static List<string> Of(
        MembersFilteredRequest request, List<string> nodes, List<RpcMember> members, long wanted)
    {
        List<string> hints = MemberHints.OfNodes(nodes, members);
        List<RpcMember> named = NodeFlag.Select(members, nodes);
        if (!request.Name.IsEmpty)
        {
            named = named.FindAll(member => Matches(request.Name, member.Name));
            if (named.Count < wanted)
            {
                string found = named.Count == 0
                    ? "no member"
                    : "only " + NameList.Of(named.ConvertAll(static member => member.Name), MemberCountMax);
                hints.Add($"-name={ShellWord.Of(request.Name.ToString())} matches {found}");
            }
        }

        hints.AddRange(OfTags([.. request.Tags.Entries], named.FindAll(ClusterSelection.IsAlive)));
        return hints.ConvertAll(static hint => VisibleText.Of(hint));
    }

    // The user waits for the members that fail the fewest filters. The others usually have another role.
    private static IEnumerable<string> OfTags(List<TagFilter> filters, List<RpcMember> live)
    {
        int FailureCount(RpcMember member) => filters.Count(filter => !Passes(member, filter));
        int fewest = live.Select(FailureCount).Where(static count => count > 0).DefaultIfEmpty().Min();
        List<RpcMember> nearest = live.FindAll(member => FailureCount(member) == fewest);
        nearest.Sort(static (left, right) => left.Name.CompareTo(right.Name));
        foreach (TagFilter filter in filters)
        {
            List<string> failing = nearest.FindAll(member => !Passes(member, filter))
                .ConvertAll(member => Describe(member, filter.Key));
            if (failing.Count == 0)
            {
                continue;
            }

            string key = filter.Key.ToString();
            yield return $"-tag={ShellWord.Of($"{key}={filter.Value}")} does not match these live members: "
                + NameList.Of(failing, MemberCountMax);
            if (key.StartsWith(KeptEntry.TagPrefix, StringComparison.Ordinal))
            {
                yield return "to see the state of that deploy, run: serf kept "
                    + ShellWord.Of(key[KeptEntry.TagPrefix.Length..]);
            }
        }
    }

    private static string Describe(RpcMember member, ByteString key) =>
        member.Tags[key.Span] is { IsEmpty: false } value
            ? $"{member.Name} ({key}={value})"
            : $"{member.Name} (no such tag)";

    private static bool Passes(RpcMember member, TagFilter filter) =>
        Matches(filter.Value, member.Tags[filter.Key.Span]);

    private static bool Matches(ByteString pattern, ByteString value) =>
        Re2Regex.TryCreate(pattern.Span, anchored: true, out Re2Regex? expression, out _)
        && expression.Matches(value.Span);
}
