using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Top;
using Serf.Cluster.Members;
using Serf.Deploys.Completion;
using Serf.Formats.Results;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Completion;

/// <summary>The values that completion scripts fetch from an agent.</summary>
internal static class CompletionLists
{
    private const int EventCount = 20;
    private const int DescriptionWidth = 50;

    public static bool Has(string list) => list is "nodes" or "tags" or "tag-keys" or "events" or DeployWords.List;

    /// <returns>One line per value. An event's line is its ID, a tab and its name.</returns>
    /// <inheritdoc cref="DeployWords.Read" path="/param"/>
    public static List<string> Read(RpcClient client, string list, ReadOnlySpan<string> typed, CommandEntry[] table)
    {
        if (list == DeployWords.List)
        {
            return Typable([.. DeployWords.Read(client, typed, table)]);
        }

        if (list == "events")
        {
            return LastEvents.Read(client, EventCount).ConvertAll(
                static entry => $"{entry.Id}\t{ScreenText.Cut(HistoryText.Brief(entry), DescriptionWidth)}");
        }

        HashSet<string> values = [];
        foreach (RpcMember member in client.Members())
        {
            if (list == "nodes")
            {
                values.Add(member.Name.ToString());
                continue;
            }

            foreach ((ByteString key, ByteString value) in member.Tags.Entries)
            {
                values.Add(list == "tags" ? $"{key}={ExpressionOf(value.ToString())}" : key.ToString());
            }
        }

        return Typable(values);
    }

    // A value with control characters could not be typed.
    private static List<string> Typable(HashSet<string> values)
    {
        List<string> lines = [.. values];
        lines.RemoveAll(static value => VisibleText.Of(value) != value);
        lines.Sort(StringComparer.Ordinal);
        return lines;
    }

    // Dots stay unescaped for readability: a dot also matches itself.
    private static string ExpressionOf(string value)
    {
        StringBuilder expression = new();
        foreach (char character in value)
        {
            expression.Append(@"\+*?()|[]{}^$".Contains(character) ? "\\" : "").Append(character);
        }

        return expression.ToString();
    }
}
