using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>Kinds of events, with the original's numbers.</summary>
internal enum SerfEventKind : byte
{
    MemberJoin = 0,
    MemberLeave = 1,
    MemberFailed = 2,
    MemberUpdate = 3,
    MemberReap = 4,
    User = 5,
    Query = 6,
}

/// <summary>
/// Labels of <see cref="SerfEventKind"/>. Handlers get them in SERF_EVENT, and event filters use them.
/// </summary>
internal static class SerfEventKinds
{
    public static string Label(this SerfEventKind kind) => kind switch
    {
        SerfEventKind.MemberJoin => "member-join",
        SerfEventKind.MemberLeave => "member-leave",
        SerfEventKind.MemberFailed => "member-failed",
        SerfEventKind.MemberUpdate => "member-update",
        SerfEventKind.MemberReap => "member-reap",
        SerfEventKind.User => "user",
        SerfEventKind.Query => "query",
        _ => throw new ArgumentOutOfRangeException(nameof(kind)),
    };
}

/// <summary>An event for the application. It never changes, so other threads may use it.</summary>
internal abstract class SerfEvent(SerfEventKind kind)
{
    public SerfEventKind Kind { get; } = kind;

    /// <summary>Null if the name needs no signature. It is set before other threads get the event.</summary>
    public Admission? Admission { get; set; }

    /// <summary>The label, <c>user-event: NAME</c> or <c>query: NAME</c>.</summary>
    public abstract override string ToString();
}

/// <summary>One or more members changed in the same way.</summary>
internal sealed class MemberEvent(SerfEventKind kind, IReadOnlyList<MemberInfo> members) : SerfEvent(kind)
{
    public IReadOnlyList<MemberInfo> Members { get; } = members;

    public override string ToString() => Kind.Label();
}

/// <summary>A query that this node may answer, once, with <see cref="ClusterNode.Respond"/>.</summary>
internal sealed class QueryEvent(
    ulong lamportTime, uint id, ByteString name, byte[]? payload, ByteString sourceNode, NodeAddress source,
    byte relayFactor, Instant deadline)
    : SerfEvent(SerfEventKind.Query)
{
    public ulong LamportTime { get; } = lamportTime;

    public uint Id { get; } = id;

    public ByteString Name { get; } = name;

    public byte[]? Payload { get; } = payload;

    public ByteString SourceNode { get; } = sourceNode;

    public NodeAddress Source { get; } = source;

    public byte RelayFactor { get; } = relayFactor;

    public Instant Deadline { get; } = deadline;

    /// <inheritdoc cref="UserEvent.Signature"/>
    public Signature? Signature { get; init; }

    /// <summary>The sender wants to know why there is no answer.</summary>
    public bool WantsReport { get; init; }

    /// <summary>It is a batch of a rollout, for which all handlers must succeed.</summary>
    public bool IsBatch { get; init; }

    /// <summary>The node has sent the answer. Only the node's thread uses this.</summary>
    public bool Responded { get; internal set; }

    /// <summary>The host's history has the query. Only the node's thread uses this.</summary>
    public bool IsRecorded { get; set; }

    public override string ToString() => "query: " + Name;
}
