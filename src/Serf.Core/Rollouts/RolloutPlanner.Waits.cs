using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.Turns;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Rollouts;

// What a rollout waits for before a batch.
internal sealed partial class RolloutPlanner
{
    // After this time, a rollback goes on with the other nodes first. The command may hang.
    private static readonly TimeSpan _rollbackPatience = TimeSpan.FromSeconds(15);

    private IEnumerable<RolloutStep> AwaitTurn(int number)
    {
        List<string> busy = Busy();
        if (busy.Count >= _size)
        {
            StopFor(
                StopReason.BatchFull,
                $"the batch size allows no more nodes while these may still run: {NameList.Of(busy)}");
        }
        else if (_blocked.Count > 0)
        {
            yield return Do(AwaitOlderCommand());
        }
        else if (number > 1 && _options.Pause > TimeSpan.Zero)
        {
            _reporter.Progress($"Pausing for {GoDuration.ToText(_options.Pause)} before the next batch");
            yield return new SleepStep(_options.Pause);
            yield return Do(Review(updates: true));
            yield return Do(CheckAgain());
        }
    }

    /// <returns>How many nodes the next batch may have.</returns>
    private int Room()
    {
        List<string> own = Busy();

        // Those that are out of service already go first, and need no second place.
        List<string> first = _rest.ConvertAll(MemberSelection.NameOf).FindAll(IsInstalling);
        int otherCount = _turn.Busy.Select(static claim => claim.Node).Except(own).Except(first).Count();
        return Math.Min(_size - own.Count, Math.Max(_size - own.Count - otherCount, first.Count));
    }

    private bool IsInstalling(string node) =>
        _turn.Busy.Exists(claim => claim.Node == node && claim.Stage == TurnStage.Installing);

    // Other rollouts end with their clients, and installations with their timeouts.
    private IEnumerable<RolloutStep> AwaitOthers()
    {
        while (_rest.Count > 0 && !HasTooManyFailures && OtherAhead() is { } other)
        {
            yield return _turn.WaitFor(other.Title);
            yield return Do(Review(updates: true));
        }

        yield return Do(_turn.EndWait());
    }

    private TurnClaim? OtherAhead() => _turn.AheadOfBatch ?? (Room() > 0 ? null : _turn.Busy.FirstOrDefault());

    // The refused batch has told an older rollout of this name about this one, so that one starts no further command.
    private IEnumerable<RolloutStep> AwaitOlderCommand()
    {
        Instant end = _now + (MayPassBlocked() ? _rollbackPatience : _options.BatchTimeout);
        EventId? awaited = null;
        for (int round = 0; round == 0 || _blocked.Any(IsRunning); round++)
        {
            if (_blocked.Where(IsRunning).Order(StringComparer.Ordinal).ToList() is [{ } first, ..] nodes)
            {
                EventId? older = CommandOn(first);
                string what = $"an older rollout's command on {NameList.Of(nodes)}; to end it: serf run -stop={older}";
                if (_now > end)
                {
                    GiveUpOn(nodes, "timed out waiting for " + what);
                    yield break;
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

        _blocked.Clear();

        bool IsRunning(string node) => CommandOn(node) is not null;
    }

    private bool MayPassBlocked()
    {
        if (!_options.IsRollback)
        {
            return false;
        }

        // All others are done. The record must not wait for another name, and brings the version when that has ended.
        if (_blocked.IsSubsetOf(_postponed) || _rest.Count == _blocked.Count)
        {
            return !_blocked.Any(node => _survey.LastOf(node) is { State: RecordState.Running });
        }

        // The command may only be slow, and the next batch must not take the last nodes out of service.
        return _nodes.Except(_blocked).Except(Sick).Count(_survey.IsAlive) > _size;
    }

    /// <returns>The command that keeps the node from a batch; null for none.</returns>
    private EventId? CommandOn(string node) =>
        _survey.LastOf(node) is { State: RecordState.Running } run ? run.Mark.Event : _turn.DeployOn(node);

    private void GiveUpOn(List<string> blocked, string reason)
    {
        if (!_options.IsRollback)
        {
            StopFor(StopReason.OlderCommandRuns, reason);
            return;
        }

        blocked.FindAll(_postponed.Contains).ForEach(node => LeaveOutSick(node, reason));
        Warn("these members go last, because an older command still runs there", blocked.FindAll(_postponed.Add));
        _blocked.Clear();
        Order();
    }
}
