using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>A query to send (<c>docs/protocol/cluster.md#queries</c>).</summary>
internal sealed record QueryParameters
{
    public required ByteString Name { get; init; }

    /// <summary>Null for none.</summary>
    public byte[]? Payload { get; init; }

    /// <summary>Names of the nodes that are asked. Empty for all nodes.</summary>
    public IReadOnlyList<ByteString> FilterNodes { get; init; } = [];

    /// <summary>Tags, each with an expression that its value has to match.</summary>
    public Tags FilterTags { get; init; } = Tags.Empty;

    /// <summary>Every node that receives the query sends an ack.</summary>
    public bool RequestAck { get; init; }

    /// <summary>The number of other nodes through which each answer is sent as well.</summary>
    public byte RelayFactor { get; init; }

    /// <summary>
    /// Zero for <see cref="ClusterNode.DefaultQueryTimeout"/>. A negative time ends the query at once.
    /// </summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>The pause between the last answer and the end, within the timeout.</summary>
    public TimeSpan EndDelay { get; init; }

    /// <summary>The rollout that the query is a batch of; null for none.</summary>
    public QueryRollout? Rollout { get; init; }

    /// <summary>Only the cluster itself sends queries with such a name.</summary>
    public bool IsInternal => Name.Span.StartsWith("_serf_"u8);
}
