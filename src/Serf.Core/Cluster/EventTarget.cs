using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>
/// The nodes whose handlers run for a user event (<c>docs/protocol/extensions.md#event-targets</c>). The
/// target is appended to the event's name, because state exchanges carry nothing else: an event that lost its
/// target would run everywhere.
/// </summary>
internal sealed class EventTarget
{
    /// <summary>Tag filters of one event. Every node compiles them for each event that has them.</summary>
    private const int TagCountMax = 8;

    private readonly List<ByteString> _nodes;
    private readonly Tags _tags;

    // Null if the target cannot be used. It selects no node then.
    private readonly QuerySelection? _selection;

    /// <param name="nodes">Empty for all.</param>
    /// <param name="tags">Expressions that the tags of a node must match, as in a query.</param>
    public EventTarget(IReadOnlyList<ByteString> nodes, Tags tags)
    {
        Files = EventFiles.Parse(tags[EventFiles.TagName.Span]);
        Command = RemoteCommand.Parse(tags[RemoteCommand.TagName.Span]);
        List<KeyValuePair<ByteString, ByteString>> entries = [.. tags.Entries];
        WireTags = tags;
        entries.RemoveAll(tag => (tag.Key == EventFiles.TagName && Files is not null)
            || (tag.Key == RemoteCommand.TagName && Command is not null));
        tags = HasOptions ? Tags.From(entries) : tags;
        (_nodes, _tags) = ([.. nodes], tags);
        QueryParameters filters = new() { Name = default, FilterNodes = nodes, FilterTags = tags };

        // As a filter, an invalid ID could match the missing tag, and handlers would run without their files.
        Error = entries.Exists(static tag => tag.Key == EventFiles.TagName) ? "the ID of the files is not valid"
            : entries.Exists(static tag => tag.Key == RemoteCommand.TagName) ? "the command's options are not valid"
            : tags.Count > TagCountMax ? $"an event takes at most {TagCountMax} tag filters"
            : QuerySelection.TryCreate(filters, out _selection, out string? error) ? null : error;
    }

    /// <summary>Null, or the reason why the target cannot be used.</summary>
    public string? Error { get; }

    public IReadOnlyList<ByteString> Nodes => _nodes;

    public Tags Tags => _tags;

    /// <summary>The filters on tags, and the entries for <see cref="Files"/> and <see cref="Command"/>.</summary>
    public Tags WireTags { get; }

    /// <summary>Null for none.</summary>
    public EventFiles? Files { get; }

    /// <summary>Null unless the event is a command.</summary>
    public RemoteCommand? Command { get; }

    /// <summary>The target says more than which nodes are meant.</summary>
    public bool HasOptions => Files is not null || Command is not null;

    /// <summary>There is no filter.</summary>
    public bool IsEverybody => _nodes.Count + _tags.Count == 0;

    /// <summary>The bytes that follow a name; empty for all nodes.</summary>
    public ByteString Bytes => Encode(_nodes, WireTags);

    /// <summary>
    /// These bytes never occur in valid text. A program that does not support targets cannot even start a
    /// handler for a name that contains them.
    /// </summary>
    internal static ReadOnlySpan<byte> Separator => [0x00, 0xC1];

    /// <summary>Strips the target from a name in wire format.</summary>
    public static ByteString NameIn(ByteString wireName) =>
        wireName.Span.IndexOf(Separator) is >= 0 and int end
            ? ByteString.Copy(wireName.Span[..end])
            : wireName;

    /// <summary>Reads the target of a name that has one.</summary>
    public static EventTarget In(ByteString wireName) =>
        Read(wireName.Span[(wireName.Span.IndexOf(Separator) + Separator.Length)..]);

    /// <returns>The name in wire format.</returns>
    public ByteString AddTo(ByteString name) => Write(name, _nodes, WireTags);

    /// <returns>The name with the filters alone.</returns>
    public ByteString AddFiltersTo(ByteString name) => IsEverybody ? name : Write(name, _nodes, _tags);

    public EventTarget With(EventFiles files) =>
        new(_nodes, Tags.From([.. WireTags.Entries, KeyValuePair.Create(EventFiles.TagName, files.TagValue)]));

    public EventTarget With(RemoteCommand command) =>
        new(_nodes, Tags.From([.. WireTags.Entries, KeyValuePair.Create(RemoteCommand.TagName, command.TagValue)]));

    /// <inheritdoc cref="Bytes"/>
    public static ByteString Encode(IReadOnlyList<ByteString> nodes, Tags tags) =>
        nodes.Count + tags.Count == 0 ? default : Write(default, [.. nodes], tags);

    private static ByteString Write(ByteString name, List<ByteString> nodes, Tags tags)
    {
        using ByteBuffer output = new();
        output.Write(name.Span);
        output.Write(Separator);
        Varint.Write((ulong)nodes.Count, output);
        nodes.ForEach(node => Varint.WriteText(node.Span, output));
        foreach ((ByteString tag, ByteString expression) in tags.Entries)
        {
            Varint.WriteText(tag.Span, output);
            Varint.WriteText(expression.Span, output);
        }

        return ByteString.Copy(output.Written);
    }

    public bool Selects(ByteString name, Tags tags) =>
        !IsEverybody && _selection?.Selects(name, tags) == true;

    /// <summary>Whether the target lists this node by name, whatever the node's tags.</summary>
    public bool Names(ByteString node) => _nodes.Contains(node);

    /// <summary>Checks that the members support an event with this target.</summary>
    /// <returns>Null, or the reason why the event must not be sent.</returns>
    public string? Check(IReadOnlyList<MemberInfo> members)
    {
        // A member that has left counts only if it is named. It runs the event when it comes back.
        List<MemberInfo> known = new List<MemberInfo>(members).FindAll(member =>
            member.Status is MemberStatus.Alive or MemberStatus.Leaving or MemberStatus.Failed
            || (member.Status == MemberStatus.Left && Names(member.Name)));
        foreach (ByteString node in _nodes)
        {
            if (!known.Exists(member => member.Name == node))
            {
                string? meant =
                    NearestName.Of(node.ToString(), known.ConvertAll(static one => one.Name.ToString()));
                return $"no member is named '{node}'" + (meant is null ? "" : $"; did you mean '{meant}'?");
            }
        }

        // Nothing is known about the program of a member that failed before this node's start.
        List<MemberInfo> others = known.FindAll(static member =>
            !member.Release.SharesWork && member.Versions != default && member.Status != MemberStatus.Left);
        if (Files is not null && FilesError(known, others) is { } unable)
        {
            return unable;
        }

        string more = others.Count > 1 ? $" and {others.Count - 1} more do" : " does";
        return Error ?? (others.Count > 0
            ? (Command is null ? "an event for some nodes only" : "a command")
                + " needs Serf.Native 1.11 or later on all members, and "
                + $"'{others[0].Name}'{more} not show that version"
                + (Command is null ? ". A query has no such limit" : "")
            : known.Exists(member => (IsEverybody && HasOptions) || Selects(member.Name, member.Tags)
                || (member.HasUnknownTags && Names(member.Name))) ? null
            : $"no member matches {this}");
    }

    /// <returns><c>web1,web2 role=web</c>.</returns>
    public override string ToString()
    {
        List<string> parts =
            _nodes.Count == 0 ? [] : [string.Join(',', _nodes.ConvertAll(static node => node.ToString()))];
        foreach ((ByteString tag, ByteString expression) in _tags.Entries)
        {
            parts.Add($"{tag}={expression}");
        }

        return parts.Count == 0 ? "nobody" : string.Join(' ', parts);
    }

    private string? FilesError(List<MemberInfo> known, List<MemberInfo> foreign)
    {
        const int NameCountMax = 10;
        List<MemberInfo> unable = known.FindAll(member => foreign.Contains(member)
            || (member.Release is { IsKnown: true, KnowsFiles: false }
                && (IsEverybody || Selects(member.Name, member.Tags))));
        List<string> names = unable[..Math.Min(unable.Count, NameCountMax)].ConvertAll(static member =>
            $"{member.Name} ({(member.Release.IsKnown ? member.Release.ToString() : "HashiCorp Serf")})");
        return unable.Count == 0 ? null
            : $"these members cannot receive files, which needs Serf.Native 1.16 or later: {string.Join(", ", names)}"
                + (unable.Count > NameCountMax ? $" and {unable.Count - NameCountMax} more" : "");
    }

    private static EventTarget Read(ReadOnlySpan<byte> source)
    {
        VarintReader parts = new(source);
        List<ByteString> nodes = [];
        for (ulong count = parts.Number((ulong)source.Length); count > 0; count--)
        {
            nodes.Add(ByteString.Copy(parts.Text()));
        }

        List<KeyValuePair<ByteString, ByteString>> tags = [];
        while (!parts.Rest.IsEmpty)
        {
            tags.Add(new(ByteString.Copy(parts.Text()), ByteString.Copy(parts.Text())));
        }

        return parts.IsDamaged ? new([], Tags.Empty) : new(nodes, Tags.From(tags));
    }
}
