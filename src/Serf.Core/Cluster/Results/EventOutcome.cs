using System;
using System.Collections.Generic;

namespace Serf.Cluster.Results;

/// <summary>How one selected node counts. Each node has exactly one outcome.</summary>
internal enum NodeOutcome : byte
{
    Succeeded,
    Failed,
    Unfinished,
    Down,

    /// <summary>Nobody knows whether the node has done its work.</summary>
    Unknown,

    /// <summary>The node had nothing to do, or need not have done it.</summary>
    Excused,
}

/// <summary>Whether an event or a query has succeeded, or why not.</summary>
internal enum OutcomeVerdict : byte
{
    Success,

    /// <summary>Fewer nodes have succeeded than expected.</summary>
    TooFew,

    /// <summary>Every live node has answered that it has no handler.</summary>
    NoHandler,

    /// <summary>No node counts.</summary>
    NoRun,

    /// <summary>The event is a job, and no node has taken it.</summary>
    JobQueued,

    /// <summary>The event is a job, and no live node has a result for it.</summary>
    JobWithoutResult,
}

/// <summary>
/// The one rule for success (<c>docs/commands.md#wait-for-the-results</c>). Waiting, batches, retries and
/// HTTP all pass the reports of the selected nodes to it.
/// </summary>
internal sealed class EventOutcome(Expectation expectation)
{
    private readonly SortedDictionary<string, EventReport> _reports = new(StringComparer.Ordinal);

    // Nodes that are known to have been alive, and nodes that need not be there at all.
    private readonly HashSet<string> _present = [];
    private readonly HashSet<string> _optional = [];
    private readonly HashSet<string> _ephemeral = [];
    private bool _isJob;

    public Expectation Expectation => expectation;

    /// <summary>The last report of each node, ordered by name.</summary>
    public IReadOnlyDictionary<string, EventReport> Reports => _reports;

    public int SucceededCount => Count(NodeOutcome.Succeeded);

    /// <summary>The nodes that should have succeeded.</summary>
    public int CountedCount => _reports.Count - Count(NodeOutcome.Excused);

    public OutcomeVerdict Verdict
    {
        get
        {
            List<EventReport> living = new List<EventReport>(_reports.Values).FindAll(
                static report => report.State is not (RunState.Down or RunState.JoinedLater));
            return JobVerdict(living)
                ?? (SucceededCount >= expectation.NeededOf(CountedCount) ? OutcomeVerdict.Success
                : living.Count > 0 && living.TrueForAll(static report => report.State == RunState.NoHandler)
                    ? OutcomeVerdict.NoHandler
                : CountedCount == 0 ? OutcomeVerdict.NoRun
                : OutcomeVerdict.TooFew);
        }
    }

    public void Add(string node, EventReport report)
    {
        if (report.State != RunState.Down)
        {
            _present.Add(node);
        }

        _reports[node] = report;
        _isJob |= report.IsJob || report.State is RunState.Queued or RunState.Taken or RunState.Elsewhere;
    }

    /// <summary>The node's report is out of date.</summary>
    public void Remove(string node) => _reports.Remove(node);

    /// <summary>The node was alive at the start, so <c>-expect=alive</c> does not excuse it.</summary>
    public void RecordAlive(string node) => _present.Add(node);

    /// <summary>The node counts only if the event reaches it, like a member that has left.</summary>
    public void MakeOptional(string node) => _optional.Add(node);

    /// <summary>The node does not count while it is down, unless it was present.</summary>
    public void MarkEphemeral(string node) => _ephemeral.Add(node);

    public NodeOutcome Of(string node)
    {
        EventReport report = _reports[node];
        bool mayBeAway = _optional.Contains(node)
            || ((expectation.IsOfLiving || _ephemeral.Contains(node)) && !_present.Contains(node));
        bool isExcused = report.State switch
        {
            RunState.Down or RunState.Unknown => mayBeAway,

            // HashiCorp Serf takes no jobs.
            RunState.Foreign => _isJob,
            _ => false,
        };
        return isExcused ? NodeOutcome.Excused : report.Outcome;
    }

    public int Count(NodeOutcome outcome) => Nodes(one => one == outcome).Count;

    /// <returns>The names of the nodes with such an outcome, in order.</returns>
    public List<string> Nodes(Predicate<NodeOutcome> isWanted) =>
        new List<string>(_reports.Keys).FindAll(node => isWanted(Of(node)));

    // The success of other handlers says nothing about the job. Agents before 1.18 do not mark the report
    // of the node that ran it.
    private OutcomeVerdict? JobVerdict(List<EventReport> living)
    {
        bool isMarked = living.Exists(static report => report.IsJob);
        bool HasEnded(EventReport one) =>
            one.State == RunState.Ended && (one.IsJob || one.HasRunJob || !isMarked);

        return !_isJob || living.Exists(HasEnded) ? null
            : living.Exists(static report => report.Outcome == NodeOutcome.Unfinished) ? OutcomeVerdict.TooFew
            : living.Exists(static report => report.State == RunState.Queued) ? OutcomeVerdict.JobQueued
            : OutcomeVerdict.JobWithoutResult;
    }
}
