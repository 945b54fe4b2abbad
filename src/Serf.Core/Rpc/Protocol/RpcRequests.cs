using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Rpc.Protocol;

// The requests of clients: docs/protocol/rpc.md#commands.

/// <summary>The header of every request (<c>docs/protocol/rpc.md#headers</c>).</summary>
internal record struct RequestHeader(ByteString Command, ulong Sequence) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Command = fields.Text(0, "Command"u8, Command);
        Sequence = fields.Number(1, "Seq"u8, Sequence);
    }
}

/// <summary>Body of <c>handshake</c>.</summary>
internal record struct HandshakeRequest(int Version) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Version = fields.Number(0, "Version"u8, Version);
}

/// <summary>Body of <c>auth</c>.</summary>
internal record struct AuthRequest(ByteString Token) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Token = fields.Text(0, "AuthKey"u8, Token);
}

/// <summary>
/// Body of <c>publish-to</c>. It is a command of its own, because an agent that ignored the filters would run
/// the event everywhere.
/// </summary>
internal record struct PublishToRequest(
    ByteString Name, byte[]? Payload, bool Coalesce, uint Lifetime, IReadOnlyList<ByteString> FilterNodes,
    Tags FilterTags, bool IsAwaited = false, bool IsChained = false, bool IsChecked = false) : IRecord
{
    public static int EntryCountMax => Limits.RpcListCountMax;

    /// <inheritdoc cref="EventRequest.Key"/>
    public ByteString Key { get; set; }

    /// <inheritdoc cref="EventRequest.IsPaced"/>
    public bool IsPaced { get; set; }

    public readonly EventRequest Event => new(Name, Payload, Coalesce, Lifetime)
    {
        Target = new EventTarget(FilterNodes ?? [], FilterTags ?? Tags.Empty),
        IsAwaited = IsAwaited,
        IsChained = IsChained,
        IsChecked = IsChecked,
        IsPaced = IsPaced,
        Key = Key,
    };

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        if (fields.Includes(IsAwaited))
        {
            IsAwaited = fields.Flag(6, "Awaited"u8, IsAwaited);
        }

        if (fields.Includes(IsChained))
        {
            IsChained = fields.Flag(7, "Chained"u8, IsChained);
        }

        IsChecked = fields.Flag(8, "Checked"u8, IsChecked, isOptional: true);
        Coalesce = fields.Flag(2, "Coalesce"u8, Coalesce);
        FilterNodes = fields.Texts(4, "FilterNodes"u8, FilterNodes);
        FilterTags = fields.Tags(5, "FilterTags"u8, FilterTags);
        Key = fields.Includes(!Key.IsEmpty) ? fields.Text(9, "Key"u8, Key) : default;
        Lifetime = fields.Number(3, "Lifetime"u8, Lifetime);
        Name = fields.Text(0, "Name"u8, Name);
        IsPaced = fields.Flag(10, "Paced"u8, IsPaced, isOptional: true);
        Payload = fields.Bytes(1, "Payload"u8, Payload);
    }
}

/// <summary>Body of <c>force-leave</c>.</summary>
internal record struct ForceLeaveRequest(ByteString Node, bool Prune) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Node = fields.Text(0, "Node"u8, Node);
        Prune = fields.Flag(1, "Prune"u8, Prune);
    }
}

/// <summary>Body of <c>join</c>.</summary>
internal record struct JoinRequest(IReadOnlyList<ByteString> Existing, bool Replay) : IRecord
{
    public static int EntryCountMax => Limits.RpcListCountMax;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Existing = fields.Texts(0, "Existing"u8, Existing);
        Replay = fields.Flag(1, "Replay"u8, Replay);
    }
}

/// <summary>Body of <c>members-filtered</c>: regular expressions.</summary>
/// <param name="Release">An extension: asks for the fields of <see cref="RpcMember.IsDetailed"/>.</param>
/// <param name="Unseen">An extension: also lists the nodes that only peers know.</param>
/// <param name="Pruned">An extension: lists the pruned nodes instead of the members.</param>
internal record struct MembersFilteredRequest(
    Tags Tags, ByteString Status, ByteString Name, bool Release = false, bool Unseen = false, bool Pruned = false)
    : IRecord
{
    public static int EntryCountMax => Limits.RpcListCountMax;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Name = fields.Text(2, "Name"u8, Name);
        Pruned = fields.Flag(5, "Pruned"u8, Pruned, isOptional: true);
        Release = fields.Flag(3, "Release"u8, Release, isOptional: true);
        Status = fields.Text(1, "Status"u8, Status);
        Tags = fields.Tags(0, "Tags"u8, Tags);
        Unseen = fields.Flag(4, "Unseen"u8, Unseen, isOptional: true);
    }
}

/// <summary>Body of <c>tags</c>.</summary>
/// <param name="Held">
/// An extension: parts of values that last as long as the connection. The other fields are then only for agents that
/// do not know this one.
/// </param>
internal record struct TagsRequest(Tags Set, IReadOnlyList<ByteString> Delete, Tags? Held = null) : IRecord
{
    public static int EntryCountMax => Limits.RpcListCountMax;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Delete = fields.Texts(1, "DeleteTags"u8, Delete);
        if (fields.Includes(Held is { Count: > 0 }))
        {
            Held = fields.Tags(2, "Held"u8, Held) is { Count: > 0 } held ? held : null;
        }

        Set = fields.Tags(0, "Tags"u8, Set);
    }
}

/// <summary>Body of <c>stream</c>.</summary>
/// <param name="Filters">Event filters, separated by commas.</param>
/// <param name="IsPassive">An extension: the client responds to no query, so nobody waits for it.</param>
/// <param name="WantsGaps">An extension: asks for a <see cref="MarkRecord"/> in the place of lost events.</param>
/// <param name="WantsReports">An extension: asks for the timeouts of queries, which show that the agent knows
/// <see cref="RespondRequest.Reason"/>.</param>
/// <param name="Resumes">An extension: asks for the positions of user events.</param>
/// <param name="Position">With it: the last position that the client has received.</param>
/// <param name="Handled">An extension: the names in the client's event handlers; an empty one for all.</param>
internal record struct StreamRequest(
    ByteString Filters, bool IsPassive = false, bool WantsGaps = false, bool WantsReports = false,
    bool Resumes = false, byte[]? Position = null, IReadOnlyList<ByteString>? Handled = null) : IRecord
{
    public static int EntryCountMax => Limits.RpcListCountMax;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        WantsGaps = fields.Flag(2, "Gaps"u8, WantsGaps, isOptional: true);
        Handled = fields.Includes(Handled is { Count: > 0 }) ? fields.Texts(6, "Handled"u8, Handled ?? []) : null;
        IsPassive = fields.Flag(1, "Passive"u8, IsPassive, isOptional: true);
        Position = fields.Includes(Position is not null) ? fields.Bytes(5, "Position"u8, Position) : null;
        WantsReports = fields.Flag(3, "Reports"u8, WantsReports, isOptional: true);
        Resumes = fields.Flag(4, "Resume"u8, Resumes, isOptional: true);
        Filters = fields.Text(0, "Type"u8, Filters);
    }
}

/// <summary>Body of <c>monitor</c>.</summary>
internal record struct MonitorRequest(string Level) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Level = fields.Text(0, "LogLevel"u8, Level);
}

/// <summary>Body of <c>stop</c>.</summary>
/// <param name="Sequence">The number of the command that opened the stream.</param>
internal record struct StopRequest(ulong Sequence) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Sequence = fields.Number(0, "Stop"u8, Sequence);
}

/// <summary>Body of <c>respond</c>.</summary>
/// <param name="Reason">An extension: why the client has no answer. The payload then describes the failure.</param>
internal record struct RespondRequest(ulong Id, byte[]? Payload, string Reason = "") : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Id = fields.Number(0, "ID"u8, Id);
        Payload = fields.Bytes(1, "Payload"u8, Payload);
        Reason = fields.Includes(Reason is { Length: > 0 }) ? fields.Text(2, "Reason"u8, Reason) : "";
    }
}

/// <summary>Body of <c>query</c>.</summary>
/// <param name="FilterTags">Regular expressions for the values.</param>
/// <param name="Timeout">Nanoseconds; 0 for the default.</param>
/// <param name="Prompt">
/// An extension: this client handles all records before <c>done</c>, which therefore need not wait.
/// </param>
/// <param name="Reports">An extension: the client wants to know which nodes have no answer, and why.</param>
internal record struct QueryRequest(
    IReadOnlyList<ByteString> FilterNodes,
    Tags FilterTags,
    bool RequestAck,
    byte RelayFactor,
    long Timeout,
    ByteString Name,
    byte[]? Payload,
    bool Prompt = false,
    bool Reports = false,
    bool Batch = false,
    bool IsChecked = false) : IRecord
{
    public static int EntryCountMax => Limits.RpcListCountMax;

    public readonly EventTarget Target => new(FilterNodes ?? [], FilterTags ?? Tags.Empty);

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Batch = fields.Flag(9, "Batch"u8, Batch, isOptional: true);
        IsChecked = fields.Flag(10, "Checked"u8, IsChecked, isOptional: true);
        FilterNodes = fields.Texts(0, "FilterNodes"u8, FilterNodes);
        FilterTags = fields.Tags(1, "FilterTags"u8, FilterTags);
        Name = fields.Text(5, "Name"u8, Name);
        Payload = fields.Bytes(6, "Payload"u8, Payload);
        Prompt = fields.Flag(7, "Prompt"u8, Prompt, isOptional: true);
        RelayFactor = fields.Number(3, "RelayFactor"u8, RelayFactor);
        Reports = fields.Flag(8, "Reports"u8, Reports, isOptional: true);
        RequestAck = fields.Flag(2, "RequestAck"u8, RequestAck);
        Timeout = fields.Number(4, "Timeout"u8, Timeout);
    }
}

/// <summary>Body of <c>install-key</c>, <c>use-key</c> and <c>remove-key</c>.</summary>
/// <param name="Key">In base64.</param>
internal record struct ChangeKeysRequest(ByteString Key) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Key = fields.Text(0, "Key"u8, Key);
}

/// <summary>Body of <c>rotate-keys</c>.</summary>
/// <param name="IsForced">Does not wait for members that are away, and so locks them out.</param>
/// <param name="Allowed">Members that may get the new key although they were forced to leave.</param>
internal record struct RotateKeysRequest(bool IsForced, IReadOnlyList<ByteString> Allowed) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Allowed = fields.Includes(Allowed is { Count: > 0 }) ? fields.Texts(1, "Allow"u8, Allowed) : [];
        IsForced = fields.Flag(0, "Force"u8, IsForced);
    }
}

/// <summary>Body of <c>get-coordinate</c>.</summary>
internal record struct CoordinateRequest(ByteString Node) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Node = fields.Text(0, "Node"u8, Node);
}

/// <summary>Body of <c>skip-handler</c>.</summary>
internal record struct SkipHandlerRequest(string Command) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Command = fields.Text(0, "Command"u8, Command);
}

/// <summary>Body of <c>runs</c>.</summary>
/// <param name="Follow">
/// If true, records follow until all handlers have ended; otherwise until every node has answered.
/// </param>
/// <param name="Retry">Handlers whose last run failed are run again.</param>
/// <param name="Timeout">Nanoseconds; 0 leaves it to the agent.</param>
/// <param name="OutputSize">Bytes of each output, at most.</param>
internal record struct FollowRunsRequest(
    string Id, bool Follow, bool Retry, long Timeout, int OutputSize, byte[]? Signature = null) : IRecord
{
    /// <summary>Time that nodes have to report their present state, if the client names no limit.</summary>
    public static TimeSpan PollTimeout => TimeSpan.FromSeconds(2);

    /// <summary>The client has the read-only token. Set by the agent, and not part of the body.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>The client wants all output, while it is printed.</summary>
    public bool WantsOutput { get; set; }

    /// <summary>The event is a command that is to be stopped. <see cref="Signature"/> allows that.</summary>
    public bool Stops { get; set; }

    /// <summary>Nanoseconds that a node is waited for while it does not know the event; 0 for no limit.</summary>
    public long UnknownTimeout { get; set; }

    /// <summary>The one member to ask; null or empty for all.</summary>
    public string? Node { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Follow = fields.Flag(1, "Follow"u8, Follow);
        Id = fields.Text(0, "ID"u8, Id);
        Node = fields.Includes(Node is { Length: > 0 }) && fields.Text(9, "Node"u8, Node ?? "") is { Length: > 0 } node
            ? node
            : null;
        WantsOutput = fields.Flag(6, "Output"u8, WantsOutput, isOptional: true);
        OutputSize = fields.Number(4, "OutputSize"u8, OutputSize);
        Retry = fields.Flag(2, "Retry"u8, Retry);
        Signature = fields.Includes(Signature is not null) ? fields.Bytes(5, "Signature"u8, Signature) : null;
        Stops = fields.Flag(7, "Stop"u8, Stops, isOptional: true);
        Timeout = fields.Number(3, "Timeout"u8, Timeout);
        UnknownTimeout =
            fields.Includes(UnknownTimeout != 0) ? fields.Number(8, "UnknownTimeout"u8, UnknownTimeout) : 0;
    }
}

/// <summary>Body of <c>history</c>.</summary>
/// <param name="Since">Milliseconds since 1970.</param>
/// <param name="Name">Only events of this name; empty for everything.</param>
/// <param name="Follow">Later entries follow until the client ends the connection.</param>
/// <param name="Node">The runs of this member are added to the past; empty for none.</param>
/// <param name="Time">Unless it is 0, only the events with this Lamport time are read, however old.</param>
internal record struct HistoryRequest(long Since, string Name, bool Follow, string Node = "", ulong Time = 0) : IRecord
{
    /// <summary>Members whose runs are wanted besides those of <see cref="Node"/>; null for none.</summary>
    public IReadOnlyList<ByteString>? OtherNodes { get; set; }

    /// <summary>Of the past, only so many of the newest entries are wanted; 0 for all.</summary>
    public int Last { get; set; }

    /// <summary>Only entries about the named members are wanted.</summary>
    public bool OnlyNodes { get; set; }

    /// <summary>With <see cref="OnlyNodes"/>: the client folds rollouts, and names the job of a completion.</summary>
    public bool Folds { get; set; }

    public bool OnlyEvents { get; set; }

    /// <summary>With <see cref="OnlyEvents"/> and <see cref="Last"/>: names that are not wanted.</summary>
    public IReadOnlyList<ByteString>? LeftOut { get; set; }

    /// <summary>Like <see cref="LeftOut"/>, but the newest event of each name is wanted.</summary>
    public IReadOnlyList<ByteString>? OnlyNewest { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Folds = fields.Flag(8, "Folds"u8, Folds, isOptional: true);
        Follow = fields.Flag(2, "Follow"u8, Follow);
        Time = fields.Includes(Time > 0) ? fields.Number(4, "LTime"u8, Time) : 0;
        Last = fields.Includes(Last != 0) ? fields.Number(6, "Last"u8, Last) : 0;
        LeftOut = fields.Includes(LeftOut?.Count > 0) ? fields.Texts(10, "LeftOut"u8, LeftOut) : null;
        Name = fields.Text(1, "Name"u8, Name);
        Node = fields.Includes(Node is { Length: > 0 }) ? fields.Text(3, "Node"u8, Node) : "";
        OnlyEvents = fields.Flag(9, "OnlyEvents"u8, OnlyEvents, isOptional: true);
        OnlyNewest = fields.Includes(OnlyNewest?.Count > 0) ? fields.Texts(11, "OnlyNewest"u8, OnlyNewest) : null;
        OnlyNodes = fields.Flag(7, "OnlyNodes"u8, OnlyNodes, isOptional: true);
        OtherNodes = fields.Includes(OtherNodes is not null) ? fields.Texts(5, "OtherNodes"u8, OtherNodes) : null;
        Since = fields.Number(0, "Since"u8, Since);
    }
}
