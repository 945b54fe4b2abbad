using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Alarms;

/// <summary>Says what ends an alarm of a rollout (<c>docs/protocol/alarms.md#remedies</c>).</summary>
internal static class RolloutRemedies
{
    public const string Repeat = "Mend the cause, and repeat its command";
    public const string RepeatOrRun = "Repeat its command, or run: ";
    public const string OutageFirst = "If an outage is the cause, mend that first";
    public const string IfNoOutage = "Only if there is none, ";

    public const string Finish = "Finish: ";
    public const string Wait = "It ends when the catch-up has finished. To see what runs and who waits: serf kept";

    private const string OutageBeforeRollback =
        "Look for an outage first, as of a database, in which a rollback would take another server";

    // More would not fit on a line.
    private const int NodeFlagCountMax = 5;

    /// <param name="cause">For an alarm whose reason does not name it.</param>
    public static string Resume(string? cause = null) =>
        (string.IsNullOrEmpty(cause) ? Repeat : $"Mend the cause ({cause}), and repeat its command")
        + ". A newer rollout also ends this alarm";

    /// <summary>For a rollout that is not kept. Only another run replaces the records of its nodes.</summary>
    public static string OfFailedBatch(ByteString key, List<string> nodes)
    {
        if (key != RecordProbe.Commands)
        {
            return Repeat + " for these nodes";
        }

        IEnumerable<string> flags =
            nodes.Take(NodeFlagCountMax).Select(static node => "-node=" + ShellWord.Of(node, "NODE"));
        return $"{Repeat}. To dismiss it: serf run -batch=100% {string.Join(' ', flags)} true";
    }

    public static string OfTrial(KeptStatus status, string version) =>
        $"{Finish}serf deploy {NameOf(status)} {ShellWord.Of(version, "VERSION")}    Undo: {Undo(status)}";

    public static string OfUnfinished(KeptStatus status) => RepeatOrRun + Undo(status);

    /// <summary>For a version that has failed, and is not kept.</summary>
    public static string OfAttempt(KeptStatus status) => $"{Repeat}. {WayToGiveUp("it", status)}";

    /// <summary>For such a version if the kept one passes nowhere either. A rollback alone cannot help.</summary>
    public static string OfAttemptInOutage(KeptStatus status) =>
        $"Mend the cause first: the kept version fails its check too. Then repeat its command, or run: {Undo(status)}";

    /// <summary>The kept version works nowhere. It may still work where only the new one has failed.</summary>
    /// <param name="nodes">Its last run has failed there.</param>
    public static string AfterFailureOfKeptVersion(List<string> nodes, string remedy) =>
        $"{OutageFirst}: the kept version has failed on {NameList.Of(nodes)} too. {remedy}";

    /// <summary>The version may have taken these nodes down, and a repeat would take the next.</summary>
    public static string OfLostNodes(KeptStatus status, List<string> nodes) =>
        $"Find out what has taken {NameList.Of(nodes)} down. {WayToGiveUp("the rollout", status)}";

    /// <summary>For a node on which a rollback to the kept version has failed.</summary>
    public static string OfFailedReturn(KeptStatus status) =>
        $"Mend the cause, and run: serf rollback {KeptVersionOf(status)}";

    /// <summary>For a version that has worked before. Its failure may well be an outage.</summary>
    public static string OfFailedRollback(KeptStatus status)
    {
        string caution = RollbackRisksServer(status) ? OutageBeforeRollback + ". " : "";
        return $"{caution}If only that version is to blame, run: {Undo(status)}";
    }

    public static string OfStoppedAttempt(KeptStatus status) =>
        $"Check that, then repeat its command. To give it up: serf rollback {KeptVersionOf(status)}";

    public static string OfFailedCheck(KeptStatus status)
    {
        if (CautionBeforeForce(status) is { } caution)
        {
            return caution;
        }

        // Such a node may be down, which takes seconds to show. With -force, a deploy would go on to the next one.
        List<string> outOfService = status.Nodes
            .FindAll(static node => node is { State: KeptNode.Pending or KeptNode.Failed, Version: "" })
            .ConvertAll(static node => node.Name);
        if (outOfService.Count > 0)
        {
            return $"{OutageFirst}. Get {NameList.Of(outOfService)} into service, "
                + "before you install it again with -force";
        }

        return $"{OutageFirst}. {IfNoOutage}install it again: serf deploy -force {KeptVersionOf(status)}";
    }

    /// <summary>A version can be kept although it has taken a node down. It could take the next.</summary>
    /// <returns>Null unless a node is down that has not passed the kept version.</returns>
    public static string? CautionBeforeForce(KeptStatus status)
    {
        List<string> down = DownWithoutKept(status);
        return down.Count == 0
            ? null
            : $"Find out what has taken {NameList.Of(down)} down, before you install it again with -force";
    }

    /// <summary>The nodes that may have gone down in a batch, which takes the tag of the kept version.</summary>
    public static List<string> DownWithoutKept(KeptStatus status) => status.Nodes
        .FindAll(node => node.State == KeptNode.Down && node.Version != status.Versions[0].Label)
        .ConvertAll(static node => node.Name);

    /// <summary>The unfinished rollout is a rollback that leads away from the kept version.</summary>
    public static bool IsRollingBack(KeptStatus status) =>
        status is { IsUnfinished: true, Versions: [{ } kept, ..] } && status.UndoSerial != kept.Serial;

    /// <summary>Which command repeats a kept version where it has failed. Verdicts name the same one.</summary>
    public static bool IsRepeatedByRollback(UserEvent version) =>
        !version.IsDeploy || version.Details is { IsRollback: true };

    // The node refuses the retries of a catch-up that a signer has stopped.
    public static string OfInstallation(KeptStatus status, EventId run) =>
        $"Wait for it. If it hangs: serf run -stop={run} && serf deploy {KeptVersionOf(status)}";

    // An agent that must not hold the files cannot search for them.
    public static string OfFailedStart(KeptStatus status, KeptNode node) =>
        $"See the log of {node.Name}. If no live node has the files, {WithFiles(status)}. "
        + $"Otherwise: {OfNode(status, node)}";

    /// <summary>For a node that lacks the kept version, and is not catching up.</summary>
    public static string OfNode(KeptStatus status, KeptNode node)
    {
        if (status.IsUnfinished || status.Record is null)
        {
            bool hasFailed = status.IsDeploy && status.Nodes.Exists(static one => one.State == KeptNode.Failed);
            return hasFailed ? OfAttempt(status) : OfUnfinished(status);
        }

        string install = $"serf {(status.IsDeploy ? "deploy" : "rollback")} {KeptVersionOf(status)}";
        return node.State switch
        {
            KeptNode.Unsupported => $"Upgrade Serf on {node.Name}",
            KeptNode.NoHandler => $"Add the handler on {node.Name}, or change its tags so that it is not selected",
            KeptNode.Refused => $"Add the signer on {node.Name}, or repeat its command as a signer that it lists",
            KeptNode.Stranded when status.IsDeploy => $"To leave what is installed there: {install}",
            KeptNode.Stranded => "Repeat the command of the kept version",
            KeptNode.Pending when node.Version == ShortLabel.Unknown => $"Remove or shorten tags of {node.Name}",
            _ when status.LacksFiles => $"Start a node that has its files, or {WithFiles(status)}",
            KeptNode.Failed when IsRepeatedByRollback(status.Record) => OfFailedReturn(status),
            KeptNode.Failed => $"Mend the cause, and run: {install}",
            _ => $"To install it: {install}",
        };
    }

    private static string Undo(KeptStatus status)
    {
        if (status.Versions is not [{ } kept, ..])
        {
            return $"serf kept -delete {NameOf(status)}";
        }

        // Otherwise a rollback without a version would repeat a failed rollback, or be refused.
        bool leadsToKept = status.IsUnfinished && status.UndoSerial == kept.Serial;
        return $"serf rollback {(leadsToKept ? NameOf(status) : KeptVersionOf(status))}";
    }

    private static string NameOf(KeptStatus status) => ShellWord.Of($"{status.Name}", "NAME");

    private static string KeptVersionOf(KeptStatus status) =>
        $"{NameOf(status)} {ShellWord.Of(status.Versions[0].Label, "VERSION")}";

    private static string WayToGiveUp(string subject, KeptStatus status)
    {
        if (IsRollingBack(status))
        {
            return OfFailedRollback(status);
        }

        return RollbackRisksServer(status)
            ? $"{OutageBeforeRollback}. {IfNoOutage}give {subject} up: {Undo(status)}"
            : $"To give {subject} up: {Undo(status)}";
    }

    // One server is out of service, and another serves a version that the rollback replaces. A typed one asks nobody.
    private static bool RollbackRisksServer(KeptStatus status) => status is { IsDeploy: true, Record: not null }
        && status.Nodes.Exists(static node => node.State == KeptNode.Failed)
        && status.Nodes.Exists(static node => node is { State: KeptNode.Differs, Version: not "" });

    private static string WithFiles(KeptStatus status) =>
        status.IsDeploy ? "deploy again: repeat its command with the files" : "repeat its command with them";
}
