using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.History;
using Serf.Cluster.Kept;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Rollouts;

/// <summary>
/// Decides which nodes a rollback need not change, and which are <i>sick</i> (<c>docs/protocol/kept.md#rollbacks</c>).
/// The failure of a sick node says nothing about the version, so it stops nothing. Other rollouts have neither.
/// </summary>
internal sealed class RollbackNodes(RolloutOptions options, FleetSurvey survey)
{
    private readonly HashSet<string> _sick = [];
    private readonly HashSet<string> _silentBefore = [];

    /// <summary>The members that count as a success without a batch.</summary>
    public List<RpcMember> Unchanged { get; } = [];

    /// <summary>What such a node would have reported.</summary>
    public EventReport UnchangedReport
    {
        get
        {
            string command = options.IsCommand ? ByteText.FromBytes(options.Payload) : "";
            return new(RunState.Ended, [new(command, 1, "", default, 0, RunOutcome.Unchanged.Output!, IsOver: true)]);
        }
    }

    public void MarkSick(string node) => _sick.Add(node);

    /// <summary>The member is about to get its batch.</summary>
    /// <param name="isUnhealthy">Its last run has not succeeded.</param>
    public void RecordBatch(RpcMember member, bool isUnhealthy)
    {
        string node = MemberSelection.NameOf(member);

        // What has failed another name there, such as a locked package database, fails this one too.
        string[] failed = member.Tags[ByteString.FromText(KeptEntry.FailedTag).Span].ToString().Split(',');
        bool failsOther = Array.Exists(failed, name => name.Length > 0 && name != options.Name.ToString());
        if (failsOther || (isUnhealthy && !MayBeOutage(node)))
        {
            _sick.Add(node);
        }

        if (FleetSurvey.KeepsRecords(member) && !survey.Records.ContainsKey(node))
        {
            _silentBefore.Add(node);
        }
    }

    /// <param name="report">It is no success.</param>
    public bool IsSick(string node, EventReport report)
    {
        if (!options.IsRollback)
        {
            return false;
        }

        // It has failed before, cannot fetch the files, or cannot run deploys.
        if (_sick.Contains(node))
        {
            return true;
        }

        // It has gone down before its batch, or has no room to store that.
        if (report.State == RunState.NotRun || report.HasDiskError)
        {
            return true;
        }

        // It had died already, and nobody knew.
        if (report.State is RunState.Down or RunState.Silent or RunState.Unknown)
        {
            return _silentBefore.Contains(node);
        }

        // No program has started, as with a wrong clock.
        return report.LastResults is [_, ..] results && results.TrueForAll(static result => result.Kind.IsRefusal);
    }

    public bool HasVersion(RpcMember member)
    {
        if (!options.IsRollback || options.Target.Details!.IsForced || !MemberSelection.IsAlive(member))
        {
            return false;
        }

        // The tag alone may be out of date, and the record alone has no label.
        string shown = member.Tags[ByteString.FromText(KeptEntry.TagPrefix + options.Name).Span].ToString();
        if (!ShortLabel.LabelsOf(options.Version).Any(label => ShortLabel.Means(shown, label)))
        {
            return false;
        }

        return survey.Records.TryGetValue(MemberSelection.NameOf(member), out RecordAnswer? answer) && Shows(answer);
    }

    /// <summary>The deploy that is being undone has reached an unchanged member after all.</summary>
    public bool HasLostVersion(RpcMember member) =>
        survey.Records.TryGetValue(MemberSelection.NameOf(member), out RecordAnswer? answer) && !Shows(answer);

    // The check of this very version has failed there, and has passed nowhere. If the node counted as sick, each repeat
    // of the rollback during an outage would take one more out of service.
    private bool MayBeOutage(string node) =>
        survey.LastOf(node) is { HasFailedCheck: true } last && last.Mark.Content == options.Content
        && !survey.Records.Values.Any(Shows);

    private bool Shows(RecordAnswer answer)
    {
        if (answer.Last is not { State: RecordState.Ok } last || last.Mark.Content != options.Content)
        {
            return false;
        }

        // Another version may be about to start.
        return answer.Accepted is not { } next || next.Event.Time <= last.Mark.Event.Time;
    }
}
