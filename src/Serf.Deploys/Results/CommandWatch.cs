using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Deploys.Results;

/// <summary>The rules for the results of a command (<c>docs/protocol/run.md</c>).</summary>
internal sealed class CommandWatch(RemoteCommand command, long startsUntil) : WatchRules
{
    public RemoteCommand Command => command;

    /// <summary>When the command expires, in milliseconds since 1970.</summary>
    public long StartsUntil => startsUntil;

    public override bool IsImmediate => true;

    // A node that has lost its signers during the command still owes the result.
    public override bool Excuses(PendingResults watch, ByteString name, Tags? tags) =>
        CommandsTag.RunsNone(tags) && !watch.HasBegun(name);

    // The command may still arrive. Only the node's refusal promises that it will not start.
    public override EventReport Review(ClusterMember member, EventReport report) =>
        report.HasDiskError ? report with { Results = [] } : report;

    public override EventReport? Overrule(PendingResults watch, ClusterMember member, EventReport report)
    {
        if (report.State != RunState.NoHandler)
        {
            return null;
        }

        if (EmbeddedTag.IsIn(member.Tags))
        {
            return watch.Target?.Names(member.Name) == true
                ? EventReport.RefusalOfCommand(EmbeddedTag.NoCommands)
                : report;
        }

        // A node without a store has no handler for a command.
        return !report.KeepsEvents && watch.Target?.Selects(member.Name, member.Tags) != false
            ? EventReport.RefusalOfCommand(SignatureGate.NoCommands)
            : null;
    }
}
