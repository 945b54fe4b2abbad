using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Rollouts;

/// <summary>
/// Keeps the nodes of a batch in it until they are back and healthy (<c>docs/protocol/rollouts.md#checks</c>). Only
/// this class adds a success to the outcome of such a rollout.
/// </summary>
internal sealed class HeldNodes(
    RolloutOptions options, HealthWait health, ServerTable servers, FleetSurvey survey, EventOutcome outcome,
    IRolloutReporter reporter)
{
    // A node's last try may outlast the timeout, and must be killed. Its verdict is better than the client's guess.
    private static readonly TimeSpan _verdictTime = HealthWait.TryTimeMin + TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _reminderInterval = TimeSpan.FromSeconds(30);

    private Instant _remindAt;

    private List<HeldNode> Held => [.. servers.All.Select(static one => one.Check).OfType<HeldNode>()];

    /// <summary>Holds the node if the report leaves its success open.</summary>
    /// <param name="mayBeAway">The node was alive when it got its batch, which may have taken it down.</param>
    public bool TryHold(string node, EventId batch, EventReport report, bool mayBeAway)
    {
        servers.Of(node).Check = null;
        bool hasVerdict = report.Results is [.., { IsVerdict: true }];
        bool isAway = report.State is RunState.Down or RunState.Silent || LacksExitCode(report);
        bool mayBeRestarting = health.AwaitsReturn && mayBeAway && isAway;
        if (!report.IsSuccess && !hasVerdict && !mayBeRestarting)
        {
            return false;
        }

        servers.Of(node).Check = new HeldNode(node, batch, report);
        outcome.Add(node, new(RunState.Waiting, []));
        return true;
    }

    /// <summary>The node that is held has succeeded before, with this report, and only repeats its check.</summary>
    public void MarkRepeat(string node, EventReport earlier, Instant now)
    {
        HeldNode held = servers.Of(node).Check!;
        held.Earlier = earlier;
        held.ReturnedAt = now;
    }

    /// <summary>Starts the timeout of the nodes that were not held at the last call.</summary>
    public void BeginWait(Instant now)
    {
        if (Held.FindAll(static one => one.BegunAt == Instant.Never) is not [{ } first, ..] added)
        {
            return;
        }

        string names = NameList.Of(added.ConvertAll(static one => one.Name));
        reporter.Waiting(first.Earlier is null ? "Waiting " + health.Describe(names) : $"Checking {names} again");
        added.ForEach(one => one.BegunAt = now);
        _remindAt = now + _reminderInterval;
    }

    /// <summary>Judges the nodes by the last survey.</summary>
    public IEnumerable<RolloutStep> Review(Func<Instant> clock)
    {
        foreach (EventId batch in Held.Where(LacksReport).Select(static one => one.Batch).Distinct().ToList())
        {
            yield return new ReadStep(batch, ReadPurpose.Internal, waits: false, (node, report) =>
            {
                if (servers.Of(node).Check is { } held && held.Batch == batch && LacksReport(held))
                {
                    held.Report = report;
                }

                return false;
            });
        }

        Held.ForEach(node => Review(node, clock()));
        GiveUp(clock());
        Remind(clock());
    }

    private static bool LacksExitCode(EventReport report) => report is
    {
        State: RunState.Ended, Results: [.., { Kind: FailureKind.Interrupted or FailureKind.Terminated }],
    };

    private static string Text(TimeSpan time) => GoDuration.ToText(TimeSpan.FromSeconds(Math.Round(time.TotalSeconds)));

    // The node may have stored a result that it could not report before it went down.
    private bool LacksReport(HeldNode node) => !node.Report.IsFinal && survey.IsAlive(node.Name);

    private bool IsBack(HeldNode node) => node.ReturnedAt is not null || !health.AwaitsReturn;

    private void Review(HeldNode node, Instant now)
    {
        node.IsJudging = false;
        node.HasLeft |= survey.Find(node.Name)?.Status is "left" or "leaving";

        // A node that has succeeded, and then stops, fails no deploy.
        if (node is { Earlier: not null, HasLeft: true })
        {
            Succeed(node, now);
            return;
        }

        if (!survey.IsAlive(node.Name))
        {
            node.Explain(HealthWait.NotBack, survey.Error ?? "");
            return;
        }

        if (survey.LastOf(node.Name) is { } record && record.Mark.Event == node.Batch)
        {
            ReviewRecord(node, record, now);
        }
        else if (node.Report is { IsFinal: true, IsSuccess: false, IsUnchecked: false })
        {
            Fail(node, $"the {options.RunName} has not succeeded ({HeldNode.FailureOf(node.Report)})", now);
        }
        else
        {
            node.Explain(HealthWait.NotBack, survey.Records.ContainsKey(node.Name) ? "no record" : "no answer");
        }
    }

    private void ReviewRecord(HeldNode node, RunRecord record, Instant now)
    {
        node.IsCutOff = record.IsCutOff;
        node.Output = record.Output;
        if (record.HasReturned && !IsBack(node))
        {
            Return(node, now);
        }

        if (record.State == RecordState.Ok)
        {
            Succeed(node, now);
        }
        else if (record.State == RecordState.Failed)
        {
            Fail(node, record.Failure, now);
        }
        else
        {
            node.IsJudging = record.State == RecordState.Unchecked;
            node.Explain(record.Failure.Length > 0 ? record.Failure : "not finished");
            ShowFailure(node);
        }
    }

    private void ShowFailure(HeldNode node)
    {
        string line = RecordSummary.LastLineOf(node.Output);
        if (options.Target.IsDeploy && line.Length > 0 && line != node.ShownLine)
        {
            node.ShownLine = line;
            reporter.Waiting($"{node.Name}: the check fails so far: {line}");
        }
    }

    private void GiveUp(Instant now)
    {
        foreach (HeldNode node in Held)
        {
            if (now >= node.BegunAt + health.Timeout + (node.IsJudging ? _verdictTime : default))
            {
                Fail(node, health.AtTimeout(node.Status), now);
            }
        }
    }

    private void Remind(Instant now)
    {
        if (now < _remindAt)
        {
            return;
        }

        _remindAt = now + _reminderInterval;
        foreach (IGrouping<string, HeldNode> same in Held.GroupBy(static one => one.Status))
        {
            reporter.Waiting($"{NameList.Of(same.Select(static one => one.Name).ToList())}: waiting: {same.Key}");
        }
    }

    private void Return(HeldNode node, Instant now)
    {
        node.ReturnedAt = now;
        reporter.Returned(node.Name);
        string verb = health.Return == NodeReturn.Reboot ? "rebooted" : "restarted";
        string note = node.IsCutOff ? $"; the {options.RunName} was cut off, and its exit code is unknown" : "";
        reporter.Progress($"{node.Name}: {verb} after {Text(now - node.BegunAt)}{note}");
    }

    private void Succeed(HeldNode node, Instant now)
    {
        if (node.Earlier is { } earlier)
        {
            servers.Of(node.Name).Check = null;
            outcome.Add(node.Name, earlier);
            return;
        }

        if (!IsBack(node))
        {
            reporter.Detail($"{node.Name}: already has this version");
        }

        if (health.Check.Length > 0)
        {
            reporter.Detail($"{node.Name}: check passed after {Text(now - (node.ReturnedAt ?? node.BegunAt))}");
        }

        End(node, [.. node.Report.Results.Where(static one => !one.IsVerdict && !one.IsCutOff)]);
    }

    private void Fail(HeldNode node, string failure, Instant now)
    {
        if (node.Earlier is { } earlier)
        {
            node.Report = earlier;
            failure = "after the pause: " + failure;
        }

        string step = health.Return == NodeReturn.Reboot ? "-reboot" : "-restart";
        if (IsBack(node) && health.Check.Length > 0)
        {
            step = health.Check;
        }

        HandlerResult verdict = new(step, 1, failure, now - node.BegunAt, 0, node.Output, IsOver: true);
        End(node, [.. node.Report.Results.Where(static one => !one.IsVerdict), verdict]);
    }

    private void End(HeldNode node, List<HandlerResult> results)
    {
        Invariant.Holds(servers.Of(node.Name).Check == node, "a wait has one verdict");
        servers.Of(node.Name).Check = null;
        servers.Of(node.Name).CheckedIn = node.Batch;
        outcome.Add(node.Name, new(RunState.Ended, results) { Signer = node.Report.Signer });
        reporter.Checked(node.Name, node.IsCutOff);
    }
}
