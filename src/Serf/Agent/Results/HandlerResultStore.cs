using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Agent.Handlers;
using Serf.Agent.Store;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Agent.Results;

/// <summary>
/// How the handlers of this node have run for user events: for all unfinished events, and for the most recent
/// finished events. With an event store the results are written there as well, so that they outlive the
/// agent. Node thread only, unless a comment says otherwise.
/// </summary>
/// <param name="invocation">Describes an event for handlers.</param>
/// <param name="post">Does work on the node's thread, after all results that came before.</param>
internal sealed partial class HandlerResultStore(
    HandlerRunner handlers, IPastEvents past, Func<UserEvent, HandlerInvocation> invocation,
    Action<Action> post, SignatureGate gate, JobReports jobs)
    : IHandlerResultStore
{
    /// <summary>Characters of a command or a failure in the result of a run.</summary>
    private const int TextSizeMax = 4096;

    /// <summary>
    /// Events whose results are kept in memory: those that wait for a handler, and the last ones that have
    /// ended.
    /// </summary>
    public const int EventCountMax = Limits.HandlerQueueDepthMax + Limits.HistoryCountMax;

    // A node that waits for results asks about once a second, and some of its packets get lost.
    private const int AskedMilliseconds = 10_000;

    private readonly Dictionary<EventId, Entry> _entries = [];

    // The events that may be forgotten, oldest first.
    private readonly Queue<Entry> _ended = new();

    // Events that may be coalesced with other events of the same name.
    private readonly Dictionary<ByteString, List<Entry>> _merging = new(ByteString.Comparer);

    private readonly RunOrder _order = new();
    private long _askedAt = -AskedMilliseconds;

    /// <summary>Somebody may be waiting for the end of a run. Any thread.</summary>
    public bool IsAsked => Volatile.Read(ref _askedAt) + AskedMilliseconds > Environment.TickCount64;

    // A node that was down receives the event later, if events are durable.
    private RunState StateOfUnseen =>
        handlers.IsEmpty && !past.IsDurable ? RunState.NoHandler : RunState.Unknown;

    /// <summary>Describes the end of a run. Any thread.</summary>
    public static HandlerResult ResultOf(
        HandlerInvocation run, string command, in RunOutcome outcome, bool isOver)
    {
        byte[] output = outcome.Output ?? [];
        return new HandlerResult(
            NameOf(command),
            run.Attempt,
            NameOf(outcome.Failure ?? ""),
            outcome.Duration,
            DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            output.Length > Limits.RunOutputSizeMax ? output[^Limits.RunOutputSizeMax..] : output,
            isOver)
        {
            IsFetchOnly = run.IsFetchOnly,
            RetrySigner = run.Retry?.Signer?.Name ?? "",
        };
    }

    /// <summary>An event may be coalesced with other events of the same name.</summary>
    public void Merging(UserEvent userEvent)
    {
        Entry entry = Add(userEvent);
        entry.IsWhole = true;
        entry.State = RunState.Waiting;
        if (!handlers.IsEmpty && MayRun(userEvent))
        {
            _order.MarkNewer(userEvent);
        }

        if (!_merging.TryGetValue(userEvent.MergeName, out List<Entry>? same))
        {
            _merging.Add(userEvent.MergeName, same = []);
        }

        same.Add(entry);
    }

    /// <summary>Handlers have received an event.</summary>
    /// <param name="runCount">The number of runs that it will trigger.</param>
    /// <returns>False if it was <see cref="Merging"/> before.</returns>
    public bool Delivered(UserEvent userEvent, int runCount)
    {
        if (runCount == 0 && !userEvent.Coalesce && handlers.IsEmpty && userEvent.Target is null)
        {
            return true;
        }

        Entry entry = Add(userEvent);
        entry.IsWhole = true;
        entry.RunCount = runCount;
        entry.Place ??= runCount > 0 && MayRun(userEvent) ? _order.Add(userEvent) : null;
        bool isNew = !_merging.TryGetValue(userEvent.MergeName, out List<Entry>? same)
            || !EndMerging(entry, same);
        Settle(entry);
        return isNew;
    }

    private static bool MayRun(UserEvent userEvent) =>
        userEvent is { IsForThisNode: true, Admission: null or { Rejection: null }, Files: not { IsFetchOnly: true } }
        && userEvent.Command is null
        && (userEvent.ExpiresAt == long.MaxValue
            || DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() <= userEvent.ExpiresAt);

    private bool EndMerging(Entry entry, List<Entry> same)
    {
        UserEvent userEvent = entry.Event;
        if (same.RemoveAll(other => other.Event.Id == userEvent.Id) == 0)
        {
            return false;
        }

        entry.State = RunState.Unknown;
        foreach (Entry older in same.FindAll(other => other.Event.LamportTime < userEvent.LamportTime))
        {
            older.State = RunState.Merged;
            older.ReplacedBy = userEvent.Id;
            same.Remove(older);
            Settle(older);
        }

        if (same.Count == 0)
        {
            _merging.Remove(userEvent.MergeName);
        }

        return true;
    }

    /// <summary>A handler has run for a user event.</summary>
    public void Ended(HandlerInvocation run, HandlerResult result)
    {
        Entry entry = Add((UserEvent)run.Event);
        entry.RepeatCount -= run.IsRepeat ? 1 : 0;

        // One slow handler can keep the results of many events here that other handlers have finished.
        bool isAsked = entry.AskedAt + AskedMilliseconds > Environment.TickCount64;
        entry.Add(_entries.Count > 2 * Limits.HistoryCountMax && !isAsked ? result with { Output = [] } : result);
        Settle(entry);
    }

    public void Find(EventId id, RetryRequest retry, Action<EventReport> found)
    {
        Volatile.Write(ref _askedAt, Environment.TickCount64);
        if (retry.Stop is { } signature && gate.AdmitStop(id, signature) is { Signer: { } signer })
        {
            handlers.Do(scheduler => scheduler.StopCommand(id, signer.Name));
        }

        if (HandlerProbe.IsProbe(id))
        {
            handlers.Do(scheduler =>
            {
                RunState state = scheduler.Table.HasHandler(id) ? RunState.NotRun : RunState.NoHandler;
                post(() => found(new EventReport(state, [], past.IsDurable)));
            });
            return;
        }

        if (_entries.TryGetValue(id, out Entry? entry) && entry.IsWhole)
        {
            Report(entry, retry, found);
            return;
        }

        past.FindRuns(id, (userEvent, results) =>
        {
            // A job that this node has fetched is not in its store, and may have ended during the search.
            userEvent ??= (_entries.GetValueOrDefault(id) ?? entry)?.Event ?? jobs.Find(id)?.Event;
            if (userEvent is null)
            {
                found(new EventReport(StateOfUnseen, [], past.IsDurable));
                return;
            }

            // For an event read from the store, it is not yet known whether it targets this node.
            Entry known = Add((UserEvent)invocation(userEvent).Event);
            known.Complete(results);
            Settle(known);
            Report(known, retry, found);
        });
    }

    // A command may be a script of many lines. The results name it by its beginning.
    private static string NameOf(string command) =>
        command.Length > TextSizeMax ? command[..TextSizeMax] : command;

    // Only the handler thread knows which of them still have to run.
    private void ReportHandlers(Entry entry, RetryRequest retry, Action<EventReport> found) => handlers.Do(scheduler =>
    {
        EventHandling handling = scheduler.Table.Describe(entry.Event);
        post(() =>
        {
            string? jobRejection = jobs.Retry(entry.Event.Id, retry);
            EventReport report = WithHolder(entry, Describe(entry, handling)) with
            {
                Target = entry.Event.Target,
                HasFiles = entry.Event.Files is not null,
                Nearest = NameOf(handling.Nearest ?? ""),
                Signer = entry.Event.Admission?.Signer?.Name ?? "",
            };
            if (report.State == RunState.Merged)
            {
                FindReplacement(entry, report, handling, retry, found);
                return;
            }

            bool isJob = jobs.Find(entry.Event.Id) is not null;
            List<HandlerResult> failures =
                report.LastResults.FindAll(
                    result => !result.IsSuccess && !(isJob && IsOfJob(result, handling)));
            if (retry.Number == 0 || retry.Number == entry.LastRetry || report.State != RunState.Ended
                || failures.Count == 0)
            {
                found(jobRejection is null ? report : Rejected(report, jobRejection));
                return;
            }

            long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            Admission? admission = gate.AdmitRetry(entry.Event, retry.Signature, now);
            if ((admission?.Rejection ?? Outdated(entry.Event)) is { } rejection)
            {
                found(Rejected(report, SignatureGate.Rejected + rejection));
                return;
            }

            if (entry.Event.Admission is { Rejection: not null })
            {
                // The key may have been added since, or the clock may have caught up.
                entry.Event.Admission = gate.Admit(entry.Event, now);
            }

            entry.LastRetry = retry.Number;
            Repeat(entry, failures, admission);
            Report(entry, retry, found);
        });
    });

    private EventReport WithHolder(Entry entry, EventReport report) => report.Outcome == NodeOutcome.Unfinished
        ? report with { Holder = handlers.Loop.Holders.Find(entry.Event.Id) }
        : report;

    // The retry would undo the newer event on this node alone.
    private string? Outdated(UserEvent userEvent) =>
        userEvent.Coalesce && _order.NewerThan(userEvent) is [.., { } newest]
            ? $"the newer event {newest.Event.Id} has run here; to go back, send this one again"
            : null;

    // This is sent only to the member that asked. The results stay as they are.
    private static EventReport Rejected(EventReport report, string rejection) => report with
    {
        Results = report.LastResults.ConvertAll(
            result => result.IsSuccess ? result : result with { Failure = rejection, Output = [] }),
    };

    // A job is never replaced, so the newer event counts only for the other handlers.
    private void FindReplacement(
        Entry entry, EventReport own, EventHandling handling, RetryRequest retry, Action<EventReport> found) =>
        Find(entry.ReplacedBy, handling.JobCount == 0 ? retry : default, newer => found(newer with
        {
            ReplacedBy = entry.ReplacedBy,
            Target = own.Target,
            HasFiles = own.HasFiles || newer.HasFiles,
            HasRunJob = own.HasRunJob,
            Results =
            [
                .. own.Results,
                .. new List<HandlerResult>(newer.Results).FindAll(result => !IsOfJob(result, handling)),
            ],
        }));

    private static bool IsOfJob(HandlerResult result, EventHandling handling) =>
        handling.JobCommands?.Exists(command => NameOf(command) == result.Command) == true;

    // Retries the handlers whose last run failed.
    private void Repeat(Entry entry, List<HandlerResult> failures, Admission? admission)
    {
        HandlerInvocation again = invocation(entry.Event) with { IsRepeat = true, Retry = admission };
        handlers.Do(_ => handlers.Loop.Outputs.Remove(entry.Event.Id));
        foreach (HandlerResult result in failures)
        {
            entry.RepeatCount++;
            HandlerInvocation next = again with { Attempt = result.Attempt + 1 };
            handlers.Do(scheduler =>
            {
                if (!scheduler.Repeat(next, command => NameOf(command) == result.Command))
                {
                    post(() =>
                    {
                        entry.RepeatCount--;
                        Settle(entry);
                    });
                }
            });
        }
    }

    private EventReport Describe(Entry entry, EventHandling handling)
    {
        entry.AskedAt = Environment.TickCount64;
        EventId id = entry.Event.Id;
        bool isWaiting = entry.RepeatCount > 0 || (handling.JobCount > 0 && jobs.MayBeOpen(id))
            || (entry.IsStored || handling.JobCount > 0
                ? handling.IsPending
                : entry.OverCount < (entry.RunCount ?? int.MaxValue));
        List<HandlerResult> others = entry.Results.FindAll(result => !IsOfJob(result, handling));
        List<HandlerResult>? ownRuns = handling.JobCommands is [{ } command, ..]
            ? jobs.DecisiveRuns(
                id, entry.Results.FindAll(result => IsOfJob(result, handling)), NameOf(command))
            : null;
        if (handling.JobCount == handling.Count && (handling.Count > 0 || jobs.LacksWorker(id)))
        {
            RunState job = jobs.Find(id)?.IsHeldHere == true || entry.RepeatCount > 0 ? RunState.Taken
                : isWaiting || handling.Count == 0 ? RunState.Queued
                : ownRuns is null ? RunState.Elsewhere
                : RunState.Ended;
            return new EventReport(job, ownRuns ?? [.. entry.Results], past.IsDurable) { IsJob = true };
        }

        // There is no need to wait for an event to be coalesced if no handler will receive it.
        RunState state = entry.State != RunState.Unknown && handling.Count == 0 ? RunState.NoHandler
            : entry.State != RunState.Unknown ? entry.State

            // The node has only fetched it as a job. The event itself may come later, or never.
            : entry is { IsStored: false, RunCount: null, Results.Count: 0 } ? StateOfUnseen
            : entry.Results.Count == 0 && (entry.IsStored ? handling.Count : entry.RunCount) == 0
            ? RunState.NoHandler
            : isWaiting ? RunState.Waiting
            : entry.Results.Count == 0 ? RunState.NotRun
            : RunState.Ended;
        EventId? disorder = state == RunState.Ended ? entry.Place?.OutOfOrderWith : null;
        EventReport report = new(state, [.. others, .. ownRuns ?? []], past.IsDurable)
        {
            HasRunJob = ownRuns is not null,
            OutOfOrderWith = disorder,
            AllowsAnyOrder = disorder is not null && !entry.Event.Coalesce,
        };

        // The job of a replaced event is waited for, and its failure stands.
        return state != RunState.Merged || handling.JobCount == 0 ? report
            : isWaiting ? report with { State = RunState.Waiting }
            : report.LastResults.Exists(static run => !run.IsSuccess) ? report with { State = RunState.Ended }
            : report;
    }

    // If too many handlers are behind, the event is not kept, and nobody learns of a success.
    private Entry Add(UserEvent userEvent)
    {
        if (!_entries.TryGetValue(userEvent.Id, out Entry? entry))
        {
            entry = new Entry(userEvent);
            if (_entries.Count < EventCountMax)
            {
                _entries.Add(userEvent.Id, entry);
            }
        }

        return entry;
    }

    // An event whose handlers have ended may be forgotten from now on, unless somebody waits for the
    // results.
    private void Settle(Entry entry)
    {
        if (entry.IsOpen || entry.IsSettled)
        {
            return;
        }

        entry.IsSettled = true;
        _ended.Enqueue(entry);
        long now = Environment.TickCount64;
        for (int turn = 0; turn < Limits.RunWatchCountMax && _ended.Count > Limits.HistoryCountMax; turn++)
        {
            Entry oldest = _ended.Dequeue();
            if (oldest.IsOpen)
            {
                // It runs again on request, and returns at the end.
                oldest.IsSettled = false;
            }
            else if (oldest.AskedAt + AskedMilliseconds > now)
            {
                _ended.Enqueue(oldest);
            }
            else
            {
                _entries.Remove(oldest.Event.Id);
                _order.Forget(oldest.Place);
            }
        }
    }

    private sealed class Entry(UserEvent userEvent)
    {
        public UserEvent Event { get; } = userEvent;

        /// <summary>The store has no results from before the agent's restart that are missing here.</summary>
        public bool IsWhole { get; set; }

        /// <summary>Waiting or coalesced; unknown once the handlers have received the event.</summary>
        public RunState State { get; set; }

        /// <summary>The newer event that a coalesced one has given way to.</summary>
        public EventId ReplacedBy { get; set; }

        /// <summary>Null if no handler has received the event since the agent's start.</summary>
        public RunOrder.Place? Place { get; set; }

        /// <summary>Null if the handlers received the event before the agent's start.</summary>
        public int? RunCount { get; set; }

        /// <summary>Runs on request that have not ended.</summary>
        public int RepeatCount { get; set; }

        /// <summary>Why a command that has not been delivered will not run; null if it may.</summary>
        public string? Refusal { get; set; }

        public ulong LastRetry { get; set; }

        /// <summary>When somebody has asked for the results, in the milliseconds of
        /// <see cref="Environment.TickCount64"/>.</summary>
        public long AskedAt { get; set; } = -AskedMilliseconds;

        /// <summary>The event is among those that may be forgotten.</summary>
        public bool IsSettled { get; set; }

        public bool IsStored => Event.Position != EventStore.NoPosition;

        /// <summary>Results are still to come, and would be lost if the event were forgotten. The store finds
        /// its own events again.</summary>
        public bool IsOpen =>
            State == RunState.Waiting || RepeatCount > 0 || (!IsStored && OverCount < RunCount);

        /// <summary>Runs that have ended and will not be retried.</summary>
        public int OverCount { get; private set; }

        public List<HandlerResult> Results { get; } = [];

        public void Add(HandlerResult result)
        {
            OverCount += result.IsOver ? 1 : 0;
            if (Results.Count >= Limits.RunResultCountMax)
            {
                // Keeps the latest result of each handler, replacing any earlier result.
                Results.RemoveAt(Math.Max(Results.FindIndex(old => old.Command == result.Command), 0));
            }

            Results.Add(result);
        }

        /// <summary>Adds the results in the store, except those that are here already.</summary>
        public void Complete(List<HandlerResult> stored)
        {
            if (!IsWhole)
            {
                stored.RemoveAll(old => Results.Exists(result =>
                    result.Command == old.Command && result.Attempt == old.Attempt
                    && result.EndedAt == old.EndedAt));
                Results.InsertRange(0, stored);
                IsWhole = true;
            }
        }
    }
}
