using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using static Serf.Deploys.Rollouts.MemberSelection;

namespace Serf.Deploys.Rollouts;

/// <summary>Decides from the reports on a fetch which nodes lack the files.</summary>
/// <param name="members">Those that will run the event. The live ones count even if they go meanwhile.</param>
internal sealed class TransferReports(List<RpcMember> members)
{
    private readonly HashSet<string> _names = [.. members.ConvertAll(NameOf)];
    private readonly HashSet<string> _alive = [.. members.FindAll(IsAlive).ConvertAll(NameOf)];
    private readonly SortedDictionary<string, EventReport> _reports = new(StringComparer.Ordinal);

    public IEnumerable<EventReport> All => _reports.Values;

    public int CountedCount => All.Count(static report => report.IsCounted);

    /// <summary>All nodes that the filters select, and that do not have the files.</summary>
    public List<KeyValuePair<string, EventReport>> Lacking => [.. _reports.Where(static one => LacksFiles(one.Value))];

    /// <summary>Those of them that will run the event.</summary>
    public List<KeyValuePair<string, EventReport>> Failures => Lacking.FindAll(one => _names.Contains(one.Key));

    public void Take(string node, EventReport report)
    {
        if (report.LastResults.Exists(static one => one.Kind == FailureKind.RefusedByStoppingAgent))
        {
            report = new(RunState.Down, []);
        }

        if (report.State == RunState.Down && !_alive.Contains(node))
        {
            _reports.Remove(node);
            return;
        }

        // The handler will not run at the node's return, so no line must promise that.
        _reports[node] = report with { KeepsEvents = false };
    }

    // The order of a fetch among other events makes no difference.
    private static bool LacksFiles(EventReport report) =>
        report.IsCounted && !(report with { OutOfOrderWith = null }).IsSuccess;
}
