using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Queries;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Hosts;

/// <summary>
/// Sends the answers of handlers to a query, or reports why this node has none: there is no handler, or none
/// has answered. On the node's thread.
/// </summary>
internal sealed class QueryHandlerResponder(SerfNode node, ILog log)
{
    private readonly Dictionary<QueryEvent, Pending> _pending = [];

    /// <param name="runCount">Number of handler runs for the query.</param>
    /// <param name="isStreamed">Whether a client received the query, and may answer at any time.</param>
    public void Begin(QueryEvent query, int runCount, bool isStreamed)
    {
        if (runCount > 0 && query.WantsReport)
        {
            _pending[query] = new Pending { RunCount = runCount, IsStreamed = isStreamed };
        }
        else if (query.WantsReport && !isStreamed)
        {
            node.Report(query, QuerySilence.NoHandler, mayChange: false, []);
        }
    }

    /// <summary>Sends a handler's answer. In a rollout it waits until all handlers have succeeded.</summary>
    public void Respond(QueryEvent query, byte[] output, Instant now)
    {
        if (query.IsBatch && _pending.TryGetValue(query, out Pending? pending))
        {
            pending.Response ??= output;
        }
        else if (node.Respond(query, output, now) is { } error)
        {
            log.Write(
                LogLevel.Warn,
                $"agent: Failed to respond to query '{query}': failed to respond to key query: {error}");
        }
    }

    /// <summary>A run has ended. Its answer, if it has one, has come before.</summary>
    /// <param name="reason">What to report if no answer has been sent.</param>
    /// <param name="detail">Describes a failure; otherwise empty.</param>
    public void Ended(QueryEvent query, QuerySilence reason, byte[] detail, Instant now)
    {
        if (!_pending.TryGetValue(query, out Pending? pending))
        {
            return;
        }

        if (pending.Reason is QuerySilence.Unknown or QuerySilence.NoOutput
            || (pending.Reason == QuerySilence.TooLong && reason == QuerySilence.Failed))
        {
            pending.Reason = reason;
            pending.Detail = detail;
        }

        if (--pending.RunCount == 0)
        {
            _pending.Remove(query);
            if (pending is { Response: { } response, Reason: not QuerySilence.Failed })
            {
                Respond(query, response, now);
            }

            node.Report(query, pending.Reason, pending.IsStreamed, pending.Detail);
        }
    }

    private sealed class Pending
    {
        public int RunCount { get; set; }

        public bool IsStreamed { get; init; }

        public QuerySilence Reason { get; set; }

        public byte[] Detail { get; set; } = [];

        public byte[]? Response { get; set; }
    }
}
