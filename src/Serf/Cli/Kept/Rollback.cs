using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Primitives.Text;
using Serf.Rollouts;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Kept;

/// <summary>Rolls out a remembered version (<c>docs/commands.md#rollback</c>).</summary>
internal sealed class Rollback(CliContext context, VersionFlags flags, VersionRollout rollout)
{
    /// <param name="kept">Its name is kept.</param>
    /// <param name="name">Of the version; null to undo the last deploy.</param>
    /// <param name="key">Null if nothing is signed.</param>
    /// <returns>The exit code.</returns>
    public int Run(KeptRollout kept, string? name, SigningKey? key)
    {
        KeptStatus status = kept.Status!;
        VersionChoice choice = new(status);
        if ((name is null ? choice.BeforeLastDeploy() : choice.Named(name)) is not { } version)
        {
            Print($"{status.Name} is already rolled back to {status.Versions[0].Label}, so nothing changes. "
                + "To go further back, name a version");
            return kept.ReportStranded(status, rollout.Next);
        }

        EventTarget target = EventTarget.Of([], version.Record.Target?.Filters ?? []);
        WantedVersion wanted = choice.Prepare(version, target, flags, key);
        Print($"Rolling {status.Name} back to {status.NameOf(version)}");
        MentionStranded(status, target, rollout.Members);
        if (name is null && version.Record == status.Record && status.IsUniform)
        {
            Hint.Write(context, VisibleText.Of(
                $"the last deploy has changed no node, so {version.Label} stays. To go further back, name a version"));
        }

        // To name the kept version undoes nothing, unless a later rollout has failed.
        bool undoes = version.Record != status.Record || version.Serial == status.UndoSerial;
        return rollout.Run(kept, wanted with { Details = wanted.Details with { IsRollback = undoes } });
    }

    private void MentionStranded(KeptStatus status, EventTarget target, List<RpcMember> members)
    {
        List<string> stranded = members
            .FindAll(member => !target.IsEverybody && !target.Selects(member.Name, member.Tags))
            .ConvertAll(MemberSelection.NameOf)
            .FindAll(name => status.Nodes.Exists(node => node.Name == name && node.State != KeptNode.Pending));
        if (stranded.Count > 0)
        {
            Print($"Warning: this version is not for {NameList.Of(stranded)}, so what was installed there stays");
        }
    }

    private void Print(string text) => context.Error.Write(VisibleText.Of(text) + "\n");
}
