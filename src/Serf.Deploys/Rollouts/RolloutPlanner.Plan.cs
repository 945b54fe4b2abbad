using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Records;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.MemberSelection;
using static Serf.Deploys.Rollouts.ServerTable;

namespace Serf.Deploys.Rollouts;

// Which nodes take part at the start, and in which batches.
internal sealed partial class RolloutPlanner
{
    // Encoding overhead per name in a message, in bytes.
    private const int NameOverhead = 3;

    // A command also lists each member that is down in its options.
    private const int ExclusionSize = RemoteCommand.KeySize + 2;

    private List<RpcMember> RestMembers => MembersOf(Rest);

    /// <summary>The batches of the nodes that have not begun.</summary>
    public List<List<RpcMember>> Preview() => Divide(Rest, _rule.Size).ConvertAll(static batch => batch.Members);

    // Such a node may be out of service already, and the others may be all that still serve.
    private static bool GoesFirst(ServerProgress server) => server.Rank < ServerRank.OnTrial;

    private static int CountedOf(int downCount, int aliveCount, Expectation expectation) =>
        aliveCount + (expectation.IsOfLiving ? 0 : downCount);

    /// <returns>How many of the live nodes may fail.</returns>
    private static int SpareOf(int downCount, int aliveCount, Expectation expectation) =>
        aliveCount - expectation.NeededOf(CountedOf(downCount, aliveCount, expectation));

    private bool CanRun(RpcMember one) => IsAlive(one) && _selection.MayHaveHandler(one);

    // The client's own node goes alone. A run may restart its agent, and the client could not follow others meanwhile.
    private bool GoesAlone(RpcMember one)
    {
        if (_options.Health is not { } health || NameOf(one) != _options.EntryNode)
        {
            return false;
        }

        // A rollback of all servers at once must leave none on the bad version, which could fail the others' checks.
        bool takesAll = _options.IsRollback && _rule.Size >= _servers.All.Count(static server => server.TakesPart);
        return health.AwaitsReturn || !takesAll;
    }

    private bool IsNamed(RpcMember one) => _options.Also.Contains(NameOf(one));

    private bool MayVanish(RpcMember one) => _selection.MayVanish(one) && !IsNamed(one);

    private IEnumerable<RolloutStep> Plan()
    {
        yield return Do(_survey.ReadRecords());
        List<RpcMember> selected = _survey.Members.FindAll(_selection.Matches);
        Warn("these members are stopping, and count as down", selected.ConvertAll(NameOf).FindAll(_survey.IsStopping));
        List<RpcMember> members = _options.Keeps ? Prepared(selected.FindAll(IsAlive)) : selected;
        _rule.Size = Math.Max(_options.BatchSize.Of(members.Count(CanRun)), 1);
        CheckPlace(members);
        members = members.FindAll(member => !_selection.IsGoneForGood(member) || IsNamed(member));
        LeaveOut(members.FindAll(IsLeftOut).ConvertAll(NameOf));
        LeaveOut([.. _options.Skip]);
        yield return Do(CheckEarlierPart(members));
        members.FindAll(member => !_servers.Of(member).IsLeftOut).ForEach(GivePlace);
        if (!RestMembers.Exists(IsAlive))
        {
            _reporter.Missing(RestMembers.FindAll(_selection.IsRequired).ConvertAll(NameOf), hasRemedy: false);
            throw new RolloutRefusedException("no live member matches the filters");
        }

        CheckHandlers(members);
        if (_options is { IsQuery: false, Health.AwaitsReturn: true } and not { IsRollback: true, IsCommand: true })
        {
            CheckReturn(_options.Health.Return);
        }

        yield return Do(_service.Update(_servers));
        NoteClaims();
        Order();
        List<RpcMember> down = RestMembers.FindAll(static member => !IsAlive(member));
        Enroll(down);
        SpareRest();
        yield return Do(TakeLateResults());
        down.RemoveAll(member => Outcome.Reports.ContainsKey(NameOf(member)));
        Announce(down);
    }

    private void LeaveOut(List<string> nodes) => nodes.ForEach(node => _servers.Of(node).Stage = ServerStage.LeftOut);

    private void GivePlace(RpcMember member)
    {
        ServerProgress server = _servers.Of(member);
        server.Member = member;
        server.Stage = ServerStage.Waiting;
        server.IsAlive = IsAlive(member);
    }

    private List<RpcMember> Prepared(List<RpcMember> alive)
    {
        // Only a rollout that never waits gets here with no other.
        if (alive.TrueForAll(_turn.IsUnprepared))
        {
            return alive;
        }

        Warn(
            $"these members still install earlier deploys, and take {_options.Label} after those",
            alive.FindAll(_turn.IsUnprepared).ConvertAll(NameOf));
        return alive.FindAll(member => !_turn.IsUnprepared(member));
    }

    private void Enroll(List<RpcMember> down)
    {
        List<RpcMember> left = Register(RestMembers);
        int aliveCount = RestMembers.Count(CanRun);
        List<string> missing = down.FindAll(one => !left.Contains(one)).ConvertAll(NameOf);
        int spare = CheckDown(missing, aliveCount, _options.Expectation);
        _rule.SpareCount = Math.Max(spare, 0);
        _rule.FailureCountMax = _options.FailureCountMax?.Of(aliveCount) ?? _rule.SpareCount;

        if (_options.KeptExpectation is { } expectation)
        {
            _ = CheckDown(MissingServers(), aliveCount, expectation);
        }

        if (_options is { Keeps: true, Expectation.IsShare: false } && spare < 0)
        {
            _reporter.Progress(
                $"Warning: -expect={_options.Expectation.Number} is more than the live servers ({aliveCount}), so this "
                + "will fail unless others join. To count only those that are up, use -expect=alive");
        }

        if (_options.ReachesDown)
        {
            Warn(
                "these members are down. If the others succeed, they may run the event on their return, all at once",
                down.ConvertAll(NameOf));
            return;
        }

        left.ForEach(member => _servers.Of(member).Stage = ServerStage.Outside);
    }

    private void Announce(List<RpcMember> down)
    {
        if (!_options.ReachesDown)
        {
            string what = _options.IsQuery ? "receive the query" : "run the command";
            Warn($"unless they are back for their batch, these members will not {what}", down.ConvertAll(NameOf));
        }

        if (Rest.FindAll(static one => GoesFirst(one) && one.Rank != ServerRank.Installing) is { } first
            && first.Count < Rest.Count)
        {
            Warn("these members go first, because their last run has not succeeded", NamesOf(first));
        }

        if (Divide(Rest, _rule.Size).Exists(static batch => batch.IsCut))
        {
            _reporter.Hint($"some batches have fewer than {_rule.Size} nodes: their names must fit into one message");
        }

        if (_options is { Target.IsDeploy: true, IsRollback: false, Pause.Ticks: > 0 } && Preview().Count == 1)
        {
            _reporter.Hint("-pause has no effect: this deploy has only one batch, and no pause follows the last");
        }
    }

    private void CheckHandlers(List<RpcMember> members)
    {
        // Each batch of a mistyped name would be kept for a later handler. A query may be answered by a client.
        bool outlivesClient = _options.ReachesDown || _options.Keeps;
        bool needsRun = _options.Resume is null && _options.Expectation.NeededOf(1) > 0;
        if (outlivesClient && needsRun && !members.Exists(CanRun))
        {
            throw new RolloutRefusedException(
                $"no live node has a handler for '{_options.Name}'; see 'serf handlers'. Nothing was sent");
        }

        List<string> unable = RestMembers
            .FindAll(one => IsAlive(one) && !CanRun(one) && _selection.Target.Names(one.Name)).ConvertAll(NameOf);
        if (outlivesClient && unable.Count > 0 && _options.Expectation is { IsShare: true, Number: 100 })
        {
            throw new RolloutRefusedException(
                $"no handler for '{_options.Name}' on {NameList.Of(unable)}, which -node names. Nothing was sent");
        }

        // Otherwise nodes without the handler would fill the batches.
        if (_options.Keeps && RestMembers.Exists(CanRun))
        {
            LeaveOut(RestMembers.FindAll(member => !CanRun(member)).ConvertAll(NameOf));
        }
    }

    private void CheckReturn(NodeReturn awaited)
    {
        string flag = awaited == NodeReturn.Reboot ? "-reboot" : "-restart";

        List<string> Where(Predicate<RecordAnswer> isMeant) => RestMembers.FindAll(CanRun).ConvertAll(NameOf)
            .FindAll(node => _survey.Records.TryGetValue(node, out RecordAnswer? record) && isMeant(record));

        if (awaited == NodeReturn.Reboot && _options.ClientBoot.Length > 0)
        {
            Refuse(
                Where(record => record.Boot == _options.ClientBoot),
                "-reboot would end this client, which runs on the same machine as",
                "Run it elsewhere with -rpc-addr=ssh://HOST, or select other nodes");
        }

        // A node without a store refuses a command by itself.
        if (!_options.IsCommand)
        {
            Refuse(
                Where(static record => !record.IsDurable),
                $"{flag} needs an event store on",
                "Without one, a node forgets its run when it starts anew");
        }

        static void Refuse(List<string> nodes, string reason, string remedy)
        {
            if (nodes.Count > 0)
            {
                nodes.Sort(StringComparer.Ordinal);
                throw new RolloutRefusedException($"{reason} {NameList.Of(nodes)}. {remedy}");
            }
        }
    }

    /// <summary>Decides how these members count.</summary>
    /// <returns>Those that have left, and need not come back.</returns>
    private List<RpcMember> Register(List<RpcMember> members)
    {
        List<RpcMember> down = members.FindAll(static member => !IsAlive(member));
        List<RpcMember> left = down.FindAll(member => !_selection.IsRequired(member) && !IsNamed(member));
        left.ForEach(member => Outcome.MakeOptional(NameOf(member)));
        foreach (RpcMember member in members.FindAll(IsAlive))
        {
            if (MayVanish(member))
            {
                _servers.Of(member).MayVanish = true;
                Outcome.MarkEphemeral(NameOf(member));
            }
            else
            {
                Outcome.RecordAlive(NameOf(member));
            }
        }

        down.ForEach(member => _servers.Of(member).WasDown = true);
        return left;
    }

    // Those that are down, and speak against a kept rollout.
    private List<string> MissingServers()
    {
        List<string> missing = _survey.Members
            .FindAll(one => _selection.Matches(one) && !IsAlive(one) && _selection.IsRequired(one)).ConvertAll(NameOf);

        // A server that is down for another reason must not keep the others on a bad version.
        return _options.IsRollback ? missing.FindAll(NamesOf(_rule.TakenAndAbsent).Contains) : missing;
    }

    // Nodes that are cut off together would all run the event together when they are back.
    private bool AreTooManyDown(int downCount, int aliveCount, Expectation expectation) =>
        downCount > _rule.Size && SpareOf(downCount, aliveCount, expectation) < 0;

    /// <inheritdoc cref="SpareOf"/>
    private int CheckDown(List<string> down, int aliveCount, Expectation expectation)
    {
        if (AreTooManyDown(down.Count, aliveCount, expectation))
        {
            int counted = CountedOf(down.Count, aliveCount, expectation);
            down.Sort(StringComparer.Ordinal);

            // To go on without servers that the version has taken down would take the next ones.
            _reporter.Missing(down, hasRemedy: _rule.TakenAndAbsent.Count == 0);
            throw new RolloutRefusedException(
                $"{down.Count} of {counted} nodes are down, more than one batch: {NameList.Of(down)}. "
                + "Nothing was sent");
        }

        return SpareOf(down.Count, aliveCount, expectation);
    }

    private ServerRank RankOf(ServerProgress server)
    {
        if (_options.ReachesDown && !IsAlive(server.Member))
        {
            return ServerRank.Down;
        }

        if (server.IsPostponed)
        {
            return ServerRank.Postponed;
        }

        // It has a place in the batch anyway. A rollback would have to wait for its command.
        if (server.InstallsOther && !_options.IsRollback)
        {
            return ServerRank.Installing;
        }

        // It may serve all the same, as after a failed check that has left its tag. A batch elsewhere may cost nothing.
        if (server.IsUnhealthy && _options.Keeps && BatchRule.CostsServer(server.Service))
        {
            return GoesAlone(server.Member) ? ServerRank.FailedInServiceEntry : ServerRank.FailedInService;
        }

        if (server.IsUnhealthy)
        {
            return GoesAlone(server.Member) ? ServerRank.UnhealthyEntry : ServerRank.Unhealthy;
        }

        if (IsOnTrial(server.Name))
        {
            return ServerRank.OnTrial;
        }

        // What has failed another name there, such as a locked package database, may fail this one too, and stop it.
        if (_options.IsRollback && _service.FailsOtherName(server.Member))
        {
            return ServerRank.FailsOtherName;
        }

        return GoesAlone(server.Member) ? ServerRank.HealthyEntry : ServerRank.Healthy;
    }

    private void Order()
    {
        foreach (ServerProgress server in Rest)
        {
            if (CanRun(server.Member) && _survey.Records.ContainsKey(server.Name))
            {
                server.IsUnhealthy = _survey.LastOf(server.Name) is { State: not RecordState.Ok };
            }

            server.Rank = RankOf(server);
        }
    }

    private List<PlannedBatch> Divide(List<ServerProgress> servers, int size)
    {
        List<PlannedBatch> batches = servers.Count == 0 ? [] : [new()];
        foreach (RpcMember member in MembersOf(servers))
        {
            PlannedBatch last = batches[^1];
            int nameSize =
                member.Name.Length + NameOverhead + (_options.IsCommand && !IsAlive(member) ? ExclusionSize : 0);
            if (!MayJoin(last, member, size))
            {
                batches.Add(new());
            }
            else if (last.Members.Count > 0 && last.Size + nameSize > _options.NameRoom)
            {
                last.IsCut = last.AliveCount > 0 && last.AliveCount < size;
                batches.Add(new());
            }

            batches[^1].Members.Add(member);
            batches[^1].AliveCount += IsAlive(member) ? 1 : 0;
            batches[^1].Size += nameSize;
        }

        return batches;
    }

    private bool MayJoin(PlannedBatch batch, RpcMember member, int size)
    {
        if (batch.AliveCount == 0)
        {
            return true;
        }

        // An event has a batch of its own for the members that are down.
        if (!IsAlive(member))
        {
            return !_options.ReachesDown;
        }

        if (GoesAlone(member) || batch.Members.Exists(GoesAlone))
        {
            return false;
        }

        return batch.AliveCount < size;
    }
}
