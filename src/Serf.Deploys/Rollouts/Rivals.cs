using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Deploys.Records;

namespace Serf.Deploys.Rollouts;

/// <summary>
/// Decides whether a rollout may go on beside what others have sent (<c>docs/protocol/rollouts.md#conflicts</c>). It
/// yields to anything newer for its nodes, and fails if something older has run on one of them after it.
/// </summary>
/// <param name="number">A random number from 1 to <see cref="RolloutMark.NumberMax"/>.</param>
internal sealed class Rivals(RolloutOptions options, FleetSurvey survey, ulong number)
{
    // The nodes on which a batch of this rollout has left a record.
    private readonly HashSet<string> _runs = [];
    private readonly Dictionary<string, string> _newerQueries = [];
    private string? _disorder;

    // The last event for other nodes that was looked at, and the nodes that it selects.
    private RunMark? _seen;
    private HashSet<string> _seenOn = [];

    // A resumed rollout has compared its nodes with the events up to this Lamport time.
    private ulong _resumedAt = ulong.MaxValue;

    // The nodes whose batch is from an earlier part, each with a Lamport time that is no later than that batch.
    private readonly List<(string Node, ulong Since)> _finished = [];

    /// <summary>See <see cref="RolloutMark"/>. Its time is 0 before the first event.</summary>
    public EventId Rollout { get; private set; } = new(0, number);

    private string Kind => options.IsCommand ? "rollout" : $"'{options.Name}' event";

    public void RecordSent(EventId id) => Rollout = RolloutMark.Resolve(Rollout, id.Time);

    /// <summary>Whatever others send after this Lamport time is newer than the rollout.</summary>
    public void Resume(ulong time) => _resumedAt = time;

    /// <summary>These nodes get no batch, and must keep what earlier parts have sent since this time.</summary>
    public void RecordFinished(List<string> nodes, ulong since) => nodes.ForEach(node => _finished.Add((node, since)));

    public bool IsFinished(string node) => _finished.Exists(one => one.Node == node);

    public void RecordNewerQuery(string node, string sender) => _newerQueries.TryAdd(node, sender);

    /// <param name="isRecorded">The node kept records when it got its batch, which may change its release.</param>
    public void RecordRun(string node, EventReport report, bool isRecorded)
    {
        if (!MayHaveRun(report) || report.State != RunState.Ended)
        {
            return;
        }

        // A job leaves no record, and neither does a handler that has failed before its start.
        if (isRecorded && !report.IsJob && (report.IsSuccess || report.IsUnchecked))
        {
            _runs.Add(node);
        }

        // A node that keeps records runs no two rollouts of commands out of order.
        bool isOrdered = options.IsCommand && isRecorded;
        if (report.OutOfOrderWith is { } other && !isOrdered)
        {
            _disorder ??= $"{node} ran it out of order with another {Kind} ({other})";
        }
    }

    /// <summary>
    /// A node that is down shows no record. The others know the newest event that was not
    /// for them, and the agent can tell whether that selects such a node.
    /// </summary>
    /// <param name="matters">Whether an event would be a conflict.</param>
    public IEnumerable<RolloutStep> AskAbout(IEnumerable<string> nodes, Func<RunMark, bool> matters)
    {
        RunMark? newest = survey.Records.Values.Select(static record => record.Seen).OfType<RunMark>()
            .Where(matters).MaxBy(static mark => mark.Event.Time);
        if (newest is null || newest.Event == _seen?.Event || nodes.All(survey.Records.ContainsKey))
        {
            yield break;
        }

        (_seen, _seenOn) = (newest, []);
        yield return new ReadStep(newest.Event, ReadPurpose.Internal, waits: false, (node, report) =>
        {
            if (MayHaveRun(report) && !survey.Records.ContainsKey(node))
            {
                _seenOn.Add(node);
            }

            return false;
        });
    }

    /// <summary>The events that the node has begun or accepted, as far as anybody can tell.</summary>
    public IEnumerable<RunMark> MarksOf(string node)
    {
        RecordAnswer? record = survey.Records.GetValueOrDefault(node);
        RunMark?[] marks = [record?.Accepted, record?.Last?.Mark, _seenOn.Contains(node) ? _seen : null];
        return marks.OfType<RunMark>().Where(static mark => mark.Origin != RunOrigin.CatchUp);
    }

    public bool IsNewer(RunMark mark)
    {
        if (mark.Rollout == Rollout)
        {
            return false;
        }

        if (mark.Event.Time > _resumedAt)
        {
            return true;
        }

        // Before its first event, this rollout has no place among the others.
        return Rollout.Time > 0 && mark.IsNewerThan(Rollout);
    }

    /// <param name="nodes">All nodes of the rollout.</param>
    /// <returns>Null, or why the rollout must not go on.</returns>
    public string? Find(IReadOnlyCollection<string> nodes)
    {
        foreach (string node in nodes)
        {
            if (_newerQueries.TryGetValue(node, out string? sender))
            {
                return $"stopped by a newer '{options.Name}' rollout from {sender}";
            }

            if (MarksOf(node).FirstOrDefault(IsNewer) is { } newer)
            {
                return StoppedBy("newer", newer);
            }
        }

        // Something older has run on a node after its batch.
        foreach (string node in nodes.Where(_runs.Contains))
        {
            if (survey.LastOf(node)?.Mark is { } last && last.Rollout != Rollout && IsOtherVersion(node, last))
            {
                return _disorder ?? StoppedBy("delayed", last);
            }
        }

        // An event from before this part may run there only now, if it was cut off or has waited for a clock.
        foreach ((string node, ulong since) in _finished)
        {
            if (survey.LastOf(node)?.Mark is { } last && last.Event.Time >= since && last.Content != options.Content)
            {
                return _disorder ?? StoppedBy("delayed", last);
            }
        }

        return _disorder;
    }

    // An event that its signature does not allow changes nothing.
    private static bool MayHaveRun(EventReport report) => report.IsCounted
        && !(report.Results.Count > 0 && report.LastResults.TrueForAll(static result => result.Kind.IsRefusal));

    // Two deploys may differ only by their labels, which a record lacks if 1.21 has stored it.
    private bool IsOtherVersion(string node, RunMark last) =>
        options.Target.IsDeploy && survey.Records[node].Version is not 0 and ulong version
            ? version != ContentHash.OfVersion(options.Version)
            : last.Content != options.Content;

    private string StoppedBy(string age, RunMark other)
    {
        string sender = other.Sender.Length > 0 ? " from " + other.Sender : "";
        return $"stopped by a {age} {Kind}{sender} ({other.Event})";
    }
}
