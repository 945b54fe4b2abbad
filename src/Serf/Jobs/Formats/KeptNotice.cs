using Serf.Cluster.Results;
using Serf.Formats.Json;
using Serf.Jobs.WorkQueue;

namespace Serf.Jobs.Formats;

/// <summary>Tells the sender of an event that has not succeeded that it may still run as a job.</summary>
internal static class KeptNotice
{
    /// <param name="job">The agent's entry for the event; null for none.</param>
    /// <param name="reliesOnOtherStores">See <see cref="IJobQueues.ReliesOnOtherStores"/>.</param>
    /// <param name="pause">See <see cref="IJobQueues.PauseOf"/>.</param>
    /// <param name="cancel">The call that drops the event.</param>
    /// <returns>Null if it does not run by itself any more.</returns>
    public static string? Of(
        OutcomeVerdict verdict, JobInfo? job, bool reliesOnOtherStores, string pause, string cancel) =>
        verdict == OutcomeVerdict.Success ? null : job switch
        {
            { KeptUntil: > 0 } =>
                $"The event is kept until {Timestamps.Text(job.KeptUntil)}, and runs if a node gets a one: handler "
                + $"for it. To drop it: {cancel}",
            { IsDelayed: true, WaitsFor.Length: 0 } =>
                $"The job stays in its queue, and runs no earlier than {Timestamps.Text(job.DueAt)}. "
                + $"To drop it: {cancel}",
            { Phase: not JobPhase.Failed } when pause.Length > 0 =>
                $"The job stays in its queue until it has run. This node is paused {pause}",
            { WaitsFor.Length: > 0 } =>
                $"The job stays in its queue until it has run. It waits for {job.WaitsFor}. To drop it: {cancel}",
            { Phase: not JobPhase.Failed } => $"The job stays in its queue until it has run. To drop it: {cancel}",
            _ when verdict is OutcomeVerdict.JobWithoutResult or OutcomeVerdict.JobQueued && pause.Length > 0 =>
                $"This node is paused {pause}",
            null when reliesOnOtherStores && verdict is OutcomeVerdict.NoHandler or OutcomeVerdict.NoRun =>
                "Nodes with an event store may keep the event for their event_store_age, and it runs if a node gets "
                + $"a one: handler for it. To drop it, on one of them: {cancel}",
            _ => null,
        };
}
