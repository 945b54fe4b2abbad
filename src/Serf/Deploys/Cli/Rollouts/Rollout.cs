using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Formats.Json;
using Serf.Host;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>
/// Does the steps of a <see cref="RolloutPlanner"/> through an agent (<c>docs/run.md#batches</c>). However the
/// rollout ends, it prints a summary, and the command for whatever remains.
/// </summary>
/// <param name="command">The command line, starting with the command name.</param>
internal sealed class Rollout(
    CliContext context, RpcClient client, string[] command, RolloutFlags flags, Expectation expectation,
    ClusterSelection selection, IBatchSender sender)
    : IRolloutReporter
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(250);

    private readonly CheckOutput _checkOutput = new(context, client);
    private RolloutOptions _options = sender.Options;
    private RolloutPlanner _planner = null!;
    private bool _isConnected = true;

    /// <summary>Null if the end of a run decides.</summary>
    public HealthWait? Health { get; init; }

    /// <summary>Opens another connection, after a signal, or after a batch has restarted the client's agent.</summary>
    public Func<RpcClient>? Connect { get; init; }

    public bool IsJson { get; init; }

    /// <inheritdoc cref="RolloutOptions.Overlaps"/>
    public bool Overlaps { get; init; }

    /// <inheritdoc cref="RolloutOptions.IsWayBack"/>
    public bool IsWayBack { get; init; }

    /// <inheritdoc cref="RolloutOptions.IsAutomatic"/>
    public bool IsAutomatic { get; set; }

    /// <inheritdoc cref="RolloutOptions.KeptExpectation"/>
    public Expectation? KeptExpectation { get; init; }

    /// <summary>The version is the kept one, whatever becomes of this rollout.</summary>
    public bool RepeatsKept { get; set; }

    /// <summary>Does the <see cref="KeepEarlyStep"/> of a rollback.</summary>
    public Action? KeepEarly { get; set; }

    /// <summary>Until then, there is no <see cref="Planner"/>.</summary>
    public bool HasBegun => _planner is not null;

    /// <summary>Why it has failed; null if the results of the nodes say enough.</summary>
    public string? Explanation { get; private set; }

    public RolloutPlanner Planner => _planner;

    private static MembersFilteredRequest AllMembers => new(Tags.Empty, default, default, Release: true, Unseen: true);

    private List<ServerFailure> Failures => ServerFailure.AllOf(_planner);

    private EventOutcome Outcome => _planner.Outcome;

    /// <param name="keep">The last step of a kept rollout whose batches have succeeded.</param>
    /// <param name="note">For the history, if the rollout succeeds.</param>
    /// <returns>The exit code.</returns>
    /// <exception cref="CommandException">The rollout cannot start or go on.</exception>
    /// <exception cref="RpcClientException">The agent is gone, or has refused a batch.</exception>
    public int Run(Action? keep = null, string note = "")
    {
        Begin(isDryRun: false);
        try
        {
            int status = RunBatches();
            if (_planner.MayKeep)
            {
                keep?.Invoke();
            }

            Close(status == 0, status == 0 ? note : _planner.Stop?.Explanation ?? "");
            return status;
        }
        catch (Exception exception) when (exception is RpcClientException or CommandException)
        {
            if (client.IsInterrupted || exception is not RpcClientException { IsAway: true })
            {
                Close(isSuccess: false, exception.Message.Replace("Error: ", "", StringComparison.Ordinal));
            }

            throw;
        }
    }

    /// <summary>After a lost connection: waits until the agent is back and ready, and gives an answer.</summary>
    /// <param name="ask">Uses the client, and returns whether the answer is the awaited one.</param>
    /// <returns>False after the time limit or a signal.</returns>
    public bool AwaitAgent(TimeSpan limit, Func<bool> ask)
    {
        _isConnected = false;
        Instant end = MonotonicClock.Now + limit;
        while (MonotonicClock.Now < end && !client.IsInterrupted)
        {
            try
            {
                client.Sleep(_pollInterval);
                if (!_isConnected)
                {
                    Reconnect();
                }

                _ = client.FilterMembers(AllMembers, out string? notReadyReason);
                if (notReadyReason is null && ask())
                {
                    return true;
                }
            }
            catch (RpcClientException)
            {
                _isConnected = false;
            }
        }

        return false;
    }

    /// <summary>For the verdict, after the last step of the <see cref="Planner"/>.</summary>
    public void Ask(ServiceCheckStep step) => sender.Do(step, _planner);

    private void Close(bool isSuccess, string reason)
    {
        if (sender.Sign is not { } sign || _planner.Id.Time == 0 || !_isConnected)
        {
            return;
        }

        string state = RolloutVerdict.Failed;
        if (isSuccess)
        {
            state = RolloutVerdict.Ok;
        }
        else if (client.IsInterrupted)
        {
            (state, reason) = (RolloutVerdict.Stopped, "interrupted");
        }
        else if (_planner.HasConflict)
        {
            state = RolloutVerdict.Stopped;
        }

        new RolloutClosing(_options, _planner, sign).Send(state, reason, client, Connect);
    }

    private int RunBatches()
    {
        try
        {
            DoSteps();
        }
        catch (RpcClientException) when (client.IsInterrupted && _planner.IsPlanned)
        {
            _planner.Abandon(mayHaveSent: true);
        }
        catch (Exception exception) when (exception is RpcClientException or CommandException && _planner.IsPlanned)
        {
            _planner.Abandon(mayHaveSent: exception is RpcClientException { IsAway: true });
            PrintSummary();
            PrintResume();
            throw;
        }

        return Conclude();
    }

    /// <summary>Plans the rollout as <see cref="Run"/> does, and sends nothing.</summary>
    /// <returns>The batches.</returns>
    public List<List<RpcMember>> Preview()
    {
        Begin(isDryRun: true);
        DoSteps();
        return _planner.Preview();
    }

    void IProgressReporter.Progress(string text) => Print(text);

    void IProgressReporter.Hint(string text) => Hint.Write(context, VisibleText.Of(text));

    void IProgressReporter.Detail(string text) => Log(text);

    void IProgressReporter.Waiting(string text)
    {
        Log(text);
        context.Screen?.Wait(text);
    }

    void IRolloutReporter.Planned(List<RpcMember> members, int batchSize) =>
        context.Screen?.ShowPlan(members, batchSize);

    void IRolloutReporter.BatchBegins(List<RpcMember> members, int number, int count) =>
        context.Screen?.BeginBatch(members, number, count);

    void IRolloutReporter.Missing(List<string> nodes, bool hasRemedy)
    {
        string remedy = ExpectFlag.RemedyOf(KeptExpectation ?? expectation) + ", or leave them out with -tag";
        selection.ExplainMissing(nodes, hasRemedy ? remedy : null);
    }

    void IRolloutReporter.Returned(string node) => sender.OnReturned(node);

    void IRolloutReporter.Unchanged(string node)
    {
        if (IsJson && !_options.IsDryRun)
        {
            context.Output.Write(RunJson.Line(node, Outcome));
            return;
        }

        Log($"{node}: already has {_options.Label}");
    }

    void IRolloutReporter.Checked(string node, bool isCutOff)
    {
        if (IsJson && !_options.IsDryRun)
        {
            context.Output.Write(RunJson.Line(node, Outcome, isCutOff: isCutOff));
            return;
        }

        if (Outcome.Reports[node] is { IsSuccess: false, Results: [.., HandlerResult verdict] })
        {
            Log($"{node}: failed: {verdict.Failure}");
            _checkOutput.Print(node, _planner.ProgressOf(node).CheckedIn, verdict.Output, _isConnected);
        }

        context.Screen?.ShowResult(node, Outcome.Reports[node]);
    }

    private void Begin(bool isDryRun)
    {
        List<RpcMember> selected = selection.Select(_options.Name, _options.IsQuery);
        selection.WarnOfPartialMatches(selected);
        List<RpcMember> members = selection.All();
        if (!_options.IsQuery)
        {
            AgentCheck.Require(client, "a rollout", members);
        }

        selection.MentionExempt(members);
        _options = flags.AddTo(_options, members) with
        {
            Expectation = expectation,
            KeptExpectation = KeptExpectation,
            Health = Health,
            EntryNode = _options.IsQuery ? "" : client.OwnName() ?? "",
            ClientBoot = Health is { Return: NodeReturn.Reboot } ? BootId.Read() : "",
            IsDryRun = isDryRun,
            Overlaps = Overlaps,
            IsWayBack = IsWayBack,
            IsAutomatic = IsAutomatic,
        };
        ulong number = (ulong)Random.Shared.Next(1, RolloutMark.NumberMax + 1);
        _planner = new RolloutPlanner(_options, selection, members, number, this);
    }

    private void DoSteps()
    {
        while (NextStep() is { } step)
        {
            try
            {
                Do(step);
            }
            catch (RpcClientException exception)
                when (exception.IsAway && !client.IsInterrupted && _planner.MayLoseAgent)
            {
                _isConnected = false;
                step.AgentError = exception.Message;
            }
        }
    }

    private RolloutStep? NextStep()
    {
        try
        {
            return _planner.Next(MonotonicClock.Now);
        }
        catch (RolloutRefusedException refusal)
        {
            string advice = refusal.IsOutdated
                ? ". To accept that, remove -resume. To start from the first node:\n  " + RestartCommand()
                : "";
            throw new CommandException("Error: " + VisibleText.Of(refusal.Message) + advice);
        }
    }

    private void Do(RolloutStep step)
    {
        if (step is SleepStep sleep)
        {
            client.Sleep(sleep.Time);
            return;
        }

        if (!_isConnected)
        {
            Reconnect();
        }

        if (step is ListMembersStep list)
        {
            list.Members = client.FilterMembers(AllMembers, out string? notReadyReason);
            list.NotReadyReason = _planner.MayLoseAgent ? notReadyReason : null;
            return;
        }

        if (step is ClaimStep claim)
        {
            client.Claim(new(claim.Claim.ToBytes(), sender.Sign?.PublicKey));
            return;
        }

        if (step is KeepEarlyStep)
        {
            KeepEarly!();
            return;
        }

        sender.Do(step, _planner);
    }

    // An agent that is starting may refuse in any way, and a search for the agent may find another one.
    private void Reconnect()
    {
        RpcClient? fresh = null;
        try
        {
            fresh = Connect!();
            if (fresh.OwnName() != _options.EntryNode)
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

    private int Conclude()
    {
        context.Screen?.Wait("");
        bool canAsk = _isConnected && !client.IsInterrupted;
        sender.AwaitStops(_planner);
        if (canAsk && !_planner.HasSucceeded)
        {
            // To go on without a server that the version has taken down would take the next one.
            bool mayGoOn = !_options.Keeps || !Failures.Exists(static one => one.HasGoneDown);
            bool isGuarded = _options.Keeps && Failures.Exists(static one => one.WasDownBeforeBatch);
            ExpectFlag.ExplainMissing(context, client, Outcome, hasFlag: mayGoOn, isGuarded ? KeptExpectation : null);
        }

        PrintSummary();
        Explain();
        int status = _planner.HasSucceeded ? 0 : 1;
        if (status != 0 && canAsk && !_options.Keeps)
        {
            sender.ReportWaiting(_planner, Outcome.Verdict);
        }

        if (!_planner.MayKeep || !_options.Keeps)
        {
            PrintResume();
        }

        return status;
    }

    private void Print(string text) => context.Error.Write(VisibleText.Of(text) + "\n");

    private void Log(string text) => context.Log(VisibleText.Of(text) + "\n");

    private void Explain()
    {
        // The verdict of a kept rollout names the nodes that are missing from the count, and prints the explanation.
        if (_planner.Stop is { } stop)
        {
            Explanation = stop.Explanation;
        }
        else if (!_options.Keeps || Failures.Count == 0 || Outcome.Reports.Values.Any(static one => one.IsOutOfOrder))
        {
            Explanation = ExpectFlag.ErrorOf(Outcome, $"{_options.Name}", _options.IsQuery);
        }

        if (Explanation is not null && !_options.Keeps)
        {
            Print("Error: " + Explanation);
        }
    }

    private void PrintSummary()
    {
        if (_options.Keeps && Outcome.CountedCount == 0)
        {
            return;
        }

        string rest = _planner.UnbegunCount is > 0 and int count ? $", {count} not begun" : "";
        Log($"{Outcome.SucceededCount} of {Outcome.CountedCount} nodes succeeded{rest}");
    }

    private string RestartCommand() => flags.ResumeCommand(
        command, _planner.Spared.ConvertAll(static node => "-skip=" + node), new EventOutcome(expectation));

    private void PrintResume()
    {
        if (_options.Keeps)
        {
            bool staysKept = RepeatsKept && !_options.IsRollback;

            // If the agent has refused the first batch, its error follows.
            if (Outcome.Reports.Count > 0 && !staysKept && _options.Target.Details is not { IsForced: true })
            {
                // A rollback may be to the version that is kept.
                Log(_options.IsRollback
                    ? "The rollback is not complete"
                    : $"This version is not kept: {_options.Name} {_options.Label}");
            }
        }
        else if (_planner.HasConflict)
        {
            // The newer event may have reached nodes that had finished.
            string other = _options.ReachesDown ? "event" : "rollout";
            context.Error.Write(
                $"To resume from the first node, in spite of the newer {other}:\n  {RestartCommand()}\n");
        }
        else if (_planner.Place() is { } place)
        {
            if (_planner.MayRunTwice() is { Count: > 0 } open)
            {
                Hint.Write(context, VisibleText.Of($"these members have no result, and may run the {_options.RunName} "
                    + $"twice if you resume with them: {NameList.Of(open)}"));
            }

            string retry = place.HasFailures ? " and retry the failed nodes" : "";
            string line = flags.ResumeCommand(command, RolloutFlags.WordsOf(place), Outcome);
            context.Error.Write($"To resume{retry}:\n  {line}\n");
        }
    }
}
