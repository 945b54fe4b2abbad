using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.MemberSelection;
using static Serf.Deploys.Rollouts.ServerTable;

namespace Serf.Deploys.Rollouts;

// A rollout can take hours, during which members join, come back, change their tags or are removed.
internal sealed partial class RolloutPlanner
{
    /// <summary>The servers that were out of service before this version, and <see cref="FailedInService"/>.</summary>
    public List<string> FailedBefore =>
    [
        .. _servers.Where(static one => one.TakesPart && (one.Batch?.Before ?? one.Service) == Service.OutOfService)
            .ConvertAll(static one => one.Name).Union(FailedInService).Order(StringComparer.Ordinal),
    ];

    private const string JoinedText = "these members have joined or begun to match since the start, and are included";
    private const string GoneText = "these members are gone for good, and are not counted";

    /// <summary>Stops counting nodes that retired before their batch, or vanished before they began.</summary>
    private void DropGone()
    {
        List<ServerProgress> dropped = Rest.FindAll(IsGone);
        foreach (ServerProgress server in _servers.Where(one => one is { MayVanish: true, Report: not null }))
        {
            RunState state = server.Report!.State;
            bool isUnheard = state == RunState.Silent
                || (state == RunState.Down && Outcome.Of(server.Name) == NodeOutcome.Excused);
            if (IsGone(server) && isUnheard && !server.HasPlace)
            {
                dropped.Add(server);
            }
            else if (state == RunState.Down && !dropped.Contains(server))
            {
                // It is back, or this node is alone and may itself be cut off.
                Outcome.RecordAlive(server.Name);
            }
        }

        Drop(dropped);
    }

    // Autoscaling removes servers at any time. One that has crashed, or is meant to restart, may still come back.
    private void DropRemovedDuringCheck()
    {
        if (_options is { Keeps: true, Health.AwaitsReturn: false } && _survey.Error is null)
        {
            Drop(_servers.Where(one => one is { MayVanish: true, Check: { Earlier: null } }
                && IsGone(one) && _survey.Find(one.Name)?.Status is null or "left"));
        }
    }

    private void Drop(List<ServerProgress> gone)
    {
        foreach (ServerProgress server in gone)
        {
            server.Stage = server.HasPlace ? ServerStage.Outside : ServerStage.Gone;
            server.IsRunning = false;
            server.Check = null;
            Outcome.Remove(server.Name);
        }

        Warn(GoneText, NamesOf(gone));
    }

    private bool IsGone(ServerProgress server)
    {
        if (IsNamed(server.Member))
        {
            return false;
        }

        if (_survey.Find(server.Name) is { } member)
        {
            return _selection.IsGoneForGood(member);
        }

        // If a pruned server comes back after all, it takes a kept version from the record.
        bool isPruned = _options.Keeps && !_selection.Target.Names(server.Member.Name);
        return isPruned || _selection.MayVanish(server.Member);
    }

    private void AddJoined()
    {
        List<RpcMember> joined = _survey.Members.FindAll(HasJoined);
        if (joined.Count > 0)
        {
            Warn(JoinedText, joined.ConvertAll(NameOf));
            joined.ForEach(GivePlace);
            _ = Register(joined);
            Order();
        }
    }

    private bool HasJoined(RpcMember member)
    {
        if (!_selection.Matches(member) || _servers.Of(member).Stage != ServerStage.Outside)
        {
            return false;
        }

        // It runs the record when it is back, or has had the earlier names.
        if (_options.Keeps && (!IsAlive(member) || _turn.IsUnprepared(member)))
        {
            return false;
        }

        return _selection.IsRequired(member) && !member.HasUnknownTags;
    }

    // A member that has gone down keeps its old status and its place in a batch, unless it would never run that.
    private void UpdateRest()
    {
        List<ServerProgress> unmatched = Rest.FindAll(one => CurrentOf(one) is null);
        List<string> failed = NamesOf(unmatched.FindAll(one => CanRun(one.Member)));
        Warn("these members no longer match, are skipped, and count as failed", failed);
        failed.ForEach(node => Outcome.Add(node, new(RunState.NotRun, [])));
        unmatched.ForEach(one => one.Stage = CanRun(one.Member) ? ServerStage.Unmatched : ServerStage.Done);

        List<ServerProgress> down = _options.IsCommand || _options.Keeps ? Rest.FindAll(HasGoneDown) : [];
        if (down.Count > 0 && !TryLeaveToRecord(down))
        {
            FailDown(down);
        }

        Rest.FindAll(one => !HasGoneDown(one)).ForEach(one => one.Member = CurrentOf(one)!.Value);
        Order();
        if (_options.ReachesDown)
        {
            PostponeDown();
        }
    }

    // They count like servers that were down at the start. If they return in time, they are included again.
    private bool TryLeaveToRecord(List<ServerProgress> down)
    {
        // No record follows a command, or a rollout to named nodes.
        if (!_options.Keeps || _selection.Target.Nodes.Count > 0)
        {
            return false;
        }

        // The others are too few for -expect, so the rollout must not take them for nothing.
        int aliveCount =
            _servers.Where(one => one.TakesPart && one.Stage != ServerStage.Gone && !down.Contains(one)).Count;
        int spare = SpareOf(downCount: 0, aliveCount, _options.Expectation);
        if (spare < 0)
        {
            return false;
        }

        // With so many servers down, it would not have started.
        if (_options.KeptExpectation is { } guard && AreTooManyDown(MissingServers().Count, aliveCount, guard))
        {
            return false;
        }

        Warn("these members have gone down, and get the kept version when they return", NamesOf(down));
        down.ForEach(static one => one.Stage = ServerStage.Outside);
        _rule.SpareCount = Math.Min(_rule.SpareCount, spare);
        if (_options.FailureCountMax is null)
        {
            _rule.FailureCountMax = _rule.SpareCount;
        }

        return true;
    }

    private void FailDown(List<ServerProgress> down)
    {
        string what = _options.Keeps ? "batch" : "command";
        Warn($"these members have failed or left, get no {what}, and count as failed", NamesOf(down));
        foreach (ServerProgress server in down)
        {
            server.Stage = ServerStage.Done;
            Outcome.Add(server.Name, new(RunState.NotRun, []));
        }
    }

    // The deploy that is being undone may reach a server that the rollback has left unchanged.
    private void ReopenChanged()
    {
        foreach (ServerProgress server in _servers.At(ServerStage.Unchanged))
        {
            if (_survey.Records.ContainsKey(server.Name) && !_service.HasInstalled(server.Name))
            {
                server.Stage = ServerStage.Waiting;
                Outcome.Remove(server.Name);
            }
        }
    }

    // A rollback sends no batch that is of no use.
    private void SpareRest()
    {
        foreach (ServerProgress server in Rest.FindAll(one => _options.IsRollback && IsAlive(one.Member)))
        {
            if (server.Service == Service.HasVersion && _service.HasInstalled(server.Name)
                && _service.ShowsTag(server.Name))
            {
                LeaveUnchanged(server);
            }
        }

        Order();
    }

    // The report is what the node would have answered.
    private void LeaveUnchanged(ServerProgress server)
    {
        string command = _options.IsCommand ? ByteText.FromBytes(_options.Payload) : "";
        HandlerResult result = new(command, 1, "", default, 0, RunOutcome.Unchanged.Output!, IsOver: true);
        server.Stage = ServerStage.Unchanged;
        Outcome.Add(server.Name, new(RunState.Ended, [result]));
        _reporter.Unchanged(server.Name);
    }

    private void FailWithoutBatch(ServerProgress server, string failure)
    {
        server.Stage = ServerStage.Done;
        Outcome.Add(server.Name, EventReport.FailureOfCommand(failure));
        _reporter.Checked(server.Name, isCutOff: false);
    }

    /// <returns>The member as it is listed now; null if it is gone, or no longer matches.</returns>
    private RpcMember? CurrentOf(ServerProgress server) =>
        _survey.Find(server.Name) is { } current && _selection.Matches(current) ? current : null;

    private bool HasGoneDown(ServerProgress server) =>
        IsAlive(server.Member) && CurrentOf(server) is { } now && !IsAlive(now);

    // A member that is down when its turn has come fails, and gets the event only after all others.
    private void PostponeDown()
    {
        List<ServerProgress> rest = Rest;
        List<string> down = [];
        for (int index = 0; index < rest.Count && index - down.Count < _rule.Size; index++)
        {
            if (HasGoneDown(rest[index]))
            {
                rest[index].Member = CurrentOf(rest[index])!.Value;
                down.Add(rest[index].Name);
                Outcome.Add(down[^1], new(RunState.Down, []));
            }
        }

        Warn("these members have failed or left, count as failed, and go last", down);
        Order();
    }
}
