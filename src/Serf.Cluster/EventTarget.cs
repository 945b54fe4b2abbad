using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>
/// The nodes whose handlers run for a user event (<c>docs/protocol/events.md#event-targets</c>). The
/// target is appended to the event's name, because state exchanges carry nothing else: an event that lost its
/// target would run everywhere.
/// </summary>
internal sealed class EventTarget
{
    /// <summary>Tag filters of one event. Every node compiles them for each event that has them.</summary>
    public const int TagCountMax = 8;

    // A longer list of nodes is compressed, because it would leave too little of the largest event.
    private const int PlainNodesSizeMax = 6000;

    private readonly List<ByteString> _wireNodes;
    private readonly List<ByteString> _nodes;
    private readonly List<KeyValuePair<ByteString, ByteString>> _filters;

    // Null if the target cannot be used. It selects no node then.
    private readonly QuerySelection? _selection;

    /// <summary>A target as it travels.</summary>
    /// <param name="nodes">Empty for all.</param>
    /// <param name="tags">Expressions that the tags of a node must match, as in a query, and reserved tags.</param>
    public EventTarget(IReadOnlyList<ByteString> nodes, Tags tags)
    {
        (WireTags, Tags, _wireNodes, _filters) = (tags, tags, [.. nodes], [.. tags.Entries]);
        Marks = EventMarks.Read(tags);
        if (!Marks.IsEmpty)
        {
            _filters.RemoveAll(tag => Marks.Has(tag.Key));
            Tags = Tags.From(_filters);
        }

        _nodes = _wireNodes;
        if (tags[PackedFilters.TagName.Span] is { IsEmpty: false } packed)
        {
            using ByteBuffer unpacked = new();
            if (PackedFilters.TryUnpack(packed.Span, unpacked) && TryRead(
                unpacked.Written, out List<ByteString> names, out List<KeyValuePair<ByteString, ByteString>> more))
            {
                _nodes = [.. nodes, .. names];
                _filters.RemoveAll(static tag => tag.Key == PackedFilters.TagName);
                _filters.AddRange(more);
            }
        }

        Error = Marks.ErrorOf(_filters) ?? FilterError();
        if (Error is null && !QuerySelection.TryCreate(_nodes, _filters, out _selection, out string? error))
        {
            Error = error;
        }
    }

    /// <summary>Null, or the reason why the target cannot be used.</summary>
    public string? Error { get; }

    /// <summary>The nodes that are named; empty for all.</summary>
    public IReadOnlyList<ByteString> Nodes => _nodes;

    /// <summary>Tags with their expressions. All must match, and a tag may occur more than once.</summary>
    public IReadOnlyList<KeyValuePair<ByteString, ByteString>> Filters => _filters;

    /// <summary>The nodes that travel outside <see cref="PackedFilters"/>.</summary>
    public IReadOnlyList<ByteString> WireNodes => _wireNodes;

    /// <summary><see cref="Tags"/>, and the entries for <see cref="Marks"/>.</summary>
    public Tags WireTags { get; }

    /// <summary>The filters on tags as they travel, with the entry for <see cref="PackedFilters"/>.</summary>
    public Tags Tags { get; }

    /// <summary>The bytes that the names of the nodes take. They do not count toward the size of an event.</summary>
    public int NodesSize => _nodes.Count == 0 ? 0 : Math.Max(Bytes.Length - WithNodes([]).Bytes.Length, 0);

    /// <summary>What the target says besides which nodes are meant.</summary>
    public EventMarks Marks { get; }

    /// <summary>Null for none.</summary>
    public EventFiles? Files => Marks.Files;

    /// <summary>There is no filter.</summary>
    public bool IsEverybody => _nodes.Count + _filters.Count == 0;

    /// <summary>The bytes that follow a name; empty for all nodes.</summary>
    public ByteString Bytes => Encode(_wireNodes, WireTags);

    /// <summary>
    /// These bytes never occur in valid text. A program that does not support targets cannot even start a
    /// handler for a name that contains them.
    /// </summary>
    internal static ReadOnlySpan<byte> Separator => [0x00, 0xC1];

    /// <summary>Encodes any filters, packed only if the plain form cannot hold them.</summary>
    public static EventTarget Of(List<ByteString> nodes, IReadOnlyList<KeyValuePair<ByteString, ByteString>> filters)
    {
        List<KeyValuePair<ByteString, ByteString>> plain = [];
        List<KeyValuePair<ByteString, ByteString>> repeated = [];
        foreach (KeyValuePair<ByteString, ByteString> filter in filters)
        {
            (plain.Exists(other => other.Key == filter.Key) ? repeated : plain).Add(filter);
        }

        int size = 0;
        nodes.ForEach(node => size += node.Length + 1);
        bool isLong = size > PlainNodesSizeMax;
        if (isLong || repeated.Count > 0)
        {
            using ByteBuffer rest = new();
            Write(isLong ? nodes : [], [.. repeated], rest);
            plain.Add(new(PackedFilters.TagName, PackedFilters.Pack(rest.Written)));
        }

        return new(isLong ? [] : nodes, Tags.From(plain));
    }

    /// <summary>Strips the target from a name without a signature, whose bytes may contain the separator.</summary>
    public static ByteString NameIn(ByteString wireName) =>
        wireName.Span.IndexOf(Separator) is >= 0 and int end
            ? ByteString.Copy(wireName.Span[..end])
            : wireName;

    /// <summary>Reads the target of a name that has one, and no signature.</summary>
    public static EventTarget In(ByteString wireName) =>
        Read(wireName.Span[(wireName.Span.IndexOf(Separator) + Separator.Length)..]);

    /// <returns>The name in wire format.</returns>
    public ByteString AddTo(ByteString name) => Write(name, _wireNodes, WireTags);

    /// <returns>The name with the filters alone.</returns>
    public ByteString AddFiltersTo(ByteString name) => IsEverybody ? name : Write(name, _wireNodes, Tags);

    public EventTarget With(EventFiles files) => With(EventFiles.TagName, files.TagValue);

    /// <summary>Adds a mark, or replaces it.</summary>
    public EventTarget With(ByteString tag, ByteString value) =>
        new(_wireNodes, Tags.From([.. WireTags.Entries, KeyValuePair.Create(tag, value)]));

    /// <summary>The same tag filters and marks for other nodes.</summary>
    public EventTarget WithNodes(List<ByteString> nodes) => Marks.AddTo(Of(nodes, _filters));

    /// <summary>The <see cref="Bytes"/> that targets have in common if they differ only in this mark.</summary>
    public ByteString BytesWithout(ByteString mark)
    {
        List<KeyValuePair<ByteString, ByteString>> tags = [.. WireTags.Entries];
        tags.RemoveAll(tag => tag.Key == mark);
        return Encode(_wireNodes, Tags.From(tags));
    }

    /// <inheritdoc cref="Bytes"/>
    public static ByteString Encode(IReadOnlyList<ByteString> nodes, Tags tags) =>
        nodes.Count + tags.Count == 0 ? default : Write(default, [.. nodes], tags);

    private static ByteString Write(ByteString name, List<ByteString> nodes, Tags tags)
    {
        using ByteBuffer output = new();
        output.Write(name.Span);
        output.Write(Separator);
        Write(nodes, tags.Entries, output);
        return ByteString.Copy(output.Written);
    }

    private static void Write(
        List<ByteString> nodes, ReadOnlySpan<KeyValuePair<ByteString, ByteString>> tags, ByteBuffer output)
    {
        Varint.Write((ulong)nodes.Count, output);
        nodes.ForEach(node => Varint.WriteText(node.Span, output));
        foreach ((ByteString tag, ByteString expression) in tags)
        {
            Varint.WriteText(tag.Span, output);
            Varint.WriteText(expression.Span, output);
        }
    }

    public bool Selects(ByteString name, Tags tags) =>
        !IsEverybody && _selection?.Selects(name, tags) == true;

    /// <summary>Whether these tags match the filters, if there are any, whichever nodes a batch names.</summary>
    public bool FiltersMatch(Tags tags) =>
        _filters.Count == 0 || (_nodes.Count == 0 ? this : Of([], _filters)).Selects(default, tags);

    /// <summary>The filters match, and a node with these tags takes events with such marks.</summary>
    public bool Suits(Tags tags) => FiltersMatch(tags) && Marks.Suit(tags);

    /// <summary>Whether the target lists this node by name, whatever the node's tags.</summary>
    public bool Names(ByteString node) => _nodes.Contains(node);

    /// <summary>Checks that the members support an event with this target.</summary>
    /// <returns>Null, or the reason why the event must not be sent.</returns>
    public string? Check(IReadOnlyList<MemberInfo> members) => Check(members, out _);

    /// <param name="lacksMember">The reason is a name or a filter that no member has.</param>
    /// <inheritdoc cref="Check(IReadOnlyList{MemberInfo})"/>
    public string? Check(IReadOnlyList<MemberInfo> members, out bool lacksMember)
    {
        lacksMember = false;

        // A member that has left counts only if it is named. It runs the event when it comes back.
        List<MemberInfo> known = new List<MemberInfo>(members).FindAll(member =>
            member.Status is MemberStatus.Alive or MemberStatus.Leaving or MemberStatus.Failed
            || member.IsExpected || (member.Status == MemberStatus.Left && Names(member.Name)));
        foreach (ByteString node in _nodes)
        {
            if (!known.Exists(member => member.Name == node))
            {
                string? meant =
                    NearestName.Of(node.ToString(), known.ConvertAll(static one => one.Name.ToString()));
                lacksMember = true;
                return $"no member is named '{node}'" + (meant is null ? "" : $"; did you mean '{meant}'?");
            }
        }

        // Nothing is known about the program of a member that failed before this node's start.
        List<MemberInfo> others = known.FindAll(static member =>
            !member.Release.IsSupported && member.Versions != default && member.Status != MemberStatus.Left);
        if (others.Count > 0 && Marks.ErrorFor(others) is { } unable)
        {
            return unable;
        }

        // An event that is sent again may have changed the very tags by which it has selected its nodes.
        bool suitsAny = (IsEverybody && !Marks.IsEmpty) || Marks.IsSentAgain;
        lacksMember = Error is null && others.Count == 0 && !known.Exists(member => suitsAny
            || Selects(member.Name, member.Tags) || (member.HasUnknownTags && Names(member.Name)));
        string more = others.Count > 1 ? $" and {others.Count - 1} more do" : " does";
        return Error ?? (others.Count > 0
            ? (Marks.Command is null ? "an event for some nodes only" : "a command")
                + " needs Serf.Native 2.0 or later on all members, and "
                + $"'{others[0].Name}'{more} not show that version"
                + (Marks.Command is null ? ". A query has no such limit" : "")
            : lacksMember ? $"no member matches {this}" : null);
    }

    /// <returns><c>web1,web2 role=web</c>.</returns>
    public override string ToString()
    {
        List<string> parts =
            _nodes.Count == 0 ? [] : [string.Join(',', _nodes.ConvertAll(static node => node.ToString()))];
        foreach ((ByteString tag, ByteString expression) in _filters)
        {
            parts.Add($"{tag}={expression}");
        }

        return parts.Count == 0 ? "nobody" : string.Join(' ', parts);
    }

    private string? FilterError()
    {
        if (_filters.Exists(static tag => tag.Key == PackedFilters.TagName))
        {
            return "the list of nodes and filters is damaged or too long";
        }

        return _filters.Count > TagCountMax ? $"an event takes at most {TagCountMax} tag filters" : null;
    }

    private static EventTarget Read(ReadOnlySpan<byte> source) =>
        TryRead(source, out List<ByteString> nodes, out List<KeyValuePair<ByteString, ByteString>> tags)
            ? new(nodes, Tags.From(tags))
            : new([], Tags.Empty);

    private static bool TryRead(
        ReadOnlySpan<byte> source, out List<ByteString> nodes, out List<KeyValuePair<ByteString, ByteString>> tags)
    {
        VarintReader parts = new(source);
        (nodes, tags) = ([], []);
        for (ulong count = parts.Number((ulong)source.Length); count > 0; count--)
        {
            nodes.Add(ByteString.Copy(parts.Text()));
        }

        while (!parts.Rest.IsEmpty)
        {
            tags.Add(new(ByteString.Copy(parts.Text()), ByteString.Copy(parts.Text())));
        }

        return !parts.IsDamaged;
    }
}
