using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Deploys;
using Serf.Primitives;

namespace Serf.Cluster.Results;

// Decides this node's report on an event. The sender's exit code follows from the reports of all nodes.
internal sealed partial class HandlerResultStore
{
    // The report should still fit into a packet.
    private const int UnfinishedCountMax = 3;

    private readonly JobReports _jobs = new(node, clock);

    /// <summary>Earlier events were stored before the agent's start.</summary>
    public ulong FirstPosition { get; init; }

    private bool IsDurable => stored is not null;

    // A node that was down receives the event later, if events are durable.
    private RunState StateOfUnseen => handlers.IsEmpty && !IsDurable ? RunState.NoHandler : RunState.Unknown;

    // The order of runs and the number of a retry are only in memory. Jobs have no order.
    private static bool CanBeFoundAgain(EventRuns entry, EventReport report) =>
        entry is { IsStored: true, LastRetry: 0 }
        && report is { State: RunState.NoHandler } or { IsJob: true, State: not RunState.Taken };

    private static bool IsOfJob(HandlerResult result, EventHandling handling) =>
        handling.JobCommands?.Exists(command => RunResults.NameOf(command) == result.Command) == true;

    // A handler's progress is written before its result, which a kill or a full disk can therefore take. A failure
    // that was still to be retried does not say how a handler that has finished since has ended.
    private static void AddLostResults(List<HandlerResult> results, EventHandling handling)
    {
        List<HandlerResult> lastResults = new EventReport(RunState.Ended, results).LastResults;
        foreach (HandlerResult last in lastResults)
        {
            if (!last.IsOver)
            {
                results.Add(new HandlerResult(
                    last.Command, last.Attempt + 1, FailureText.ResultLost, default, last.EndedAt, [], IsOver: true));
            }
        }

        // The success of one handler must not stand for another. A command may have been changed since its run.
        List<string> commands = handling.Commands?.ConvertAll(RunResults.NameOf) ?? [];
        if (commands.Distinct().Count() > lastResults.Count)
        {
            string lost = commands.Find(command => !lastResults.Exists(last => last.Command == command))!;
            results.Add(new HandlerResult(lost, 1, FailureText.ResultLost, default, 0, [], IsOver: true));
        }
    }

    private static string UnfinishedOf(List<HandlerResult> results, EventHandling handling)
    {
        List<string> names =
            handling.Applications?.FindAll(name => !results.Exists(one => one.IsOver && one.Command == name)) ?? [];
        string shown = string.Join(", ", names.Take(UnfinishedCountMax));
        return names.Count > UnfinishedCountMax ? $"{shown} and {names.Count - UnfinishedCountMax} more" : shown;
    }

    // An event gives way to a newer one while it is coalesced, or later, while its handlers wait for its files.
    private static EventId? ReplacementOf(EventRuns entry, EventReport report)
    {
        if (report.State == RunState.Merged)
        {
            return entry.ReplacedBy;
        }

        if (report is not { State: RunState.Ended, HasFiles: true, IsOutOfOrder: false })
        {
            return null;
        }

        List<HandlerResult> failures = report.LastResults.FindAll(static result => !result.IsSuccess);
        if (failures.Count == 0 || failures.Exists(static result => result.Kind != FailureKind.Replaced))
        {
            return null;
        }

        // The text may come from a file. Only a chain of ever later events is sure to end.
        EventId? newer = FailureText.ReplacementIn(failures[0].Failure);
        return newer?.Time > entry.Event.LamportTime ? newer : null;
    }

    // A job is never replaced, so the newer event counts only for the other handlers.
    private static EventReport WithReplacement(
        EventId newerId, EventReport own, EventReport newer, EventHandling handling) => newer with
        {
            // The newer event may have been replaced in turn. The report names the one whose runs it has.
            ReplacedBy = newer.ReplacedBy ?? newerId,
            Target = own.Target,
            IsOfRollout = own.IsOfRollout,
            HasFiles = own.HasFiles || newer.HasFiles,
            HasRunJob = own.HasRunJob,
            Results =
            [
                .. newer.Results.Where(result => !IsOfJob(result, handling)),
                .. own.Results.Where(result => IsOfJob(result, handling)),
            ],
        };

    private EventReport ReportOfHandlers(EventRuns entry, EventHandling handling) =>
        Publish(entry, DescribeHandlers(entry, handling)) with
        {
            HasFiles = entry.Event.Files is not null,
            IsCoalesced = entry.Event.Coalesce,
            Nearest = RunResults.NameOf(handling.Nearest ?? ""),
        };

    private EventReport ReportOfCommand(EventRuns entry) => Publish(entry, DescribeCommand(entry)) with
    {
        Command = entry.Event.Command,
        StartsUntil = entry.Event.Signature?.ExpiresAt ?? 0,
    };

    private EventReport ReportOfRecord(EventRuns entry) => Publish(entry, DescribeRecord(entry.Event));

    // Adds what all reports have.
    private EventReport Publish(EventRuns entry, EventReport report)
    {
        if (CanBeFoundAgain(entry, report))
        {
            // Otherwise memory would hold all jobs of the last seconds for which a client has waited.
            entry.AwaitedUntil = Instant.LongAgo;
        }
        else
        {
            MarkAwaited(entry);
        }

        report = WithVerdict(entry, report);
        return report with
        {
            KeepsEvents = IsDurable,
            Name = entry.Event.Name,
            Target = entry.Event.Target,
            IsOfRollout = entry.Event.Rollout != default || entry.Event.Keep is not null,
            Signer = entry.Event.Admission?.Signer?.Name ?? "",
            Holder = report.Outcome == NodeOutcome.Unfinished ? handlers.HolderOf(entry.Event.Id) : null,
        };
    }

    // A record has succeeded on a node when it is on its disk.
    private EventReport DescribeRecord(UserEvent record)
    {
        if (!node.Deploys.Kept.IsOpen)
        {
            return new(RunState.NoHandler, []);
        }

        if (node.Deploys.Kept.RefusalOf(record) is { } reason)
        {
            return EventReport.FailureOfCommand(reason);
        }

        return new(node.Deploys.Kept.IsSaved(record.Id) ? RunState.Ended : RunState.Waiting, []);
    }

    // A command has one result.
    private EventReport DescribeCommand(EventRuns entry)
    {
        if (entry.Results.Count > 0)
        {
            EventId? disorder = entry.Place?.OutOfOrderWith;
            return new(RunState.Ended, [.. entry.Results])
            {
                OutOfOrderWith = disorder,
                AllowsAnyOrder = disorder is not null,
            };
        }

        if (entry.Refusal is { } reason)
        {
            return EventReport.RefusalOfCommand(reason);
        }

        if (entry is not { RunCount: null, Event.IsForThisNode: true })
        {
            return new(entry.RunCount > 0 ? RunState.Waiting : RunState.NoHandler, []);
        }

        // A node that was killed may have no result, and must not claim that it has not started the command.
        return entry.Event.Position < FirstPosition
            ? EventReport.FailureOfCommand(FailureText.Interrupted)
            : new(RunState.Unknown, []);
    }

    private EventReport DescribeHandlers(EventRuns entry, EventHandling handling)
    {
        EventId id = entry.Event.Id;
        bool isWaiting = IsWaiting(entry, handling);
        List<HandlerResult>? jobRuns = handling.JobCommands is [{ } command, ..]
            ? _jobs.DecisiveRuns(
                id, entry.Results.FindAll(result => IsOfJob(result, handling)), RunResults.NameOf(command))
            : null;
        if (IsOnlyJob(entry.Event, handling))
        {
            RunState job = StateOfJob(entry, isWaiting || handling.Count == 0, hasRun: jobRuns is not null);
            return new EventReport(job, jobRuns ?? [.. entry.Results]) { IsJob = true };
        }

        RunState state = StateOf(entry, handling, isWaiting);
        EventId? disorder = state == RunState.Ended ? entry.Place?.OutOfOrderWith : null;
        List<HandlerResult> others = entry.Results.FindAll(result => !IsOfJob(result, handling));
        if (state == RunState.Ended && entry.RunCount is null)
        {
            AddLostResults(others, handling);
        }

        EventReport report = new(state, [.. others, .. jobRuns ?? []])
        {
            HasRunJob = jobRuns is not null,
            Unfinished = state == RunState.Waiting ? UnfinishedOf(others, handling) : "",
            OutOfOrderWith = disorder,
            AllowsAnyOrder = disorder is not null && !entry.Event.Coalesce,
        };
        if (jobRuns is null && _jobs.FindHeld(id) is not null)
        {
            return report with { State = RunState.Taken };
        }

        if (state != RunState.Merged || handling.JobCount == 0)
        {
            return report;
        }

        // The job of a replaced event is waited for, and its failure stands.
        if (isWaiting)
        {
            return report with { State = RunState.Waiting };
        }

        return report.LastResults.Exists(static run => !run.IsSuccess)
            ? report with { State = RunState.Ended }
            : report;
    }

    private bool IsOnlyJob(UserEvent userEvent, EventHandling handling)
    {
        if (handling.JobCount != handling.Count)
        {
            return false;
        }

        // A node without any handler speaks for a job that has no worker.
        return handling.Count > 0 || _jobs.LacksWorker(userEvent);
    }

    private bool IsWaiting(EventRuns entry, EventHandling handling)
    {
        if (entry.RepeatCount > 0)
        {
            return true;
        }

        if (handling.JobCount > 0)
        {
            return _jobs.MayBeOpen(entry.Event.Id) || handling.IsPending;
        }

        // The handlers' own progress outlives the agent, unlike the counts here.
        if (entry.IsStored)
        {
            return handling.IsPending;
        }

        return entry.OverCount < (entry.RunCount ?? int.MaxValue);
    }

    private RunState StateOfJob(EventRuns entry, bool isOpen, bool hasRun)
    {
        if (_jobs.FindHeld(entry.Event.Id) is not null || entry.RepeatCount > 0)
        {
            return RunState.Taken;
        }

        if (isOpen)
        {
            return RunState.Queued;
        }

        return hasRun ? RunState.Ended : RunState.Elsewhere;
    }

    private RunState StateOf(EventRuns entry, EventHandling handling, bool isWaiting)
    {
        if (entry.State != RunState.Unknown)
        {
            // There is no need to wait for an event to be coalesced if no handler will receive it.
            return handling.Count == 0 ? RunState.NoHandler : entry.State;
        }

        if (entry.Results.Count > 0)
        {
            return isWaiting ? RunState.Waiting : RunState.Ended;
        }

        if (entry is { IsStored: false, RunCount: null })
        {
            // The node has only fetched it as a job. The event itself may come later, or never.
            return StateOfUnseen;
        }

        if ((entry.IsStored ? handling.Count : entry.RunCount) == 0)
        {
            return RunState.NoHandler;
        }

        return isWaiting ? RunState.Waiting : RunState.NotRun;
    }
}
