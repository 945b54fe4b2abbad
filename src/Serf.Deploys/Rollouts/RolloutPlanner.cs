using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.ServerTable;

namespace Serf.Deploys.Rollouts;

/// <summary>
/// Sends an event, a command or a query to a few nodes at a time (<c>docs/protocol/rollouts.md</c>). It is a state
/// machine: the host does each step that <see cref="Next"/> returns, and brings back reports and the time. The command
/// line and the simulator are such hosts. It keeps a <see cref="ServerProgress"/> for each server, from which
/// <see cref="BatchRule"/> decides who may go next.
/// </summary>
internal sealed partial class RolloutPlanner
{
    private static readonly Backoff _pollBackoff = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1));

    private readonly RolloutOptions _options;
    private readonly MemberSelection _selection;
    private readonly IRolloutReporter _reporter;
    private readonly FleetSurvey _survey;
    private readonly Rivals _rivals;
    private readonly ClientTurn _turn;
    private readonly ServerTable _servers;
    private readonly ServiceReview _service;
    private readonly BatchRule _rule;
    private readonly HeldNodes? _held;
    private readonly StepSequence _steps;

    private bool _isSending;
    private bool _awaitsVerdicts;
    private int _begunBatchCount;
    private RolloutStep? _step;
    private Instant _lastSentAt;
    private Instant _now;

    /// <param name="selection">It has the answers to the probe for handlers.</param>
    /// <param name="members">All members, whatever their status.</param>
    /// <param name="number">A random number from 1 to <see cref="RolloutMark.NumberMax"/>.</param>
    public RolloutPlanner(
        RolloutOptions options, MemberSelection selection, List<RpcMember> members, ulong number,
        IRolloutReporter reporter)
    {
        (_options, _selection, _reporter) = (options, selection, reporter);
        Outcome = new EventOutcome(options.Expectation);
        Outcome.MarkNamed(selection.Target.Nodes);
        _survey = new FleetSurvey(options, members);
        _rivals = new Rivals(options, _survey, number);
        _turn = new ClientTurn(options, selection, _survey, number, () => _now, reporter);
        _servers = new ServerTable(Outcome);
        _service = new ServiceReview(options, selection, _survey);
        OutageCheck = new OutageCheck(options, _servers, _survey, _service, reporter);
        _rule = new BatchRule(options, _servers, options.IsAutomatic ? new OutageRule(_servers, OutageCheck) : null);
        _held = options.Health is { } health ? new(options, health, _servers, _survey, Outcome, reporter) : null;
        _after = options.After;
        _steps = new StepSequence(Run());
    }

    public EventOutcome Outcome { get; }

    /// <summary>After the last step, it may be asked once more, for the verdict.</summary>
    public OutageCheck OutageCheck { get; }

    /// <inheritdoc cref="RolloutOptions.IsAutomatic"/>
    public bool IsAutomatic => _options.IsAutomatic;

    /// <summary>The rollout's ID in the marks of its batches. Its time is 0 if nothing was sent.</summary>
    public EventId Id => _rivals.Rollout;

    /// <summary>The nodes and their order are decided. Before that, nothing was sent.</summary>
    public bool IsPlanned { get; private set; }

    /// <summary>Null unless the rollout has stopped early.</summary>
    public RolloutStop? Stop { get; private set; }

    /// <inheritdoc cref="StopReason.Conflict"/>
    public bool HasConflict => Stop is { Reason: StopReason.Conflict };

    /// <summary>A rollout with the same serial goes on. A rollback would stop that one too.</summary>
    public bool HasLostTie => HasConflict && _turn.SharesSerial;

    /// <summary>After the last step: enough nodes have succeeded.</summary>
    public bool HasSucceeded => Stop is null && Outcome.Verdict == OutcomeVerdict.Success;

    public List<string> Succeeded => Outcome.Nodes(static outcome => outcome == NodeOutcome.Succeeded);

    /// <summary>Those that have failed a rollback without stopping it; see <see cref="BatchRule.IsFree"/>.</summary>
    public List<string> Sick =>
        Unsuccessful().FindAll(node => _options.IsRollback && BatchRule.IsFree(_servers.Of(node)));

    /// <summary>
    /// After the last step: the rollout has succeeded, or is a rollback that has passed somewhere, and has no server
    /// left to try. Without its record, new servers would install the version that it has removed.
    /// </summary>
    public bool MayKeep => HasSucceeded || (_options.IsRollback && Stop is null && Outcome.SucceededCount > 0);

    /// <summary>The run of <c>-before</c>; null unless it may have been sent.</summary>
    public BeforeStep? Before { get; private set; }

    /// <summary>The batches that were sent, in their order.</summary>
    public List<EventId> Batches { get; } = [];

    /// <summary>The nodes that have had no batch, and no result for another reason.</summary>
    public int UnbegunCount => Rest.Count(static one => one.Report is null);

    /// <summary>The nodes that have succeeded, or have not begun and are not known to be out of service.</summary>
    public int SoundCount =>
        Outcome.SucceededCount + Rest.Count(static one => one.Report is null && !BatchRule.IsOutOfService(one.Service));

    /// <summary>The nodes without a batch that still serve, after they have failed the check of a repeat.</summary>
    public List<string> FailedInService =>
    [
        .. Rest.Where(one => BatchRule.Serves(one) && _survey.LastOf(one.Name) is { State: RecordState.Failed })
            .Select(static one => one.Name).Order(StringComparer.Ordinal),
    ];

    /// <summary>A batch that was read with a time limit will be read again.</summary>
    public bool FollowsRunning => _servers.All.Exists(static one => one.IsRunning);

    /// <summary>The client's own node is in a batch that may restart its agent.</summary>
    public bool MayLoseAgent
    {
        get
        {
            if (_turn.IsQueued || (Entry.Check is not null && (_awaitsVerdicts || Entry.Stage == ServerStage.InBatch)))
            {
                return true;
            }

            bool runsBatch = !_isSending && Entry.Stage == ServerStage.InBatch;
            return runsBatch && _options.Health is { AwaitsReturn: true };
        }
    }

    private ServerProgress Entry => _servers.Of(_options.EntryNode);

    private List<ServerProgress> Rest => _servers.Rest;

    /// <returns>Null if the rollout is over.</returns>
    /// <exception cref="RolloutRefusedException">The rollout cannot start.</exception>
    public RolloutStep? Next(Instant now)
    {
        _now = now;
        _step = _steps.Next();
        Invariant.Holds(_step is null || Stop is null, "a rollout that has stopped takes no step");
        return _step;
    }

    /// <summary>The host could not finish a step, and does no further one.</summary>
    /// <param name="mayHaveSent">False if the agent has refused the step.</param>
    public void Abandon(bool mayHaveSent)
    {
        // Its first event names the rollout, and the verdict needs that name.
        _rivals.RecordSent(_step switch
        {
            SpreadStep spread => spread.Id,
            BeforeStep before => before.Id,
            _ => default,
        });
        StopFor(StopReason.Abandoned);
        if (!mayHaveSent && Before is { Id.Time: 0 })
        {
            Before = null;
        }

        if (mayHaveSent || !_isSending)
        {
            CloseBatch();
        }
    }

    /// <summary>The node's result is still open, whatever its last report says.</summary>
    public bool IsHeld(string node) =>
        _servers.Of(node) is { IsPending: true } or { Stage: ServerStage.Blocked } or { IsPutBack: true };

    public ServerProgress ProgressOf(string node) => _servers.Of(node);

    /// <summary>Takes a node's last report after the user has stopped its command.</summary>
    public void TakeStopped(string node, EventReport report)
    {
        if (_step is BeforeStep before && MemberSelection.NameOf(before.Member) == node)
        {
            before.Report = report;
        }

        bool lacksResult = _servers.Of(node) is { Report.IsFinal: false, Check: null };
        if (report.State != RunState.Ended || !lacksResult)
        {
            return;
        }

        // Nobody waits for its check any more.
        if (_held is not null && (report.IsSuccess || report.IsUnchecked))
        {
            return;
        }

        Outcome.Add(node, report);
    }

    /// <summary>A newer rollout of the query has asked this node.</summary>
    public void RecordNewerQuery(string node, string sender) => _rivals.RecordNewerQuery(node, sender);

    /// <summary>Only the simulator and tests call this, between steps.</summary>
    public void Verify()
    {
        Outcome.Verify();
        if (!IsPlanned)
        {
            Invariant.Holds(Id.Time == 0 && Batches.Count == 0, "nothing is sent before the plan");
            return;
        }

        foreach (ServerProgress server in _servers.All)
        {
            Invariant.Holds(!server.IsLeftOut || server.Batch is null, "a node that is left out gets no batch");
            Invariant.Holds(!server.IsRunning || server is { Batch: not null, Check: null }, "a check follows a run");
            Invariant.Holds(server.Check is null || !server.HasSucceeded, "a node has no success before its check");
            if (server is { HasSucceeded: true, Batch: null, Stage: not ServerStage.Unchanged } && !_options.IsQuery)
            {
                Invariant.Holds(
                    _rivals.IsFinished(server.Name),
                    "a success of an earlier part counts only while the node has that content");
            }
        }
    }

    private static NestedSteps Do(IEnumerable<RolloutStep> steps) => new(steps);

    private void StopFor(StopReason reason, string? explanation = null)
    {
        Stop = new RolloutStop(reason, explanation);
        _steps.End();
    }

    private IEnumerable<RolloutStep> Run()
    {
        yield return Do(_turn.Take());
        yield return Do(Plan());
        IsPlanned = true;
        if (_options.IsDryRun)
        {
            yield break;
        }

        _reporter.Planned(RestMembers, _rule.Size);

        // The nodes of an earlier part may still owe their checks.
        yield return Do(AwaitVerdicts());
        if (Rest.Count > 0 && _rule.HasTooManyFailures)
        {
            StopFor(StopReason.TooManyFailures);
            yield break;
        }

        yield return Do(SpreadFiles());

        // A command excludes the members that are down at its signing, which a transfer may have delayed.
        yield return Do(Review(updates: !_options.IsQuery));
        yield return Do(RunBefore());
        yield return Do(RunBatches());
    }

    private IEnumerable<RolloutStep> RunBatches()
    {
        while (_rule.Decide(_now).Action != NextAction.Finish)
        {
            yield return Do(RunNextBatch());
        }

        // A node that was slow or down in its batch may have finished since.
        List<string> open = Outcome.Nodes(static one => one is NodeOutcome.Unfinished or NodeOutcome.Down);
        if (open.Count == 0)
        {
            yield break;
        }

        yield return Do(ReadLateResults(open.ConvertAll(_servers.Of), waits: false));
        yield return Do(Survey());

        // The verdict rests on this survey, so it must not count a server that has lost the version by now.
        ReopenChanged();
        if (Rest.Count > 0)
        {
            yield return Do(Review(updates: !_rule.HasTooManyFailures));
            yield return Do(RunBatches());
        }
    }

    private IEnumerable<RolloutStep> SpreadFiles()
    {
        if (_options.Target.Files is null || Rest.Count == 0)
        {
            yield break;
        }

        int failedBefore = _rule.FailureCount;
        SpreadStep spread = new(MembersOf(Rest));
        yield return spread;
        _rivals.RecordSent(spread.Id);
        spread.Reports.Failures.ForEach(failure => TakeFailedFetch(failure.Key, failure.Value));
        if (_rule.FailureCount > Math.Max(_rule.FailureCountMax, failedBefore))
        {
            StopFor(StopReason.FilesMissing, "not all nodes have the files, so no handler was started");
        }
        else if (spread.Reports.Failures.Find(static one => HasLaterRollout(one.Value)).Key is { } node)
        {
            // A low -expect allows for broken servers, and this one is not broken.
            StopFor(StopReason.Conflict, $"a later rollout has reached {node}");
        }

        static bool HasLaterRollout(EventReport report) =>
            report.LastResults.Exists(static result => result.Failure == FailureText.LaterRollout);
    }

    private void TakeFailedFetch(string node, EventReport report)
    {
        // A node that has returned refuses this transfer, and fetches the files with its batch.
        ServerProgress server = _servers.Of(node);
        if (_options.IsCommand && server.WasDown)
        {
            return;
        }

        // It has not begun its handler. The look at the members before the first batch decides how it counts.
        if (report.State == RunState.Down && (server.MayVanish || _options.Keeps))
        {
            return;
        }

        // No batch has named the node, so it cannot be among those that still run.
        Outcome.Add(node, report.IsFinal ? report : new(RunState.NotRun, []));

        // As between batches, a member that has gone down keeps its place, unless it would never run that.
        if (server.HasPlace && (report.State != RunState.Down || !_options.ReachesDown))
        {
            server.Stage = ServerStage.Done;
        }
    }

    /// <summary>Looks at the members and their records, and stops the rollout at a conflict.</summary>
    private IEnumerable<RolloutStep> Survey()
    {
        yield return Do(_survey.Renew());
        yield return Do(_turn.Claim());
        yield return Do(_service.Update(_servers));
        List<string> nodes =
            NamesOf(_servers.Where(static one => one.TakesPart || one.Stage == ServerStage.FinishedEarlier));
        yield return Do(_rivals.AskAbout(nodes, _rivals.IsNewer));
        if (_rivals.Find(nodes) is { } conflict)
        {
            StopFor(StopReason.Conflict, conflict);
        }
    }

    /// <param name="updates">Also decides anew about the members that have not begun.</param>
    private IEnumerable<RolloutStep> Review(bool updates)
    {
        yield return Do(Survey());
        yield return Do(_turn.Read());
        NoteClaims();
        DropGone();
        AddJoined();
        ReopenChanged();
        if (updates)
        {
            UpdateRest();
            SpareRest();
        }
    }

    private void NoteClaims()
    {
        List<TurnClaim> busy = _turn.Busy;
        busy.ForEach(claim => _servers.Of(claim.Node));
        foreach (ServerProgress server in _servers.All)
        {
            List<TurnClaim> claims = busy.FindAll(claim => claim.Node == server.Name);
            server.BusySince = claims.Count > 0 ? server.BusySince ?? _now : null;
            server.InstallsOther = claims.Exists(static claim => claim.Stage == TurnStage.Installing);
        }
    }

    private List<string> Unsuccessful() =>
        Outcome.Nodes(static outcome => outcome is not (NodeOutcome.Succeeded or NodeOutcome.Excused));

    private void Warn(string text, List<string> nodes)
    {
        if (nodes.Count > 0)
        {
            _reporter.Hint($"{text}: {NameList.Of(nodes)}");
        }
    }
}
