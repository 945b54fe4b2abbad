using System;
using System.Buffers;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Deploys.Rollouts;
using Serf.Formats.Results;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cli.Parsing;

/// <summary>The flags <c>-node</c> and <c>-tag</c> of <c>run</c>, <c>deploy</c> and <c>event</c>.</summary>
internal sealed class TargetFlags(FlagSet flags)
{
    // No shell wildcard has these.
    private static readonly SearchValues<char> _operators = SearchValues.Create("^$|()\\+{");

    private readonly Flag<List<string>> _nodes = flags.AddList("node");
    private readonly Flag<List<string>> _tags = flags.AddList("tag");

    /// <summary>A value of <c>-node</c> may be several names. Only the member list can tell.</summary>
    public bool HasLists => _nodes.Value.Exists(NodeNames.MayBeList);

    /// <summary>As <see cref="NodeNames.In"/>. Asks the agent for its members only if a value may be a list.</summary>
    public static List<string> ReadNames(List<string> values, RpcClient client) =>
        NodeNames.In(values, values.Exists(NodeNames.MayBeList) ? client.Members() : null);

    /// <param name="members">Null leaves lists of names as they are.</param>
    /// <exception cref="CommandException">A filter would not select what it seems to.</exception>
    public EventTarget Read(List<RpcMember>? members = null)
    {
        List<KeyValuePair<ByteString, ByteString>> filters = Command.ReadPairs(_tags);
        foreach ((ByteString tag, ByteString expression) in filters)
        {
            if (MistakeIn(tag.ToString(), expression.ToString()) is { } mistake)
            {
                throw new CommandException(VisibleText.Of($"Error: {mistake}"));
            }
        }

        List<ByteString> nodes = NodeNames.In(_nodes.Value, members).ConvertAll(ByteString.FromText);
        return EventTarget.Of(nodes, new TagFilters(filters).Anchored);
    }

    /// <summary>Compares the filters with the members' tags.</summary>
    /// <param name="selection">Its target has the named nodes.</param>
    /// <exception cref="CommandException">A filter seems to be meant for a part of a value.</exception>
    public void Review(CliContext context, List<RpcMember> members, MemberSelection selection)
    {
        List<KeyValuePair<ByteString, ByteString>> filters = Command.ReadPairs(_tags);
        List<RpcMember> required = members.FindAll(selection.IsRequired);
        if (new TagFilters(filters).FindNarrowing(selection.Target.Nodes, TagsOf(required), Spelling) is { } error)
        {
            throw new CommandException(VisibleText.Of($"Error: {error}"));
        }

        foreach ((ByteString tag, ByteString expression) in filters)
        {
            ClusterSelection.WarnOfMissingTag(context, tag, expression, required);
        }
    }

    /// <exception cref="CommandException">A filter leaves out a node that the target names.</exception>
    public static void RefuseDropped(EventTarget target, List<RpcMember> members)
    {
        if (TagFilters.FindDropped(target, TagsOf(members)) is { } error)
        {
            throw new CommandException(VisibleText.Of($"Error: {error}"));
        }
    }

    /// <returns>The flag that gives this filter of the wire.</returns>
    public static string FlagOf(string tag, string filter) => Spelling(tag, filter switch
    {
        ['^', '(', .. string inner, ')', '$'] when TagFilters.Anchor(inner) == filter => inner,
        _ when TagFilters.Anchor(filter) == filter => filter,
        _ => $".*({filter}).*",
    });

    private static List<(ByteString Name, Tags Tags)> TagsOf(List<RpcMember> members) =>
        members.FindAll(static one => !one.HasUnknownTags).ConvertAll(static one => (one.Name, one.Tags));

    private static string Spelling(string tag, string expression) => "-tag=" + ShellWord.Of($"{tag}={expression}");

    private static string? MistakeIn(string tag, string expression)
    {
        string flag = Spelling(tag, expression);
        if (expression.Length == 0)
        {
            return $"{flag} has no expression. Is a variable empty? For the nodes without that tag, write "
                + Spelling(tag, "^$");
        }

        bool isWildcard = expression.AsSpan().ContainsAny('*', '?')
            && !expression.Contains(".*", StringComparison.Ordinal) && !expression.AsSpan().ContainsAny(_operators);
        string notWildcard =
            $"{flag} takes a regular expression, not a shell wildcard. Write {Spelling(tag, FromWildcard(expression))}";
        if (!Re2Regex.TryCreate(ByteText.ToBytes(expression), anchored: false, out Re2Regex? compiled, out _))
        {
            // The target names any other error.
            return isWildcard ? notWildcard : null;
        }

        if (expression.Trim('^', '$') == ".*" || !MatchesEmptyPiece(compiled, expression))
        {
            return null;
        }

        return isWildcard
            ? notWildcard
            : $"{flag} also selects the nodes without that tag. Is a variable empty? If that is meant, write "
                + Spelling(tag, TagFilters.Anchor(expression));
    }

    // With anchors at both ends, like ^$ or ^[^x]*$, the user means the empty value. Such an expression fails on a
    // value with all kinds of characters.
    private static bool MatchesEmptyPiece(Re2Regex compiled, string expression)
    {
        List<byte> mixed = [.. ByteText.ToBytes(expression)];
        for (byte letter = 0; letter < 0x80; letter++)
        {
            mixed.Add(letter);
        }

        return compiled.Matches([]) && compiled.Matches([.. mixed]);
    }

    private static string FromWildcard(string wildcard) => "^" + wildcard
        .Replace(".", "\\.", StringComparison.Ordinal)
        .Replace("?", ".", StringComparison.Ordinal)
        .Replace("*", ".*", StringComparison.Ordinal) + "$";
}
