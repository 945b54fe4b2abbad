using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>
/// The filters of a query that this node sends (<c>docs/protocol/cluster.md#query-filters</c>): their
/// encoding for the peers, and the known members that will answer.
/// </summary>
internal sealed class QuerySelection
{
    private readonly HashSet<ByteString> _names;
    private readonly List<KeyValuePair<ByteString, Re2Regex>> _tags;

    private QuerySelection(HashSet<ByteString> names, List<KeyValuePair<ByteString, Re2Regex>> tags)
    {
        _names = names;
        _tags = tags;
    }

    /// <summary>Encodes the list of filters, the node filter first. Without a filter it is empty.</summary>
    public static byte[] Encode(QueryParameters parameters)
    {
        List<byte[]> filters = [];
        if (parameters.FilterNodes.Count > 0)
        {
            filters.Add(WireCodec.NodeFilter([.. parameters.FilterNodes]));
        }

        foreach ((ByteString tag, ByteString expression) in parameters.FilterTags.Entries)
        {
            TagFilter filter = new() { Tag = tag.Span, Expression = expression.Span };
            byte[] encoded = new byte[WireCodec.SizeOf(filter)];
            WireCodec.Write(filter, encoded);
            filters.Add(encoded);
        }

        return filters.Count == 0 ? [] : MsgpackWriter.ToBytes((ref MsgpackWriter writer) =>
        {
            writer.WriteArrayHeader(filters.Count);
            foreach (byte[] filter in filters)
            {
                writer.WriteBytes(filter);
            }
        });
    }

    /// <param name="error">The reason why an expression cannot be used. No peer could use it either.</param>
    public static bool TryCreate(
        QueryParameters parameters,
        [NotNullWhen(true)] out QuerySelection? selection,
        [NotNullWhen(false)] out string? error) =>
        TryCreate(parameters.FilterNodes, [.. parameters.FilterTags.Entries], out selection, out error);

    /// <param name="filters">Tags with their expressions. A tag may occur more than once.</param>
    public static bool TryCreate(
        IReadOnlyList<ByteString> nodes,
        List<KeyValuePair<ByteString, ByteString>> filters,
        [NotNullWhen(true)] out QuerySelection? selection,
        [NotNullWhen(false)] out string? error)
    {
        selection = null;
        error = null;
        if (filters.Count > Limits.ExpressionCountMax)
        {
            error = $"query exceeds limit of {Limits.ExpressionCountMax} tag filters";
            return false;
        }

        List<KeyValuePair<ByteString, Re2Regex>> tags = [];
        foreach ((ByteString tag, ByteString pattern) in filters)
        {
            if (!Re2Regex.TryCreate(
                pattern.Span, anchored: false, out Re2Regex? expression, out string? failure))
            {
                error = $"failed to compile the filter of tag '{tag}': {failure}";
                return false;
            }

            tags.Add(new(tag, expression));
        }

        selection = new(new(nodes, ByteString.Comparer), tags);
        return true;
    }

    public bool Selects(ByteString name, Tags tags)
    {
        if (_names.Count > 0 && !_names.Contains(name))
        {
            return false;
        }

        foreach ((ByteString tag, Re2Regex expression) in _tags)
        {
            if (!expression.Matches(tags[tag.Span].Span))
            {
                return false;
            }
        }

        return true;
    }
}
