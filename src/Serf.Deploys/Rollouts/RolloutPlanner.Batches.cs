using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.MemberSelection;
using static Serf.Deploys.Rollouts.ServerTable;

namespace Serf.Deploys.Rollouts;

// Does what the rule decides, one batch after the other.
internal sealed partial class RolloutPlanner
{
    private IEnumerable<RolloutStep> RunNextBatch()
    {
        if (!_rule.HasTooManyFailures && _rule.Overdue is [_, ..] overdue)
        {
            yield return Do(ReadLateResults(overdue, waits: overdue.Count >= _rule.Size));
            yield return Do(Review(updates: true));
        }

        BatchDecision decision = _rule.Decide(_now);
        switch (decision.Action)
        {
            case NextAction.StopForFailures or NextAction.StopForFullBatch or NextAction.StopForTaken
                or NextAction.StopForOutage:
                StopBy(decision);
                yield break;
            case NextAction.AwaitVerdicts:
                yield return Do(AwaitVerdicts());
                OutageCheck.Forget();
                yield return Do(Review(updates: !_rule.HasTooManyFailures));
                yield break;
            case NextAction.AwaitOlderCommand or NextAction.AwaitOlderCommandBriefly:
                yield return Do(AwaitOlderCommand(isBrief: decision.Action == NextAction.AwaitOlderCommandBriefly));

                // Others have had the last batch, so the next round begins with their pause.
                if (_servers.All.Exists(one => one.Batch is { } sent && sent.Id == Batches[^1]))
                {
                    yield break;
                }

                break;
            case NextAction.Send or NextAction.AskServer or NextAction.AwaitOthers:
                yield return Do(Pause());
                break;
        }

        yield return Do(AwaitOthers());
        if (_rule.Decide(_now).Action == NextAction.AskServer)
        {
            yield return Do(AskServer());
        }

        // Otherwise the servers have changed during those waits, and the next round sees to that.
        if (_rule.Decide(_now) is { Action: NextAction.Send } next && !TryWithholdFromDown())
        {
            List<RpcMember> batch = Divide(next.Servers, next.Room)[0].Members;
            AnnounceBatch(batch.ConvertAll(_servers.Of), next.Room);
            OutageCheck.Forget();
            yield return Do(RunBatch(batch));
            yield return Do(Review(updates: !_rule.HasTooManyFailures));
        }
    }

    private IEnumerable<RolloutStep> AskServer()
    {
        yield return Do(OutageCheck.Ask());
        yield return Do(Review(updates: true));
        if (OutageCheck.Answer is { HasPassed: false } answer
            && _rule.Decide(_now) is { Action: NextAction.AwaitVerdicts } wait)
        {
            string names = NameList.Of(NamesOf(wait.Servers));
            _reporter.Progress($"The check fails on {answer.Node} too, so the others wait for the result of {names}");
        }

        yield return Do(AwaitOthers());
    }

    private void StopBy(BatchDecision decision)
    {
        // The rollout has gone on without these, and ends before their verdicts.
        _servers.Where(static one => one.IsPending).ForEach(one => _reporter.Checked(one.Name, isCutOff: false));
        string names = NameList.Of(NamesOf(decision.Servers));
        if (decision.Action == NextAction.StopForFullBatch)
        {
            StopFor(StopReason.BatchFull, $"the batch size allows no more nodes while these may still run: {names}");
        }
        else if (decision.Action == NextAction.StopForTaken)
        {
            // If this try has lost a further server, or has lowered -expect already, a lower one would lose the next.
            bool hasCrashed = decision.Servers.Exists(static one => one is { Batch: not null, IsAlive: false });
            StopFor(
                StopReason.NoSuccessSinceFailure,
                $"{_options.Label} may have taken {names} out of service, and has passed nowhere since, so the other "
                + "servers stay as they are");
            Stop = Stop! with
            {
                HasWayPast = !hasCrashed && _rule.SpareCount == 0 && decision.Servers.TrueForAll(BatchRule.IsFree),
            };
        }
        else if (decision.Action == NextAction.StopForOutage)
        {
            StopFor(StopReason.Outage, $"an outage would take these servers too, so they are not rolled back: {names}");
        }
        else
        {
            StopFor(StopReason.TooManyFailures);
        }
    }

    // If only nodes that are down remain, nothing could stop the event at their return.
    private bool TryWithholdFromDown()
    {
        if (!_options.ReachesDown || IsAlive(Rest[0].Member))
        {
            return false;
        }

        Rest.ForEach(static one => one.WasDown = true);
        if (_rule.FailureCount == 0 || Outcome.Verdict == OutcomeVerdict.Success)
        {
            return false;
        }

        StopFor(
            StopReason.WithheldFromDown, "not all nodes have succeeded, so those that are down do not get the event");
        return true;
    }

    private void AnnounceBatch(List<ServerProgress> batch, int room)
    {
        Warn(
            "not waiting for these members, which were out of service before",
            NamesOf(_servers.Where(one => one.IsPending && one.Batch!.Id == Batches[^1])));
        if (_rule.TakenAndAbsent is [_, ..] absent)
        {
            _reporter.Progress(
                $"Warning: an earlier try of this version may have taken down {NameList.Of(NamesOf(absent))}, "
                + $"and {_options.Label} has passed nowhere since");
        }

        if (_options.Keeps && TakesLastServing(batch))
        {
            _reporter.Progress(
                $"Warning: no other server is in service while this runs on {NameList.Of(NamesOf(batch))}");
        }

        int number = _begunBatchCount + 1;
        int laterCount = Divide([.. Rest.Except(batch)], room).Count;
        _reporter.Detail($"Batch {number} of {number + laterCount}: {NameList.Of(NamesOf(batch))}");
        _reporter.BatchBegins(MembersOf(batch), number, number + laterCount);
    }

    // A failure of another name may also have taken a server out of its load balancer.
    private bool TakesLastServing(List<ServerProgress> batch)
    {
        // A trial does not survey the other servers, so their tags must tell.
        if (_selection.Target.Nodes.Count > 0)
        {
            List<RpcMember> others = _survey.Members.FindAll(one => !NamesOf(batch).Contains(NameOf(one)));
            return batch.Exists(static one => one.Service == Service.Serving) && _service.AreAllOutOfService(others);
        }

        List<RpcMember> selected = _survey.Members.FindAll(_selection.Matches).FindAll(_selection.IsRequired);
        List<ServerProgress> serving = selected.FindAll(one => !_service.FailsOtherName(one))
            .ConvertAll(_servers.Of).FindAll(BatchRule.Serves);
        return selected.Count > _rule.Size && serving.Count > 0
            && serving.TrueForAll(one => one.Service == Service.Serving && batch.Contains(one));
    }

    private IEnumerable<RolloutStep> RunBatch(List<RpcMember> members)
    {
        Invariant.Holds(IsPlanned && !_options.IsDryRun);
        Invariant.Holds(members.Count > 0, "a batch without names would select all nodes");
        Invariant.Holds(!_rule.HasTooManyFailures, "no batch starts while too many nodes have failed");
        Invariant.Holds(
            members.Count(IsAlive) + _rule.Overdue.Count <= _rule.Size, "a live node keeps its place until its result");
        Invariant.Holds(
            _servers.All.TrueForAll(static one => !one.IsPending || BatchRule.IsFree(one)),
            "no batch starts while a node that has served awaits its verdict");
        List<ServerProgress> batch = members.ConvertAll(_servers.Of);
        SendStep send = new(members, TargetOf(members, BatchPlan.BitsOf(batch.ConvertAll(HasPremise))));
        batch.ForEach(static one => one.Stage = ServerStage.InBatch);
        _isSending = true;
        yield return send;
        _isSending = false;
        _lastSentAt = _now;

        // The rule may let the next batch start, or a rollback keep its version, before this batch has ended.
        bool isBrief = _rule.CanSpare && (Rest.Count > batch.Count || _options.IsRollback) && !MayLoseAgent
            && batch.Exists(static one => BatchRule.IsOutOfService(one.Service));
        RecordSent(batch, send.Id, isBrief);

        // An agent that is stopping may not know the batch's target, and then asks all members.
        HashSet<string> names = [.. NamesOf(batch)];
        bool TakeOfBatch(string node, EventReport report) => names.Contains(node) && Take(node, report);
        ReadStep follow =
            new(send.Id, ReadPurpose.Batch, waits: true, TakeOfBatch) { TimeLimit = isBrief ? _followTime : null };
        yield return follow;

        // The connection may end before the first report.
        if (follow.AgentError is not null && Entry is { Check: null, Stage: ServerStage.InBatch }
            && Entry.Report is not { IsFinal: true })
        {
            _ = Take(Entry.Name, new(RunState.Down, []));
        }

        if (batch.Exists(static one => one.Stage == ServerStage.InBatch))
        {
            _begunBatchCount++;
        }

        CloseBatch();
        yield return Do(AwaitVerdicts());
    }

    private void RecordSent(List<ServerProgress> batch, EventId id, bool isFollowedBriefly)
    {
        if (!_options.IsQuery)
        {
            _rivals.RecordSent(id);
            Batches.Add(id);
            batch.ForEach(one => one.Batch = new SentBatch(id, _now, one.Member, one.Service)
            {
                Behind = _service.RunningEventOf(one),
            });
        }

        foreach (ServerProgress server in batch)
        {
            // A member that was back for its batch may be taken down by it, like any other.
            server.WasDown &= !IsAlive(server.Member);
            server.IsRunning = isFollowedBriefly;
            Outcome.Remove(server.Name);
        }
    }

    /// <param name="premise">See <see cref="BatchPlan.Premise"/>.</param>
    private EventTarget TargetOf(List<RpcMember> batch, ByteString premise = default)
    {
        int count = _servers.All.Count(
            one => one.TakesPart && (_survey.Find(one.Name) is not { } member || _selection.MayHaveHandler(member)));
        BatchPlan plan =
            new(count, _options.Health) { PauseSeconds = (int)_options.Pause.TotalSeconds, Premise = premise };
        return _options.Target.ForBatch(batch.ConvertAll(static member => member.Name), Id, plan);
    }

    /// <returns>Whether the report is news.</returns>
    private bool Take(string node, EventReport report)
    {
        ServerProgress server = _servers.Of(node);
        bool isFollowed = server.Stage is ServerStage.InBatch or ServerStage.Blocked || server.IsRunning;
        if (report.Results is [{ Kind: FailureKind.RefusedForOlderRollout }] && isFollowed)
        {
            Outcome.Remove(node);
            server.Stage = ServerStage.Blocked;
            server.Batch = null;
            server.IsRunning = false;
            return false;
        }

        if (server.IsPutBack || (isFollowed && TryPutBack(server, report)))
        {
            return false;
        }

        SentBatch? sent = server.Batch;
        server.IsRunning = server.IsRunning && MayStillRun(server, report);
        _rivals.RecordRun(node, report, isRecorded: sent is not null);
        bool isHeld = sent is not null && !server.IsRunning
            && _held?.TryHold(node, sent.Id, report, IsAlive(sent.Member)) == true;
        if (!isHeld)
        {
            Outcome.Add(node, report);
        }

        return true;
    }

    private void CloseBatch()
    {
        foreach (ServerProgress server in _servers.At(ServerStage.InBatch))
        {
            server.Stage = ServerStage.Done;
            RecordBegun(server);
            if (server.Report is null)
            {
                Outcome.Add(server.Name, new(IsAlive(server.Member) ? RunState.Silent : RunState.Down, []));
            }
        }
    }
}
