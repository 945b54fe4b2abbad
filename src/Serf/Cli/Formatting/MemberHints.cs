using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Cli.Formatting;

/// <summary>Explains why no member passes the filters of a command.</summary>
internal static class MemberHints
{
    private const string Alive = "alive";

    /// <summary>Explains a list that is empty, or that lacks a value of <c>-node</c>.</summary>
    /// <param name="all">Lists all members that the agent knows.</param>
    public static List<string> OfSelection(
        MembersFilteredRequest request, List<string> nodes, List<RpcMember> selected, Func<List<RpcMember>> all)
    {
        List<string> hints = selected.Count < nodes.Count ? OfNodes(nodes, all()) : [];
        return selected.Count == 0 && hints.Count == 0 ? OfList(request, all()) : hints;
    }

    /// <summary>Explains an empty list of members.</summary>
    /// <param name="members">All members that the agent knows.</param>
    public static List<string> OfList(MembersFilteredRequest request, List<RpcMember> members)
    {
        List<string> hints = [];
        if (MemberFilter.CheckStatus(request.Status) is { } unknown)
        {
            hints.Add(unknown);
        }

        if (!request.Name.IsEmpty
            && !Exists(members, request.Name, anchored: true, static member => member.Name))
        {
            bool isPart = Exists(members, request.Name, anchored: false, static member => member.Name);
            hints.Add($"no member is named {Quoted(request.Name)}"
                + (isPart ? "; an expression must match the whole name" : ""));
        }

        AddTags(hints, request.Tags, members, anchored: true);
        if (hints.Count == 0)
        {
            hints.Add(request.Tags.Count == 0 && request.Name.IsEmpty && request.Status.IsEmpty
                ? "the agent knows no members"
                : "no member matches");
        }

        return hints;
    }

    /// <summary>Names the values of <c>-node</c> that are no member's name.</summary>
    /// <param name="members">All members that the agent knows.</param>
    public static List<string> OfNodes(List<string> nodes, List<RpcMember> members)
    {
        HashSet<string> names = [.. members.ConvertAll(static member => member.Name.ToString())];
        return nodes.FindAll(node => !names.Contains(node)).ConvertAll(node =>
            $"no member is named {Quoted(ByteString.FromText(node))}{VisibleText.Of(Hint.Meant(node, names))}");
    }

    /// <summary>Explains filters of a query that no member passes.</summary>
    /// <param name="members">All members that the agent knows.</param>
    public static List<string> OfQuery(in QueryRequest request, List<RpcMember> members)
    {
        List<string> hints = [];
        foreach (ByteString node in request.FilterNodes)
        {
            string? status = StatusOf(members, node);
            if (status != Alive)
            {
                hints.Add(status is null
                    ? $"there is no member named {Quoted(node)}"
                    : $"{Quoted(node)} is {status}, and may not answer");
            }
        }

        AddTags(hints, request.FilterTags, members, anchored: false);
        return hints;
    }

    /// <returns>Null if there is no such member.</returns>
    public static string? StatusOf(List<RpcMember> members, ByteString node) =>
        members.Find(member => member.Name.Equals(node)).Status;

    /// <summary>
    /// Fetches the members for a hint before the main call. If the agent does not respond, there is no hint:
    /// the main call then fails for the same reason and prints its error.
    /// </summary>
    public static List<RpcMember>? MembersOrNull(RpcClient client)
    {
        try
        {
            // If HashiCorp Serf refuses a request that has a body, it takes the body for the next request.
            _ = client.Members();
            return client.MembersOfCluster();
        }
        catch (RpcClientException)
        {
            return null;
        }
    }

    private static void AddTags(List<string> hints, Tags filters, List<RpcMember> members, bool anchored)
    {
        foreach ((ByteString key, ByteString pattern) in filters.Entries)
        {
            if (Exists(members, pattern, anchored, member => member.Tags[key.Span]))
            {
                continue;
            }

            HashSet<string> keys = KeysOf(members);
            string name = key.ToString();
            hints.Add(keys.Contains(name)
                ? $"no member has a tag {Quoted(key)} that matches {Quoted(pattern)}"
                : $"no member has a tag {Quoted(key)}{Hint.Meant(name, keys)}");
        }
    }

    // The agent refuses an invalid expression, and its error needs no hint.
    private static bool Exists(
        List<RpcMember> members, ByteString pattern, bool anchored, Func<RpcMember, ByteString> value) =>
        !Re2Regex.TryCreate(pattern.Span, anchored, out Re2Regex? expression, out _)
        || members.Exists(member => expression.Matches(value(member).Span));

    private static HashSet<string> KeysOf(List<RpcMember> members)
    {
        HashSet<string> keys = [];
        foreach (RpcMember member in members)
        {
            foreach ((ByteString key, _) in member.Tags.Entries)
            {
                keys.Add(key.ToString());
            }
        }

        return keys;
    }

    private static string Quoted(ByteString text) => GoText.Quote(
        text.Span[..Math.Min(text.Length, Limits.NameShownSizeMax)]);
}
