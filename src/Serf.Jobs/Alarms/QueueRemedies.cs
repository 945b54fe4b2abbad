using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Jobs.WorkQueue;

namespace Serf.Jobs.Alarms;

/// <summary>Says what ends an alarm of a queue (<c>docs/protocol/alarms.md#remedies</c>).</summary>
internal static class QueueRemedies
{
    public const string OfDrainedQueue = "Run on one of those nodes: serf queue -resume";
    public const string OfSharedQueue = "Remove all but one there, and reload. To see them: serf handlers";

    public const string OfStalledQueue = "Kill the handler's process if it hangs. Give it the option timeout:, within "
        + "which a long job raises no alarm. To see on a worker what runs: serf handlers";

    public const string OfFullQueue =
        "Add workers, cancel jobs, or raise event_store_size on all nodes. To see all queues: serf queue";

    public const string OfFullFileStore =
        "Add workers, cancel jobs, free the disk, or raise file_store_size. To see all queues: serf queue";

    public static string OfFailedJobs(string queue) =>
        $"Mend the cause, and run: serf queue -retry-failed {ShellWord.Of(queue, "NAME")}    "
        + $"To discard them: serf queue -clear -state=failed {ShellWord.Of(queue, "NAME")}";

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
        $"Mend the cause, or cancel the jobs. To see them: serf queue -list {ShellWord.Of(queue, "NAME")}";

    /// <param name="hasDelayed">The alarm is not about those jobs, so its remedy must spare them.</param>
    public static string OfQueueWithoutWorker(string queue, bool hasDelayed) =>
        "Start a worker. To discard the jobs instead: serf queue -clear "
        + $"{(hasDelayed ? "-state=waiting " : "")}{ShellWord.Of(queue, "NAME")}";
}
