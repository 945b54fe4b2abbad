using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Queries;
using Serf.Hosts.History;
using Serf.Primitives;
using Serf.Rpc.Server;

namespace Serf.Hosts;

/// <summary>
/// Passes the node's events to handlers, clients and the history, and the answers of handlers back to the node. On the
/// node thread.
/// </summary>
internal sealed class EventRouter
{
    private readonly NodeHost _host;
    private readonly EventLossWatch _losses;
    private readonly List<RpcSession> _eventSessions = [];

    public EventRouter(NodeHost host)
    {
        _host = host;
        _losses = new EventLossWatch(host.Node, DeliverGap);
        Responder = new QueryHandlerResponder(host.Node, host.Log);
    }

    public QueryHandlerResponder Responder { get; }

    /// <summary>Null if the host has no history.</summary>
    public EventRecorder? Recorder { get; set; }

    /// <summary>Null without an event store.</summary>
    public StreamedEvents? Streamed { get; set; }

    public void Attach(RpcSession session) => _eventSessions.Add(session);

    public void Detach(RpcSession session) => _eventSessions.Remove(session);

    /// <summary>Tells handlers and clients if the node has lost events since the last call.</summary>
    public void ReportLosses(Instant now) => _losses.Advance(now);

    /// <inheritdoc cref="ISerfEffects.Deliver"/>
    public void Deliver(SerfEvent serfEvent)
    {
        Instant now = _host.Now;
        ReportLosses(now);
        Recorder?.LogDelivery(serfEvent);
        (int runCount, bool wasMerging) = _host.PassToHandlers(serfEvent);
        bool isStreamed = false;
        if (serfEvent is UserEvent userEvent)
        {
            Streamed?.Add(userEvent);
        }

        // By index, because a session may remove itself during the call.
        for (int index = _eventSessions.Count - 1; index >= 0; index--)
        {
            isStreamed |= _eventSessions[index].Deliver(serfEvent, now);
        }

        if (!wasMerging)
        {
            Recorder?.RecordDelivery(serfEvent, runCount);
        }

        if (serfEvent is QueryEvent query)
        {
            Responder.Begin(query, runCount, isStreamed);
        }
    }

    /// <inheritdoc cref="ISerfEffects.Merging"/>
    public void Merging(UserEvent userEvent)
    {
        _host.HoldForHandlers(userEvent);
        Streamed?.Add(userEvent);
        for (int index = _eventSessions.Count - 1; index >= 0; index--)
        {
            _eventSessions[index].Merging(userEvent);
        }

        Recorder?.RecordEvent(userEvent);
    }

    public void OnQueryRunEnded(QueryEvent query, HandlerResult result, in RunOutcome outcome)
    {
        Recorder?.Queries.Ended(query, result);
        QuerySilence reason = !outcome.IsSuccess ? QuerySilence.Failed
            : outcome.Output is null ? QuerySilence.NoOutput
            : QuerySilence.TooLong;
        Responder.Ended(query, reason, outcome.IsSuccess ? [] : HandlerText.Describe(outcome), _host.Now);
    }

    private void DeliverGap(Instant now)
    {
        Streamed?.RecordLoss();
        _host.ReportGapToHandlers();
        for (int index = _eventSessions.Count - 1; index >= 0; index--)
        {
            _eventSessions[index].DeliverGap(now);
        }
    }
}
