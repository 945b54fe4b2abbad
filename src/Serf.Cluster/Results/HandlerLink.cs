using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// Connects a node with a <see cref="HandlerScheduler"/> on another thread: events go to the scheduler, and the ends
/// of runs to the result store and the event store. Node thread only, unless a comment says otherwise.
/// </summary>
internal sealed class HandlerLink : ILocalHandlers
{
    private readonly ClusterNode _node;
    private readonly Action<Instant> _endSkipping;
    private UserEvent? _lastSkipped;
    private bool _isSkipping;

    /// <param name="stored">Null without an event store.</param>
    /// <param name="firstPosition">See <see cref="HandlerResultStore.FirstPosition"/>.</param>
    public HandlerLink(
        ClusterNode node, IHandlerLinkHost host, IHandlerThread thread, IStoredResults? stored, SignatureGate gate,
        ulong firstPosition)
    {
        _node = node;
        Host = host;
        Thread = thread;
        Stored = stored;
        _endSkipping = EndSkipping;
        Results = new HandlerResultStore(node, host, this, stored, gate) { FirstPosition = firstPosition };
    }

    public IHandlerLinkHost Host { get; }

    public IHandlerThread Thread { get; }

    /// <summary>Null without an event store.</summary>
    public IStoredResults? Stored { get; }

    public HandlerResultStore Results { get; }

    /// <summary>An extension that runs events sets this before the start.</summary>
    public IEventRunner? Runner { get; set; }

    /// <summary>Null without an event store. The host sets this before the start.</summary>
    public RepairResponder? Repairs { get; set; }

    bool ILocalHandlers.IsEmpty => Thread.Matcher.IsEmpty;

    /// <summary>Passes an event to all handlers that match, or to the <see cref="Runner"/>.</summary>
    /// <returns>The number of runs, with those that are dropped, and whether <see cref="Merging"/> had it.</returns>
    public (int RunCount, bool WasMerging) Deliver(SerfEvent serfEvent)
    {
        int runCount = Invoke(serfEvent);
        if (serfEvent is not UserEvent userEvent)
        {
            return (runCount, WasMerging: false);
        }

        Repairs?.OnDelivered(userEvent);
        bool isNew = Results.Delivered(userEvent, runCount);
        return (runCount, WasMerging: !isNew);
    }

    /// <inheritdoc cref="ISerfEffects.Merging"/>
    public void Merging(UserEvent userEvent)
    {
        if (userEvent.IsStored)
        {
            Thread.TryPass(InvocationOf(userEvent), isMerging: true);
        }

        Results.Merging(userEvent);
    }

    /// <summary>Passes events that were read from the store to the handler that asked for them.</summary>
    /// <inheritdoc cref="HandlerScheduler.Fill" path="/param"/>
    public void Fill(StoredEventQueue queue, IReadOnlyList<UserEvent> events, ulong next, ulong lostCount)
    {
        List<HandlerInvocation> invocations = [.. events.Select(StoredInvocationOf)];
        Thread.Do(scheduler =>
            scheduler.Fill(queue, invocations, next, queue.CountLost(invocations.Count, next, lostCount)));
    }

    /// <summary>Records the end of a run, if it was for a user event. On the handler thread.</summary>
    public void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is not UserEvent user)
        {
            return;
        }

        HandlerResult result = RunResults.Of(invocation, command, outcome, isOver, Host.WallTime);
        HistoryEntry run = HistoryEntry.Of(user.Id, result, user.Name.ToString());
        bool isOwn = _node.Results.Rules.Runs(user);
        if (isOwn)
        {
            run = run with { IsCommand = true };
        }

        Host.Post(
            now =>
            {
                Results.Ended(user, result, invocation.IsRepeat);
                if (isOwn)
                {
                    Runner!.OnEnded(user, now);
                }

                Host.RunEnded(run);
            },
            canWait: !isOwn && !invocation.IsRepeat && !Results.IsAsked);
        if (invocation.IsStored || invocation.Grant is not null)
        {
            // On this thread, because runs also end after the node's. The store comes last: HandlerResultStore
            // leaves out a stored result only if it has the same one already.
            bool isHidden = user.Files is not null || Runner?.Hides(user, result) == true;
            Stored!.Add(run.Id, isHidden ? result with { IsHiddenFromEarlier = true } : result);
        }
    }

    /// <summary>Asks on the handler thread, and passes the answer to the node's.</summary>
    public void Ask<T>(Func<HandlerScheduler, T> question, Action<T> answered) => Thread.Do(scheduler =>
    {
        T answer = question(scheduler);
        Host.Post(_ => answered(answer), canWait: false);
    });

    public HandlerInvocation InvocationOf(SerfEvent serfEvent) => new(serfEvent, _node.Name, _node.LocalMember.Tags);

    void ILocalHandlers.Describe(UserEvent userEvent, Action<EventHandling> found) =>
        Ask(scheduler => scheduler.Table.Describe(userEvent), found);

    void ILocalHandlers.HasHandler(EventId probe, Action<bool> found) =>
        Ask(scheduler => scheduler.Table.HasHandler(probe), found);

    void ILocalHandlers.Repeat(UserEvent userEvent, List<HandlerResult> failures, Admission? admission, Action missing)
    {
        HandlerInvocation again = StoredInvocationOf(userEvent) with { IsRepeat = true, Retry = admission };
        Thread.Do(scheduler =>
        {
            Thread.RemoveOutput(userEvent.Id);
            foreach (HandlerResult failure in failures)
            {
                HandlerInvocation next = again with { Attempt = failure.Attempt + 1 };
                if (!scheduler.Repeat(next, command => RunResults.NameOf(command) == failure.Command))
                {
                    Host.Post(_ => missing(), canWait: false);
                }
            }
        });
    }

    OutputHolder? ILocalHandlers.HolderOf(EventId id) => Thread.HolderOf(id);

    private int Invoke(SerfEvent serfEvent)
    {
        bool isOwn = serfEvent is UserEvent { Delivery: not DeliveryKind.NotSelected } user
            && _node.Results.Rules.Runs(user);
        if (!isOwn && Stored is null && Thread.Matcher.IsEmpty)
        {
            return 0;
        }

        if (!isOwn && TrySkip(serfEvent))
        {
            return 0;
        }

        HandlerInvocation invocation = InvocationOf(serfEvent);
        if (isOwn)
        {
            Runner!.Begin(invocation);
        }

        int count = isOwn ? 1 : Thread.Matcher.Count(invocation);
        return Thread.TryPass(invocation, isMerging: false) ? count : 0;
    }

    // Of the stored events in a batch that start no run, the handlers need only the first and the last position.
    private bool TrySkip(SerfEvent serfEvent)
    {
        if (serfEvent is not UserEvent { IsStored: true, Coalesce: false } stored || Thread.Matcher.StartsRun(stored))
        {
            return false;
        }

        if (_isSkipping)
        {
            _lastSkipped = stored;
            return true;
        }

        _isSkipping = true;
        _node.Later(_endSkipping);
        return false;
    }

    private void EndSkipping(Instant now)
    {
        if (_lastSkipped is { } last)
        {
            Thread.TryPass(InvocationOf(last), isMerging: false);
        }

        _lastSkipped = null;
        _isSkipping = false;
    }

    private HandlerInvocation StoredInvocationOf(UserEvent userEvent)
    {
        _node.ReviewStored(userEvent);
        return InvocationOf(userEvent);
    }
}
