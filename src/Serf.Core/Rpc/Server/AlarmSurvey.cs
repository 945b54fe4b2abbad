using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Jobs.Alarms;
using Serf.Primitives;

namespace Serf.Rpc.Server;

/// <summary>
/// Asks all members for their summaries when a client wants the alarms, and shares the result among the clients
/// (<c>docs/protocol/alarms.md</c>). It has no timer, so it costs nothing while nobody looks. On the node's thread.
/// </summary>
/// <param name="notReadyReason">Why the node has not joined its cluster, or is leaving; otherwise null.</param>
internal sealed class AlarmSurvey(SerfNode node, IHostClock clock, Func<string?> notReadyReason) : IResultSink
{
    // Clients wait for the survey. A member that is slower is listed as unanswered, and its last summary stands.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    // Clients that ask within this time share one survey.
    private static readonly TimeSpan _lifetimeMin = TimeSpan.FromSeconds(1);

    // However large the cluster is, this node asks 20 members per second on average.
    private static readonly TimeSpan _lifetimePerMember = TimeSpan.FromMilliseconds(50);

    // Prometheus scrapes all nodes, all the time. For that, each asks only 4 members per second.
    private static readonly TimeSpan _scrapeLifetimePerMember = TimeSpan.FromMilliseconds(250);

    private readonly List<Action<AlarmReport>> _clients = [];
    private readonly SortedDictionary<string, EventReport> _reports = new(StringComparer.Ordinal);
    private readonly TurnSurvey _turns = new();
    private SortedDictionary<string, NodeSummary> _summaries = new(StringComparer.Ordinal);
    private AlarmReport _last = new([], []);
    private Instant _validUntil = Instant.LongAgo;
    private Instant _validForScrapesUntil = Instant.LongAgo;
    private List<KeptStatus> _keptBefore = [];
    private int _openRoundCount;
    private bool _hasAskedTurns;

    /// <param name="found">Called once, at once or later.</param>
    /// <param name="isScrape">An older survey will do.</param>
    public void Ask(Action<AlarmReport> found, bool isScrape = false)
    {
        if (clock.Now < _validUntil || (isScrape && clock.Now < _validForScrapesUntil))
        {
            found(Completed(_last));
            return;
        }

        _clients.Add(found);
        if (_clients.Count > 1)
        {
            return;
        }

        // Without a kept name, nobody waits for a turn.
        _openRoundCount = 2;
        _keptBefore = node.Deploys.KeptStatuses(clock.Now);
        _hasAskedTurns = _keptBefore.Count > 0 && node.Deploys.AskTurns(_turns, _ => Ended(), clock.Now) is null;
        if (!_hasAskedTurns)
        {
            Ended();
        }

        string? refusal = node.BeginRunWatch(
            RecordProbe.Summary, follows: false, retry: default, Limits.RunOutputSizeMax, _timeout, this, clock.Now);
        if (refusal is not null)
        {
            Ended();
        }
    }

    void IResultSink.Reported(ByteString name, EventReport report) => _reports[name.ToString()] = report;

    public void Ended()
    {
        if (--_openRoundCount > 0)
        {
            return;
        }

        if (_reports.FirstOrDefault(one => HasUnknownRollout(one.Value)).Key is not { } member)
        {
            Answer();
            return;
        }

        // A first rollout has begun before this node has joined. The remedy needs its attempt in this node's table.
        node.Deploys.Kept.Exchange.FetchFrom(ByteString.FromText(member), clock.Now);

        // Its client may still run.
        if (!_hasAskedTurns)
        {
            _hasAskedTurns = node.Deploys.AskTurns(_turns, _ => Answer(), clock.Now) is null;
            if (_hasAskedTurns)
            {
                return;
            }
        }

        Answer();
    }

    private void Answer()
    {
        List<MemberInfo> members = node.MembersOfCluster(clock.Now);
        List<string> unanswered = TakeReports(members);
        List<KeptStatus> kept = node.Deploys.KeptStatuses(clock.Now);
        List<string> agents = members.FindAll(IsLiveAgent).ConvertAll(static member => member.Name.ToString());
        TurnReport turns = _hasAskedTurns ? TurnReport.Of(_turns, agents, _keptBefore, kept) : TurnReport.Empty;
        AlarmRules rules = new(members, _summaries, kept, node.Deploys.MayHandle, clock.WallTime)
        {
            Turns = turns,
            StartedAt = node.LocalMember.Since,
        };
        _last = rules.Report(unanswered);
        _keptBefore = [];

        TimeSpan lifetime = members.Count * _lifetimePerMember;
        _validUntil = clock.Now + (lifetime > _lifetimeMin ? lifetime : _lifetimeMin);
        _validForScrapesUntil = clock.Now + (members.Count * _scrapeLifetimePerMember);
        List<Action<AlarmReport>> clients = [.. _clients];
        _clients.Clear();
        AlarmReport report = Completed(_last);
        clients.ForEach(client => client(report));
    }

    // These need no survey, and in a large cluster they would be as late as the shared one.
    private AlarmReport Completed(AlarmReport report) => report with
    {
        Alarms = [.. OfMembers(), .. report.Alarms, .. QueueAlarms.Of(node.Jobs.WorkQueue.Conditions.List(clock.Now))],
    };

    private List<Alarm> OfMembers()
    {
        List<MemberInfo> members = [.. node.Members(), .. node.FailedBefore(clock.Now)];
        string? reason = notReadyReason();
        return new MemberAlarms($"{node.Name}")
        {
            NotReadyReason = reason,
            IsLeaving = reason == RpcNames.Leaving,
            Missing = members.FindAll(member => member.IsExpected && member.Name != node.Name).ConvertAll(AsMissing),
            DiskErrors = node.Health.DiskErrors(),
            WrongClocks = node.Health.WrongClocks(clock.Now),
            MissingVoters = MissingVoters(),
        }.List();
    }

    // Most clusters never use serf once, and lose nothing while it could not run.
    private string? MissingVoters() => _summaries.Values.Any(static summary => summary.UsesOnce)
        ? node.Once.Stats().FirstOrDefault(static one => one.Key == "missing_voters").Value
        : null;

    private static MissingMember AsMissing(MemberInfo member) =>
        new($"{member.Name}", member.Status == MemberStatus.Failed, member.Since, member.Reason);

    private bool HasUnknownRollout(EventReport report) => SummaryIn(report) is { } summary
        && summary.Begun.Exists(rollout => !_keptBefore.Exists(status => status.Name == rollout.Name));

    private NodeSummary? SummaryIn(EventReport report)
    {
        NodeSummary? summary = NodeSummary.In(report.Results);

        // A node without an event store has no table, and would take each rollout for the first of its name.
        if (summary is not null && !node.Deploys.Kept.IsOpen)
        {
            return summary with { Begun = [] };
        }

        return summary;
    }

    private static bool IsLiveAgent(MemberInfo member) =>
        member.Status == MemberStatus.Alive && !EmbeddedTag.IsIn(member.Tags);

    /// <returns>The live members that have not answered. Their last summaries stand.</returns>
    private List<string> TakeReports(List<MemberInfo> members)
    {
        SortedDictionary<string, NodeSummary> summaries = new(StringComparer.Ordinal);
        List<string> unanswered = [];
        foreach (MemberInfo member in members.Where(static one => one.Status == MemberStatus.Alive))
        {
            string name = member.Name.ToString();
            EventReport report = _reports.GetValueOrDefault(name) ?? new(RunState.Silent, []);
            NodeSummary? summary = SummaryIn(report);
            if (summary is null && (report.State == RunState.Silent || NodeSummary.IsIn(report.Results)))
            {
                unanswered.Add(name);
                summary = _summaries.GetValueOrDefault(name);
            }

            if (summary is not null)
            {
                summaries[name] = summary;
            }
        }

        _summaries = summaries;
        _reports.Clear();
        return unanswered;
    }
}
