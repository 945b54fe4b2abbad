using System;
using System.Buffers;
using System.Collections.Generic;
using Serf.Agent.Results;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Parsing;

/// <summary>The flags <c>-node</c> and <c>-tag</c> of <c>serf run</c> and <c>serf event</c>.</summary>
internal sealed class TargetFlags(FlagSet flags)
{
    // No shell wildcard has these.
    private static readonly SearchValues<char> _operators = SearchValues.Create("^$|()\\+{");

    private readonly Flag<List<string>> _nodes = flags.AddList("node");
    private readonly Flag<List<string>> _tags = flags.AddList("tag");

    /// <summary>An expression must match the whole value of its tag, as in <c>serf members</c>.</summary>
    public bool MatchesWholeValues { get; init; }

    /// <summary>A value of <c>-node</c> may be several names. Only the member list can tell.</summary>
    public bool HasLists => _nodes.Value.Exists(NodeNames.MayBeList);

    /// <summary>As <see cref="NodeNames.In"/>. Asks the agent for its members only if a value may be a list.</summary>
    public static List<string> ReadNames(List<string> values, RpcClient client) =>
        NodeNames.In(values, values.Exists(NodeNames.MayBeList) ? client.Members() : null);

    /// <param name="members">Null leaves lists of names as they are.</param>
    /// <exception cref="CommandException">A filter would not select what it seems to.</exception>
    public EventTarget Read(List<RpcMember>? members = null)
    {
        List<KeyValuePair<ByteString, ByteString>> filters = [];
        foreach ((ByteString tag, ByteString expression) in Command.ReadPairs(_tags))
        {
            if (MistakeIn(tag.ToString(), expression.ToString()) is { } mistake)
            {
                throw new CommandException(VisibleText.Of($"Error: {mistake}"));
            }

            ByteString meant = MatchesWholeValues ? ByteString.FromText(Anchored(expression.ToString())) : expression;
            if (!filters.Exists(other => other.Key == tag && other.Value == meant))
            {
                filters.Add(new(tag, meant));
            }
        }

        return EventTarget.Of(NodeNames.In(_nodes.Value, members).ConvertAll(ByteString.FromText), filters);
    }

    /// <returns>The flag that gives this filter where <see cref="MatchesWholeValues"/> holds.</returns>
    public static string FlagOf(string tag, string filter)
    {
        string expression = filter switch
        {
            ['^', '(', .. string inner, ')', '$'] when Anchored(inner) == filter => inner,
            _ when Anchored(filter) == filter => filter,
            _ => $".*({filter}).*",
        };
        return "-tag=" + ShellWord.Of($"{tag}={expression}");
    }

    private static string Anchored(string expression)
    {
        if (expression.Contains('|'))
        {
            return $"^({expression})$";
        }

        return expression is ['^', .., not '\\', '$'] ? expression : $"^{expression}$";
    }

    private static string? MistakeIn(string tag, string expression)
    {
        string flag = "-tag=" + ShellWord.Of($"{tag}={expression}");
        string Spelling(string meant) => "-tag=" + ShellWord.Of($"{tag}={meant}");

        if (expression.Length == 0)
        {
            return $"{flag} has no expression, and would select every node. Is a variable empty? For the nodes "
                + $"without that tag, write {Spelling("^$")}";
        }

        bool isWildcard = expression.AsSpan().ContainsAny('*', '?')
            && !expression.Contains(".*", StringComparison.Ordinal) && !expression.AsSpan().ContainsAny(_operators);
        if (!Re2Regex.TryCreate(ByteText.ToBytes(expression), anchored: false, out Re2Regex? compiled, out _))
        {
            // The target names any other error.
            return isWildcard
                ? $"{flag} takes a regular expression, not a shell wildcard. Write {Spelling(FromWildcard(expression))}"
                : null;
        }

        if (expression.Trim('^', '$') == ".*" || !MatchesEverything(compiled, expression))
        {
            return null;
        }

        return isWildcard
            ? $"{flag} is a regular expression that matches every value, not a shell wildcard. "
                + $"Write {Spelling(FromWildcard(expression))}"
            : $"{flag} matches every value, and would select every node. Is a variable empty? If that is meant, "
                + $"write {Spelling(".*")}";
    }

    // Such an expression matches an empty piece of any value. One that is anchored at both ends, like ^$ or ^[^x]*$,
    // fails on a value with all kinds of characters.
    private static bool MatchesEverything(Re2Regex compiled, string expression)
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
