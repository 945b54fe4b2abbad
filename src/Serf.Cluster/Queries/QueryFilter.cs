using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>
/// Decides whether a query is for this node (<c>docs/protocol/cluster.md#query-filters</c>).
/// </summary>
internal static class QueryFilter
{
    // Steps through an expression that count as one unit of work: about half a microsecond.
    private const int StepsPerUnit = 64;

    /// <param name="credit">The work that expressions may still cause. Each one is subtracted.</param>
    /// <param name="error">The reason why a filter could not be used, for the log, or null.</param>
    /// <returns>Whether all filters pass. A filter that cannot be used does not pass.</returns>
    public static bool Passes(
        ReadOnlySpan<byte> filters,
        ByteString name,
        Tags tags,
        RegexCache expressions,
        ref long credit,
        out string? error)
    {
        error = null;
        ListReader<QueryFilterElement> reader = new(filters);
        while (reader.TryNext(out QueryFilterElement element))
        {
            ReadOnlySpan<byte> filter = element.Value;
            bool passes = filter switch
            {
                [] => Reject("serf: query has an empty filter", out error),
                [WireCodec.NodeFilterKind, ..] => PassesNode(filter[1..], name, out error),
                [WireCodec.TagFilterKind, ..] =>
                    PassesTag(filter[1..], tags, expressions, ref credit, out error),
                _ => Reject("serf: query has unrecognized filter type: " + filter[0], out error),
            };
            if (!passes)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Encodes filters that have passed as <see cref="EventTarget.Bytes"/>, for a signature. Added
    /// or repeated filters cannot widen a query, because all must pass.</summary>
    public static ByteString TargetOf(ReadOnlySpan<byte> filters)
    {
        List<KeyValuePair<ByteString, ByteString>> tags = [];
        ListReader<QueryFilterElement> reader = new(filters);
        while (reader.TryNext(out QueryFilterElement element))
        {
            if (element.Value is not [WireCodec.NodeFilterKind, ..]
                && WireCodec.Read(element.Value[1..], out TagFilter filter) == ReadStatus.Ok)
            {
                tags.Add(new(ByteString.Copy(filter.Tag), ByteString.Copy(filter.Expression)));
            }
        }

        return EventTarget.Encode(NodesOf(filters), Tags.From(tags));
    }

    /// <summary>The names in all node filters.</summary>
    public static List<ByteString> NodesOf(ReadOnlySpan<byte> filters)
    {
        List<ByteString> nodes = [];
        ListReader<QueryFilterElement> reader = new(filters);
        while (reader.TryNext(out QueryFilterElement element))
        {
            if (element.Value is [WireCodec.NodeFilterKind, ..])
            {
                ListReader<TextElement> names = new(element.Value[1..]);
                while (names.TryNext(out TextElement name))
                {
                    nodes.Add(ByteString.Copy(name.Value));
                }
            }
        }

        return nodes;
    }

    private static bool PassesNode(ReadOnlySpan<byte> body, ByteString name, out string? error)
    {
        error = null;
        bool found = false;
        ListReader<TextElement> names = new(body);
        while (names.TryNext(out TextElement candidate))
        {
            found |= name.Equals(candidate.Value);
        }

        return names.Status == ReadStatus.Ok
            ? found
            : Reject("serf: failed to decode a node filter", out error);
    }

    private static bool PassesTag(
        ReadOnlySpan<byte> body, Tags tags, RegexCache expressions, ref long credit, out string? failure)
    {
        failure = null;
        if (WireCodec.Read(body, out TagFilter filter) != ReadStatus.Ok)
        {
            return Reject("serf: failed to decode a tag filter", out failure);
        }

        if (!expressions.TryGet(filter.Expression, out Re2Regex? expression, out string? error))
        {
            return Reject("serf: failed to compile a filter expression: " + error, out failure);
        }

        ByteString value = tags[filter.Tag];
        long weight = 1 + (expression.Size * (value.Length + 1L) / StepsPerUnit);
        if (weight > credit)
        {
            return Reject("serf: filter expressions take too much time", out failure);
        }

        credit -= weight;
        return expression.Matches(value.Span);
    }

    private static bool Reject(string text, out string? error)
    {
        error = text;
        return false;
    }
}
