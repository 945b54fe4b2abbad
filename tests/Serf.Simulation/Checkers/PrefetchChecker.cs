using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Simulation.Events;

namespace Serf.Simulation.Checkers;

/// <summary>
/// The promises to a persistent handler with <c>prefetch</c>, through all lives of its agent. Events stay in order,
/// an exit fails only one of them, and after a crash only the last batch is repeated. Methods return a complaint, or null.
/// </summary>
internal sealed class PrefetchChecker(int countMax, HandlerRetryPolicy retries)
{
    // What the program has done, and the agent has not reported yet.
    private readonly Queue<(int Event, bool IsSuccess)> _unreported = [];
    private readonly HashSet<int> _finished = [];
    private readonly List<int> _awaitingRetry = [];
    private List<int> _batch = [];
    private ulong? _lastPosition;

    /// <summary>The agent writes events to the program.</summary>
    public string? Send(IReadOnlyList<HandlerInvocation> batch)
    {
        _batch = [.. batch.Select(NumberOf)];
        if (batch.Count > countMax)
        {
            return $"a handler with prefetch:{countMax} gets {batch.Count} events";
        }

        if (_unreported.Count > 0)
        {
            return $"event {_batch[0]} is sent before the result of event {_unreported.Peek().Event}";
        }

        if (retries.KeepsOrder && _awaitingRetry is [int first, ..] && !_batch.SequenceEqual([first]))
        {
            return $"event {_batch[^1]} does not wait for the retry of event {first}";
        }

        return null;
    }

    /// <summary>The program answers an event, or exits during it.</summary>
    public string? Handle(HandlerInvocation invocation, bool isSuccess, bool isFatal)
    {
        int number = NumberOf(invocation);
        _unreported.Enqueue((number, isSuccess));
        if (_finished.Contains(number))
        {
            return $"event {number} is repeated, although it was finished, and not prefetched at a crash";
        }

        if (isSuccess || isFatal || invocation.Attempt > retries.Count)
        {
            _finished.Add(number);
        }

        // Later events pass those that wait to be coalesced.
        if (invocation is { Attempt: 1, Event: UserEvent { Coalesce: false, IsStored: true } userEvent })
        {
            if (userEvent.Position <= _lastPosition)
            {
                return $"prefetched event {number} is out of order";
            }

            _lastPosition = userEvent.Position;
        }

        return null;
    }

    /// <summary>The agent reports the end of a run.</summary>
    public string? Report(HandlerInvocation invocation, RunOutcome outcome, bool isOver)
    {
        int number = NumberOf(invocation);
        if (isOver)
        {
            _awaitingRetry.Remove(number);
        }

        if (outcome.IsInterrupted || outcome.IsExpired || !outcome.IsAttempt)
        {
            return null;
        }

        if (!isOver && !_awaitingRetry.Contains(number))
        {
            _awaitingRetry.Add(number);
        }

        return _unreported.TryDequeue(out (int, bool) result) && result == (number, outcome.IsSuccess)
            ? null
            : $"event {number} has a result that the program has not given: {outcome.Failure ?? "ok"}";
    }

    public void StartAgent()
    {
        _finished.ExceptWith(_batch);
        _unreported.Clear();
        _awaitingRetry.Clear();
        _lastPosition = null;
    }

    /// <summary>As for any handler, the progress that was not synced is lost.</summary>
    public void LosePower() => _finished.Clear();

    private static int NumberOf(HandlerInvocation invocation) => SimEvents.NumberOf((UserEvent)invocation.Event);
}
