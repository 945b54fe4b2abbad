using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;

namespace Serf.Blackbox.Outcomes;

/// <summary>Compares the commands of a round with the ledger. It demands only what is certain despite all races.</summary>
public sealed partial class OutcomeJudge(OutcomeRound round, IReadOnlyList<HandlerRun> runs)
{
    // The time that a report from a node may need to reach the operator.
    private const double ReportTime = 1;

    private IReadOnlyList<OutcomeMachine> Machines => round.Cluster.Machines;

    /// <param name="inputs">All payloads that the cluster was sent, in this round and before.</param>
    public IEnumerable<string> Findings(IReadOnlySet<string> inputs)
    {
        IEnumerable<string?> findings = round.Calls.SelectMany((call, index) =>
            new[] { FalseSuccess(call), FalseFailure(call), OverfullBatch(call), MissingResume(call) }
                .Select(text => text is null ? null : $"{text} (command {index + 1})"));
        HandlerRun? changed = runs.FirstOrDefault(run => run.Start >= round.Start && !inputs.Contains(run.Payload));
        return findings
            .Append(MixedVersions())
            .Append(Overwritten())
            .Append(changed is null ? null : $"PAYLOAD: {changed.Node} received {changed.Payload}, which nobody meant to send")
            .OfType<string>();
    }

    private static string Names(IEnumerable<OutcomeMachine> machines) =>
        string.Join(", ", machines.Select(machine => machine.Name));

    // The events of two operators may reach a node in either order.
    private string? FalseFailure(OutcomeCall call) => call.MustSucceed && call.ExitCode != 0
        && !(round.Rival is not null && call.Error.Contains("in different orders", StringComparison.Ordinal))
        ? $"FAILURE: exit code {call.ExitCode} in a whole cluster whose handlers succeed"
        : null;

    [GeneratedRegex(@"\b(coalesc|merged|replac|newer)", RegexOptions.IgnoreCase)]
    private static partial Regex Replacement();

    [GeneratedRegex(@"\d+ of \d+ nodes? succeeded")]
    private static partial Regex Summary();

    private IEnumerable<HandlerRun> Runs(OutcomeRequest request) => runs.Where(run => run.Payload == request.Input);

    private IEnumerable<HandlerRun> Runs(OutcomeRequest request, OutcomeMachine machine) =>
        Runs(request).Where(run => run.Node == machine.Name);

    private OutcomeCall First(OutcomeCall call) => round.Calls.First(other => other.Request == call.Request);

    private string? FalseSuccess(OutcomeCall call)
    {
        if (call.ExitCode != 0)
        {
            return null;
        }

        OutcomeMachine[] done = [.. Machines.Where(machine => HasSucceeded(call, machine))];
        if (done.Length == 0)
        {
            return "SUCCESS: no run has succeeded";
        }

        if (call.Request.Kind == RequestKind.Job)
        {
            return null;
        }

        if (call.Kind == CallKind.Retry)
        {
            // A machine with a new disk is a new node, and one that an operator has forced out is no node at all.
            OutcomeMachine[] failed = [.. Machines.Except(done).Where(machine => machine.ForcedOutAt > call.End && Runs(call.Request, machine).Any(
                run => run.FailedBy(call.Start) && (machine.WipedAt < run.Start || machine.WipedAt > call.End)))];
            return failed.Length == 0 ? null : $"SUCCESS: the event is still failed on {Names(failed)}";
        }

        OutcomeMachine[] missing = [.. Machines.Except(done).Where(machine => IsOwed(call, machine))];
        bool isEnough = call.Request.Expect switch
        {
            null => missing.Length == 0,
            "alive" => missing.All(machine => MayHaveBeenDown(call, machine)),
            string amount => OutcomeRequest.Amount(amount) switch
            {
                (true, int percent) => done.Length * 100 >= percent * (done.Length + missing.Length),
                (false, int count) => done.Length >= count,
            },
        };
        return isEnough ? null : $"SUCCESS: it succeeded on {Names(done)}, but not on {Names(missing)}";
    }

    /// <summary>The run for the other operator's event counts only if the command says that it reports that one.</summary>
    private bool HasSucceeded(OutcomeCall call, OutcomeMachine machine)
    {
        bool isReplaced = call.Request is { Kind: RequestKind.Event, Coalesces: true }
            && !Runs(call.Request, machine).Any(run => run.Start <= call.End)
            && Replacement().IsMatch(call.Output + call.Error);
        return (isReplaced ? round.Calls : [call])
            .Any(each => Runs(each.Request, machine).Any(run => run.SucceededBy(call.End)));
    }

    /// <summary>Whether the machine was certainly selected, and cannot have answered that it has no handler.</summary>
    private bool IsOwed(OutcomeCall call, OutcomeMachine machine)
    {
        double start = First(call).Start;
        double absent = machine.Absences.Where(period => period.Overlaps(start, call.End))
            .Select(period => period.From).DefaultIfEmpty(double.PositiveInfinity).Min();

        // A leave does not undo a failure that has been reported.
        bool isMember = double.IsPositiveInfinity(absent)
            || call.Request.Nodes.Count > 0
            || Runs(call.Request, machine).Any(run => run.FailedBy(Math.Min(absent, machine.DisturbedAt) - ReportTime));
        return call.Request.Selects(machine)
            && isMember
            && (machine.HasHandlers || machine.Silences.Any(period => period.Covers(start, call.End)));
    }

    private bool MayHaveBeenDown(OutcomeCall call, OutcomeMachine machine) => machine.DisturbedAt <= call.End
        && !Runs(call.Request, machine).Any(run => run.Start >= call.Start && run.Start + ReportTime < machine.DisturbedAt);

    private string? OverfullBatch(OutcomeCall call)
    {
        if (call.Request.Batch is null)
        {
            return null;
        }

        // A node that is down cannot say that it has no handler.
        int count = Machines.Count(
            machine => call.Request.Selects(machine) && (machine.HasHandlers || machine.DisturbedAt <= call.End));
        (bool isPercent, int value) = OutcomeRequest.Amount(call.Request.Batch);
        int size = isPercent ? ((count * value) + 99) / 100 : value;
        HandlerRun[] live = [.. Machines.Where(machine => machine.DisturbedAt > call.End)
            .SelectMany(machine => Runs(call.Request, machine))
            .Where(run => run.Start >= call.Start && run.Start <= call.End)];
        return live
            .Select(run => live.Where(other => other.Start <= run.Start && other.End > run.Start).Select(other => other.Node).ToArray())
            .Where(nodes => nodes.Length > size)
            .Select(nodes => $"BATCH: {string.Join(", ", nodes)} ran at once")
            .FirstOrDefault();
    }

    private string? MissingResume(OutcomeCall call)
    {
        if (call.Signal is null || call.Request.Batch is null || call.ExitCode == 0
            || !Runs(call.Request).Any(run => run.Start <= call.End))
        {
            return null;
        }

        bool isComplete = !Machines.Any(machine => IsOwed(call, machine) && !HasSucceeded(call, machine));
        return Summary().IsMatch(call.Output + call.Error) && (isComplete || call.ResumeCommand is not null)
            ? null
            : $"RESUME: no summary or no resume command after the signal {call.Signal}";
    }

    /// <summary>The rollout that ends last, resumed or not, vouches for its version on all nodes that have run it.</summary>
    private string? Overwritten()
    {
        OutcomeCall last = round.Calls.MaxBy(call => call.End)!;
        if (round.Rival is null || round.Faults.Count > 0 || last is not { ExitCode: 0, Request.Kind: RequestKind.Rollout })
        {
            return null;
        }

        OutcomeMachine[] stale = [.. Machines.Where(machine => Runs(last.Request, machine).Any(run => run.SucceededBy(last.End))
            && runs.Where(run => run.Node == machine.Name && run.SucceededBy(last.End))
                .OrderBy(run => run.End).Last().Payload != last.Request.Input)];
        return stale.Length == 0 ? null : $"MIXED: the last command exits with 0, and another version ran last on {Names(stale)}";
    }

    private string? MixedVersions()
    {
        if (round.Rival is not { ExitCode: 0 } newer
            || round.Calls[0] is not { ExitCode: 0, Request.Kind: RequestKind.Rollout } older
            || !Runs(older.Request).Any(run => run.Start < newer.Start))
        {
            return null;
        }

        double end = Math.Max(older.End, newer.End);
        OutcomeMachine[] stale = [.. Machines.Where(machine => Runs(newer.Request, machine).Any(run => run.SucceededBy(end))
            && runs.Last(run => run.Node == machine.Name && run.SucceededBy(end)).Payload == older.Request.Input)];
        return stale.Length == 0 ? null : $"MIXED: both commands exit with 0, and the older version ran last on {Names(stale)}";
    }
}
