using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

// The steps that only a deploy has: its -before, and the check after a pause.
internal sealed partial class RolloutPlanner
{
    /// <summary>The end of the output of a <c>-before</c> that has failed; otherwise empty.</summary>
    public byte[] BeforeOutput { get; private set; } = [];

    private IEnumerable<RolloutStep> RunBefore()
    {
        while (_turn.EarlierBefore is { } earlier)
        {
            yield return _turn.WaitFor(earlier.Title);
            yield return Do(Review(updates: true));
        }

        yield return Do(_turn.EndWait());

        // A migration must not run for a deploy that will send no batch.
        if (!_options.HasBefore
            || _rule.Decide(_now).Action is NextAction.Finish or NextAction.StopForFailures or NextAction.StopForTaken)
        {
            yield break;
        }

        if (_turn.Newer is { } newer)
        {
            StopFor(StopReason.Conflict, $"stopped by {newer.Title}");
            yield break;
        }

        Invariant.Holds(Batches.Count == 0 && !_options.IsRollback, "-before precedes the batches of a deploy");

        // The nodes that go first may be broken.
        RpcMember member = Rest.OrderBy(GoesFirst).First().Member;
        string node = MemberSelection.NameOf(member);
        EventTarget target = EventTarget.Of([member.Name], [BeforeFilter.Of(_options.Name, _options.Overlaps)])
            .With(_options.Target.Command!);
        BeforeStep before = new(member, _options.Target.Files is { } files ? target.With(files) : target);
        _reporter.Detail($"Running -before on {node}");
        Before = before;
        yield return before;

        _rivals.RecordSent(before.Id);
        if (before.Report is { IsSuccess: true })
        {
            yield return Do(Review(updates: true));
            yield break;
        }

        // Two clients have looked at the same instant. This one now sees the other's migration, and waits for it.
        if (before.Report is { Results: [{ Failure: FailureText.BehindMigration }] })
        {
            Before = null;
            yield return Do(Review(updates: true));
            yield return Do(RunBefore());
            yield break;
        }

        BeforeOutput = before.Report is { Results: [.., { } last] } ? last.Output : [];
        string cause = HeldNode.FailureOf(before.Report);
        bool isKnown = before.Report is
            { State: RunState.Ended, Results: [.., { Kind: not (FailureKind.Interrupted or FailureKind.NewAgent) }] };
        StopFor(StopReason.BeforeFailed, isKnown
            ? $"-before has failed on {node} ({cause}), so nothing was deployed"
            : $"the result of -before on {node} is unknown ({cause}), so nothing was deployed. It may be half done");
    }

    // A release may crash soon after its first check. A node that has the version only runs the check for a batch.
    private IEnumerable<RolloutStep> CheckAgain()
    {
        if (!_options.ChecksAfterPause)
        {
            yield break;
        }

        List<RpcMember> batch = _survey.Members.FindAll(IsToCheckAgain);
        if (batch.Count == 0)
        {
            yield break;
        }

        SendStep send = new(batch, TargetOf(batch).With(_options.Target.Details! with { IsForced = false }));
        yield return send;

        Dictionary<string, EventReport> reports = [];
        yield return new ReadStep(send.Id, ReadPurpose.Check, waits: true, (node, report) =>
        {
            reports[node] = report;
            return false;
        });
        foreach (RpcMember member in batch)
        {
            TakeRepeat(member, send.Id, reports.GetValueOrDefault(MemberSelection.NameOf(member)));
        }

        yield return Do(AwaitVerdicts());
        yield return Do(Review(updates: !_rule.HasTooManyFailures));
    }

    // The node of a trial only runs its check, which shows whether the version has held since.
    private bool IsOnTrial(string node)
    {
        if (_options is not { Target.IsDeploy: true, Target.Details.IsForced: false, Health.Check.Length: > 0 })
        {
            return false;
        }

        return _service.HasRunVersion(node)
            && _survey.Records.Any(other => other.Value.Last is not null && !_service.HasRunVersion(other.Key));
    }

    private bool IsToCheckAgain(RpcMember member)
    {
        // A node that has succeeded, and then stops or changes its tags, fails no deploy.
        if (!MemberSelection.IsAlive(member) || !_selection.Matches(member))
        {
            return false;
        }

        return _servers.Of(member) is { HasSucceeded: true, Batch: { } batch } && batch.Id == Batches[^1];
    }

    private void TakeRepeat(RpcMember member, EventId batch, EventReport? report)
    {
        if (report is null or { State: RunState.Down }
            or { Results: [{ Kind: FailureKind.RefusedByStoppingAgent or FailureKind.RefusedByNewAgent }] })
        {
            return;
        }

        string node = MemberSelection.NameOf(member);
        EventReport earlier = Outcome.Reports[node];
        if (_held!.TryHold(node, batch, report, mayBeAway: false))
        {
            _held.MarkRepeat(node, earlier, _now);
            return;
        }

        Outcome.Add(node, EventReport.FailureOfCommand($"no check after the pause ({HeldNode.FailureOf(report)})"));
        _reporter.Checked(node, isCutOff: false);
    }
}
