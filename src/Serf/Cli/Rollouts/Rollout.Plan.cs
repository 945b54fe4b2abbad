using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

// Which nodes take part, and in which batches.
internal sealed partial class Rollout
{
    // Encoding overhead per name in a message, in bytes.
    private const int NameOverhead = 3;

    private const string JoinedText = "these members have joined or begun to match since the start, and are included";

    // A command also lists each member that is down in its options.
    private const int ExclusionSize = RemoteCommand.KeySize + 2;

    private bool CanRun(RpcMember one) =>
        ClusterSelection.IsAlive(one) && selection.MayHaveHandler(one);

    private bool IsEntry(RpcMember one) => NameOf(one) == sender.EntryNode;

    private bool MayVanish(RpcMember one) => selection.MayVanish(one) && !flags.Also.Contains(NameOf(one));

    /// <param name="waits">Waits for handlers that an earlier part of the rollout has left running.</param>
    private void Plan(List<RpcMember> members, bool waits)
    {
        members = Keeps ? members.FindAll(ClusterSelection.IsAlive) : members;
        _size = flags.BatchSizeOf(members.Count(CanRun));
        CheckPlace(members);
        members = members.FindAll(member => !selection.IsGoneForGood(member) || flags.Also.Contains(NameOf(member)));
        _done.UnionWith(members.FindAll(IsLeftOut).ConvertAll(NameOf));
        _done.UnionWith(_skip);

        // An agent of HashiCorp Serf shows no releases, and has no history.
        if (sender.History is { } history && members.Exists(static member => member.Release is { Length: > 0 }))
        {
            List<RpcMember> asked = members.FindAll(flags.Resume.Length > 0 ? selection.MayHaveHandler : CanRun);
            history.Read(asked.ConvertAll(NameOf), selection.FailedLast);
            CheckEarlierPart(history, members);
        }

        _rest = members.FindAll(member => !_done.Contains(NameOf(member)));
        if (!_rest.Exists(ClusterSelection.IsAlive))
        {
            selection.ExplainMissing(_rest.FindAll(selection.IsRequired).ConvertAll(NameOf), remedy: null);
            throw new CommandException("Error: no live member matches the filters");
        }

        CheckHandlers(members);
        Order();
        selection.WarnOfPartialMatches(_rest);
        List<RpcMember> left = Register(_rest);
        List<RpcMember> down = _rest.FindAll(static member => !ClusterSelection.IsAlive(member));
        CheckDown(down.FindAll(one => !left.Contains(one)).ConvertAll(NameOf), _rest.Count(CanRun));
        if (!IsKeptForDown)
        {
            _rest.RemoveAll(left.Contains);
            _nodes.ExceptWith(left.ConvertAll(NameOf));
        }
        else if (down.Count > 0)
        {
            Warn(
                "these members are down. If the others succeed, they may run the event on their return, all at once",
                down.ConvertAll(NameOf));
        }

        TakeLateResults(waits);
        down.RemoveAll(member => _outcome.Reports.ContainsKey(NameOf(member)));
        if (!IsKeptForDown && down.Count > 0)
        {
            string what = sender.IsQuery ? "receive the query" : "run the command";
            Warn($"unless they are back for their batch, these members will not {what}", down.ConvertAll(NameOf));
        }

        if (_rest.FindAll(GoesFirst) is { Count: > 0 } first && first.Count < _rest.Count)
        {
            Warn("these members go first, because their last run has not succeeded", first.ConvertAll(NameOf));
        }

        if (Divide(_size).Exists(batch => batch.IsCut))
        {
            string text = $"some batches have fewer than {_size} nodes";
            Hint.Write(context, text + ": their names must fit into one message");
        }
    }

    private void CheckHandlers(List<RpcMember> members)
    {
        // Each batch of a mistyped name would be kept for a later handler. A query may be answered by a client.
        if ((IsKeptForDown || Keeps) && !members.Exists(CanRun) && flags.Resume.Length == 0
            && expectation.NeededOf(1) > 0)
        {
            throw new CommandException(VisibleText.Of(
                $"Error: no live node has a handler for '{sender.Name}'; see 'serf handlers'. Nothing was sent"));
        }

        // Otherwise nodes without the handler would fill the batches.
        if (Keeps && _rest.Exists(CanRun))
        {
            _done.UnionWith(_rest.FindAll(member => !CanRun(member)).ConvertAll(NameOf));
            _rest = _rest.FindAll(CanRun);
        }
    }

    /// <summary>Decides how these members count.</summary>
    /// <returns>Those that have left, and need not come back.</returns>
    private List<RpcMember> Register(List<RpcMember> members)
    {
        List<RpcMember> down = members.FindAll(static member => !ClusterSelection.IsAlive(member));
        List<RpcMember> left =
            down.FindAll(member => !selection.IsRequired(member) && !flags.Also.Contains(NameOf(member)));
        left.ForEach(member => _outcome.MakeOptional(NameOf(member)));
        foreach (RpcMember member in members.FindAll(ClusterSelection.IsAlive))
        {
            if (MayVanish(member))
            {
                _ephemeral.Add(member);
                _outcome.MarkEphemeral(NameOf(member));
            }
            else
            {
                _outcome.RecordAlive(NameOf(member));
            }
        }

        _downAtStart.UnionWith(down.ConvertAll(NameOf));
        _nodes.UnionWith(members.ConvertAll(NameOf));
        return left;
    }

    // Such a node may be out of service already, and the others may be all that still serve.
    private bool GoesFirst(RpcMember member) => RankOf(member) < 2;

    // The rollout cannot go on without its entry node, which is therefore the last of its group.
    private int RankOf(RpcMember member) => IsKeptForDown && !ClusterSelection.IsAlive(member) ? 4
        : (sender.History?.Failed.Contains(NameOf(member)) == true ? 0 : 2) + (IsEntry(member) ? 1 : 0);

    private void Order() => _rest.Sort((one, other) =>
        RankOf(one) - RankOf(other) is not 0 and int order ? order : one.Name.CompareTo(other.Name));

    // Nodes that are cut off together would all run the event together when they are back.
    private void CheckDown(List<string> down, int aliveCount)
    {
        int counted = aliveCount + (expectation.IsOfLiving ? 0 : down.Count);
        int spare = aliveCount - expectation.NeededOf(counted);
        _failureCountMax = flags.FailureCountMaxOf(aliveCount) ?? Math.Max(spare, 0);
        if (down.Count > _size && spare < 0)
        {
            selection.ExplainMissing(down, ExpectFlag.RemedyOf(expectation) + ", or leave them out with -tag");
            throw new CommandException(VisibleText.Of(
                $"Error: {down.Count} of {counted} nodes are down, more than one batch: {NameList.Of(down)}. "
                + "Nothing was sent"));
        }
    }

    /// <summary>
    /// Stops counting nodes that retired before their batch, or vanished before they began, and adds new ones.
    /// </summary>
    /// <returns>All members.</returns>
    private List<RpcMember> Survey()
    {
        List<RpcMember> current = selection.All();
        HashSet<string> gone = [.. selection.GoneSince([.. _rest, .. _ephemeral], current).ConvertAll(NameOf)];
        gone.ExceptWith(flags.Also);
        List<string> dropped = _rest.ConvertAll(NameOf).FindAll(gone.Contains);
        _rest.RemoveAll(member => gone.Contains(NameOf(member)));
        _nodes.ExceptWith(dropped);
        foreach (string node in _ephemeral.ConvertAll(NameOf).FindAll(_outcome.Reports.ContainsKey))
        {
            RunState state = _outcome.Reports[node].State;
            if (gone.Contains(node) && (state == RunState.Silent
                || (state == RunState.Down && _outcome.Of(node) == NodeOutcome.Excused)))
            {
                dropped.Add(node);
            }
            else if (state == RunState.Down)
            {
                // It is back, or this node is alone and may itself be cut off.
                _outcome.RecordAlive(node);
            }
        }

        dropped.ForEach(_outcome.Remove);
        if (dropped.Count > 0)
        {
            Warn("these members are gone for good, and are not counted", dropped);
        }

        List<RpcMember> joined = current.FindAll(one => selection.Matches(one) && selection.IsRequired(one)
            && (!Keeps || ClusterSelection.IsAlive(one)) && !one.HasUnknownTags && !_nodes.Contains(NameOf(one))
            && !_done.Contains(NameOf(one)));
        if (joined.Count > 0)
        {
            Warn(JoinedText, joined.ConvertAll(NameOf));
            _ = Register(joined);
            _rest.AddRange(joined);
            Order();
        }

        return current;
    }

    // A rollout can take hours, during which members come back, change their tags or are removed. A member
    // that has gone down keeps its old status, and with it its place in a batch, unless it would never run that.
    private List<RpcMember> Update(List<RpcMember> current)
    {
        Dictionary<ByteString, RpcMember> byName = new(ByteString.Comparer);
        current.FindAll(selection.Matches).ForEach(member => byName[member.Name] = member);
        List<string> gone =
            _rest.FindAll(one => CanRun(one) && !byName.ContainsKey(one.Name)).ConvertAll(NameOf);
        if (gone.Count > 0)
        {
            Warn("these members no longer match, are skipped, and count as failed", gone);
            gone.ForEach(node => _outcome.Add(node, new(RunState.NotRun, [])));
            _skipped.UnionWith(gone);
        }

        List<string> down = _rest.FindAll(one => (IsCommand || Keeps) && ClusterSelection.IsAlive(one)
            && byName.TryGetValue(one.Name, out RpcMember now) && !ClusterSelection.IsAlive(now)).ConvertAll(NameOf);
        if (down.Count > 0)
        {
            string what = Keeps ? "batch" : "command";
            Warn($"these members have failed or left, get no {what}, and count as failed", down);
            down.ForEach(node => _outcome.Add(node, new(RunState.NotRun, [])));
        }

        _rest = _rest.FindAll(member => byName.ContainsKey(member.Name) && !down.Contains(NameOf(member)))
            .ConvertAll(member => ClusterSelection.IsAlive(member) ? member : byName[member.Name]);
        Order();
        PostponeDown(byName);
        return current;
    }

    // A member that is down when its turn has come fails, and gets the event only after all others.
    private void PostponeDown(Dictionary<ByteString, RpcMember> current)
    {
        List<string> down = [];
        for (int index = 0; IsKeptForDown && index < _rest.Count && index - down.Count < _size; index++)
        {
            RpcMember now = current[_rest[index].Name];
            if (ClusterSelection.IsAlive(_rest[index]) && !ClusterSelection.IsAlive(now))
            {
                _rest[index] = now;
                down.Add(NameOf(now));
                _outcome.Add(NameOf(now), new(RunState.Down, []));
            }
        }

        if (down.Count > 0)
        {
            Warn("these members have failed or left, count as failed, and go last", down);
            Order();
        }
    }

    /// <summary>Members that are down do not count toward the batch size. An event has a batch for them.</summary>
    /// <returns>The batches. One is cut if it is smaller because its names fill a message.</returns>
    private List<(List<RpcMember> Members, bool IsCut)> Divide(int size)
    {
        List<(List<RpcMember> Members, bool IsCut)> batches = [([], false)];
        (int count, int bytes) = (0, 0);
        foreach (RpcMember member in _rest)
        {
            bool isAlive = ClusterSelection.IsAlive(member);
            int nameSize = member.Name.Length + NameOverhead + (IsCommand && !isAlive ? ExclusionSize : 0);
            bytes += nameSize;
            if (IsKeptForDown && !isAlive && count > 0)
            {
                batches.Add(([], false));
                (count, bytes) = (0, nameSize);
            }

            bool isFull = isAlive
                && (count == size || (count > 0 && (IsEntry(member) || batches[^1].Members.Exists(IsEntry))));
            if (batches[^1].Members.Count > 0 && (isFull || bytes > sender.NameRoom))
            {
                batches[^1] = (batches[^1].Members, count > 0 && count < size && !isFull);
                batches.Add(([], false));
                (count, bytes) = (0, nameSize);
            }

            batches[^1].Members.Add(member);
            count += isAlive ? 1 : 0;
        }

        return batches;
    }
}
