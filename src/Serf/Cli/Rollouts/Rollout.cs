using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

/// <summary>
/// Sends an event or a query to a few nodes at a time, in name order (<c>docs/commands.md#batches</c>).
/// However it ends, it prints a summary, and the command for whatever remains.
/// </summary>
/// <param name="command">The command line, starting with the command name.</param>
internal sealed class Rollout(
    CliContext context, string[] command, RolloutFlags flags, Expectation expectation,
    ClusterSelection selection, IBatchSender sender)
{
    // Encoding overhead per name in a message, in bytes.
    private const int NameOverhead = 3;

    // A command also lists each member that is down in its options.
    private const int ExclusionSize = RemoteCommand.KeySize + 2;

    private readonly EventOutcome _outcome = new(expectation);

    // All nodes of the rollout, and those that were down at its start.
    private readonly HashSet<string> _nodes = [];
    private readonly HashSet<string> _downAtStart = [];
    private readonly HashSet<string> _skipped = [];

    // The nodes that may vanish, as they were listed at the start.
    private List<RpcMember> _ephemeral = [];

    // The members that have not begun, and the last name of those that have.
    private List<RpcMember> _rest = [];
    private ByteString _after = flags.After;
    private bool _hasConflict;
    private int _size;
    private int _failureCountMax;

    /// <summary>No node runs a command when it is back.</summary>
    private bool IsCommand => selection.Target.Command is not null;

    /// <returns>The exit code.</returns>
    /// <exception cref="CommandException">The rollout cannot start or go on.</exception>
    /// <exception cref="RpcClientException">The agent is gone, or has refused a batch.</exception>
    public int Run(RpcClient client)
    {
        Plan(selection.Select(ByteString.FromText(sender.Name), sender.IsQuery));
        string? error;
        try
        {
            error = SpreadFiles() ?? RunBatches();
        }
        catch (RpcClientException) when (client.IsInterrupted)
        {
            error = "";
        }
        catch (Exception exception) when (exception is RpcClientException or CommandException)
        {
            PrintSummary();
            PrintResume();
            throw;
        }

        sender.AwaitStops(_outcome);
        if (!client.IsInterrupted && (error is not null || _outcome.Verdict != OutcomeVerdict.Success))
        {
            ExpectFlag.ExplainMissing(context, client, _outcome);
        }

        PrintSummary();
        context.Error.Write(error is { Length: > 0 } ? $"Error: {VisibleText.Of(error)}\n" : "");
        int status = error is null ? ExpectFlag.Conclude(context, _outcome, sender.Name, sender.IsQuery) : 1;
        if (status != 0 && !client.IsInterrupted)
        {
            sender.ReportKept(_outcome.Verdict);
        }

        PrintResume();
        return status;
    }

    /// <summary>Plans the rollout as <see cref="Run"/> does, and sends nothing.</summary>
    /// <returns>The batches.</returns>
    public List<List<RpcMember>> Preview()
    {
        Plan(selection.Select(ByteString.FromText(sender.Name), sender.IsQuery));
        return Divide(_size).ConvertAll(static batch => batch.Members);
    }

    private static string NameOf(RpcMember member) => member.Name.ToString();

    private bool CanRun(RpcMember one) =>
        ClusterSelection.IsAlive(one) && selection.MayHaveHandler(one);

    private bool MayVanish(RpcMember one) => selection.MayVanish(one) && !flags.Also.Contains(NameOf(one));

    private void Plan(List<RpcMember> members)
    {
        _size = flags.BatchSizeOf(members.FindAll(CanRun).Count);
        if (flags.Also.Find(name => !members.Exists(one => NameOf(one) == name)) is { } unknown)
        {
            throw new CommandException(VisibleText.Of(
                $"Error: '{unknown}' is not among the selected members; to skip it, remove it from -also"));
        }

        if (!_after.IsEmpty && !members.Exists(one => one.Name == _after))
        {
            Hint.Write(context, VisibleText.Of(
                $"'{_after}' is not among the selected members; the rollout takes the names that sort after it"));
        }

        _rest = members.FindAll(member => member.Name > _after || flags.Also.Contains(NameOf(member)));
        _rest.RemoveAll(member => selection.IsGoneForGood(member) && !flags.Also.Contains(NameOf(member)));
        _rest.Sort(static (one, other) => one.Name.CompareTo(other.Name));
        if (!_rest.Exists(ClusterSelection.IsAlive))
        {
            selection.ExplainMissing(_rest.FindAll(selection.IsRequired).ConvertAll(NameOf), remedy: null);
            throw new CommandException("Error: no live member matches the filters");
        }

        selection.WarnOfPartialMatches(_rest);
        List<RpcMember> down = _rest.FindAll(static member => !ClusterSelection.IsAlive(member));
        List<RpcMember> left =
            down.FindAll(member => !selection.IsRequired(member) && !flags.Also.Contains(NameOf(member)));
        left.ForEach(member => _outcome.MakeOptional(NameOf(member)));
        _ephemeral = _rest.FindAll(member => ClusterSelection.IsAlive(member) && MayVanish(member));
        _ephemeral.ForEach(member => _outcome.MarkEphemeral(NameOf(member)));
        _rest.FindAll(member => ClusterSelection.IsAlive(member) && !MayVanish(member))
            .ForEach(member => _outcome.RecordAlive(NameOf(member)));
        _downAtStart.UnionWith(down.ConvertAll(NameOf));
        _nodes.UnionWith(_rest.ConvertAll(NameOf));
        CheckDown(down.FindAll(one => !left.Contains(one)).ConvertAll(NameOf), _rest.FindAll(CanRun).Count);
        if ((sender.IsQuery || IsCommand) && down.Count > 0)
        {
            string what = sender.IsQuery ? "receive the query" : "run the command";
            Warn($"unless they are back for their batch, these members will not {what}", down.ConvertAll(NameOf));
            _rest.RemoveAll(left.Contains);
        }
        else if (down.Count > 0)
        {
            Warn("these members are down and may run the event on their return, all at once", down.ConvertAll(NameOf));
        }

        if (Divide(_size).Exists(batch => batch.IsCut))
        {
            string text = $"some batches have fewer than {_size} nodes";
            Hint.Write(context, text + ": their names must fit into one message");
        }
    }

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

    /// <returns>Null if the batches may begin.</returns>
    private string? SpreadFiles()
    {
        foreach ((string node, EventReport report) in sender.Prepare(_rest))
        {
            // A node that has returned refuses this transfer, and fetches the files with its batch.
            if (IsCommand && _downAtStart.Contains(node))
            {
                continue;
            }

            // It has not begun its handler, and is dropped before its batch if it has vanished.
            if (report.State == RunState.Down && _ephemeral.Exists(member => NameOf(member) == node))
            {
                continue;
            }

            // No batch has named the node, so it cannot be among those that still run.
            _outcome.Add(node, report.IsFinal ? report : new(RunState.NotRun, []));

            // As between batches, a member that has gone down keeps its place, unless it would never run that.
            bool keepsPlace = report.State == RunState.Down && !IsCommand;
            _rest.RemoveAll(member => !keepsPlace && NameOf(member) == node);
        }

        return FailureCount() > _failureCountMax ? "not all nodes have the files, so no handler was started" : null;
    }

    /// <returns>Null if all batches have run; else why not, or nothing if the summary shows that.</returns>
    private string? RunBatches()
    {
        // A command excludes the members that are down at its signing, which a transfer may have delayed.
        List<RpcMember> current = Survey();
        current = IsCommand ? Update(current) : current;
        for (int number = 1; _rest.Count > 0; number++)
        {
            if (FailureCount() > _failureCountMax)
            {
                return "";
            }

            List<string> busy = AwaitRoom(current);
            if (busy.Count >= _size)
            {
                return $"the batch size allows no more nodes while these may still run: {NameList.Of(busy)}";
            }

            if (number > 1 && FindConflict() is { } conflict)
            {
                return conflict;
            }

            List<(List<RpcMember> Members, bool)> batches = Divide(_size - busy.Count);
            string names = VisibleText.Of(NameList.Of(batches[0].Members.ConvertAll(NameOf)));
            context.Error.Write($"Batch {number} of {number + batches.Count - 1}: {names}\n");
            RunBatch(batches[0].Members);
            current = _rest.Count > 0 || _ephemeral.Count > 0 ? Survey() : current;
            current = _rest.Count > 0 && FailureCount() <= _failureCountMax ? Update(current) : current;
        }

        // A node that was slow or down in its batch may have finished since.
        List<string> last = _outcome.Nodes(static one => one is NodeOutcome.Unfinished or NodeOutcome.Down);
        sender.Refresh(last, waits: false, _outcome);
        return FindConflict();
    }

    /// <summary>Stops counting nodes that retired before their batch, or vanished before they began.</summary>
    /// <returns>All members.</returns>
    private List<RpcMember> Survey()
    {
        List<RpcMember> current = selection.All();
        HashSet<string> gone = [.. selection.GoneSince([.. _rest, .. _ephemeral], current).ConvertAll(NameOf)];
        gone.ExceptWith(flags.Also);
        List<string> dropped = _rest.ConvertAll(NameOf).FindAll(gone.Contains);
        _rest.RemoveAll(member => gone.Contains(NameOf(member)));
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

        return current;
    }

    private string? FindConflict()
    {
        string? conflict = sender.FindConflict(_nodes);
        _hasConflict = conflict is not null;
        return conflict;
    }

    private void RunBatch(List<RpcMember> batch)
    {
        bool mayHaveBegun = true;
        try
        {
            try
            {
                sender.Send(batch);
            }
            catch (Exception exception) when (exception is CommandException or RpcClientException { IsAway: false })
            {
                mayHaveBegun = false;
                throw;
            }

            batch.ForEach(member => _outcome.Remove(NameOf(member)));
            sender.Follow(_outcome);
        }
        finally
        {
            foreach (RpcMember member in mayHaveBegun ? batch : [])
            {
                _rest.RemoveAt(0);
                _after = member.Name > _after ? member.Name : _after;
                if (!_outcome.Reports.ContainsKey(NameOf(member)))
                {
                    bool isAlive = ClusterSelection.IsAlive(member);
                    _outcome.Add(NameOf(member), new(isAlive ? RunState.Silent : RunState.Down, []));
                }
            }
        }
    }

    /// <returns>The live nodes whose handlers may still run. They count toward the batch size.</returns>
    private List<string> AwaitRoom(List<RpcMember> current)
    {
        HashSet<string> alive = [.. current.FindAll(ClusterSelection.IsAlive).ConvertAll(NameOf)];
        List<string> Busy() => new List<string>(_outcome.Reports.Keys).FindAll(node => alive.Contains(node)
            && _outcome.Reports[node].State is RunState.Waiting or RunState.Taken or RunState.Silent);

        sender.Refresh(Busy(), waits: Busy().Count >= _size, _outcome);
        return Busy();
    }

    // A member that was already down stops the rollout only if its handler fails.
    private int FailureCount() => _outcome
        .Nodes(static outcome => outcome is not (NodeOutcome.Succeeded or NodeOutcome.Excused))
        .FindAll(node => !_skipped.Contains(node) && !(_downAtStart.Contains(node)
            && _outcome.Reports[node].State is RunState.Down or RunState.Unknown))
        .Count;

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

        List<string> down = _rest.FindAll(one => IsCommand && ClusterSelection.IsAlive(one)
            && byName.TryGetValue(one.Name, out RpcMember now) && !ClusterSelection.IsAlive(now)).ConvertAll(NameOf);
        if (down.Count > 0)
        {
            Warn("these members have failed or left, get no command, and count as failed", down);
            down.ForEach(node => _outcome.Add(node, new(RunState.NotRun, [])));
        }

        _rest = _rest.FindAll(member => byName.ContainsKey(member.Name) && !down.Contains(NameOf(member)))
            .ConvertAll(member => ClusterSelection.IsAlive(member) ? member : byName[member.Name]);
        return current;
    }

    /// <summary>Members that are down do not count toward the batch size.</summary>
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
            if (batches[^1].Members.Count > 0 && ((isAlive && count == size) || bytes > sender.NameRoom))
            {
                batches[^1] = (batches[^1].Members, count > 0 && count < size);
                batches.Add(([], false));
                (count, bytes) = (0, nameSize);
            }

            batches[^1].Members.Add(member);
            count += isAlive ? 1 : 0;
        }

        return batches;
    }

    private void Warn(string text, List<string> nodes) =>
        Hint.Write(context, VisibleText.Of($"{text}: {NameList.Of(nodes)}"));

    private void PrintSummary()
    {
        int count = _rest.FindAll(member => !_outcome.Reports.ContainsKey(NameOf(member))).Count;
        string rest = count > 0 ? $", {count} not begun" : "";
        context.Error.Write($"{_outcome.SucceededCount} of {_outcome.CountedCount} nodes succeeded{rest}\n");
    }

    private void PrintResume()
    {
        List<string> failed =
            _outcome.Nodes(static outcome => outcome is not (NodeOutcome.Succeeded or NodeOutcome.Excused));
        if (_hasConflict)
        {
            // The newer event may have reached nodes that had finished.
            string line = flags.ResumeCommand(command, default, [], new EventOutcome(expectation));
            string other = sender.IsQuery ? "rollout" : "event";
            context.Error.Write($"To resume from the first node, in spite of the newer {other}:\n  {line}\n");
        }
        else if (failed.Count + _rest.Count > 0)
        {
            List<string> also = [.. failed, .. _rest.FindAll(one => one.Name <= _after).ConvertAll(NameOf)];
            string line = flags.ResumeCommand(command, _after, also, _outcome);
            List<string> open =
                _outcome.Nodes(static one => one is NodeOutcome.Unfinished or NodeOutcome.Down or NodeOutcome.Unknown);
            open.RemoveAll(node =>
                _outcome.Reports[node].State == RunState.NotRun || (IsCommand && _downAtStart.Contains(node)));
            open.AddRange(failed.FindAll(node => _outcome.Reports.GetValueOrDefault(node)?.IsFromNewAgent == true));
            if (open.Count > 0 && !sender.IsQuery)
            {
                string what = IsCommand ? "command" : "handler";
                Warn($"these members have no result, and may run the {what} twice if you resume with them", open);
            }

            string retry = failed.Count > 0 ? " and retry the failed nodes" : "";
            context.Error.Write($"To resume{retry}:\n  {line}\n");
        }
    }
}
