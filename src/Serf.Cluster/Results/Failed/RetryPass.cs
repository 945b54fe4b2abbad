using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Results.Failed;

/// <summary>
/// Goes through the failed events of a name, or through all since a time, oldest first. It retries or lists them, a
/// batch at a time, so its memory does not depend on their number. Node thread only.
/// </summary>
/// <remarks>
/// A retry first reads the whole store, to count its events and to find the newest of the name. Each batch then takes
/// three steps: the store finds its results, the handlers say what they have left to do, and the rest is run.
/// </remarks>
/// <param name="admission">The decision about the retry; null if the name needs no signature.</param>
internal sealed class RetryPass(RepairResponder owner, RepairRequest request, Admission? admission)
{
    private const int BatchCountMax = 256;

    // Live events and a stop of the agent wait for a batch, so slow handlers get small ones.
    private static readonly TimeSpan _batchTime = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _saveInterval = TimeSpan.FromSeconds(1);

    private readonly Queue<UserEvent> _read = [];
    private readonly bool _isList = request.Action == RepairAction.List;
    private readonly bool _takesAll = request.Since > TimeSpan.Zero;
    private readonly long _sentFrom = owner.Link.Host.WallTime - (long)request.Since.TotalMilliseconds;
    private Action? _onEnded;
    private UserEvent? _newest;
    private ulong _next;
    private ulong _end;
    private int _batchCount = 1;
    private int _openCount;
    private Instant _begunAt;
    private Instant _savedAt;
    private long _totalCount;
    private long _succeededCount;
    private long _failedCount;
    private long _skippedCount;
    private string _reason = "";

    public ByteString Name => request.Name;

    public bool IsRunning => _onEnded is not null;

    public RetryProgress Progress =>
        new(request.Token, IsRunning, _totalCount, _succeededCount, _failedCount, _skippedCount, _reason);

    /// <summary>The first events of a list.</summary>
    public List<ListedEvent> Listed { get; } = [];

    /// <summary>The events that a list has found.</summary>
    public long ListedCount { get; private set; }

    private FailedEvents Failed => owner.Failed;

    private HandlerResultStore Results => owner.Link.Results;

    private Instant Now => owner.Link.Host.Now;

    public void Begin(Action onEnded)
    {
        _onEnded = onEnded;
        _totalCount = _takesAll ? 0 : Failed.CountOf(Name);
        if (!_takesAll && _totalCount == 0)
        {
            End();
            return;
        }

        owner.Store.Run((store, _) =>
        {
            (ulong start, ulong end) = (store.Start, store.End);
            return _ =>
            {
                _end = end;
                Survey(_isList && !_takesAll ? end : start);
            };
        });
    }

    /// <summary>Begins no further run. The events that are left count as failed.</summary>
    public void Stop()
    {
        if (IsRunning)
        {
            Fail("the retry was stopped", Math.Max(_totalCount - Progress.DoneCount, 1));
            End();
        }
    }

    /// <summary>An event that allows coalescing must not run after a newer one that this node's handlers get.</summary>
    public void NoteNewer(UserEvent userEvent)
    {
        if (userEvent.Name == Name && userEvent.Delivery == DeliveryKind.Handlers && IsNewest(userEvent))
        {
            _newest = userEvent;
        }
    }

    private bool IsNewest(UserEvent userEvent) => _newest?.IsBefore(userEvent) != false;

    private bool IsRecent(UserEvent userEvent)
    {
        if (userEvent.Name != Name || userEvent.SentAt < _sentFrom || !FailedEvents.Covers(userEvent))
        {
            return false;
        }

        userEvent.CheckTarget(owner.Node.Name, owner.Node.Tags);
        return userEvent.IsForThisNode;
    }

    // The store may have dropped its last events meanwhile.
    private void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong> read) => owner.Store.ReadFrom(
        position, (events, next, _) =>
        {
            if (IsRunning)
            {
                read(events, next > position ? Math.Min(next, _end) : _end);
            }
        });

    private void Survey(ulong position)
    {
        if (position >= _end)
        {
            NextBatch();
            return;
        }

        Read(position, (events, next) =>
        {
            // From the back, so that few signatures are checked.
            for (int index = events.Count - 1; index >= 0; index--)
            {
                UserEvent stored = events[index];
                _totalCount += _takesAll && stored.Position < _end && IsRecent(stored) ? 1 : 0;
                if (stored.Name == Name && IsNewest(stored))
                {
                    owner.Node.ReviewStored(stored);
                    NoteNewer(stored);
                }
            }

            Survey(next);
        });
    }

    private void NextBatch()
    {
        if (!IsRunning)
        {
            return;
        }

        ulong from = _takesAll ? _next : Failed.FirstFrom(Name, _next) ?? _end;
        bool isListFull = _isList && !_takesAll && Listed.Count >= request.Limit;
        if (isListFull || (_read.Count == 0 && from >= _end))
        {
            End();
        }
        else if (_read.Count == 0)
        {
            Read(from, (events, next) => Select(from, events, next));
        }
        else
        {
            FindResults();
        }
    }

    private void Select(ulong from, IReadOnlyList<UserEvent> events, ulong next)
    {
        foreach (UserEvent stored in events)
        {
            if (stored.Position < next && (_takesAll ? IsRecent(stored) : IsFailed(stored)))
            {
                LoseBefore(stored.Position);
                _read.Enqueue(stored);
                from = stored.Position + 1;
            }
        }

        LoseBefore(next);
        _next = next;
        NextBatch();

        // A damaged file can lack events in its middle.
        void LoseBefore(ulong position)
        {
            if (!_takesAll && from < position && Failed.Lose(Name, from, position) is > 0 and long count)
            {
                Fail("the event has left the store", count);
            }
        }
    }

    private bool IsFailed(UserEvent stored) =>
        stored.Name == Name && Failed.FirstFrom(Name, stored.Position) == stored.Position;

    private void FindResults()
    {
        _begunAt = Now;
        List<UserEvent> batch = [];
        while (batch.Count < (_isList ? BatchCountMax : _batchCount) && _read.TryDequeue(out UserEvent? stored))
        {
            batch.Add(stored);
        }

        owner.Store.Run((store, _) =>
        {
            Dictionary<EventId, List<HandlerResult>> results =
                store.FindResults(batch.ConvertAll(static one => one.Id));
            return _ => AskHandlers(batch, results);
        });
    }

    // A run that ends after the search of the store is in the held entry before the handlers answer.
    private void AskHandlers(List<UserEvent> batch, Dictionary<EventId, List<HandlerResult>> results)
    {
        List<EventRuns> held = [];
        foreach (UserEvent stored in batch)
        {
            if (Results.Hold(stored, results[stored.Id]) is { } entry)
            {
                owner.Node.ReviewStored(entry.Event);
                held.Add(entry);
            }
            else
            {
                Fail("the node is busy with too many events; retry later");
            }
        }

        owner.Link.Ask(
            scheduler => held.ConvertAll(entry => scheduler.Table.Describe(entry.Event)),
            handlings =>
            {
                _openCount = 1;
                for (int index = 0; index < held.Count; index++)
                {
                    Take(held[index], handlings[index]);
                    Results.Release(held[index]);
                }

                EndRun();
            });
    }

    private void Take(EventRuns entry, EventHandling handling)
    {
        if (!IsRunning)
        {
            return;
        }

        if (_isList)
        {
            AddToList(entry, handling);
            return;
        }

        owner.Node.ReviewRefused(entry.Event);
        List<HandlerResult> plan = PlanOf(entry, handling);
        if (!_takesAll && !IsFailed(entry.Event))
        {
            Skip("it was retried or discarded meanwhile");
        }
        else if (IsOutdated(entry.Event))
        {
            Failed.Remove(entry.Event);
            Skip("a newer event replaces it");
        }
        else if (ObstacleTo(entry, handling) is { } obstacle)
        {
            Refuse(entry.Event, obstacle);
        }
        else if (!_takesAll && RetryPlan.IsUnclear(entry.Results, handling))
        {
            Fail(RetryPlan.HandlerGone);
        }
        else if (plan.Count == 0)
        {
            Failed.Remove(entry.Event);
            Skip("it has succeeded already");
        }
        else
        {
            _openCount++;
            Results.Repeat(entry, plan, admission, OnRepeated);
        }
    }

    private List<HandlerResult> PlanOf(EventRuns entry, EventHandling handling)
    {
        if (_takesAll)
        {
            return RetryPlan.OfAll(entry.Results, handling);
        }

        // Some handler has failed. If no result shows which, it is one whose last result is lost.
        List<HandlerResult> plan = RetryPlan.Of(entry.Results, handling, addsHandlers: true);
        return plan.Count > 0 ? plan : RetryPlan.LastOf(entry.Results, handling).FindAll(static one => !one.IsSuccess);
    }

    private bool IsOutdated(UserEvent userEvent) =>
        userEvent.Coalesce && _newest is not null && userEvent.IsBefore(_newest);

    /// <returns>Null, or why no handler can run for the event now.</returns>
    private string? ObstacleTo(EventRuns entry, EventHandling handling)
    {
        long now = owner.Link.Host.WallTime;
        if (handling.Commands is null)
        {
            return RetryPlan.NoHandler;
        }

        if (handling.IsPending || entry.RepeatCount > 0)
        {
            return "a handler has not finished the event";
        }

        if (now > entry.Event.ExpiresAt)
        {
            return "the event has expired";
        }

        return owner.Gate.Review(entry.Event, now)?.Rejection is { } rejection ? FailureText.Refusal(rejection) : null;
    }

    private void AddToList(EventRuns entry, EventHandling handling)
    {
        UserEvent userEvent = entry.Event;
        bool wouldRun = !_takesAll || (!IsOutdated(userEvent) && ObstacleTo(entry, handling) is null);
        if (!wouldRun || ListedCount++ >= request.Limit)
        {
            return;
        }

        List<HandlerResult> last = RetryPlan.LastOf(entry.Results, handling);
        HandlerResult? shown = last.FindLast(static one => !one.IsSuccess) ?? (last.Count > 0 ? last[^1] : null);
        string reason = shown is null or { IsSuccess: true } ? ""
            : new RunOutcome(shown.Failure) { Output = shown.Output }.Summary;
        byte[] payload = userEvent.Payload ?? [];
        Listed.Add(new ListedEvent(
            userEvent.Id, userEvent.SentAt, shown?.Attempt ?? 0, Cut(shown?.Command ?? ""), Cut(reason),
            payload[..Math.Min(payload.Length, ListedEvent.TextSizeMax)], payload.Length));
    }

    private static string Cut(string text) => text[..Math.Min(text.Length, ListedEvent.TextSizeMax)];

    private void OnRepeated(string? failure)
    {
        if (!IsRunning)
        {
            return;
        }

        if (failure is null)
        {
            _succeededCount++;
        }
        else
        {
            Fail(failure);
        }

        EndRun();
    }

    private void EndRun()
    {
        if (--_openCount > 0)
        {
            return;
        }

        Instant now = Now;
        _batchCount = Math.Clamp(now - _begunAt < _batchTime ? _batchCount * 2 : _batchCount / 2, 1, BatchCountMax);
        if (now >= _savedAt + _saveInterval)
        {
            _savedAt = now;
            Failed.Save();
        }

        NextBatch();
    }

    // Of all events since a time, some are not for today's handlers. Only a failed one must run.
    private void Refuse(UserEvent userEvent, string reason)
    {
        if (IsFailed(userEvent))
        {
            Fail(reason);
        }
        else
        {
            Skip(reason);
        }
    }

    private void Fail(string reason, long count = 1)
    {
        NoteReason(reason);
        _failedCount += count;
    }

    private void Skip(string reason)
    {
        NoteReason(reason);
        _skippedCount++;
    }

    private void NoteReason(string reason)
    {
        if (_failedCount == 0)
        {
            _reason = Cut(reason);
        }
    }

    private void End()
    {
        // Events may have failed or been discarded since they were counted.
        _totalCount = Progress.DoneCount;
        _read.Clear();
        _read.TrimExcess();
        _newest = null;
        Failed.Save();
        Action onEnded = _onEnded!;
        _onEnded = null;
        onEnded();
    }
}
