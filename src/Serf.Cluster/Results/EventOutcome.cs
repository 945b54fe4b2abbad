using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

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
/// The one rule for success (<c>docs/event-handlers.md#wait-for-the-results</c>). Waiting, batches, retries and
/// HTTP all pass the reports of the selected nodes to it.
/// </summary>
internal sealed class EventOutcome(Expectation expectation)
{
    private readonly SortedDictionary<string, EventReport> _reports = new(StringComparer.Ordinal);

    // Nodes that are known to have been alive, and nodes that need not be there at all.
    private readonly HashSet<string> _present = [];
    private readonly HashSet<string> _optional = [];
    private readonly HashSet<string> _ephemeral = [];
    private readonly HashSet<string> _named = [];
    private bool _isJob;

    // Only the run of the job counts. A list of results, or a retry of other handlers, is about all handlers.
    private bool _isForJob;
    private bool _hasJobSucceeded;

    public Expectation Expectation => expectation;

    /// <summary>The last report of each node, ordered by name.</summary>
    public IReadOnlyDictionary<string, EventReport> Reports => _reports;

    /// <summary>Null unless the verdict rests on the agent's job table, because no node has reported a run.</summary>
    public EventFate? Fate { get; private set; }

    public int SucceededCount => Count(NodeOutcome.Succeeded);

    /// <summary>The nodes that should have succeeded.</summary>
    public int CountedCount => _reports.Count - Count(NodeOutcome.Excused);

    public OutcomeVerdict Verdict
    {
        get
        {
            List<EventReport> living =
                [.. _reports.Values.Where(static one => one.State is not (RunState.Down or RunState.JoinedLater))];
            if (JobVerdict(living) is { } ofJob)
            {
                return ofJob;
            }

            if (SucceededCount >= expectation.NeededOf(CountedCount))
            {
                return OutcomeVerdict.Success;
            }

            if (living.Count > 0 && living.TrueForAll(static report => report.State == RunState.NoHandler))
            {
                return OutcomeVerdict.NoHandler;
            }

            return CountedCount == 0 ? OutcomeVerdict.NoRun : OutcomeVerdict.TooFew;
        }
    }

    public void Add(string node, EventReport report)
    {
        if (report.State != RunState.Down)
        {
            _present.Add(node);
        }

        _reports[node] = report;
        if (report.IsJob || report.State is RunState.Queued or RunState.Taken or RunState.Elsewhere)
        {
            _isJob = true;
        }

        _isForJob |= report.IsForJob;
        _hasJobSucceeded |= report.HasJobSucceeded;
    }

    /// <summary>Lets the end of a job stand in for its worker's report. It comes after all reports.</summary>
    public void Add(EventFate fate)
    {
        _isForJob = true;

        // A worker's own word has the output, and a cancelled job may still be running.
        if (_reports.Values.Any(static report => report.DecidesJob || report.State == RunState.Taken))
        {
            return;
        }

        Fate = fate;

        // A job needs no particular node.
        foreach (string node in _reports.Keys.ToList())
        {
            if (_reports[node] is { IsFinal: false, State: not RunState.Waiting })
            {
                _reports[node] = new EventReport(RunState.Elsewhere, []) { IsJob = true };
            }
        }

        if (fate.ToReport() is { } ofWorker)
        {
            Add(fate.Worker, ofWorker);
        }
    }

    /// <summary>The node's report is out of date.</summary>
    public void Remove(string node) => _reports.Remove(node);

    /// <summary>The node was alive at the start, so <c>-expect=alive</c> does not excuse it.</summary>
    public void RecordAlive(string node) => _present.Add(node);

    /// <summary>The node counts only if the event reaches it, like a member that has left.</summary>
    public void MakeOptional(string node) => _optional.Add(node);

    /// <summary>The node does not count while it is down, unless it was present.</summary>
    public void MarkEphemeral(string node) => _ephemeral.Add(node);

    /// <summary>The user has named these nodes, so each fails if it has no handler.</summary>
    public void MarkNamed(IEnumerable<ByteString> nodes) =>
        _named.UnionWith(nodes.Select(static node => node.ToString()));

    public NodeOutcome Of(string node)
    {
        EventReport report = _reports[node];
        if (_isForJob)
        {
            return OutcomeOfJob(report);
        }

        // A job needs no particular node.
        if (report.State == RunState.NoHandler && (report.IsNamed || _named.Contains(node)) && !_isJob)
        {
            return NodeOutcome.Failed;
        }

        bool isExcused = report.State switch
        {
            RunState.Down or RunState.Unknown => MayBeAway(node),

            // HashiCorp Serf takes no jobs.
            RunState.Foreign => _isJob,
            _ => false,
        };
        return isExcused ? NodeOutcome.Excused : report.Outcome;
    }

    public int Count(NodeOutcome outcome) => _reports.Keys.Count(node => Of(node) == outcome);

    /// <returns>The names of the nodes with such an outcome, in order.</returns>
    public List<string> Nodes(Predicate<NodeOutcome> isWanted) =>
        [.. _reports.Keys.Where(node => isWanted(Of(node)))];

    /// <summary>
    /// Asserts that a success follows from the runs, whatever the nodes have reported. Only the simulator and tests
    /// call it.
    /// </summary>
    public void Verify()
    {
        int successCount = 0;
        foreach ((string node, EventReport report) in _reports)
        {
            bool mayHaveRun = _isForJob
                ? !_hasJobSucceeded && (report.DecidesJob || report.State == RunState.Taken)
                : report.State is RunState.Ended or RunState.Waiting or RunState.Taken or RunState.Silent;
            Invariant.Holds(
                !mayHaveRun || Of(node) != NodeOutcome.Excused, "a node that has run, or may have, counts");
            bool hasSucceeded = _isForJob
                ? report.HasJobSucceeded
                : report is { State: RunState.Ended, IsOutOfOrder: false }
                    && report.LastResults.TrueForAll(static result => result.IsSuccess);
            if (hasSucceeded)
            {
                successCount++;
            }
        }

        Invariant.Holds(SucceededCount == successCount);
        if (Verdict != OutcomeVerdict.Success)
        {
            return;
        }

        Invariant.Holds(successCount > 0 || expectation.Number == 0, "a success needs a successful run");
        if (expectation is { IsShare: true, Number: 100 })
        {
            Invariant.Holds(successCount == CountedCount, "a successful verdict has a success for each counted node");
        }
    }

    // The node's other handlers have no say, and a node that is down or has forgotten the job has none either.
    private NodeOutcome OutcomeOfJob(EventReport report)
    {
        if (report.HasJobSucceeded)
        {
            return NodeOutcome.Succeeded;
        }

        // After a crash or a partition, a job may have runs on several nodes. One success ends it.
        if (_hasJobSucceeded)
        {
            return NodeOutcome.Excused;
        }

        if (report.DecidesJob)
        {
            return NodeOutcome.Failed;
        }

        return report.State == RunState.Taken ? NodeOutcome.Unfinished : NodeOutcome.Excused;
    }

    private bool MayBeAway(string node)
    {
        if (_optional.Contains(node))
        {
            return true;
        }

        // It may have failed the event before it went.
        if (_present.Contains(node))
        {
            return false;
        }

        return expectation.IsOfLiving || _ephemeral.Contains(node);
    }

    // The success of other handlers says nothing about the job.
    private OutcomeVerdict? JobVerdict(List<EventReport> living)
    {
        if (!(_isJob || _isForJob) || _reports.Values.Any(static report => report.DecidesJob))
        {
            return null;
        }

        if (Count(NodeOutcome.Unfinished) > 0)
        {
            return OutcomeVerdict.TooFew;
        }

        // The requester would have told the fate of a job that is no longer open.
        if ((_isForJob && Fate is null) || living.Exists(static report => report.State == RunState.Queued))
        {
            return OutcomeVerdict.JobQueued;
        }

        return OutcomeVerdict.JobWithoutResult;
    }
}
