using System.Collections.Generic;
using Serf.Agent.Handlers;
using Serf.Cluster;

namespace Serf.Agent;

/// <summary>
/// Reports to the sender of a query why this node has no answer: there is no handler, or none has answered.
/// On the node's thread.
/// </summary>
internal sealed class QueryReports(SerfNode node)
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

    /// <summary>A run has ended. Its answer, if it has one, was sent unless it was too long.</summary>
    public void Ended(QueryEvent query, in RunOutcome outcome)
    {
        if (!_pending.TryGetValue(query, out Pending? pending))
        {
            return;
        }

        QuerySilence reason = !outcome.IsSuccess ? QuerySilence.Failed
            : outcome.Output is null ? QuerySilence.NoOutput
            : QuerySilence.TooLong;
        if (pending.Reason is QuerySilence.Unknown or QuerySilence.NoOutput)
        {
            pending.Reason = reason;
            pending.Detail = reason == QuerySilence.Failed ? HandlerText.Describe(outcome) : [];
        }

        if (--pending.RunCount == 0)
        {
            _pending.Remove(query);
            node.Report(query, pending.Reason, pending.IsStreamed, pending.Detail);
        }
    }

    private sealed class Pending
    {
        public int RunCount { get; set; }

        public bool IsStreamed { get; init; }

        public QuerySilence Reason { get; set; }

        public byte[] Detail { get; set; } = [];
    }
}
