using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Results;

// The four requests of members.
internal sealed partial class HandlerResultStore : IHandlerResultStore
{
    // A node that waits for results asks about once a second, and some of its packets get lost.
    private static readonly TimeSpan _askInterval = TimeSpan.FromSeconds(10);

    // In seconds, which another thread can read in one step.
    private volatile int _awaitedUntil = int.MinValue;

    /// <summary>Somebody may be waiting for the end of a run. Any thread.</summary>
    public bool IsAsked => _awaitedUntil > SecondsOf(clock.Now);

    public void Report(EventId id, Action<EventReport> found) => Find(id, found, entry =>
    {
        if (_rules.Describe(this, entry) is { } own)
        {
            found(Publish(entry, own));
            return;
        }

        handlers.Describe(entry.Event, handling =>
        {
            EventReport report = ReportOfHandlers(entry, handling);
            if (ReplacementOf(entry, report) is { } newerId)
            {
                Report(newerId, newer => found(WithReplacement(newerId, report, newer, handling)));
            }
            else
            {
                found(report);
            }
        });
    });

    public void Retry(EventId id, RetryRequest retry, Action<EventReport> found) => Find(id, found, entry =>
    {
        if (_rules.RefusalOfRetry(entry.Event) is { } reason)
        {
            found(Rejected(Publish(entry, _rules.Describe(this, entry)!), FailureText.Refusal(reason)));
            return;
        }

        EventVersions versions = new(entry.Event, needsSignature: entry.Event.Admission is not null);
        if (stored is not null && IsVersion(entry.Event) && retry.Number != entry.LastRetry)
        {
            // The memory has neither the events before the agent's start, nor those long ago.
            stored.FindVersions(versions, Begin);
        }
        else
        {
            Begin();
        }

        void Begin() =>
            handlers.Describe(entry.Event, handling => RetryHandlers(entry, versions, handling, retry, found));
    });

    public void Stop(EventId id, Signature signature)
    {
        if (gate?.AdmitStop(id, signature) is { Signer: { } signer })
        {
            _rules.Stop(id, signer.Name);
        }
    }

    public void Probe(EventId probe, Action<EventReport> found)
    {
        if (node.Results.Answerers.Find(one => one.Owns(probe)) is { } answerer)
        {
            NoteRequest();
            answerer.Answer(
                probe, this, answer => found(new(RunState.NotRun, answer is null ? [] : [answer], IsDurable)));
            return;
        }

        // No run changes this answer, so the ends of runs need not wake the node for it.
        handlers.HasHandler(probe, exists =>
            found(new EventReport(exists ? RunState.NotRun : RunState.NoHandler, [], IsDurable)));
    }

    // This is sent only to the member that asked. The results stay as they are.
    private static EventReport Rejected(EventReport report, string rejection) => report with
    {
        Results = report.LastResults.ConvertAll(
            result => result.IsSuccess ? result : result with { Failure = rejection, Output = [] }),
    };

    // A handler that has not run yet has no failure that could show the refusal.
    private static EventReport Refused(EventReport report, List<HandlerResult> plan, string reason)
    {
        string refusal = FailureText.Refusal(reason);
        EventReport rejected = Rejected(report, refusal);
        return report.LastResults.Exists(static result => !result.IsSuccess) ? rejected : rejected with
        {
            State = RunState.Ended,
            Results = [.. rejected.Results, plan[0] with { Failure = refusal, Attempt = 1 }],
        };
    }

    // Other events are each a task of their own.
    private static bool IsVersion(UserEvent userEvent) => userEvent.Coalesce || userEvent.Series != default;

    private static int SecondsOf(Instant at) => (int)(at.Nanoseconds / 1_000_000_000);

    private void NoteRequest() => _awaitedUntil = SecondsOf(clock.Now + _askInterval);

    // The entry is kept while the handlers and the store are asked, and because the member will ask again.
    private void MarkAwaited(EventRuns entry) => entry.AwaitedUntil = clock.Now + _askInterval;

    /// <param name="unseen">Receives the report on an event that this node does not know.</param>
    private void Find(EventId id, Action<EventReport> unseen, Action<EventRuns> found)
    {
        NoteRequest();
        if (_entries.TryGetValue(id, out EventRuns? entry) && entry.IsWhole)
        {
            MarkAwaited(entry);
            found(entry);
        }
        else if (stored is null)
        {
            OnSearched(null, []);
        }
        else if (_queues.FindFirstAttempt(id) is { } taken && HasAllRunsInMemory(taken))
        {
            OnSearched(taken, []);
        }
        else
        {
            stored.FindRuns(id, OnSearched);
        }

        void OnSearched(UserEvent? userEvent, List<HandlerResult> results)
        {
            // An event from a queue may not be in the store, and may have ended during the search.
            userEvent ??= (_entries.GetValueOrDefault(id) ?? entry)?.Event ?? _queues.FindEvent(id);
            if (userEvent is null)
            {
                unseen(new EventReport(StateOfUnseen, [], IsDurable));
                return;
            }

            node.ReviewStored(userEvent);
            EventRuns known = Add(userEvent);
            known.Complete(results);
            MarkAwaited(known);
            Settle(known);
            found(known);
        }
    }

    private void RetryHandlers(
        EventRuns entry, EventVersions versions, EventHandling handling, RetryRequest retry, Action<EventReport> found)
    {
        string? queueRejection = _queues.Retry(entry.Event.Id, retry, clock.Now);
        EventReport report = ReportOfHandlers(entry, handling);
        if (ReplacementOf(entry, report) is { } id)
        {
            RetryReplacement(id, handling, retry, newer => found(WithReplacement(id, report, newer, handling)));
            return;
        }

        // A rollout chooses its nodes by what they have run, so only its failures are repeated.
        bool isJob = _queues.Contains(entry.Event.Id);
        bool isSingle = entry.Event is { IsPlain: true, Files: null or { IsFetchOnly: false } }
            && entry.Event.Series == default;
        List<HandlerResult> plan = RetryPlan.Of(entry.Results, handling, addsHandlers: isSingle);
        if (isJob)
        {
            plan.RemoveAll(result => _queues.Owns(result, handling));
        }

        bool isDue = retry.Number != entry.LastRetry && entry.RepeatCount == 0
            && report.State is RunState.Ended or RunState.NotRun or RunState.NoHandler;
        if (!isDue || plan.Count == 0)
        {
            // The old failure must not pass for the result of this retry.
            bool lacksHandler =
                isDue && !isJob && RetryPlan.LastOf(entry.Results, handling).Exists(RetryPlan.IsFailure);
            string lack = handling.Commands is null ? RetryPlan.NoHandler : RetryPlan.HandlerGone;
            string? reason = queueRejection ?? (lacksHandler ? FailureText.Refusal(lack) : null);
            found(reason is null ? report : Rejected(report, reason));
            return;
        }

        // Without its entry, the next copy of the request would start the handlers once more.
        if (_entries.GetValueOrDefault(entry.Event.Id) != entry)
        {
            found(Refused(report, plan, "the node is busy with too many events; retry later"));
            return;
        }

        Admission? admission = gate?.AdmitRetry(entry.Event, retry.Signature, clock.WallTime);
        if ((admission?.Rejection ?? Outdated(versions, report.IsJob)) is { } rejection)
        {
            found(Refused(report, plan, rejection));
            return;
        }

        node.ReviewRefused(entry.Event);
        entry.LastRetry = retry.Number;
        Repeat(entry, plan, admission);

        // The number is used up, so this only reports.
        handlers.Describe(entry.Event, later => RetryHandlers(entry, versions, later, retry, found));
    }

    // A queue replaces no event, so a retry must not reach the newer one's run there.
    private void RetryReplacement(EventId newer, EventHandling handling, RetryRequest retry, Action<EventReport> found)
    {
        if (handling.JobCount == 0)
        {
            Retry(newer, retry, found);
        }
        else
        {
            Report(newer, found);
        }
    }

    // The retry would undo a newer event on this node, or leave this node behind the others with a success.
    private string? Outdated(EventVersions versions, bool needsOneNode)
    {
        if (!IsVersion(versions.Retried))
        {
            return null;
        }

        foreach (EventRuns entry in _entries.Values)
        {
            versions.Add(entry.Event);
        }

        EventId? here = _order.NewerThan(versions.Retried) is [.., { } newest] ? newest.Event.Id : versions.RunHere;
        if (here is { } newer)
        {
            return WithWayBack($"the newer event {newer} has run here");
        }

        // A run on one node leaves no mixed versions.
        if (needsOneNode)
        {
            return null;
        }

        List<MemberInfo> others = node.MembersOfCluster(clock.Now).FindAll(member => member.Name != node.Name);
        others.RemoveAll(static member => member.Status != MemberStatus.Alive && !member.IsExpected);
        return versions.Refusal(others) is { } reason ? WithWayBack(reason) : null;

        static string WithWayBack(string refusal) => refusal + "; to go back, send this one again";
    }
}
