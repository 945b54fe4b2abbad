using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cli.Run;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Rollouts;

/// <summary>
/// Keeps the nodes of a batch in it until they are back and healthy (<c>docs/protocol/run.md#checks</c>). Only this
/// class adds a success to the outcome of such a rollout.
/// </summary>
/// <param name="connect">Opens another connection to the agent.</param>
internal sealed class BatchCheck(
    CliContext context, RpcClient client, Func<RpcClient> connect, HealthFlags flags, CheckSender checks,
    OutputPrinter output, bool isJson)
{
    private const string NotBack = "not back";

    // All in milliseconds.
    private const int PauseMin = 1000;
    private const int PauseMax = 10_000;
    private const int ReminderInterval = 30_000;
    private const int LastTryTime = 2000;

    // A stopping agent stays until its own clients have waited for no command for three seconds, or longer in a
    // large cluster.
    private const int QuietTime = 4000;
    private const int QuietTimePerMember = 4;

    // What each node has told before its command.
    private readonly Dictionary<string, string> _identities = [];

    // Nodes of the next batch that have told nothing, and get no command.
    private readonly List<HeldNode> _untold = [];
    private readonly List<HeldNode> _held = [];
    private long _end;
    private int _pause;
    private int _quietTime;
    private bool _isConnected = true;

    /// <inheritdoc cref="IBatchSender.EntryNode"/>
    public string? EntryNode { get; } = client.OwnName();

    /// <inheritdoc cref="CheckSender.PayloadSize"/>
    public int PayloadSize => checks.PayloadSize;

    /// <inheritdoc cref="IBatchSender.HasLostEntry"/>
    public bool HasLostEntry { get; private set; }

    private string ReturnFlag => flags.AwaitsReboot ? "-reboot" : "-restart";

    private TimeSpan TryTime => TimeSpan.FromMilliseconds(
        Math.Clamp(_end - Environment.TickCount64, LastTryTime, (long)CheckSender.TryTime.TotalMilliseconds));

    /// <summary>Asks the nodes for what must differ afterwards.</summary>
    /// <returns>The members that get the command.</returns>
    /// <exception cref="CommandException">The client runs on one of them.</exception>
    public List<RpcMember> Begin(List<RpcMember> batch)
    {
        List<string> alive = batch.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => one.Name.ToString());
        if (!flags.AwaitsReturn || alive.Count == 0)
        {
            return batch;
        }

        Dictionary<string, EventReport> reports = checks.AskIdentity(alive, CheckSender.TryTime, CheckSender.TryTime);
        checks.RequireOtherMachines(reports);
        foreach (string node in alive)
        {
            if (reports.TryGetValue(node, out EventReport? report) && checks.IdentityIn(report) is { } identity)
            {
                _identities[node] = identity;
            }
            else
            {
                _untold.Add(new(node, "", new(RunState.NotRun, []), hasBegun: false));
                _untold[^1].Explain("not run", HeldNode.FailureOf(report));
            }
        }

        return batch.FindAll(member => !_untold.Exists(one => one.Name == member.Name.ToString()));
    }

    /// <summary>The node's result is left to <see cref="Await"/>.</summary>
    public bool Holds(string node) => _held.Exists(one => one.Name == node);

    /// <summary>Adds a report on the command to the outcome, or holds it back.</summary>
    /// <param name="hasBegun">The node has reported the command as running.</param>
    public void Take(string node, string id, EventReport report, bool hasBegun, EventOutcome outcome)
    {
        bool isHeld = report.IsSuccess || (_identities.ContainsKey(node) && (HeldNode.LacksExitCode(report, hasBegun)
            || report.State == RunState.Down || (node == EntryNode && !report.IsFinal)));
        _held.RemoveAll(one => one.Name == node);
        if (isHeld)
        {
            _held.Add(new(node, id, report, hasBegun || report.State == RunState.Waiting));
        }

        outcome.Add(node, isHeld ? new(RunState.Waiting, []) : report);
    }

    /// <inheritdoc cref="IBatchSender.TryAdopt"/>
    /// <param name="asked">The command that has asked for the node's identity before the batch; null for none.</param>
    public bool TryAdopt(string node, EventId batch, EventId? asked, EventReport report, EventOutcome outcome)
    {
        bool isAwaited = flags.AwaitsReturn
            ? asked is not null && (report.IsSuccess || HeldNode.IsCutOff(report) || IsAway(report))
            : report.IsSuccess;
        if (isAwaited)
        {
            _held.Add(new(node, batch.ToString(), report, hasBegun: false) { AskedBy = asked });
            outcome.Add(node, new(RunState.Waiting, []));
        }

        return isAwaited;
    }

    /// <summary>The node cannot tell its result. It may be in the restart that its batch has begun.</summary>
    public static bool IsAway(EventReport report) => report.State is RunState.Down or RunState.Silent;

    /// <inheritdoc cref="IBatchSender.LacksOnlyCheck"/>
    public bool LacksOnlyCheck(string node) => !flags.AwaitsReturn && Holds(node);

    /// <summary>Whether the rollout goes on with a new connection, because the agent was expected to go.</summary>
    public bool Survives(RpcClientException exception)
    {
        _isConnected &= !exception.IsAway;
        return exception.IsAway && !client.IsInterrupted && EntryNode is not null && Holds(EntryNode);
    }

    /// <summary>Waits until each node that is held back has succeeded or failed.</summary>
    /// <param name="hasConflict">Ends the wait without a verdict, because the rollout must stop.</param>
    public void Await(EventOutcome outcome, Func<bool> hasConflict)
    {
        _untold.ForEach(node => node.Fail(context, isJson, outcome, ReturnFlag));
        _untold.Clear();
        if (_held.Count == 0)
        {
            return;
        }

        _held.Sort(static (one, other) => string.CompareOrdinal(one.Name, other.Name));
        context.Error.Write(VisibleText.Of(flags.Describe("Waiting", NameList.Of(NamesOf(_held)))) + "\n");
        long remindsAt = Environment.TickCount64 + ReminderInterval;
        _end = Environment.TickCount64 + (long)flags.Timeout.TotalMilliseconds;
        _pause = PauseMin;
        while (Try(outcome, hasConflict) && _held.Count > 0)
        {
            if (Environment.TickCount64 >= _end)
            {
                GiveUp(outcome);
                return;
            }

            if (Environment.TickCount64 >= remindsAt)
            {
                remindsAt = Environment.TickCount64 + ReminderInterval;
                Remind();
            }

            long left = _end - Environment.TickCount64;
            client.Sleep(TimeSpan.FromMilliseconds(Math.Min(Math.Max(_pause, _quietTime), left)));
            _pause = Math.Min(_pause * 3 / 2, PauseMax);
        }
    }

    private static List<string> NamesOf(List<HeldNode> nodes) => nodes.ConvertAll(static one => one.Name);

    private bool IsBack(HeldNode node) => node.IsBack || !flags.AwaitsReturn;

    private void GiveUp(EventOutcome outcome)
    {
        List<string> names = NamesOf(_held);
        _held.ForEach(
            node => node.Fail(context, isJson, outcome, IsBack(node) ? flags.Check : ReturnFlag, flags.Timeout));
        _held.Clear();
        HasLostEntry = !_isConnected;
        if (_isConnected)
        {
            checks.RecordTimeout(context, names);
        }
    }

    private void Remind()
    {
        for (List<HeldNode> rest = [.. _held]; rest is [{ Status: { } status }, ..];)
        {
            string names = NameList.Of(NamesOf(rest.FindAll(one => one.Status == status)));
            context.Error.Write(VisibleText.Of(names + ": waiting: " + status) + "\n");
            rest.RemoveAll(one => one.Status == status);
        }
    }

    /// <returns>False at a conflict.</returns>
    private bool Try(EventOutcome outcome, Func<bool> hasConflict)
    {
        _quietTime = 0;
        try
        {
            List<HeldNode> alive = Alive(out int memberCount);
            if (hasConflict())
            {
                return false;
            }

            // The member list costs no event, so it is polled often.
            _pause = alive.Count == 0 ? PauseMin : _pause;
            AskReturn(alive.FindAll(one => !IsBack(one)), outcome, memberCount);
            AskHealth(alive.FindAll(one => IsBack(one) && _held.Contains(one)), outcome, memberCount);
        }
        catch (RpcClientException exception) when (Survives(exception))
        {
            _pause = PauseMin;
            _held.ForEach(node => node.Explain(NotBack, exception.Message));
        }

        return true;
    }

    private List<HeldNode> Alive(out int memberCount)
    {
        if (!_isConnected)
        {
            Reconnect();
        }

        List<RpcMember> members =
            client.FilterMembers(new(Tags.Empty, default, default, Release: true), out string? notReadyReason);
        memberCount = members.Count;
        HashSet<string> alive = notReadyReason is not null
            ? []
            : [.. members.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => one.Name.ToString())];
        _held.FindAll(one => !alive.Contains(one.Name)).ForEach(one => one.Explain(NotBack, notReadyReason ?? ""));
        return _held.FindAll(one => alive.Contains(one.Name));
    }

    // An agent that is starting may refuse in any way, and a search for the agent may find another one.
    private void Reconnect()
    {
        RpcClient? fresh = null;
        try
        {
            fresh = connect();
            if (fresh.OwnName() != EntryNode)
            {
                throw new RpcClientException("another agent has answered");
            }
        }
        catch (RpcClientException exception)
        {
            fresh?.Dispose();
            throw new RpcClientException(exception.Message, isAway: true);
        }

        client.TakeOver(fresh);
        _isConnected = true;
    }

    private void AskReturn(List<HeldNode> nodes, EventOutcome outcome, int memberCount)
    {
        Dictionary<string, EventReport> reports =
            nodes.Count == 0 ? [] : checks.AskIdentity(NamesOf(nodes), TryTime, CheckSender.SilenceTime);
        foreach (HeldNode node in nodes)
        {
            EventReport? report = Review(node, reports, memberCount);
            if (report is null || checks.IdentityIn(report) is not { } identity)
            {
                node.Explain(NotBack, HeldNode.FailureOf(report));
            }
            else if (IdentityBefore(node) is not { } before)
            {
                node.Explain("it has not told its identity before the command, so its return cannot be told");
                Fail(node, outcome);
            }
            else if (identity == before)
            {
                node.Explain(flags.AwaitsReboot ? "has not rebooted" : "has not restarted");
            }
            else
            {
                Return(node, outcome);
            }
        }
    }

    private string? IdentityBefore(HeldNode node)
    {
        if (!_identities.ContainsKey(node.Name) && node.AskedBy is { } id
            && checks.Read(id.ToString(), CheckSender.SilenceTime, CheckSender.SilenceTime)
                .TryGetValue(node.Name, out EventReport? told)
            && checks.IdentityIn(told) is { } identity)
        {
            _identities[node.Name] = identity;
        }

        return _identities.GetValueOrDefault(node.Name);
    }

    // The node may have stored a result that it could not report before it went down.
    private void Return(HeldNode node, EventOutcome outcome)
    {
        if (!node.Report.IsFinal)
        {
            checks.Read(node.CommandId, CheckSender.SilenceTime, TimeSpan.FromMilliseconds(LastTryTime))
                .TryGetValue(node.Name, out EventReport? report);
            if (report?.State is null or RunState.Waiting or RunState.Silent or RunState.Down)
            {
                node.Explain("no result of the command");
                return;
            }

            node.Report = report;
        }

        if (!node.Report.IsSuccess && !node.WasCutOff)
        {
            node.Explain(
                node.HasCrashed ? "it has crashed during the command" : "the command has not succeeded",
                node.Report.IsFinal ? HeldNode.FailureOf(node.Report) : "no result");
            Fail(node, outcome);
            return;
        }

        _pause = PauseMin;
        output.ExcuseLoss(node.Name);
        node.RecordReturn(context, flags.AwaitsReboot ? "rebooted" : "restarted");
        if (flags.Check.Length == 0)
        {
            Succeed(node, outcome);
        }
    }

    private void AskHealth(List<HeldNode> nodes, EventOutcome outcome, int memberCount)
    {
        Dictionary<string, EventReport> reports = nodes.Count == 0 ? [] : checks.Check(NamesOf(nodes), TryTime);
        foreach (HeldNode node in nodes)
        {
            EventReport? report = Review(node, reports, memberCount);
            if (report is { IsSuccess: true })
            {
                node.RecordPass(context);
                Succeed(node, outcome);
            }
            else
            {
                byte[]? printed = report is { Results: [.., { Kind.IsRefusal: false } last] } ? last.Output : null;
                node.Explain("check not passed", HeldNode.FailureOf(report), printed);
            }
        }
    }

    /// <returns>The node's report; null for none.</returns>
    private EventReport? Review(HeldNode node, Dictionary<string, EventReport> reports, int memberCount)
    {
        reports.TryGetValue(node.Name, out EventReport? report);
        if (node.Name == EntryNode && report is { Results: [.., { Kind: FailureKind.RefusedByStoppingAgent }] })
        {
            _quietTime = Math.Max(QuietTime, QuietTimePerMember * memberCount);
        }

        return report;
    }

    private void Succeed(HeldNode node, EventOutcome outcome)
    {
        _held.Remove(node);
        node.Succeed(context, isJson, outcome);
    }

    private void Fail(HeldNode node, EventOutcome outcome)
    {
        _held.Remove(node);
        node.Fail(context, isJson, outcome, ReturnFlag);
    }
}
