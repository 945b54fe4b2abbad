using System;
using System.Collections.Generic;
using Serf.Agent.Results;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;

namespace Serf.Agent;

// Events on their way to handlers and clients, results of handlers, and the history. On the node thread,
// unless a comment says otherwise.
internal sealed partial class SerfAgent
{
    private long _eventCount;
    private ByteString _describedName;
    private string _description = "";

    IHandlerResultStore? ISerfEffects.Runs => _results;

    SignatureGate? ISerfEffects.Gate => _gate;

    void ISerfEffects.Deliver(SerfEvent serfEvent)
    {
        _log.Write(LogLevel.Info, Describe(serfEvent));
        int runCount = _handlers.IsEmpty && _store is null
            ? 0
            : _handlers.Invoke(InvocationOf(serfEvent));
        bool isStreamed = false;

        // By index, because a session may remove itself during the call.
        for (int index = _eventSessions.Count - 1; index >= 0; index--)
        {
            isStreamed |= _eventSessions[index].Deliver(serfEvent, MonotonicClock.Now);
        }

        RecordDelivery(serfEvent, runCount, isStreamed);
    }

    void ISerfEffects.Merging(UserEvent userEvent)
    {
        if (userEvent.Position != EventStore.NoPosition)
        {
            _handlers.Merging(InvocationOf(userEvent));
        }

        _results.Merging(userEvent);
        RecordEvent(userEvent);
    }

    void ISerfEffects.JobEnded(HistoryEntry done)
    {
        RecordEntry(done);
        _http?.Feeds.Publish(done);
        _node.OnResultsChanged(done.Id, MonotonicClock.Now);
    }

    void ISerfEffects.MemberChanged(SerfEventKind kind, MemberInfo member) => _http?.Feeds.Publish(kind, member);

    IReadOnlyList<MemberInfo> IClientAgent.MembersOfCluster() => _node.MembersOfCluster(MonotonicClock.Now);

    void IClientAgent.Publish(EventRequest request, Action<EventId, EventRejection?> sent)
    {
        if (request.Target is { } target)
        {
            EventRejection? unfit = _joins.NotReadyReason is { } notReadyReason
                ? new EventRejection(EventRejectionKind.Overload, RpcNames.NotJoined + notReadyReason)
                : EventRejection.Invalid(target.Check(_node.MembersOfCluster(MonotonicClock.Now)));
            if (unfit is not null)
            {
                sent(default, unfit);
                return;
            }

            request.Name = target.AddTo(request.Name);
        }

        Send(request, (time, rejection) =>
        {
            RecordRejection(rejection);
            sent(EventId.Of(time, request.Name.Span, request.Payload), rejection);
        });
    }

    string? IClientAgent.FollowRuns(EventId id, FollowRunsRequest request, TimeSpan limit, IResultSink sink)
    {
        // The node would count nobody but itself.
        if (request.Follow && _joins.NotReadyReason is { } notReadyReason)
        {
            return RpcNames.NotJoined + notReadyReason;
        }

        if (request.IsReadOnly && !_node.HasRoomForRunReader)
        {
            return "too many events are waited for";
        }

        RetryRequest retry =
            request.Retry ? new(Math.Max((ulong)Now, 1), Signature.Read(request.Signature)) : default;
        return _node.BeginRunWatch(
            id, request.Follow, retry, request.OutputSize, limit, sink, MonotonicClock.Now);
    }

    void IClientAgent.ReadHistory(HistoryRequest request, IHistorySink sink)
    {
        if (request.Node.Length > 0 && request.Node != _node.Name.ToString())
        {
            _history.ReadOf(_node, request, sink);
        }
        else
        {
            _history.Read(request, sink);
        }
    }

    void IClientAgent.AbandonRecords(object sink)
    {
        if (sink is IResultSink runs)
        {
            _node.AbandonRunWatch(runs);
        }

        _history.Abandon(sink);
    }

    void IClientAgent.EndRollout(QueryRollout rollout) => _node.EndRollout(rollout);

    // On the handler thread.
    void IHandlerObserver.Ended(
        HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        _http?.Runs.Add(command, outcome);
        OnEnded(invocation, command, outcome, isOver);
    }

    // On the handler thread.
    void IHandlerObserver.Dropped(HandlerInvocation invocation, string command, string reason) =>
        OnEnded(invocation, command, new RunOutcome(reason), isOver: true);

    // On the handler thread.
    private void OnEnded(HandlerInvocation invocation, string command, RunOutcome outcome, bool isOver)
    {
        switch (invocation.Event)
        {
            case QueryEvent query:
                _loop.Post(_ =>
                {
                    _queryHistory.Ended(query, HandlerResultStore.ResultOf(invocation, command, outcome, isOver));
                    _queryResponder.Ended(query, outcome);
                });
                break;
            case UserEvent user:
                HandlerResult result = HandlerResultStore.ResultOf(invocation, command, outcome, isOver);
                HistoryEntry run = HistoryEntry.Of(user.Id, result, user.Name.ToString());
                _loop.Post(
                    _ =>
                    {
                        _results.Ended(invocation, result);
                        _node.OnResultsChanged(run.Id, MonotonicClock.Now);
                        RecordEntry(run);
                        _http?.Feeds.Publish(run);
                    },
                    isPatient: !_history.IsFollowed && _http is null && !_results.IsAsked);
                if (invocation.IsStored || invocation.Lease is not null)
                {
                    // On this thread, because runs also end after the node's. The store comes last: HandlerResultStore
                    // leaves out a stored result only if it has the same one already.
                    _store!.Add(run.Id, result);
                }

                break;
        }
    }

    private HandlerInvocation InvocationOf(SerfEvent serfEvent) =>
        new(serfEvent, _node.Name, _node.LocalMember.Tags);

    // The node has checked the targets and signatures of live events only.
    private HandlerInvocation StoredInvocationOf(UserEvent userEvent)
    {
        userEvent.CheckTarget(_node.Name, _node.Tags);
        if (userEvent is { Admission: null, Position: not EventStore.NoPosition })
        {
            userEvent.Admission = _gate.Admit(userEvent, Now);
        }

        return InvocationOf(userEvent);
    }

    private void RecordEvent(UserEvent userEvent)
    {
        if (userEvent.Admission is { Signer: { } signer, Rejection: null })
        {
            _log.Write(
                LogLevel.Info, $"agent: Event {userEvent.Name} {userEvent.Id} is signed by {signer.Name}");
        }

        _eventCount++;
        long now = Now;
        ulong position = _past.Add(userEvent, now);
        if (_history.IsFollowed)
        {
            _history.Follow(HistoryEntry.Of(userEvent, now));
        }

        _http?.Feeds.Publish(userEvent, position);
        if (_node.AreRunsAwaited)
        {
            _node.OnResultsChanged(userEvent.Id, MonotonicClock.Now);
        }
    }

    private void RecordEntry(HistoryEntry entry)
    {
        _past.Add(entry);
        _history.Follow(entry);
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    // Events in a burst usually share a name. The text is then built once.
    private string Describe(SerfEvent serfEvent)
    {
        const string Text = "agent: Received event: ";
        if (serfEvent is not UserEvent user)
        {
            return Text + serfEvent;
        }

        if (_describedName != user.Name || _description.Length == 0)
        {
            _describedName = user.Name;
            _description = Text + serfEvent;
        }

        return _description;
    }

    private void RecordDelivery(SerfEvent serfEvent, int runCount, bool isStreamed)
    {
        switch (serfEvent)
        {
            case QueryEvent query:
                _queryHistory.Begin(query, runCount, Now, MonotonicClock.Now);
                _queryResponder.Begin(query, runCount, isStreamed);
                break;
            case UserEvent user:
                if (_results.Delivered(user, runCount))
                {
                    RecordEvent(user);
                }

                break;
            case MemberEvent changed:
                foreach (MemberInfo member in changed.Members)
                {
                    RecordEntry(new HistoryEntry(
                        Now, changed.Kind.Label(), member.Name.ToString(), Detail: member.Reason));
                }

                break;
        }
    }
}
