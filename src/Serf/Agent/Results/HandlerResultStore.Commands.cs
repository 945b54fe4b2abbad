using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;

namespace Serf.Agent.Results;

// The reports on commands of `serf run`. A command has one result, and is never retried.
internal sealed partial class HandlerResultStore
{
    /// <summary>Earlier events were stored before the agent's start.</summary>
    public ulong FirstPosition { get; init; }

    /// <inheritdoc cref="ISerfEffects.Refused"/>
    public void Refuse(UserEvent command)
    {
        Entry entry = Add(command);
        (entry.IsWhole, entry.Refusal) = (true, command.Admission!.Rejection);
        Settle(entry);
    }

    private void Report(Entry entry, RetryRequest retry, Action<EventReport> found)
    {
        if (entry.Event.Command is null)
        {
            ReportHandlers(entry, retry, found);
            return;
        }

        entry.AskedAt = Environment.TickCount64;
        EventReport report = WithHolder(entry, DescribeCommand(entry)) with
        {
            Target = entry.Event.Target,
            Signer = entry.Event.Admission?.Signer?.Name ?? "",
            Command = entry.Event.Command,
            StartsUntil = entry.Event.Signature?.ExpiresAt ?? 0,
        };
        found(retry.Number == 0 ? report : Rejected(report, SignatureGate.Rejected + "a command is never repeated"));
    }

    // A node that was killed may have no result, and must not claim that it has not started the command.
    private EventReport DescribeCommand(Entry entry)
    {
        bool isUndelivered = entry is { RunCount: null, Event.IsForThisNode: true };
        HandlerResult lost = new("", 1, RunOutcome.Interrupted.Failure!, default, 0, [], IsOver: true);
        EventReport report = entry.Results.Count > 0 ? new(RunState.Ended, [.. entry.Results])
            : entry.Refusal is { } reason ? EventReport.RefusalOfCommand(reason)
            : isUndelivered && entry.Event.Position < FirstPosition ? new(RunState.Ended, [lost])
            : new(isUndelivered ? RunState.Unknown : entry.RunCount > 0 ? RunState.Waiting : RunState.NoHandler, []);
        return report with { KeepsEvents = past.IsDurable };
    }
}
