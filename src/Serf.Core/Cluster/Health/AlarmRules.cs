using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.History;
using Serf.Cluster.Kept;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Health;

/// <summary>Decides from the nodes' summaries what is broken (<c>docs/protocol/alarms.md#rules</c>).</summary>
/// <param name="members">Whatever their status.</param>
/// <param name="summaries">By the names of the live members that have answered.</param>
/// <param name="mayHandle">False for a member that is known to have no handler for the name.</param>
/// <param name="now">Milliseconds since 1970.</param>
internal sealed class AlarmRules(
    List<MemberInfo> members, SortedDictionary<string, NodeSummary> summaries, List<KeptStatus> kept,
    Func<MemberInfo, ByteString, bool> mayHandle, long now)
{
    private const int NameCountMax = 3;

    private readonly ILookup<ByteString, Run> _runs = summaries
        .SelectMany(static pair => pair.Value.Records.Select(record => new Run(pair.Key, record)))
        .ToLookup(static run => run.Record.Key, ByteString.Comparer);

    private readonly ILookup<ByteString, FailedRollout> _closed = summaries.Values
        .SelectMany(static summary => summary.FailedRollouts)
        .ToLookup(static rollout => rollout.Key, ByteString.Comparer);

    public TurnReport Turns { get; init; } = TurnReport.Empty;

    /// <returns>Failures come before their consequences.</returns>
    public List<Alarm> Apply() =>
    [
        .. _runs.SelectMany(runs => FailedRollouts([.. runs])),
        .. _closed.Select(UnrecordedFailure).OfType<Alarm>(),
        .. _runs.Select(runs => StoppedRollout([.. runs])).OfType<Alarm>(),
        .. kept.Select(WrongVersions).OfType<Alarm>(),
        .. FailedJobs(),
    ];

    private static string NamesOf(List<string> nodes) => NameList.Of(nodes, NameCountMax);

    private static string NameOf(RecordSummary record) => $"{RecordProbe.NameOf(record.Key)}";

    private static string TitleOf(RecordSummary record) => TitleOf(record.Key, record.Label);

    private static string TitleOf(ByteString key, string label) => key == RecordProbe.Commands
        ? $"Rollout of '{label}'"
        : $"Rollout of {RecordProbe.NameOf(key)} {label}".TrimEnd();

    private static string Describe(KeptNode node) => node.State switch
    {
        KeptNode.Failed => "the last run has failed",
        KeptNode.Unsupported or KeptNode.NoHandler or KeptNode.Refused or KeptNode.Stranded => node.Reason,
        KeptNode.Pending => "no version",
        _ => "version " + node.Version,
    };

    private static bool IsStopped(RecordSummary record) => FailureText.KindOf(record.Failure).IsStop;

    private bool IsTooEarly(List<Run> reached)
    {
        // A node that refuses its batch has no record of it, so no other alarm shows that failure.
        RecordSummary first = reached[0].Record;
        if (_closed[first.Key].Any(closed => closed.Rollout == first.Mark.Rollout)
            && reached.TrueForAll(static run => run.Record.State != RecordState.Failed))
        {
            return false;
        }

        return reached.Exists(static run => run.Record.IsRecent);
    }

    private IEnumerable<Alarm> FailedRollouts(List<Run> runs)
    {
        IEnumerable<Run> failed = runs.Where(run => IsFailedBatch(run.Record));
        foreach (IGrouping<(EventId Rollout, bool IsStopped), Run> rollout in
            failed.GroupBy(static run => (run.Record.Mark.Rollout, IsStopped(run.Record))))
        {
            List<string> nodes = [.. rollout.Select(static run => run.Node)];
            RecordSummary record = rollout.GroupBy(static run => run.Record.Failure)
                .MaxBy(static same => same.Count())!.First().Record;
            string end = rollout.Key.IsStopped ? "was stopped" : "failed";
            yield return new Alarm(
                Alarm.Rollout, NameOf(record), $"{TitleOf(record)} {end} on {NamesOf(nodes)}", ReasonOf(record), nodes,
                record.Mark.Event.ToString());
        }
    }

    // A record has the last line of a check, but only the closing event has that of a command.
    private string ReasonOf(RecordSummary record)
    {
        FailedRollout? same = _closed[record.Key].FirstOrDefault(closed => closed.Rollout == record.Mark.Rollout
            && closed.Reason.StartsWith(record.Failure + ": ", StringComparison.Ordinal));
        return same?.Reason ?? record.Failure;
    }

    public bool IsFailedBatch(RecordSummary record)
    {
        if (record.State != RecordState.Failed || record.Mark.Rollout == default)
        {
            return false;
        }

        // A deploy that is stopped leaves its node without a version.
        if (record.Mark.Origin == RunOrigin.Kept)
        {
            return !IsDeleted(record.Key);
        }

        return !IsStopped(record);
    }

    private bool IsMissing(string node) => members.Exists(member => member.IsExpected && $"{member.Name}" == node);

    private bool IsDeleted(ByteString key) => kept.Exists(one => one.Name == RecordProbe.NameOf(key) && one.IsDeleted);

    // A first deploy that has failed before its first batch leaves only its attempt, and a deletion removes that.
    private bool IsForgotten(ByteString key) =>
        kept.Exists(one => one.Name == RecordProbe.NameOf(key) && one is { IsDeleted: true, Attempt: null });

    // A rollback keeps its version even if it fails on some nodes, and those then install it by themselves.
    private bool HaveCaughtUp(FailedRollout rollout)
    {
        List<string> nodes = rollout.Nodes.FindAll(summaries.ContainsKey);
        if (nodes.Count == 0 || rollout.Nodes.Exists(IsMissing))
        {
            return false;
        }

        return nodes.TrueForAll(node => _runs[rollout.Key].Any(run => run.Node == node && IsCatchUp(run.Record)));

        bool IsCatchUp(RecordSummary record) => record is { State: RecordState.Ok, Mark.Origin: RunOrigin.CatchUp }
            && record.Label == rollout.Label && record.Mark.Event.Time > rollout.Rollout.Time;
    }

    /// <returns>Null unless the last rollout of the name has failed, and the records do not show that.</returns>
    public Alarm? UnrecordedFailure(IEnumerable<FailedRollout> ofName)
    {
        FailedRollout last = ofName.MaxBy(static one => (one.Rollout.Time, one.Rollout.Hash))!;
        List<RecordSummary> records = [.. _runs[last.Key].Select(static run => run.Record)];
        if (records.Exists(record => record.Mark.IsNewerThan(last.Rollout)) || (last.IsKept && IsForgotten(last.Key)))
        {
            return null;
        }

        if (last.IsKept && HaveCaughtUp(last))
        {
            return null;
        }

        // That has an alarm of its own.
        List<RecordSummary> reached = records.FindAll(record => record.Mark.Rollout == last.Rollout);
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
            last.Reason, nodes, last.Event.ToString());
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
            areKnown ? "left behind: " + NamesOf(behind) : "", areKnown ? behind : [], newest.Mark.Event.ToString());
    }

    private bool KnowsLastRun(string node, ByteString key) => summaries.TryGetValue(node, out NodeSummary? summary)
        && (!summary.MayLackRecords || summary.Records.Exists(record => record.Key == key));

    private List<MemberInfo> SelectedBy(RecordSummary record)
    {
        EventTarget? target = record.Filters.Span.StartsWith(EventTarget.Separator)
            ? EventTarget.In(record.Filters)
            : null;
        return members.FindAll(member => !EmbeddedTag.IsIn(member.Tags)
            && target?.Selects(member.Name, member.Tags) != false
            && (record.Key == RecordProbe.Commands || mayHandle(member, record.Key)));
    }

    /// <returns>Null if all live nodes have the kept version, or may be about to get it.</returns>
    public Alarm? WrongVersions(KeptStatus status)
    {
        List<Run> runs = [.. _runs[status.IsDeploy ? RecordProbe.KeyOfDeploy(status.Name) : status.Name]];
        if (status.IsUnfinished && (Turns.HasClient(status.Name) || runs.Exists(static run => run.Record.IsRecent)))
        {
            return null;
        }

        List<KeptNode> wrong = status.Nodes.FindAll(node => HasWrongVersion(node, runs));
        if (wrong.Count == 0)
        {
            return null;
        }

        List<string> nodes = wrong.ConvertAll(static node => node.Name);
        string text = status.Record is { } record
            ? $"{status.Name} {KeptEntry.LabelOf(record)} is missing on {NamesOf(nodes)}"
            : $"The first rollout of {status.Name} has not finished";
        IEnumerable<string> reasons = wrong.GroupBy(Describe, static node => node.Name)
            .Take(NameCountMax).Select(static same => $"{NamesOf([.. same])}: {same.Key}");
        return new Alarm(Alarm.Version, $"{status.Name}", text, string.Join("; ", reasons), nodes);
    }

    private bool HasWrongVersion(KeptNode node, List<Run> runs)
    {
        if (node.State is KeptNode.Current or KeptNode.Down)
        {
            return false;
        }

        RecordSummary? record = runs.Find(run => run.Node == node.Name)?.Record;

        // Its tag is about to change.
        if (record is { IsRecent: true })
        {
            return false;
        }

        // That has an alarm of its own.
        if (record is not null && IsFailedBatch(record))
        {
            return false;
        }

        // It waits for its turn, or has it. It claims one name at a time, so that may be another.
        if (node.State is KeptNode.Differs or KeptNode.Pending
            && Turns.Claims.Exists(claim => claim.IsOfServer && claim.Node == node.Name))
        {
            return false;
        }

        // A node that has just joined or returned is catching up.
        long since = members.Find(member => $"{member.Name}" == node.Name)?.Since ?? 0;
        return node.State == KeptNode.Failed || now - since > RunRecorder.RecentMilliseconds;
    }

    private IEnumerable<Alarm> FailedJobs()
    {
        IEnumerable<OnceEnd> ends = summaries.Values.SelectMany(static summary => summary.OnceEnds);
        foreach (IGrouping<string, OnceEnd> job in ends.GroupBy(static end => end.Name))
        {
            OnceEnd last = job.Aggregate(static (one, other) => other.IsAfter(one) ? other : one);
            if (last.Failure.Length > 0)
            {
                string reason = last.Key == last.Name ? last.Failure : $"{last.Failure} ({last.Key})";
                string end = FailureText.IsControlC(last.Failure) ? "was stopped" : "failed";
                string text = $"Job {job.Key} {end} on {last.Node}";
                yield return new Alarm(Alarm.Once, job.Key, text, reason, [last.Node]);
            }
        }
    }

    private sealed record Run(string Node, RecordSummary Record);
}
