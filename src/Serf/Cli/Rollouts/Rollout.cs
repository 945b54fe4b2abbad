using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

/// <summary>
/// Sends an event or a query to a few nodes at a time, in the order of their names and last results
/// (<c>docs/commands.md#batches</c>).
/// However it ends, it prints a summary, and the command for whatever remains.
/// </summary>
/// <param name="command">The command line, starting with the command name.</param>
internal sealed partial class Rollout(
    CliContext context, string[] command, RolloutFlags flags, Expectation expectation,
    ClusterSelection selection, IBatchSender sender)
{
    private readonly EventOutcome _outcome = new(expectation);

    // All nodes of the rollout, and those that were down at its start.
    private readonly HashSet<string> _nodes = [];
    private readonly HashSet<string> _downAtStart = [];
    private readonly HashSet<string> _skipped = [];

    // The nodes that may vanish, as they were listed at the start.
    private readonly List<RpcMember> _ephemeral = [];

    // The members that have not begun, in their order.
    private List<RpcMember> _rest = [];
    private bool _hasConflict;
    private int _size;
    private int _failureCountMax;

    public List<string> Succeeded => _outcome.Nodes(static outcome => outcome == NodeOutcome.Succeeded);

    /// <summary>No node runs a command when it is back.</summary>
    private bool IsCommand => selection.Target.Command is not null;

    /// <summary>The nodes that are down get no batch, and run the record when they are back.</summary>
    private bool Keeps => selection.Target.Keep is not null;

    /// <summary>A node that is down runs it when it is back, and nothing can stop that.</summary>
    private bool IsKeptForDown => !IsCommand && !sender.IsQuery && !Keeps;

    /// <returns>The exit code.</returns>
    /// <exception cref="CommandException">The rollout cannot start or go on.</exception>
    /// <exception cref="RpcClientException">The agent is gone, or has refused a batch.</exception>
    public int Run(RpcClient client)
    {
        Plan(selection.Select(ByteString.FromText(sender.Name), sender.IsQuery), waits: true);
        string? error;
        try
        {
            error = AwaitAdopted() ?? SpreadFiles() ?? RunBatches(client);
        }
        catch (RpcClientException) when (client.IsInterrupted)
        {
            error = "";
        }
        catch (Exception exception) when (exception is RpcClientException or CommandException)
        {
            PrintSummary();
            PrintResume();
            if (sender.HasLostEntry)
            {
                return 1;
            }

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
        if (status != 0 && !client.IsInterrupted && !Keeps)
        {
            sender.ReportKept(_outcome.Verdict);
        }

        if (status != 0 || !Keeps)
        {
            PrintResume();
        }

        return status;
    }

    /// <summary>Plans the rollout as <see cref="Run"/> does, and sends nothing.</summary>
    /// <returns>The batches.</returns>
    public List<List<RpcMember>> Preview()
    {
        Plan(selection.Select(ByteString.FromText(sender.Name), sender.IsQuery), waits: false);
        return _rest.Count == 0 ? [] : Divide(_size).ConvertAll(static batch => batch.Members);
    }

    private static string NameOf(RpcMember member) => member.Name.ToString();

    /// <returns>Null if the batches may begin.</returns>
    private string? SpreadFiles()
    {
        int failedBefore = FailureCount();
        foreach ((string node, EventReport report) in _rest.Count > 0 ? sender.Prepare(_rest) : [])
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
            bool keepsPlace = report.State == RunState.Down && IsKeptForDown;
            _rest.RemoveAll(member => !keepsPlace && NameOf(member) == node);
        }

        bool hasFailed = FailureCount() > Math.Max(_failureCountMax, failedBefore);
        return hasFailed ? "not all nodes have the files, so no handler was started" : null;
    }

    /// <returns>Null if all batches have run; else why not, or nothing if the summary shows that.</returns>
    private string? RunBatches(RpcClient client)
    {
        // A command excludes the members that are down at its signing, which a transfer may have delayed.
        List<RpcMember> current = Survey();
        current = sender.IsQuery ? current : Update(current);
        for (int number = 1; _rest.Count > 0; number++)
        {
            if (FailureCount() > _failureCountMax)
            {
                return "";
            }

            List<string> busy = AwaitRoom(current);
            if (busy.Count >= _size)
            {
                return FindConflict()
                    ?? $"the batch size allows no more nodes while these may still run: {NameList.Of(busy)}";
            }

            if (number > 1 && flags.Pause.Wait(context, client))
            {
                current = Update(Survey());
                if (_rest.Count == 0 || FailureCount() > _failureCountMax)
                {
                    continue;
                }
            }

            sender.AwaitOlder(Divide(_size - busy.Count)[0].Members);
            if (FindConflict() is { } conflict)
            {
                return conflict;
            }

            if (IsKeptForDown && !ClusterSelection.IsAlive(_rest[0]) && !MayReachDown())
            {
                return "not all nodes have succeeded, so those that are down do not get the event";
            }

            List<(List<RpcMember> Members, bool)> batches = Divide(_size - busy.Count);
            string names = VisibleText.Of(NameList.Of(batches[0].Members.ConvertAll(NameOf)));
            context.Error.Write($"Batch {number} of {number + batches.Count - 1}: {names}\n");
            RunBatch(batches[0].Members);
            if (FindConflict() is { } newer)
            {
                return newer;
            }

            current = Survey();
            current = _rest.Count > 0 && FailureCount() <= _failureCountMax ? Update(current) : current;
        }

        // A node that was slow or down in its batch may have finished since.
        List<string> last = _outcome.Nodes(static one => one is NodeOutcome.Unfinished or NodeOutcome.Down);
        sender.Refresh(last, waits: false, _outcome);
        return FindConflict();
    }

    private bool MayReachDown()
    {
        _downAtStart.UnionWith(_rest.ConvertAll(NameOf));
        return FailureCount() == 0 || _outcome.Verdict == OutcomeVerdict.Success;
    }

    private string? FindConflict()
    {
        string? conflict = sender.FindConflict([.. _nodes, .. _finished]);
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
                RecordBegun(member);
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
        List<string> Busy() => _outcome.Reports.Keys.Where(node => alive.Contains(node)
            && _outcome.Reports[node].State is RunState.Waiting or RunState.Taken or RunState.Silent).ToList();

        sender.Refresh(Busy(), waits: Busy().Count >= _size, _outcome);
        return Busy();
    }

    // A member that was already down stops the rollout only if its handler fails.
    private int FailureCount() => _outcome
        .Nodes(static outcome => outcome is not (NodeOutcome.Succeeded or NodeOutcome.Excused))
        .FindAll(node => !_skipped.Contains(node) && !(_downAtStart.Contains(node)
            && _outcome.Reports[node].State is RunState.Down or RunState.Unknown))
        .Count;

    private void Warn(string text, List<string> nodes) =>
        Hint.Write(context, VisibleText.Of($"{text}: {NameList.Of(nodes)}"));

    private void PrintSummary()
    {
        int count = _rest.Count(member => !_outcome.Reports.ContainsKey(NameOf(member)));
        string rest = count > 0 ? $", {count} not begun" : "";
        context.Error.Write($"{_outcome.SucceededCount} of {_outcome.CountedCount} nodes succeeded{rest}\n");
    }
}
