using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>
/// The tag filters of an event or a command as a user gives them: each must match the whole value. On the wire and in
/// the store an expression matches anywhere, so the sender adds the anchors, and every release selects the same nodes.
/// </summary>
internal sealed class TagFilters(IReadOnlyList<KeyValuePair<ByteString, ByteString>> given)
{
    private static readonly char[] _itemSeparators = [',', ';', ' '];

    /// <summary>The filters as they travel, each once.</summary>
    public List<KeyValuePair<ByteString, ByteString>> Anchored { get; } = Anchor(given);

    /// <summary>Null, or why a filter is most likely a variable that is not set.</summary>
    public string? Error
    {
        get
        {
            foreach ((ByteString tag, ByteString expression) in given)
            {
                if (expression.IsEmpty)
                {
                    return $"the filter of the tag '{tag}' has no expression. For the nodes without it, write '^$'";
                }
            }

            return null;
        }
    }

    /// <summary>Whether the filters match only whole values just as they were given.</summary>
    public bool IsAnchored => given.All(filter => filter.Value.Equals("^$"u8) || Anchored.Contains(filter));

    /// <returns>An expression that matches only whole values, or the same one if it is not valid.</returns>
    public static string Anchor(string expression)
    {
        // Anchors could make it valid, as in "a)|(b", and its error would quote what nobody has written.
        if (!Re2Regex.TryCreate(ByteText.ToBytes(expression), anchored: false, out _, out _))
        {
            return expression;
        }

        if (expression.Contains('|', StringComparison.Ordinal))
        {
            return expression is ['^', '(', .. string inner, ')', '$'] && IsGroupContent(inner)
                ? expression
                : $"^({expression})$";
        }

        return expression is ['^', .., not '\\', '$'] ? expression : $"^{expression}$";
    }

    /// <summary>
    /// Finds a filter that matches only a part of a member's value, and seems to be meant for that: the part is one
    /// item of a list, or the filter has anchors of its own, or it selects nobody. Also applies
    /// <see cref="FindDropped"/>.
    /// </summary>
    /// <param name="nodes">The nodes that the event names; empty for all.</param>
    /// <param name="members">Those that could get the event.</param>
    /// <param name="spell">Writes a tag and an expression as the user would.</param>
    /// <returns>Null, or the error with the ways out.</returns>
    public string? FindNarrowing(
        IReadOnlyList<ByteString> nodes, IEnumerable<(ByteString Name, Tags Tags)> members,
        Func<string, string, string> spell)
    {
        if (IsAnchored && nodes.Count == 0)
        {
            return null;
        }

        EventTarget whole = EventTarget.Of([.. nodes], Anchored);
        EventTarget anywhere = EventTarget.Of([.. nodes], given);
        bool selectsAny = false;
        List<(ByteString Name, Tags Tags)> leftOut = [];
        foreach ((ByteString name, Tags tags) in members)
        {
            if (whole.Selects(name, tags))
            {
                selectsAny = true;
            }
            else if (anywhere.Selects(name, tags))
            {
                leftOut.Add((name, tags));
            }
        }

        foreach ((ByteString tag, ByteString expression) in given)
        {
            if (leftOut.Count > 0 && Re2Regex.TryCreate(
                ByteText.ToBytes(Anchor(expression.ToString())), anchored: false, out Re2Regex? compiled, out _))
            {
                Filter filter = new(tag, expression.ToString(), compiled, spell);
                foreach ((ByteString name, Tags tags) in leftOut)
                {
                    if (filter.NarrowingOf(name, tags[tag.Span].ToString(), selectsAny) is { } error)
                    {
                        return error;
                    }
                }
            }
        }

        return FindDropped(whole, members);
    }

    /// <summary>A node that the user has named counts, so a filter must not leave it out in silence.</summary>
    /// <returns>Null, or the error. Null also if the target selects nobody, which has its own error.</returns>
    public static string? FindDropped(EventTarget target, IEnumerable<(ByteString Name, Tags Tags)> members)
    {
        if (target.Nodes.Count == 0 || target.Filters.Count == 0)
        {
            return null;
        }

        List<(ByteString Name, Tags Tags)> named = [.. members.Where(one => target.Names(one.Name))];
        List<ByteString> dropped =
            named.FindAll(one => !target.Selects(one.Name, one.Tags)).ConvertAll(static one => one.Name);
        return dropped.Count == 0 || dropped.Count == named.Count
            ? null
            : $"these nodes are named, but do not match {EventTarget.Of([], target.Filters)}: {NameList.Of(dropped)}. "
                + "Leave them out, or change the filter";
    }

    /// <summary>Finds such a filter for a node's own list of members.</summary>
    public string? FindNarrowing(
        IReadOnlyList<ByteString> nodes, IEnumerable<MemberInfo> members, Func<string, string, string> spell) =>
        FindNarrowing(
            nodes,
            members.Where(static one => !one.HasUnknownTags && (one.Status != MemberStatus.Left || one.IsExpected))
                .Select(static one => (one.Name, one.Tags)),
            spell);

    private static List<KeyValuePair<ByteString, ByteString>> Anchor(
        IReadOnlyList<KeyValuePair<ByteString, ByteString>> filters)
    {
        List<KeyValuePair<ByteString, ByteString>> anchored = [];
        foreach ((ByteString tag, ByteString expression) in filters)
        {
            // The value of a reserved tag is an option of the event.
            ByteString whole = tag.Span is [0, ..] ? expression : ByteString.FromText(Anchor(expression.ToString()));
            if (!anchored.Contains(new(tag, whole)))
            {
                anchored.Add(new(tag, whole));
            }
        }

        return anchored;
    }

    // In "^(a)|(b)$", the outer parentheses are no pair.
    private static bool IsGroupContent(string inner) =>
        Re2Regex.TryCreate(ByteText.ToBytes(inner), anchored: false, out _, out _);

    // "^web" and "web$" make sense only to somebody who expects a match of a part. "[^x]" and "\$" are no anchors.
    private static bool HasAnchor(string expression)
    {
        bool isInClass = false;
        for (int index = 0; index < expression.Length; index++)
        {
            switch (expression[index])
            {
                case '^' or '$' when !isInClass:
                    return true;
                case '[' or ']':
                    isInClass = expression[index] == '[';
                    break;
                case '\\':
                    index++;
                    break;
                default:
                    break;
            }
        }

        return false;
    }

    private sealed class Filter(ByteString tag, string expression, Re2Regex whole, Func<string, string, string> spell)
    {
        public string? NarrowingOf(ByteString member, string value, bool selectsAny)
        {
            if (Matches(value))
            {
                return null;
            }

            // "prod" leaves out "preprod", as it is meant to.
            if (selectsAny && !HasAnchor(expression) && !Array.Exists(value.Split(_itemSeparators), Matches))
            {
                return null;
            }

            string name = tag.ToString();
            string error = $"{spell(name, expression)} must match the whole value, and leaves out {member} "
                + $"({name}={value}). To select that too, write {spell(name, Widen(value))}";
            return selectsAny ? $"{error}. To leave it out, write {spell(name, Narrow())}" : error;
        }

        private string Narrow() => expression switch
        {
            _ when expression.Contains('|', StringComparison.Ordinal) => Anchor(expression),
            ['^', .. string rest] => Anchor(rest),
            [.., not '\\', '$'] => Anchor(expression[..^1]),
            _ => Anchor(expression),
        };

        private string Widen(string value)
        {
            string group = expression.Contains('|', StringComparison.Ordinal) ? $"({expression})" : expression;
            if (!HasAnchor(expression) && Array.Exists(value.Split(','), Matches))
            {
                return $"(.*,)?{group}(,.*)?";
            }

            return group switch
            {
                ['^', ..] => $"{group}.*",
                [.., not '\\', '$'] => $".*{group}",
                _ => $".*{group}.*",
            };
        }

        private bool Matches(string value) => whole.Matches(ByteText.ToBytes(value));
    }
}
