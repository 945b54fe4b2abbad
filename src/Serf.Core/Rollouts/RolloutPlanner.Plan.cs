using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.Results;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using static Serf.Rollouts.MemberSelection;

namespace Serf.Rollouts;

// Which nodes take part at the start, and in which batches.
internal sealed partial class RolloutPlanner
{
    // Encoding overhead per name in a message, in bytes.
    private const int NameOverhead = 3;

    // A command also lists each member that is down in its options.
    private const int ExclusionSize = RemoteCommand.KeySize + 2;

    // All nodes of the rollout, and those that were down at its start.
    private readonly HashSet<string> _nodes = [];
    private readonly HashSet<string> _downAtStart = [];

    // The nodes that may vanish, as they were listed at the start.
    private readonly List<RpcMember> _ephemeral = [];

    // The nodes whose last run had not succeeded when they last told.
    private readonly HashSet<string> _unhealthy = [];

    // The members that have not begun, in their order.
    private List<RpcMember> _rest = [];
    private int _size;
    private int _failureCountMax;

    /// <summary>The batches of the nodes that have not begun.</summary>
    public List<List<RpcMember>> Preview() =>
        _rest.Count == 0 ? [] : Divide(_size).ConvertAll(static batch => batch.Members);

    private bool CanRun(RpcMember one) => IsAlive(one) && _selection.MayHaveHandler(one);

    // The client loses its connection there, and cannot go on meanwhile.
    private bool IsEntry(RpcMember one) => _options.Health is not null && NameOf(one) == _options.EntryNode;

    private bool IsNamed(RpcMember one) => _options.Also.Contains(NameOf(one));

    private bool MayVanish(RpcMember one) => _selection.MayVanish(one) && !IsNamed(one);

    private IEnumerable<RolloutStep> Plan()
    {
        List<RpcMember> selected = _survey.Members.FindAll(_selection.Matches);
        List<RpcMember> members = _options.Keeps ? Prepared(selected.FindAll(IsAlive)) : selected;
        _size = Math.Max(_options.BatchSize.Of(members.Count(CanRun)), 1);
        CheckPlace(members);
        members = members.FindAll(member => !_selection.IsGoneForGood(member) || IsNamed(member));
        _done.UnionWith(members.FindAll(IsLeftOut).ConvertAll(NameOf));
        _done.UnionWith(_options.Skip);
        _unhealthy.UnionWith(members.FindAll(CanRun).ConvertAll(NameOf).FindAll(_selection.FailedLast.Contains));
        yield return Do(_survey.ReadRecords());
        yield return Do(CheckEarlierPart(members));
        _rest = members.FindAll(member => !_done.Contains(NameOf(member)));
        if (!_rest.Exists(IsAlive))
        {
            _reporter.Missing(_rest.FindAll(_selection.IsRequired).ConvertAll(NameOf), hasRemedy: false);
            throw new RolloutRefusedException("no live member matches the filters");
        }

        CheckHandlers(members);
        CheckReleases();
        Order();
        List<RpcMember> down = _rest.FindAll(static member => !IsAlive(member));
        Enroll(down, selected);
        SpareRest();
        yield return Do(TakeLateResults());
        down.RemoveAll(member => Outcome.Reports.ContainsKey(NameOf(member)));
        Announce(down);
    }

    private List<RpcMember> Prepared(List<RpcMember> alive)
    {
        // Only a rollout that never waits gets here with no other.
        if (alive.TrueForAll(_turn.IsUnprepared))
        {
            return alive;
        }

        Warn(
            "these members still install earlier deploys, and take this version after those",
            alive.FindAll(_turn.IsUnprepared).ConvertAll(NameOf));
        return alive.FindAll(member => !_turn.IsUnprepared(member));
    }

    private void Enroll(List<RpcMember> down, List<RpcMember> selected)
    {
        List<RpcMember> left = Register(_rest);
        int aliveCount = _rest.Count(CanRun);
        List<string> missing = down.FindAll(one => !left.Contains(one)).ConvertAll(NameOf);
        int spare = CheckDown(missing, aliveCount, _options.Expectation);
        _failureCountMax = _options.FailureCountMax?.Of(aliveCount) ?? Math.Max(spare, 0);
        if (_options.KeptExpectation is { } expectation)
        {
            missing = selected.FindAll(one => !IsAlive(one) && _selection.IsRequired(one)).ConvertAll(NameOf);
            _ = CheckDown(missing, aliveCount, expectation);
        }

        if (_options.ReachesDown)
        {
            Warn(
                "these members are down. If the others succeed, they may run the event on their return, all at once",
                down.ConvertAll(NameOf));
            return;
        }

        _rest.RemoveAll(left.Contains);
        _nodes.ExceptWith(left.ConvertAll(NameOf));
    }

    private void Announce(List<RpcMember> down)
    {
        if (!_options.ReachesDown)
        {
            string what = _options.IsQuery ? "receive the query" : "run the command";
            Warn($"unless they are back for their batch, these members will not {what}", down.ConvertAll(NameOf));
        }

        if (_rest.FindAll(one => GoesFirst(one) && !IsInstalling(NameOf(one))) is { } first
            && first.Count < _rest.Count)
        {
            Warn("these members go first, because their last run has not succeeded", first.ConvertAll(NameOf));
        }

        if (Divide(_size).Exists(static batch => batch.IsCut))
        {
            _reporter.Hint($"some batches have fewer than {_size} nodes: their names must fit into one message");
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

        // Otherwise nodes without the handler would fill the batches.
        if (_options.Keeps && _rest.Exists(CanRun))
        {
            _done.UnionWith(_rest.FindAll(member => !CanRun(member)).ConvertAll(NameOf));
            _rest = _rest.FindAll(CanRun);
        }
    }

    private void CheckReleases()
    {
        // The rollback of a deploy leaves earlier releases out.
        if (_options.IsQuery || _options is { IsRollback: true, IsCommand: true })
        {
            return;
        }

        List<string> earlier = _rest.FindAll(one => CanRun(one) && !FleetSurvey.KeepsRecords(one)).ConvertAll(NameOf);
        if (_options.Health is { AwaitsReturn: true } health)
        {
            CheckReturn(health.Return, earlier);
        }

        Warn("a conflict with another rollout may be missed, because these members keep no record of it", earlier);
        if (_options.Target.IsDeploy)
        {
            Warn(
                "these members of 1.20 set no SERF_DEPLOY_NAME or SERF_DEPLOY_VERSION, and give a check no files",
                _rest.FindAll(static one => !FleetSurvey.TakesTurns(one)).ConvertAll(NameOf));
        }
    }

    /// <param name="earlier">The nodes whose release keeps no records.</param>
    private void CheckReturn(NodeReturn awaited, List<string> earlier)
    {
        string flag = awaited == NodeReturn.Reboot ? "-reboot" : "-restart";

        // The upgrade itself is a command with -restart, which the client can follow.
        if (awaited == NodeReturn.Reboot || !_options.IsCommand)
        {
            Refuse(earlier, $"{flag} needs release 1.20 on", "Upgrade them first, or leave them out with -skip");
        }

        if (_options.Keeps && _survey.Find(_options.EntryNode) is { } entry && !FleetSurvey.KeepsRecords(entry))
        {
            Refuse([_options.EntryNode], $"{flag} needs release 1.20 on", "Upgrade it first, or use another agent");
        }

        List<string> Where(Predicate<RecordAnswer> isMeant) => _rest.FindAll(CanRun).ConvertAll(NameOf)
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
                _ephemeral.Add(member);
                Outcome.MarkEphemeral(NameOf(member));
            }
            else
            {
                Outcome.RecordAlive(NameOf(member));
            }
        }

        _downAtStart.UnionWith(down.ConvertAll(NameOf));
        _nodes.UnionWith(members.ConvertAll(NameOf));
        return left;
    }

    /// <summary>Nodes that are cut off together would all run the event together when they are back.</summary>
    /// <returns>How many of the live nodes may fail.</returns>
    private int CheckDown(List<string> down, int aliveCount, Expectation expectation)
    {
        int counted = aliveCount + (expectation.IsOfLiving ? 0 : down.Count);
        int spare = aliveCount - expectation.NeededOf(counted);
        if (down.Count > _size && spare < 0)
        {
            down.Sort(StringComparer.Ordinal);
            _reporter.Missing(down, hasRemedy: true);
            throw new RolloutRefusedException(
                $"{down.Count} of {counted} nodes are down, more than one batch: {NameList.Of(down)}. "
                + "Nothing was sent");
        }

        return spare;
    }

    // Such a node may be out of service already, and the others may be all that still serve.
    private bool GoesFirst(RpcMember member) => RankOf(member) < Rank.OnTrial;

    private Rank RankOf(RpcMember member)
    {
        if (_options.ReachesDown && !IsAlive(member))
        {
            return Rank.Down;
        }

        if (_postponed.Contains(NameOf(member)))
        {
            return Rank.Postponed;
        }

        if (IsInstalling(NameOf(member)))
        {
            return Rank.Installing;
        }

        if (_unhealthy.Contains(NameOf(member)))
        {
            return IsEntry(member) ? Rank.UnhealthyEntry : Rank.Unhealthy;
        }

        if (IsOnTrial(member))
        {
            return Rank.OnTrial;
        }

        return IsEntry(member) ? Rank.HealthyEntry : Rank.Healthy;
    }

    private void Order()
    {
        foreach (string node in _rest.FindAll(CanRun).ConvertAll(NameOf).FindAll(_survey.Records.ContainsKey))
        {
            if (_survey.LastOf(node) is { State: not RecordState.Ok })
            {
                _unhealthy.Add(node);
            }
            else
            {
                _unhealthy.Remove(node);
            }
        }

        _rest = [.. _rest.OrderBy(RankOf).ThenBy(static member => member.Name)];
    }

    private List<PlannedBatch> Divide(int size)
    {
        List<PlannedBatch> batches = [new()];
        foreach (RpcMember member in _rest)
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

        // The client could not follow the others while its agent restarts.
        if (IsEntry(member) || batch.Members.Exists(IsEntry))
        {
            return false;
        }

        return batch.AliveCount < size;
    }

    // The order in which nodes get their batches.
    private enum Rank
    {
        Installing,
        Unhealthy,
        UnhealthyEntry,
        OnTrial,
        Healthy,
        HealthyEntry,
        Postponed,
        Down,
    }
}
