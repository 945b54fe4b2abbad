using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

// The events of a `one:` handler are items. An item waits here until the node's work queue gives it to this
// handler, or reports that it is done. Once it is given, it runs like any other stored event.
public sealed partial class StoredQueue : IItemHandler
{
    // A handler claims as many items at once as it can finish in this time, to save round trips.
    private const int BatchMilliseconds = 20;
    private const int BatchCountMax = 32;

    // Items that have not begun after this time go back to the other nodes.
    private const int HoldMilliseconds = 1000;

    // Open items that this handler does not have, by their positions.
    private readonly SortedDictionary<ulong, HandlerInvocation> _offered = [];

    // Items that the handler has claimed but not started since.
    private readonly HashSet<ulong> _unbegun = [];
    private long _givenAt;
    private int _batchCount = 1;
    private bool _isWanting;
    private bool _isGone;

    /// <summary>
    /// Schedules work on the work queue on the node's thread. Null unless the events are items.
    /// </summary>
    public Action<Action<IItemDesk, Instant>>? Desk { get; init; }

    /// <summary>This handler runs the item at a position, or is about to.</summary>
    public bool Has(ulong position) => Progress.Open.ContainsKey(position) && !_offered.ContainsKey(position);

    /// <summary>Asks for items if the handler is free, and releases the items that it cannot start.</summary>
    /// <param name="canStart">A run could begin now.</param>
    /// <param name="isLeaving">No more runs begin, because the agent is shutting down.</param>
    /// <returns>When to call this again at the latest.</returns>
    public long ShareItems(bool canStart, bool isLeaving)
    {
        long now = _host.Now;
        if (isLeaving || (_unbegun.Count > 0 && now >= _givenAt + HoldMilliseconds))
        {
            TakeWaiting(position => isLeaving || _unbegun.Contains(position)).ForEach(Offer);
            _batchCount = 1;
        }

        bool isWanting = canStart && !isLeaving && !IsRemoved && _waiting.Count == 0 && _running is null
            && Survivor is null && now >= _retryAt;
        if (isWanting != _isWanting)
        {
            int count = isWanting ? _batchCount : 0;
            _isWanting = isWanting;
            Desk!((desk, at) => desk.Want(this, count, at));
        }

        return Math.Min(
            _unbegun.Count > 0 ? _givenAt + HoldMilliseconds : long.MaxValue,
            _retryAt > now ? _retryAt : long.MaxValue);
    }

    /// <summary>The handler is gone permanently.</summary>
    public void Remove()
    {
        if (Desk is null)
        {
            return;
        }

        // A run of the command before an edit may be in progress. Its item stays here until it ends.
        _isGone = true;
        TakeWaiting(static _ => true).ForEach(Offer);
        if (_running is null)
        {
            _offered.Clear();
            Desk((desk, at) => desk.Remove(this, at));
        }
    }

    void IItemHandler.Give(List<ulong> positions) => _host.Post(() =>
    {
        _isWanting = false;
        _givenAt = _unbegun.Count == 0 ? _host.Now : _givenAt;
        foreach (ulong position in positions)
        {
            if (TakeOffered(position) is { } invocation)
            {
                _unbegun.Add(position);
                Enqueue(invocation);
            }
        }
    });

    void IItemHandler.Close(List<ulong> positions) => _host.Post(() =>
    {
        foreach (ulong position in positions)
        {
            if (TakeOffered(position) is not null)
            {
                Progress.End(position);
            }
            else if (Progress.Open.ContainsKey(position))
            {
                // Another node has finished an item that this node holds. Release the item unless it is
                // running.
                TakeWaiting(other => other == position).ForEach(Offer);
            }
        }
    });

    private void Offer(HandlerInvocation invocation)
    {
        UserEvent item = (UserEvent)invocation.Event;
        if (item.Position < _skippedEnd)
        {
            Progress.End(item.Position);
            Finish(item, ItemOutcome.Skipped);
            return;
        }

        _offered.Add(item.Position, invocation);
        _size += SizeOf(invocation);
        Desk!((desk, at) => desk.Offer(this, item, at));
    }

    private void Finish(UserEvent item, ItemOutcome outcome) =>
        Desk!((desk, at) => desk.Finish(item.Id, outcome, at));

    private HandlerInvocation? TakeOffered(ulong position)
    {
        _size -= _offered.Remove(position, out HandlerInvocation? invocation) ? SizeOf(invocation) : 0;
        return invocation;
    }

    // Removes items that are waiting for a run on this node.
    private List<HandlerInvocation> TakeWaiting(Predicate<ulong> isWanted)
    {
        List<HandlerInvocation> taken = new List<HandlerInvocation>(_waiting).FindAll(
            invocation => isWanted(PositionOf(invocation)));
        foreach (HandlerInvocation invocation in taken)
        {
            _waiting.Remove(invocation);
            _size -= SizeOf(invocation);
        }

        foreach ((HandlerInvocation Invocation, long At) retry in _retries.FindAll(
            retry => isWanted(PositionOf(retry.Invocation))))
        {
            _retries.Remove(retry);
            taken.Add(retry.Invocation);
        }

        taken.ForEach(invocation => _unbegun.Remove(PositionOf(invocation)));
        return taken;
    }

    /// <inheritdoc cref="End"/>
    private bool EndItem(HandlerInvocation invocation, RunOutcome outcome, HandlerRetries retries)
    {
        ulong position = PositionOf(invocation);
        if (outcome.IsCut || !outcome.IsAttempt)
        {
            // The failure is local to this node, so release the item to all nodes.
            _running = null;
            _retryAt = _host.Now + PauseAfter(_startFaultCount++);
            Progress.Unbegin(position, cutAge: 0);
            Offer(invocation);
            return false;
        }

        double fitting = BatchMilliseconds / Math.Max(outcome.Duration.TotalMilliseconds, 0.001);
        _batchCount = (int)Math.Clamp(fitting, 1, Math.Min(2 * _batchCount, BatchCountMax));
        bool isOver = EndRun(invocation, outcome, retries);
        if (isOver)
        {
            Finish(
                (UserEvent)invocation.Event,
                outcome.IsSuccess ? ItemOutcome.Ok
                    : outcome.IsExpired ? ItemOutcome.Expired
                    : ItemOutcome.Failed);
        }

        return isOver;
    }

    // Items that are still in the store are skipped when they are read, so that each gets its mark.
    private void SkipItems(ulong next)
    {
        (_skippedEnd, _retryAt, Survivor) = (next, 0, null);
        List<HandlerInvocation> items = [.. TakeWaiting(static _ => true), .. _offered.Values];
        _offered.Clear();
        _size = 0;
        items.ForEach(Offer);
    }
}
