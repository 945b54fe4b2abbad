using System;
using System.Collections.Generic;
using System.Text;

namespace Serf.Native;

/// <summary>A query that this node may answer.</summary>
/// <param name="Name">The name of the query.</param>
/// <param name="Payload">The handler may keep it.</param>
public sealed record ClusterQuery(string Name, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The payload, decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Payload.Span);
}

/// <summary>The answer of one member to a query, or the reason why there is none.</summary>
/// <param name="Member">The name of the member.</param>
/// <param name="Outcome">Whether it has answered.</param>
/// <param name="Payload">The answer. For <see cref="QueryOutcome.Failed"/>, a description of the failure.</param>
public sealed record QueryReply(string Member, QueryOutcome Outcome, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The payload, decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Payload.Span);
}

/// <summary>What a member did with a query. HashiCorp Serf gives no reasons: it answers, or is missing.</summary>
public enum QueryOutcome
{
    /// <summary>It has answered.</summary>
    Answered,

    /// <summary>It has no handler for the query.</summary>
    NoHandler,

    /// <summary>Its script has succeeded and printed nothing.</summary>
    NoOutput,

    /// <summary>Its handler has failed.</summary>
    Failed,

    /// <summary>Its answer was too long.</summary>
    TooLong,

    /// <summary>It has sent neither an answer nor a reason in time.</summary>
    Missing,
}

/// <summary>Options of <see cref="ISerfCluster.QueryAsync"/>.</summary>
public sealed class QueryOptions
{
    /// <summary>Only nodes with these names are asked. Empty for all.</summary>
    public IList<string> Nodes { get; } = [];

    /// <summary>Only nodes whose tags match all these regular expressions are asked.</summary>
    public IDictionary<string, string> Tags { get; } = new Dictionary<string, string>();

    /// <summary>
    /// How long to wait for answers, at most 24 hours. The default is some seconds, and grows with the cluster.
    /// </summary>
    public TimeSpan? Timeout { get; set; }
}
