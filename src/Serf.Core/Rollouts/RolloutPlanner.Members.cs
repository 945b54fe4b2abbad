using System.Collections.Generic;
using Serf.Cluster.Results;
using Serf.Rpc.Protocol;
using static Serf.Rollouts.MemberSelection;

namespace Serf.Rollouts;

// A rollout can take hours, during which members join, come back, change their tags or are removed.
internal sealed partial class RolloutPlanner
{
    private const string JoinedText = "these members have joined or begun to match since the start, and are included";

    /// <summary>Stops counting nodes that retired before their batch, or vanished before they began.</summary>
    private void DropGoneAndAddJoined()
    {
        HashSet<string> gone = [.. _selection.GoneSince([.. _rest, .. _ephemeral], _survey.Members).ConvertAll(NameOf)];
        gone.ExceptWith(_options.Also);
        List<string> dropped = _rest.ConvertAll(NameOf).FindAll(gone.Contains);
        _rest.RemoveAll(member => gone.Contains(NameOf(member)));
        _nodes.ExceptWith(dropped);
        foreach (string node in _ephemeral.ConvertAll(NameOf).FindAll(Outcome.Reports.ContainsKey))
        {
            RunState state = Outcome.Reports[node].State;
            bool isUnheard = state == RunState.Silent
                || (state == RunState.Down && Outcome.Of(node) == NodeOutcome.Excused);
            if (gone.Contains(node) && isUnheard)
            {
                dropped.Add(node);
            }
            else if (state == RunState.Down)
            {
                // It is back, or this node is alone and may itself be cut off.
                Outcome.RecordAlive(node);
            }
        }

        dropped.ForEach(Outcome.Remove);
        Warn("these members are gone for good, and are not counted", dropped);

        List<RpcMember> joined = _survey.Members.FindAll(HasJoined);
        if (joined.Count > 0)
        {
            Warn(JoinedText, joined.ConvertAll(NameOf));
            _ = Register(joined);
            _rest.AddRange(joined);
            Order();
        }
    }

    private bool HasJoined(RpcMember member)
    {
        if (_nodes.Contains(NameOf(member)) || _done.Contains(NameOf(member)))
        {
            return false;
        }

        // It runs the record when it is back, or has had the earlier names.
        if (_options.Keeps && (!IsAlive(member) || _turn.IsUnprepared(member)))
        {
            return false;
        }

        return _selection.Matches(member) && _selection.IsRequired(member) && !member.HasUnknownTags;
    }

    // A member that has gone down keeps its old status and its place in a batch, unless it would never run that.
    private void UpdateRest()
    {
        List<string> gone = _rest.FindAll(one => CanRun(one) && CurrentOf(one) is null).ConvertAll(NameOf);
        Warn("these members no longer match, are skipped, and count as failed", gone);
        gone.ForEach(node => Outcome.Add(node, new(RunState.NotRun, [])));
        _skipped.UnionWith(gone);

        List<string> down = _options.IsCommand || _options.Keeps ? _rest.FindAll(HasGoneDown).ConvertAll(NameOf) : [];
        string what = _options.Keeps ? "batch" : "command";
        Warn($"these members have failed or left, get no {what}, and count as failed", down);
        down.ForEach(node => Outcome.Add(node, new(RunState.NotRun, [])));

        _rest = _rest.FindAll(member => CurrentOf(member) is not null && !down.Contains(NameOf(member)))
            .ConvertAll(member => HasGoneDown(member) ? member : CurrentOf(member)!.Value);
        Order();
        if (_options.ReachesDown)
        {
            PostponeDown();
        }
    }

    // A rollback sends no batch that is of no use.
    private void SpareRest()
    {
        foreach (RpcMember member in _rollback.Unchanged.FindAll(_rollback.HasLostVersion))
        {
            _rollback.Unchanged.Remove(member);
            Outcome.Remove(NameOf(member));
            _rest.Add(member);
        }

        foreach (RpcMember member in _rest.FindAll(_rollback.HasVersion))
        {
            _rest.Remove(member);
            _rollback.Unchanged.Add(member);
            Outcome.Add(NameOf(member), _rollback.UnchangedReport);
            _reporter.Unchanged(NameOf(member));
        }

        foreach (RpcMember member in _rest.FindAll(one => _options.IsRollback && IsTooOld(one)))
        {
            LeaveOutSick(NameOf(member), $"it runs Serf.Native {member.Release}, and this needs 1.20 or later");
        }

        Order();

        bool IsTooOld(RpcMember member) => _options.IsCommand && IsAlive(member) && !FleetSurvey.KeepsRecords(member);
    }

    private void LeaveOutSick(string node, string failure)
    {
        _rest.RemoveAll(member => NameOf(member) == node);
        _rollback.MarkSick(node);
        Outcome.Add(node, EventReport.FailureOfCommand(failure));
        _reporter.Checked(node, isCutOff: false);
    }

    /// <returns>The member as it is listed now; null if it is gone, or no longer matches.</returns>
    private RpcMember? CurrentOf(RpcMember member) =>
        _survey.Find(NameOf(member)) is { } current && _selection.Matches(current) ? current : null;

    private bool HasGoneDown(RpcMember member) => IsAlive(member) && CurrentOf(member) is { } now && !IsAlive(now);

    // A member that is down when its turn has come fails, and gets the event only after all others.
    private void PostponeDown()
    {
        List<string> down = [];
        for (int index = 0; index < _rest.Count && index - down.Count < _size; index++)
        {
            if (HasGoneDown(_rest[index]))
            {
                _rest[index] = CurrentOf(_rest[index])!.Value;
                down.Add(NameOf(_rest[index]));
                Outcome.Add(down[^1], new(RunState.Down, []));
            }
        }

        Warn("these members have failed or left, count as failed, and go last", down);
        Order();
    }
}
