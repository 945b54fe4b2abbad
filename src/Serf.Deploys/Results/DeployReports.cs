using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Deploys.Records;

namespace Serf.Deploys.Results;

/// <summary>What a node reports on commands and kept records, and on the check that follows a batch.</summary>
internal sealed class DeployReports(DeploysExtension deploys) : IReportRules
{
    // Runs that have ended, and whose records are on their way to the disk.
    private readonly List<EventId> _saving = [];

    /// <summary>A command has one result.</summary>
    /// <param name="firstPosition">See <see cref="HandlerResultStore.FirstPosition"/>.</param>
    public static EventReport DescribeCommand(EventRuns entry, ulong firstPosition)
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
        return entry.Event.Position < firstPosition
            ? EventReport.FailureOfCommand(FailureText.Interrupted)
            : new(RunState.Unknown, []);
    }

    /// <inheritdoc cref="IRecordHost.OnSaving"/>
    public void OnSaving(EventId id) => _saving.Add(id);

    /// <inheritdoc cref="IRecordHost.OnSaved"/>
    public void OnSaved(EventId id) => _saving.Remove(id);

    public void OnDelivered(UserEvent userEvent) => deploys.Rollouts.Take(userEvent);

    public bool Runs(UserEvent userEvent) => userEvent.Command is not null;

    public EventReport? Describe(HandlerResultStore store, EventRuns entry)
    {
        if (entry.Event.Command is { } command)
        {
            CommandWatch rules = new(command, startsUntil: entry.Event.Signature?.ExpiresAt ?? 0);
            return DescribeCommand(entry, store.FirstPosition) with { Rules = rules };
        }

        return entry.Event.IsKeptRecord ? DescribeRecord(entry.Event) : null;
    }

    public EventReport Complete(EventRuns entry, EventReport report)
    {
        bool isPlanned = entry.Event.Rollout != default || entry.Event.Keep is not null;
        EventReport judged = WithVerdict(entry, report);
        return judged.IsPlanned == isPlanned ? judged : judged with { IsPlanned = isPlanned };
    }

    public string? RefusalOfRetry(UserEvent userEvent) => Runs(userEvent) ? "a command is never repeated" : null;

    public void Stop(EventId id, string signer) => deploys.Link?.Stop(id, signer);

    // A record has succeeded on a node when it is on its disk.
    private EventReport DescribeRecord(UserEvent record)
    {
        if (!deploys.Kept.IsOpen)
        {
            return new(RunState.NoHandler, []);
        }

        if (deploys.Kept.RefusalOf(record) is { } reason)
        {
            return EventReport.FailureOfCommand(reason);
        }

        return new(deploys.Kept.IsSaved(record.Id) ? RunState.Ended : RunState.Waiting, []);
    }

    // No report of such a batch is a success before the node has returned and passed its check.
    private EventReport WithVerdict(EventRuns entry, EventReport report)
    {
        if (entry.Event.Health is not { } health || report.State != RunState.Ended || report.IsJob)
        {
            return report;
        }

        bool IsExcused(HandlerResult result) => health.AwaitsReturn && result.IsCutOff;
        if (report.LastResults.Exists(result => !result.IsSuccess && !IsExcused(result)))
        {
            return report;
        }

        if (_saving.Contains(entry.Event.Id))
        {
            return report with { State = RunState.Waiting };
        }

        List<HandlerResult> results = [.. report.Results];
        if (entry.Verdict is { IsSuccess: true })
        {
            results.RemoveAll(IsExcused);
        }

        results.Add(entry.Verdict ?? new(HealthWait.VerdictName, 1, FailureText.Unchecked, default, 0, [], false));
        return report with { Results = results };
    }
}
