using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.ServerTable;

namespace Serf.Deploys.Rollouts;

// The waits that the rule asks for.
internal sealed partial class RolloutPlanner
{
    // For so long at a time, the client follows a batch whose end the other servers may not have to await.
    private static readonly TimeSpan _followTime = TimeSpan.FromSeconds(2);

    // By then, a batch that has not arrived has expired.
    private static readonly TimeSpan _arrivalTimeMax = TimeSpan.FromMinutes(1);

    private bool _hasKeptEarly;

    private IEnumerable<RolloutStep> Pause()
    {
        // The pause is for the servers that have changed.
        bool hasChanged = !_options.Keeps
            || _servers.All.Exists(static one => one.Batch is not null && (one.HasSucceeded || !BatchRule.IsFree(one)));
        if (_begunBatchCount > 0 && _options.Pause > TimeSpan.Zero && hasChanged)
        {
            _reporter.Waiting($"Pausing for {GoDuration.ToText(_options.Pause)} before the next batch");
            yield return new SleepStep(_options.Pause);
            yield return Do(Review(updates: true));
            yield return Do(CheckAgain());
        }
    }

    private IEnumerable<RolloutStep> AwaitVerdicts()
    {
        _awaitsVerdicts = true;
        bool hasExplained = false;
        for (int round = 0; MustAwaitVerdicts(); round++)
        {
            if (!hasExplained && _rule.Decide(_now) is { SparesLastServer: true } decision)
            {
                hasExplained = true;
                _reporter.Hint(
                    $"the last server in service waits for the result of {NameList.Of(NamesOf(decision.Servers))}. "
                    + "To take it now, interrupt this command, and repeat it with -batch=100%");
            }

            if (!_hasKeptEarly && MayKeepEarly())
            {
                _hasKeptEarly = true;
                string sick = NameList.Of(NamesOf(_rule.Decide(_now).Servers));
                _reporter.Progress($"Keeping {_options.Label} now. Only the exit code waits for {sick}");
                yield return new KeepEarlyStep();
            }

            if (round > 0)
            {
                yield return new SleepStep(PollDelay(round - 1));
                yield return Do(FollowRunning());
            }

            _held?.BeginWait(_now);
            yield return Do(Survey());
            DropRemovedDuringCheck();
            if (_held is not null)
            {
                yield return Do(_held.Review(() => _now));
            }
        }

        _awaitsVerdicts = false;

        // Without its agent, the rollout cannot go on.
        if (_survey.Error is not null)
        {
            StopFor(StopReason.AgentLost);
        }
    }

    // Until the record is sent, new and returning servers install the version that the rollback removes.
    private bool MayKeepEarly() => _options is { IsRollback: true, Target.Nodes.Count: 0 } && _survey.Error is null
        && _rule.AwaitsOnlySick(_now) && Outcome.SucceededCount > 0 && MayKeep;

    private bool MustAwaitVerdicts() => _survey.Error is null
        ? _rule.Decide(_now).Action == NextAction.AwaitVerdicts
        : _servers.All.Exists(static one => one.Check is not null);

    private IEnumerable<RolloutStep> FollowRunning()
    {
        // Each look takes time, so a server that the rollout has passed would delay every later batch.
        List<ServerProgress> all = _rule.Decide(_now).Servers.FindAll(static one => one.IsRunning);
        foreach (EventId id in all.ConvertAll(static one => one.Batch!.Id).Distinct())
        {
            // An agent that has restarted may have nothing to report.
            List<ServerProgress> running = _servers.Where(one => one.IsRunning && one.Batch!.Id == id);
            running.ForEach(one => one.IsRunning = MayStillRun(one, one.Report!));
            yield return new ReadStep(id, ReadPurpose.Batch, waits: true, TakeIfOpen) { TimeLimit = _followTime };

            bool TakeIfOpen(string node, EventReport report) =>
                running.Contains(_servers.Of(node)) && Take(node, report);
        }
    }

    private bool MayStillRun(ServerProgress server, EventReport report)
    {
        TimeSpan time = _now - server.Batch!.At;
        if (report.IsFinal || report.HasDiskError || report.State == RunState.Down || time >= _options.BatchTimeout)
        {
            return false;
        }

        return report.State != RunState.Unknown || time < _arrivalTimeMax;
    }

    /// <summary>Asks nodes of earlier batches again. A query is not stored, so it cannot be asked for.</summary>
    /// <param name="waits">Gives their handlers the time of another batch.</param>
    private IEnumerable<RolloutStep> ReadLateResults(List<ServerProgress> servers, bool waits)
    {
        List<ServerProgress> open = servers.FindAll(static one => one.Batch is not null);
        if (waits && open.Count > 0)
        {
            _reporter.Waiting("Waiting for nodes of earlier batches to finish: " + NameList.Of(NamesOf(open)));
        }

        foreach (EventId id in open.Select(static one => one.Batch!.Id).Distinct().ToList())
        {
            yield return new ReadStep(id, ReadPurpose.LateResults, waits, (node, report) =>
            {
                ServerProgress server = _servers.Of(node);
                if (!open.Contains(server) || server.Batch!.Id != id || !report.IsFinal)
                {
                    return false;
                }

                open.Remove(server);
                return Take(node, report);
            });
        }

        yield return Do(AwaitVerdicts());
    }

    // Other rollouts end with their clients, and installations with their timeouts.
    private IEnumerable<RolloutStep> AwaitOthers()
    {
        while (OtherAhead() is { } other)
        {
            yield return _turn.WaitFor(other.Title);
            yield return Do(Review(updates: true));
        }

        yield return Do(_turn.EndWait());
    }

    private TurnClaim? OtherAhead() => _rule.Decide(_now) switch
    {
        { Action: NextAction.Send } => _turn.AheadOfBatch,
        { Action: NextAction.AwaitOthers, Servers: [{ } busy, ..] } =>
            _turn.AheadOfBatch ?? _turn.Busy.First(claim => claim.Node == busy.Name),
        _ => null,
    };

    // The refused batch has told an older rollout of this name about this one, so that one starts no further command.
    private IEnumerable<RolloutStep> AwaitOlderCommand(bool isBrief)
    {
        // The rest of their batch may have taken that long already.
        Instant end = isBrief ? _lastSentAt + BatchRule.Patience : _now + _options.BatchTimeout;
        EventId? awaited = null;
        for (int round = 0; round == 0 || StillBlocked().Count > 0; round++)
        {
            if (StillBlocked() is [{ } first, ..] servers)
            {
                EventId? older = CommandOn(first.Name);
                string what =
                    $"an older rollout's command on {NameList.Of(NamesOf(servers))}; to end it: serf run -stop={older}";
                if (_now > end)
                {
                    GiveUpOn(servers, "timed out waiting for " + what);
                    break;
                }

                if (older != awaited)
                {
                    awaited = older;
                    _reporter.Progress("Waiting for " + what);
                }
            }

            yield return new SleepStep(PollDelay(round));
            yield return Do(Review(updates: true));
        }

        _servers.At(ServerStage.Blocked).ForEach(static one => one.Stage = ServerStage.Waiting);

        List<ServerProgress> StillBlocked() =>
            _servers.At(ServerStage.Blocked).FindAll(one => CommandOn(one.Name) is not null);
    }

    /// <returns>The command that keeps the node from a batch; null for none.</returns>
    private EventId? CommandOn(string node) =>
        _survey.LastOf(node) is { State: RecordState.Running } run ? run.Mark.Event : _turn.DeployOn(node);

    private void GiveUpOn(List<ServerProgress> blocked, string reason)
    {
        if (!_rule.CanSpare)
        {
            StopFor(StopReason.OlderCommandRuns, reason);
            return;
        }

        blocked.FindAll(static one => one.IsPostponed).ForEach(one => FailWithoutBatch(one, reason));
        List<ServerProgress> postponed = blocked.FindAll(static one => !one.IsPostponed);
        postponed.ForEach(static one => one.IsPostponed = true);
        Warn("these members go last, because an older command still runs there", NamesOf(postponed));
        Order();
    }

    // Each survey asks all members.
    private TimeSpan PollDelay(int round) =>
        _pollBackoff.DelayAfter(round) + TimeSpan.FromMilliseconds(_survey.Members.Count);
}
