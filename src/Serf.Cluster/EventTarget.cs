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
        Files = EventFiles.Parse(tags[EventFiles.TagName.Span]);
        Command = RemoteCommand.Parse(tags[RemoteCommand.TagName.Span]);
        Rollout = RolloutMark.Parse(tags[RolloutMark.TagName.Span].ToString());
        Keep = KeepMark.Parse(tags[KeepMark.TagName.Span].ToString());
        Details = Keep is null ? null : KeptDetails.Parse(tags[KeptDetails.TagName.Span]);
        Plan = Rollout == default ? null : BatchPlan.Parse(tags[BatchPlan.TagName.Span]);
        if (Command is null && Keep is null && Rollout == default)
        {
            Delay = JobDelay.Parse(tags[JobDelay.TagName.Span]);
        }

        (WireTags, _wireNodes, _filters) = (tags, [.. nodes], [.. tags.Entries]);
        _filters.RemoveAll(tag => (tag.Key == EventFiles.TagName && Files is not null)
            || (tag.Key == RemoteCommand.TagName && Command is not null)
            || (tag.Key == KeepMark.TagName && Keep is not null)
            || (tag.Key == KeptDetails.TagName && Details is not null)
            || (tag.Key == JobDelay.TagName && Delay > TimeSpan.Zero)
            || (tag.Key == BatchPlan.TagName && Plan is not null)
            || (tag.Key == RolloutMark.TagName && Rollout != default));
        Tags = HasOptions ? Tags.From(_filters) : tags;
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

        Error = FilterError();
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

    /// <summary><see cref="Tags"/>, and the entries for <see cref="Files"/> and <see cref="Command"/>.</summary>
    public Tags WireTags { get; }

    /// <summary>The filters on tags as they travel, with the entry for <see cref="PackedFilters"/>.</summary>
    public Tags Tags { get; }

    /// <summary>The bytes that the names of the nodes take. They do not count toward the size of an event.</summary>
    public int NodesSize => _nodes.Count == 0 ? 0 : Math.Max(Bytes.Length - WithNodes([]).Bytes.Length, 0);

    /// <summary>Null for none.</summary>
    public EventFiles? Files { get; }

    /// <summary>Null unless the event is a command.</summary>
    public RemoteCommand? Command { get; }

    /// <summary>See <see cref="RolloutMark"/>; the default unless the event is a batch.</summary>
    public EventId Rollout { get; }

    /// <summary>Null unless the event is a batch. Those that release 1.19 has stored have none.</summary>
    public BatchPlan? Plan { get; }

    /// <summary>Null unless the event belongs to a kept rollout.</summary>
    public KeepMark? Keep { get; }

    /// <summary>Null unless the event is kept. Those that release 1.19 has stored have none.</summary>
    public KeptDetails? Details { get; }

    /// <summary>See <see cref="JobDelay"/>; zero for none.</summary>
    public TimeSpan Delay { get; }

    /// <summary>The event belongs to a kept rollout of a command.</summary>
    public bool IsDeploy => Command is not null && Details is { Label.Length: > 0 };

    /// <summary>The target says more than which nodes are meant.</summary>
    public bool HasOptions =>
        Files is not null || Command is not null || Rollout != default || Keep is not null || Delay > TimeSpan.Zero;

    /// <summary>An event that runs no handler must not replace one that does.</summary>
    public bool MayCoalesce =>
        Command is null && Keep is null && Delay == TimeSpan.Zero
        && Files is not ({ IsFetchOnly: true } or { IsPayload: true });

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

    public EventTarget With(RemoteCommand command) => With(RemoteCommand.TagName, command.TagValue);

    public EventTarget With(KeepMark mark) => With(KeepMark.TagName, mark.TagValue);

    public EventTarget With(KeptDetails details) => With(KeptDetails.TagName, details.TagValue);

    /// <param name="delay">Valid by <see cref="JobDelay.ErrorOf"/>. Zero changes nothing.</param>
    public EventTarget WithDelay(TimeSpan delay) =>
        delay == TimeSpan.Zero ? this : With(JobDelay.TagName, JobDelay.TagValue(delay));

    /// <summary>The <see cref="Bytes"/> that jobs with different delays have in common.</summary>
    public ByteString BytesWithoutDelay()
    {
        List<KeyValuePair<ByteString, ByteString>> tags = [.. WireTags.Entries];
        tags.RemoveAll(static tag => tag.Key == JobDelay.TagName);
        return Encode(_wireNodes, Tags.From(tags));
    }

    /// <summary>The same tag filters and options for one batch of a rollout.</summary>
    /// <remarks>Each mark counts as a filter. The names make up for those that have no room.</remarks>
    public EventTarget ForBatch(List<ByteString> nodes, EventId rollout, BatchPlan? plan = null)
    {
        int room = plan is null ? TagCountMax - 1 : TagCountMax - 2;
        bool dropsFilters = _filters.Count > room && _filters.Count <= TagCountMax;
        EventTarget batch = WithOptions(Of(nodes, dropsFilters ? _filters[..room] : _filters))
            .With(RolloutMark.TagName, RolloutMark.TagValue(rollout));
        return plan is null ? batch : batch.With(BatchPlan.TagName, plan.TagValue);
    }

    /// <summary>The same tag filters and options for other nodes.</summary>
    public EventTarget WithNodes(List<ByteString> nodes) => WithOptions(Of(nodes, _filters));

    private EventTarget WithOptions(EventTarget target)
    {
        target = Rollout == default ? target : target.With(RolloutMark.TagName, RolloutMark.TagValue(Rollout));
        target = Plan is null ? target : target.With(BatchPlan.TagName, Plan.TagValue);
        target = Files is null ? target : target.With(Files);
        target = target.WithDelay(Delay);
        target = Keep is null ? target : target.With(Keep);
        target = Details is null ? target : target.With(Details);
        return Command is null ? target : target.With(Command);
    }

    private EventTarget With(ByteString tag, ByteString value) =>
        new(_wireNodes, Tags.From([.. WireTags.Entries, KeyValuePair.Create(tag, value)]));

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

    /// <summary>The filters match, and a command is not for a node that runs none.</summary>
    public bool Suits(Tags tags) => FiltersMatch(tags) && (Command is null || !CommandsTag.RunsNone(tags));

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
        if ((Files is not null || Keep is not null) && FilesError(others) is { } unable)
        {
            return unable;
        }

        if (Delay > TimeSpan.Zero && others is [{ } foreign, ..])
        {
            return EventRejection.OfDelay(JobDelay.ObstacleOf(foreign.Name.ToString())).Text;
        }

        // A deploy may have changed the very tags by which it has selected its nodes.
        bool suitsAny = (IsEverybody && HasOptions) || Keep is { Step: KeepStep.Record };
        lacksMember = Error is null && others.Count == 0 && !known.Exists(member => suitsAny
            || Selects(member.Name, member.Tags) || (member.HasUnknownTags && Names(member.Name)));
        string more = others.Count > 1 ? $" and {others.Count - 1} more do" : " does";
        return Error ?? (others.Count > 0
            ? (Command is null ? "an event for some nodes only" : "a command")
                + " needs Serf.Native 1.24 or later on all members, and "
                + $"'{others[0].Name}'{more} not show that version"
                + (Command is null ? ". A query has no such limit" : "")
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

    private string? FilesError(List<MemberInfo> unable)
    {
        const int NameCountMax = 10;
        List<string> names = unable[..Math.Min(unable.Count, NameCountMax)].ConvertAll(static member =>
            $"{member.Name} ({(member.Release.IsKnown ? member.Release.ToString() : "HashiCorp Serf")})");
        string need = this switch
        {
            { IsDeploy: true } => "run deploys",
            { Keep: not null } => "keep events",
            _ => "receive files",
        };
        return unable.Count == 0 ? null
            : $"these members cannot {need}, which needs Serf.Native 1.24 or later: {string.Join(", ", names)}"
                + (unable.Count > NameCountMax ? $" and {unable.Count - NameCountMax} more" : "");
    }

    // As a filter, a reserved tag could match the missing tag, and handlers would run without what it stands for.
    private string? FilterError()
    {
        if (_filters.Exists(static tag => tag.Key == EventFiles.TagName))
        {
            return "the ID of the files is not valid";
        }

        if (_filters.Exists(static tag => tag.Key == RemoteCommand.TagName))
        {
            return "the command's options are not valid";
        }

        if (_filters.Exists(static tag => tag.Key == KeepMark.TagName || tag.Key == KeptDetails.TagName)
            || (Keep is not null && Command is not null && !IsDeploy))
        {
            return "the mark of a kept event is not valid";
        }

        if (_filters.Exists(static tag => tag.Key == JobDelay.TagName))
        {
            return $"only a job can have a delay, of at most {JobDelay.Max.Days} days";
        }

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
