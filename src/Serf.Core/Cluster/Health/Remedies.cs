using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Deploys;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Jobs.WorkQueue;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Health;

/// <summary>Says what ends an alarm (<c>docs/protocol/alarms.md#remedies</c>).</summary>
internal static class Remedies
{
    public const string Repeat = "Mend the cause, and repeat its command";
    public const string RepeatOrRun = "Repeat its command, or run: ";
    public const string OutageFirst = "If an outage is the cause, mend that first";
    public const string IfNoOutage = "Only if there is none, ";
    public const string OfUnjoinedNode = "Start its peers, or let it reach them";
    public const string OfDisk = "Free space on that disk, or repair it. The agent then recovers by itself";
    public const string OfClock = "Set the clock there, for example with: timedatectl set-ntp true";
    public const string OfMissingVoters = "Start them. If most are gone for good: serf once -reset-voters";
    public const string OfReload = "To see what is wrong, and to try again, run there: serf reload";

    public const string OfStoppingMember =
        "It waits for its running jobs or commands, and begins no others. To see there what runs: serf handlers";

    public const string OfLostPings =
        "Let UDP through on the gossip port in both directions, or reduce the load on that server and its network";

    public const string OfLostEvents = "Read the agent's log. A member that is down may still bring the events. "
        + "Otherwise send them again if they are needed. This ends when all have arrived, or after 10 minutes";

    public const string OfHangingHandler = "Kill its process. Give it the option timeout:, within which a long run "
        + "raises no alarm. To see there what runs: serf handlers";

    public const string OfStalledQueue = "Kill the handler's process if it hangs. Give it the option timeout:, within "
        + "which a long job raises no alarm. To see on a worker what runs: serf handlers";

    public const string OfFullQueue =
        "Add workers, cancel jobs, or raise event_store_size on all nodes. To see all queues: serf queue";

    public const string OfFullFileStore =
        "Add workers, cancel jobs, free the disk, or raise file_store_size. To see all queues: serf queue";

    public const string Finish = "Finish: ";
    public const string Wait = "It ends when the catch-up has finished. To see what runs and who waits: serf kept";
    public const string OfDrainedQueue = "Run on one of those nodes: serf queue -resume";
    public const string OfSharedQueue = "Remove all but one there, and reload. To see them: serf handlers";

    private const string OutageBeforeRollback =
        "Look for an outage first, as of a database, in which a rollback would take another server";

    // More would not fit on a line.
    private const int NodeFlagCountMax = 5;

    /// <param name="cause">For an alarm whose reason does not name it.</param>
    public static string Resume(string? cause = null) =>
        (string.IsNullOrEmpty(cause) ? Repeat : $"Mend the cause ({cause}), and repeat its command")
        + ". A newer rollout also ends this alarm";

    // The key follows from the failure, so it stays while somebody copies it, and changes if that try fails too.
    public static string OfJob(OnceEnd failure)
    {
        long time = Math.Max(failure.At, 0);
        long dayNumber = new DateOnly(1970, 1, 1).DayNumber + (time / TimeSpan.MillisecondsPerDay);
        DateOnly day = DateOnly.FromDayNumber((int)Math.Min(dayNumber, DateOnly.MaxValue.DayNumber));
        string key = Word(OnceEnd.KeyOfTry(failure.Key, day, time), OnceEnd.KeyOfTry("NAME", day, time));
        return $"Run it again on a server: serf once {key} -- COMMAND    "
            + $"If it was removed: serf once -forget {Word(failure.Name, "NAME")}";
    }

    public static string OfOverdueJob(string job) =>
        $"Check that cron starts it. If it was removed: serf once -forget {Word(job, "NAME")}";

    /// <param name="id">Empty unless the run was for a user event.</param>
    public static string OfFailedHandler(string id) => id.Length == 0
        ? "This ends 10 minutes after the last failure. Mend the cause, which the agent's log shows"
        : "This ends 10 minutes after the last failure. Or mend the cause, and run: "
            + $"serf event -retry={Word(id, "ID")}";

    public static string OfMissing(List<string> nodes) => nodes is [{ } only]
        ? $"Start it, or repair its network. If it is gone for good: serf force-leave -prune {Word(only, "NODE")}"
        : "Start them, or repair their network. For each that is gone for good: serf force-leave -prune NODE";

    public static string OfFailedJobs(string queue) =>
        $"Mend the cause, and run: serf queue -retry-failed {Word(queue, "NAME")}    "
        + $"To discard them: serf queue -clear -state=failed {Word(queue, "NAME")}";

    public static string OfFailingJobs(JobFailure last)
    {
        // No job is to blame, and no process has old code.
        if (FailureText.IsStartFailure(last.Reason))
        {
            return "Mend the handler. It is started again by itself, and the first success ends this alarm";
        }

        return "Mend the cause. A persistent handler gets new code with a deploy, or with serf reload. "
            + "The jobs are retried by themselves, and the first success ends this alarm. "
            + $"If only that job is bad: serf queue -cancel={last.Id}";
    }

    public static string OfBlockedJobs(string queue) =>
        $"Mend the cause, or cancel the jobs. To see them: serf queue -list {Word(queue, "NAME")}";

    /// <param name="hasDelayed">The alarm is not about those jobs, so its remedy must spare them.</param>
    public static string OfQueueWithoutWorker(string queue, bool hasDelayed) =>
        "Start a worker. To discard the jobs instead: serf queue -clear "
        + $"{(hasDelayed ? "-state=waiting " : "")}{Word(queue, "NAME")}";

    /// <summary>For a rollout that is not kept. Only another run replaces the records of its nodes.</summary>
    public static string OfFailedBatch(ByteString key, List<string> nodes)
    {
        if (key != RecordProbe.Commands)
        {
            return Repeat + " for these nodes";
        }

        IEnumerable<string> flags = nodes.Take(NodeFlagCountMax).Select(static node => "-node=" + Word(node, "NODE"));
        return $"{Repeat}. To dismiss it: serf run -batch=100% {string.Join(' ', flags)} true";
    }

    public static string OfTrial(KeptStatus status, string version) =>
        $"{Finish}serf deploy {NameOf(status)} {Word(version, "VERSION")}    Undo: {Undo(status)}";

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

    private static string NameOf(KeptStatus status) => Word($"{status.Name}", "NAME");

    private static string KeptVersionOf(KeptStatus status) =>
        $"{NameOf(status)} {Word(status.Versions[0].Label, "VERSION")}";

    // Any member can choose these words, and people paste the command into a shell.
    private static string Word(string word, string placeholder)
    {
        if (word is "" or ['-', ..] || word.AsSpan().ContainsAny('\'', '\\') || VisibleText.Of(word) != word)
        {
            return placeholder;
        }

        bool isPlain = word.All(static letter => char.IsAsciiLetterOrDigit(letter) || "-_=.,:/%+@".Contains(letter));
        return isPlain ? word : $"'{word}'";
    }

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
