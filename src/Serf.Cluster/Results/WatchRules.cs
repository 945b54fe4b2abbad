using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results;

/// <summary>
/// What an extension changes in one watch of the <see cref="ResultCollector"/>. The defaults are those of a plain
/// event, of which each selected node owes a report.
/// </summary>
internal abstract class WatchRules
{
    public static WatchRules Plain { get; } = new PlainRules();

    /// <summary>A node runs the event at once or never, and in no order. One that stops stays for the client.</summary>
    public virtual bool IsImmediate => false;

    /// <summary>The extension can answer for some members, so each change of its state begins a round.</summary>
    public virtual bool MayInfer => false;

    /// <summary>The extension knows whom to ask, so the member list need not be compared yet.</summary>
    public virtual bool DefersComparison => false;

    /// <summary>A node that is not selected yet may still run the event.</summary>
    public virtual bool IsOpen => false;

    /// <summary>The watch goes on although all nodes have reported.</summary>
    public virtual bool IsUndecided => false;

    /// <summary>The node owes no report, although the target does not name it and may select it.</summary>
    public virtual bool Excuses(PendingResults watch, ByteString name, Tags? tags) => false;

    /// <summary>This node has reported, so the watch knows the name and the target of the event.</summary>
    public virtual void OnOwnReport(EventReport report, Instant now)
    {
    }

    /// <summary>Some nodes are about to be asked.</summary>
    /// <returns>True if the deferred comparison is due.</returns>
    public virtual bool BeginRound() => false;

    /// <param name="report">What the member would answer; null if it is too early to tell.</param>
    /// <returns>False if the member must be asked.</returns>
    public virtual bool TryInfer(ClusterMember member, Instant now, out EventReport? report)
    {
        report = null;
        return false;
    }

    /// <summary>A member has answered.</summary>
    /// <returns>The report with what the extension knows better; null if it does not count.</returns>
    public virtual EventReport? Review(ClusterMember member, EventReport report) => report;

    /// <returns>Null, or the report that counts in place of <see cref="ResultSelection.Review"/>.</returns>
    public virtual EventReport? Overrule(PendingResults watch, ClusterMember member, EventReport report) => null;

    /// <summary>A report differs from the last one of its node.</summary>
    public virtual void OnNewReport(EventReport report, Instant now)
    {
    }

    /// <returns>The report as the client gets it.</returns>
    public virtual EventReport Present(EventReport report) => report;

    /// <summary>The watch waits for this member, although it is not alive.</summary>
    public virtual bool AwaitsAbsent(ByteString name) => false;

    /// <summary>The watch has ended before the node's last report.</summary>
    /// <param name="last">Its report so far, or that of a silent node.</param>
    /// <returns>Null if the node counts as unfinished or down.</returns>
    public virtual EventReport? ReportOfUnfinished(
        ByteString name, ClusterMember? member, EventReport last, Instant now) => null;

    /// <returns>Null if only the reports tell how the event has ended.</returns>
    public virtual EventFate? Fate() => null;

    private sealed class PlainRules : WatchRules;
}
