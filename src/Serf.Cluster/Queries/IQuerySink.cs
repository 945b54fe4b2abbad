using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Queries;

/// <summary>
/// Receives the responses to a query: at most one ack and one answer from each node, in any order.
/// </summary>
internal interface IQuerySink
{
    /// <summary>
    /// A node has received the query. Called only if the query requests acks. This must not call the local
    /// node.
    /// </summary>
    void Acked(ByteString name)
    {
    }

    /// <summary>A node has answered. This must not call the local node.</summary>
    /// <param name="payload">Null for none.</param>
    void Answered(ByteString name, byte[]? payload);

    /// <summary>A node has no answer. This must not call the local node.</summary>
    /// <param name="detail">
    /// The reason for a failure, a newline and the last line of the output; null for none.
    /// </param>
    void Silent(ByteString name, QuerySilence reason, byte[]? detail)
    {
    }

    /// <summary>The query is about to end. This must not call the local node.</summary>
    /// <param name="askedCount">The nodes that were asked.</param>
    /// <param name="missing">
    /// The asked nodes that sent neither an answer nor a reason for not answering.
    /// </param>
    void Closing(int askedCount, IReadOnlyList<ByteString> missing)
    {
    }

    /// <summary>
    /// All nodes have answered, or the time is up. This is the last call, and never comes from within the
    /// call that began the query. It may call the local node.
    /// </summary>
    void Ended();
}

/// <summary>
/// Why a node has no answer to a query (<c>docs/protocol/cluster.md#reports-on-queries</c>).
/// </summary>
internal enum QuerySilence : byte
{
    /// <summary>The node has not responded.</summary>
    Unknown = 0,

    /// <summary>It has no handler for the query.</summary>
    NoHandler = 1,

    /// <summary>Its handlers have succeeded and printed nothing.</summary>
    NoOutput = 2,

    /// <summary>A handler has failed.</summary>
    Failed = 3,

    /// <summary>The answer was too long.</summary>
    TooLong = 4,
}
