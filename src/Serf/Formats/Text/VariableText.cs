using System;
using System.Collections.Generic;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Formats.Text;

/// <summary>Takes apart the text of a variable as env files and YAML deliver it.</summary>
internal static class VariableText
{
    private const string Quotes = "\"'`\u2018\u2019\u201c\u201d\u201e";

    /// <summary>Removes the whitespace around a value, and the quotes that enclose all of it.</summary>
    public static string Unwrap(string text)
    {
        string bare = TextFile.Bare(text);
        if (bare is not (['"', .., '"'] or ['\'', .., '\'']))
        {
            return bare;
        }

        if (Json(bare, out _) is { Kind: JsonKind.Text } escaped)
        {
            return escaped.Text;
        }

        // In "a","b" the first quote does not belong to the last. People do not escape those of JSON, however.
        string inner = bare[1..^1];
        bool isOneValue = !inner.Contains(bare[0], StringComparison.Ordinal)
            || inner is ['[', .., ']'] or ['{', .., '}'];
        return isOneValue ? inner : bare;
    }

    /// <returns>Null if the text is not JSON.</returns>
    public static JsonValue? Json(string text, out string error)
    {
        JsonError? failure = JsonTree.ReadWhole(ByteText.ToBytes(text), out JsonValue value);
        error = failure?.Text ?? "";
        return failure is null ? value : null;
    }

    /// <returns>What an unwrapped value still has of the syntax of its file, or null.</returns>
    public static string? LeftoverIn(string text)
    {
        if (text.Contains(" #", StringComparison.Ordinal) || text.Contains("\t#", StringComparison.Ordinal))
        {
            return "a comment";
        }

        if (text.AsSpan().ContainsAny('\n', '\r'))
        {
            return "a line break";
        }

        bool hasQuote = text is ['[', '"' or '\'', ..] || (text.Length > 0 && IsQuote(text[0]))
            || (text.Length > 0 && IsQuote(text[^1]) && text.AsSpan().Count(text[^1]) % 2 == 1);
        return hasQuote ? "a quote" : null;
    }

    /// <summary>The lines of a value, without comment lines and the dashes of a YAML list.</summary>
    public static List<string> Lines(string text)
    {
        List<string> lines = [];
        foreach (string line in text.Split('\n'))
        {
            string bare = TextFile.Bare(line);
            if (bare is not ("" or ['#', ..]))
            {
                lines.Add(bare is ['-', ' ', ..] ? bare[2..].TrimStart() : bare);
            }
        }

        return lines;
    }

    /// <summary>The items between commas and line breaks.</summary>
    public static List<string> Items(string text)
    {
        List<string> items = [];
        foreach (string line in Lines(WithoutBrackets(text)))
        {
            items.AddRange(Split(line, ","));
        }

        return items;
    }

    /// <summary>The words between spaces.</summary>
    public static List<string> Words(string text) => Split(text, " \t");

    /// <summary>Splits at the separators that are not in the quotes of an item or of the value after a name.</summary>
    public static List<string> Split(string text, string separators)
    {
        List<string> parts = [];
        int start = 0;
        for (int index = 0; index <= text.Length; index++)
        {
            if (index == text.Length || separators.Contains(text[index], StringComparison.Ordinal))
            {
                if (TextFile.Bare(text[start..index]) is { Length: > 0 } part)
                {
                    parts.Add(part);
                }

                start = index + 1;
            }
            else if (text[index] is '"' or '\'' && (index == start || text[index - 1] is '=' or ' '))
            {
                index = Math.Max(index, text.IndexOf(text[index], index + 1));
            }
        }

        return parts;
    }

    private static bool IsQuote(char letter) => Quotes.Contains(letter, StringComparison.Ordinal);

    // YAML, Python and Go's templates print a list as [a, b], ['a', 'b'] and [a b]. IPv6 has brackets, too.
    private static string WithoutBrackets(string text)
    {
        if (text is not ['[', .., ']'])
        {
            return text;
        }

        string first = text[1..text.IndexOf(']', StringComparison.Ordinal)].Split('%')[0];
        bool isIPv6 = first.Contains(':', StringComparison.Ordinal) && NodeAddress.TryParseIp(first, 0, out _);
        return isIPv6 ? text : text[1..^1];
    }
}
