using System;
using System.Collections.Generic;
using Serf.Agent.Runs;
using Serf.Cluster;
using Serf.Host;
using Serf.Primitives;
using Serf.Rpc;

namespace Serf.Agent;

// Events on their way to handlers and clients, results of handlers, and the history. On the node thread,
// unless a comment says otherwise.
internal sealed partial class SerfAgent
{
    private long _eventCount;
    private ByteString _describedName;
    private string _description = "";

    IRunBook? ISerfEffects.Runs => _runs;

    SignatureGate? ISerfEffects.Gate => _gate;

    void ISerfEffects.Deliver(SerfEvent happened)
    {
        _log.Write(LogLevel.Info, Describe(happened));
        int runCount = _handlers.IsEmpty && _store is null
            ? 0
            : _handlers.Invoke(InvocationOf(happened));
        bool isStreamed = false;

        // By index, because a session may remove itself during the call.
        for (int index = _eventSessions.Count - 1; index >= 0; index--)
        {
            isStreamed |= _eventSessions[index].Deliver(happened, MonotonicClock.Now);
        }

        NoteDelivery(happened, runCount, isStreamed);
    }

    void ISerfEffects.Merging(UserEvent happened)
    {
        if (happened.Position != EventStore.NoPosition)
        {
            _handlers.Merging(InvocationOf(happened));
        }

        _runs.Merging(happened);
        NoteEvent(happened);
    }

    void ISerfEffects.ItemEnded(HistoryEntry done)
    {
        NoteEntry(done);
        _http?.Feeds.Take(done);
        _node.NoteRuns(done.Id, MonotonicClock.Now);
    }

    void ISerfEffects.MemberChanged(SerfEventKind kind, MemberInfo member) => _http?.Feeds.Take(kind, member);

    IReadOnlyList<MemberInfo> IClientAgent.MembersOfCluster() => _node.MembersOfCluster(MonotonicClock.Now);

    void IClientAgent.Publish(EventRequest request, Action<EventId, EventRefusal?> sent)
    {
        if (request.Target is { } target)
        {
            EventRefusal? unfit = _joins.Obstacle is { } obstacle
                ? new EventRefusal(EventRefusalKind.Overload, RpcNames.NotJoined + obstacle)
                : EventRefusal.Invalid(target.Check(_node.MembersOfCluster(MonotonicClock.Now)));
            if (unfit is not null)
            {
                sent(default, unfit);
                return;
            }

            request.Name = target.AddTo(request.Name);
        }

        Send(request, (time, refusal) =>
        {
            NoteRefusal(refusal);
            sent(EventId.Of(time, request.Name.Span, request.Payload), refusal);
        });
    }

    string? IClientAgent.FollowRuns(EventId id, FollowRunsRequest request, TimeSpan limit, IRunSink sink)
    {
        // The node would count nobody but itself.
        if (request.Follow && _joins.Obstacle is { } obstacle)
        {
            return RpcNames.NotJoined + obstacle;
        }

        if (request.IsReadOnly && !_node.HasRoomForRunReader)
        {
            return "too many events are waited for";
        }

        RetryOrder retry =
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
        if (sink is IRunSink runs)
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
        NoteEnd(invocation, command, outcome, isOver);
    }

    // On the handler thread.
    void IHandlerObserver.Dropped(HandlerInvocation invocation, string command, string reason) =>
        NoteEnd(invocation, command, new RunOutcome(reason), isOver: true);

    // On the handler thread.
    private void NoteEnd(HandlerInvocation invocation, string command, RunOutcome outcome, bool isOver)
    {
        switch (invocation.Event)
        {
            case QueryEvent query:
                _loop.Post(_ =>
                {
                    _queryHistory.Ended(query, RunBook.ResultOf(invocation, command, outcome, isOver));
                    _queryReports.Ended(query, outcome);
                });
                break;
            case UserEvent user:
                HandlerResult result = RunBook.ResultOf(invocation, command, outcome, isOver);
                HistoryEntry run = HistoryEntry.Of(user.Id, result, user.Name.ToString());
                _loop.Post(
                    _ =>
                    {
                        _runs.Ended(invocation, result);
                        _node.NoteRuns(run.Id, MonotonicClock.Now);
                        NoteEntry(run);
                        _http?.Feeds.Take(run);
                    },
                    isPatient: !_history.IsFollowed && _http is null && !_runs.IsAsked);
                if (invocation.IsStored || invocation.Lease is not null)
                {
                    // On this thread, because runs also end after the node's. The store comes last: RunBook
                    // leaves out a stored result only if it has the same one already.
                    _store!.Add(run.Id, result);
                }

                break;
        }
    }

    private HandlerInvocation InvocationOf(SerfEvent happened) =>
        new(happened, _node.Name, _node.LocalMember.Tags);

    // The node has checked the targets and signatures of live events only.
    private HandlerInvocation StoredInvocationOf(UserEvent happened)
    {
        happened.CheckTarget(_node.Name, _node.Tags);
        if (happened is { Admission: null, Position: not EventStore.NoPosition })
        {
            happened.Admission = _gate.Admit(happened, Now);
        }

        return InvocationOf(happened);
    }

    private void NoteEvent(UserEvent happened)
    {
        if (happened.Admission is { Signer: { } signer, Refusal: null })
        {
            _log.Write(
                LogLevel.Info, $"agent: Event {happened.Name} {happened.Id} is signed by {signer.Name}");
        }

        _eventCount++;
        long now = Now;
        ulong position = _past.Add(happened, now);
        if (_history.IsFollowed)
        {
            _history.Follow(HistoryEntry.Of(happened, now));
        }

        _http?.Feeds.Take(happened, position);
        if (_node.AreRunsAwaited)
        {
            _node.NoteRuns(happened.Id, MonotonicClock.Now);
        }
    }

    private void NoteEntry(HistoryEntry entry)
    {
        _past.Add(entry);
        _history.Follow(entry);
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    // Events in a burst usually share a name. The text is then built once.
    private string Describe(SerfEvent happened)
    {
        const string Text = "agent: Received event: ";
        if (happened is not UserEvent user)
        {
            return Text + happened;
        }

        if (_describedName != user.Name || _description.Length == 0)
        {
            _describedName = user.Name;
            _description = Text + happened;
        }

        return _description;
    }

    private void NoteDelivery(SerfEvent happened, int runCount, bool isStreamed)
    {
        switch (happened)
        {
            case QueryEvent query:
                _queryHistory.Begin(query, runCount, Now, MonotonicClock.Now);
                _queryReports.Begin(query, runCount, isStreamed);
                break;
            case UserEvent user:
                if (_runs.Delivered(user, runCount))
                {
                    NoteEvent(user);
                }

                break;
            case MemberEvent changed:
                foreach (MemberInfo member in changed.Members)
                {
                    NoteEntry(new HistoryEntry(
                        Now, changed.Kind.Label(), member.Name.ToString(), Detail: member.Reason));
                }

                break;
        }
    }
}
