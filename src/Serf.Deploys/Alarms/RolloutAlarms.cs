using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Alarms;

/// <summary>Decides which rollouts and versions are broken (<c>docs/protocol/alarms.md#rules</c>).</summary>
/// <param name="members">Whatever their status.</param>
/// <param name="summaries">By the names of the live members that have answered.</param>
/// <param name="mayHandle">False for a member that is known to have no handler for the name.</param>
/// <param name="now">Milliseconds since 1970.</param>
internal sealed class RolloutAlarms(
    List<MemberInfo> members, SortedDictionary<string, RolloutSummary> summaries, List<KeptStatus> kept,
    Func<MemberInfo, ByteString, bool> mayHandle, long now)
{
    private const int NameCountMax = 3;

    private readonly ILookup<ByteString, Run> _runs = summaries
        .SelectMany(static pair => pair.Value.Records.Select(record => new Run(pair.Key, record)))
        .ToLookup(static run => run.Record.Key, ByteString.Comparer);

    private readonly ILookup<ByteString, FailedRollout> _closed = summaries.Values
        .SelectMany(static summary => summary.FailedRollouts)
        .ToLookup(static rollout => rollout.Key, ByteString.Comparer);

    private readonly List<KeptStatus> _kept = Complete(kept, summaries.Values, members);

    public TurnReport Turns { get; init; } = TurnReport.Empty;

    /// <summary>When the agent that applies the rules has started, in milliseconds since 1970.</summary>
    public long StartedAt { get; init; }

    /// <returns>Failures come before their consequences.</returns>
    public List<Alarm> List()
    {
        List<Alarm> failed = FailedBatches();
        return
        [
            .. failed,
            .. _closed.Select(UnrecordedFailure).OfType<Alarm>(),
            .. _runs.Select(runs => StoppedRollout([.. runs])).OfType<Alarm>(),
            .. _kept.Select(MissingVersion).OfType<Alarm>(),
        ];

        Alarm? MissingVersion(KeptStatus status) => VersionsOf(status)
            .Missing(node => failed.Exists(alarm => alarm.Name == $"{status.Name}" && alarm.Nodes.Contains(node)));
    }

    /// <param name="alarms">Those of <see cref="List"/>.</param>
    public List<Alarm> Notices(List<Alarm> alarms) =>
    [
        .. _kept.Where(static status => !status.IsDeleted).SelectMany(status => VersionsOf(status).Notices)
            .Select(notice => KeptNotices.AgreeWith(alarms, notice)),
    ];

    public List<Alarm> FailedBatches() => [.. _runs.SelectMany(runs => FailedRollouts([.. runs]))];

    public VersionAlarms VersionsOf(KeptStatus status) => new(status, members, summaries, Turns, StartedAt, now);

    /// <returns>Null if this node does not know the name.</returns>
    private VersionAlarms? VersionsOf(ByteString key) =>
        _kept.Find(one => one.Name == RecordProbe.NameOf(key)) is { } status ? VersionsOf(status) : null;

    private static List<KeptStatus> Complete(
        List<KeptStatus> statuses, IEnumerable<RolloutSummary> answers, List<MemberInfo> cluster)
    {
        List<BegunRollout> begun =
            [.. answers.SelectMany(static one => one.Begun).Distinct().OrderByDescending(static one => one.Serial)];

        // Nodes compare only their records, so one that has joined later may not know a name that has none.
        List<KeptStatus> all = [.. statuses];
        foreach (BegunRollout rollout in begun)
        {
            if (!all.Exists(status => status.Name == rollout.Name))
            {
                all.Add(new(rollout.Name, Serial: 0, IsUnfinished: false, [], "", []));
            }
        }

        return all.ConvertAll(status => begun.Aggregate(status, (known, one) => one.AddTo(known, cluster)));
    }

    private static string NamesOf(List<string> nodes) => NameList.Of(nodes, NameCountMax);

    private static string NameOf(RecordSummary record) => $"{RecordProbe.NameOf(record.Key)}";

    private static string TitleOf(RecordSummary record) => TitleOf(record.Key, record.Label);

    private static string TitleOf(ByteString key, string label) => key == RecordProbe.Commands
        ? $"Rollout of '{label}'"
        : $"Rollout of {RecordProbe.NameOf(key)} {label}".TrimEnd();

    private static bool IsStopped(RecordSummary record) => FailureText.KindOf(record.Failure).IsStop;

    private bool IsTooEarly(List<Run> reached) =>
        UnshownFailure(reached) is null && reached.Exists(static run => run.Record.IsRecent);

    // A node that refuses its batch has no record of it, so no other alarm shows that failure.
    private FailedRollout? UnshownFailure(List<Run> reached)
    {
        RecordSummary first = reached[0].Record;
        return reached.TrueForAll(static run => run.Record.State != RecordState.Failed)
            ? _closed[first.Key].FirstOrDefault(closed => closed.Rollout == first.Mark.Rollout)
            : null;
    }

    private IEnumerable<Alarm> FailedRollouts(List<Run> runs)
    {
        IEnumerable<Run> failed = runs.Where(IsFailedBatch);
        foreach (IGrouping<(EventId Rollout, bool IsStopped), Run> rollout in
            failed.GroupBy(static run => (run.Record.Mark.Rollout, IsStopped(run.Record))))
        {
            List<string> nodes = [.. rollout.Select(static run => run.Node)];
            RecordSummary record = rollout.GroupBy(static run => run.Record.Failure)
                .MaxBy(static same => same.Count())!.First().Record;
            string end = rollout.Key.IsStopped ? "was stopped" : "failed";
            yield return new Alarm(
                Alarm.Rollout, NameOf(record), $"{TitleOf(record)} {end} on {NamesOf(nodes)}", ReasonOf(record), nodes,
                record.Mark.Event.ToString())
            {
                Remedy = record.Mark.Origin == RunOrigin.Kept
                    ? VersionsOf(record.Key)?.RemedyFor(nodes) ?? RolloutRemedies.Repeat
                    : RolloutRemedies.OfFailedBatch(record.Key, nodes),
            };
        }
    }

    // A record has the last line of a check, but only the closing event has that of a command.
    private string ReasonOf(RecordSummary record)
    {
        FailedRollout? same = _closed[record.Key].FirstOrDefault(closed => closed.Rollout == record.Mark.Rollout
            && closed.Reason.StartsWith(record.Failure + ": ", StringComparison.Ordinal));
        return same?.Reason ?? record.Failure;
    }

    private bool IsFailedBatch(Run run)
    {
        RecordSummary record = run.Record;
        if (record.State != RecordState.Failed || record.Mark.Rollout == default)
        {
            return false;
        }

        // A deploy that is stopped leaves its node without a version.
        if (record.Mark.Origin == RunOrigin.Kept)
        {
            return VersionsOf(record.Key) is not { } versions
                || versions.Differs(run.Node) || versions.HasFailedCheck(run.Node);
        }

        // The node is not meant to run it any more, and no run could end the alarm.
        if (members.Exists(member => $"{member.Name}" == run.Node && !MayRun(member, record.Key)))
        {
            return false;
        }

        return !IsStopped(record);
    }

    private bool MayRun(MemberInfo member, ByteString key) =>
        key == RecordProbe.Commands ? !CommandsTag.RunsNone(member.Tags) : mayHandle(member, key);

    private bool IsMissing(string node) => members.Exists(member => member.IsExpected && $"{member.Name}" == node);

    /// <returns>Null unless the last rollout of the name has failed, and the records do not show that.</returns>
    public Alarm? UnrecordedFailure(IEnumerable<FailedRollout> ofName)
    {
        FailedRollout last = ofName.MaxBy(static one => (one.Rollout.Time, one.Rollout.Hash))!;
        List<Run> runs = [.. _runs[last.Key]];
        if (runs.Exists(run => run.Record.Mark.IsNewerThan(last.Rollout)))
        {
            return null;
        }

        VersionAlarms? versions = last.IsKept ? VersionsOf(last.Key) : null;
        if (versions?.IsOpen(last) == false)
        {
            return null;
        }

        // That has an alarm of its own.
        List<Run> reached = runs.FindAll(run => run.Record.Mark.Rollout == last.Rollout);
        if (reached.Exists(IsFailedBatch))
        {
            return null;
        }

        // The records of live nodes tell whom it has left behind. Only a kept rollout stays failed if all nodes
        // succeed late.
        if (reached.Count > 0 && !last.IsKept && !last.Nodes.Exists(IsMissing))
        {
            return null;
        }

        List<string> nodes = [.. last.Nodes.Order(StringComparer.Ordinal)];
        string place = nodes.Count > 0 ? " on " + NamesOf(nodes) : "";
        return new Alarm(
            Alarm.Rollout, $"{RecordProbe.NameOf(last.Key)}", $"{TitleOf(last.Key, last.Label)} failed{place}",
            last.Reason, nodes, last.Event.ToString())
        {
            Remedy = versions?.RemedyFor(last) ?? RolloutRemedies.Resume(),
        };
    }

    /// <returns>Null unless the newest run of the name is of a rollout that has left nodes behind.</returns>
    private Alarm? StoppedRollout(List<Run> runs)
    {
        RecordSummary newest = runs.Select(static run => run.Record).MaxBy(
            static record => (record.Mark.Order.Time, record.Mark.Order.Hash, record.Mark.Event.Time))!;

        // The tags of a kept name tell more.
        if (newest.Mark.Rollout == default || newest.Mark.Origin != RunOrigin.Sent)
        {
            return null;
        }

        List<Run> reached = runs.FindAll(run => run.Record.Mark.Rollout == newest.Mark.Rollout);
        if (IsTooEarly(reached) || reached.Count >= newest.NodeCount)
        {
            return null;
        }

        List<string> selected = SelectedBy(newest).ConvertAll(static member => $"{member.Name}");

        // A member that cannot tell may have had its batch.
        int unknownCount = selected.RemoveAll(name => !KnowsLastRun(name, newest.Key));
        if (reached.Count + unknownCount >= newest.NodeCount)
        {
            return null;
        }

        // An earlier part of a resumed rollout has sent the same content.
        HashSet<string> current =
            [.. runs.Where(run => run.Record.Mark.Content == newest.Mark.Content).Select(static run => run.Node)];
        List<string> behind =
            selected.FindAll(name => !current.Contains(name) && summaries[name].NewSince <= newest.Mark.Rollout.Time);
        if (behind.Count == 0)
        {
            return null;
        }

        // The batches of a rollout for named nodes do not tell which others were meant.
        bool areKnown = reached.Count + behind.Count <= newest.NodeCount;
        return new Alarm(
            Alarm.Version, NameOf(newest),
            $"{TitleOf(newest)} has reached only {reached.Count} of {newest.NodeCount} nodes",
            areKnown ? "left behind: " + NamesOf(behind) : "", areKnown ? behind : [], newest.Mark.Event.ToString())
        {
            Remedy = RolloutRemedies.Resume(UnshownFailure(reached)?.Reason),
        };
    }

    private bool KnowsLastRun(string node, ByteString key) => summaries.TryGetValue(node, out RolloutSummary? summary)
        && (!summary.MayLackRecords || summary.Records.Exists(record => record.Key == key));

    private List<MemberInfo> SelectedBy(RecordSummary record)
    {
        EventTarget? target = record.Filters.Span.StartsWith(EventTarget.Separator)
            ? EventTarget.In(record.Filters)
            : null;
        return members.FindAll(member => !EmbeddedTag.IsIn(member.Tags)
            && target?.Selects(member.Name, member.Tags) != false
            && MayRun(member, record.Key));
    }

    private sealed record Run(string Node, RecordSummary Record);
}
