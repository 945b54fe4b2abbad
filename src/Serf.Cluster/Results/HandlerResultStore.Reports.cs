using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.Results;

// Decides this node's report on an event. The sender's exit code follows from the reports of all nodes.
internal sealed partial class HandlerResultStore
{
    // The report should still fit into a packet.
    private const int UnfinishedCountMax = 3;

    /// <summary>Earlier events were stored before the agent's start.</summary>
    public ulong FirstPosition { get; init; }

    private bool IsDurable => stored is not null;

    // A node that was down receives the event later, if events are durable.
    private RunState StateOfUnseen => handlers.IsEmpty && !IsDurable ? RunState.NoHandler : RunState.Unknown;

    /// <summary>The report on the handlers that every selected node runs.</summary>
    /// <param name="isWaiting">Some handler has yet to finish the event.</param>
    public EventReport DescribeHandlers(EventRuns entry, EventHandling handling, bool isWaiting)
    {
        RunState state = StateOf(entry, handling, isWaiting);
        EventId? disorder = state == RunState.Ended ? entry.Place?.OutOfOrderWith : null;
        List<HandlerResult> results =
            RetryPlan.WithoutReplaced(entry.Results, handling).FindAll(result => !_queues.Owns(result, handling));
        if (state == RunState.Ended && entry.RunCount is null)
        {
            AddLostResults(results, handling);
        }

        return new(state, results)
        {
            Unfinished = state == RunState.Waiting ? UnfinishedOf(entry, results, handling) : "",
            OutOfOrderWith = disorder,
            AllowsAnyOrder = disorder is not null && !entry.Event.Coalesce,
        };
    }

    // The order of runs and the number of a retry are only in memory. Queues have no order.
    private static bool CanBeFoundAgain(EventRuns entry, EventReport report) =>
        entry is { IsStored: true, LastRetry: 0 }
        && report is { State: RunState.NoHandler } or { IsJob: true, State: not RunState.Taken };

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

    private static string UnfinishedOf(EventRuns entry, List<HandlerResult> results, EventHandling handling)
    {
        List<string> names =
            handling.Applications?.FindAll(name => !results.Exists(one => one.IsOver && one.Command == name)) ?? [];
        if (names.Count == 0)
        {
            return handling.IsIdle && entry.State == RunState.Unknown ? EventReport.InLine : "";
        }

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

    // A queue replaces no event, so the newer event counts only for the other handlers.
    private EventReport WithReplacement(
        EventId newerId, EventReport own, EventReport newer, EventHandling handling) => newer with
        {
            // The newer event may have been replaced in turn. The report names the one whose runs it has.
            ReplacedBy = newer.ReplacedBy ?? newerId,
            Target = own.Target,
            IsPlanned = own.IsPlanned,
            HasFiles = own.HasFiles || newer.HasFiles,
            HasRunJob = own.HasRunJob,
            Results =
            [
                .. newer.Results.Where(result => !_queues.Owns(result, handling)),
                .. own.Results.Where(result => _queues.Owns(result, handling)),
            ],
        };

    private EventReport ReportOfHandlers(EventRuns entry, EventHandling handling) =>
        Publish(entry, _queues.Describe(this, entry, handling)) with
        {
            HasFiles = entry.Event.Files is not null,
            IsCoalesced = entry.Event.Coalesce,
            Nearest = RunResults.NameOf(handling.Nearest ?? ""),
        };

    // Adds what all reports have.
    private EventReport Publish(EventRuns entry, EventReport report)
    {
        if (CanBeFoundAgain(entry, report))
        {
            // Otherwise memory would hold all queued events of the last seconds for which a client has waited.
            entry.AwaitedUntil = Instant.LongAgo;
        }
        else
        {
            MarkAwaited(entry);
        }

        report = _rules.Complete(entry, report);
        return report with
        {
            KeepsEvents = IsDurable,
            Name = entry.Event.Name,
            Target = entry.Event.Target,
            Signer = entry.Event.Admission?.Signer?.Name ?? "",
            Holder = report.Outcome == NodeOutcome.Unfinished ? handlers.HolderOf(entry.Event.Id) : null,
        };
    }

    private RunState StateOf(EventRuns entry, EventHandling handling, bool isWaiting)
    {
        if (entry.State != RunState.Unknown)
        {
            // There is no need to wait for an event to be coalesced if no handler will receive it.
            return handling.Count == 0 ? RunState.NoHandler : entry.State;
        }

        if (entry.Results.Count > 0 || entry.RepeatCount > 0)
        {
            return isWaiting ? RunState.Waiting : RunState.Ended;
        }

        if (entry is { IsStored: false, RunCount: null })
        {
            // The node has only fetched it from a queue. The event itself may come later, or never.
            return StateOfUnseen;
        }

        if ((entry.IsStored ? handling.Count : entry.RunCount) == 0)
        {
            return RunState.NoHandler;
        }

        return isWaiting ? RunState.Waiting : RunState.NotRun;
    }
}
