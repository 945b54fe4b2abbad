using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Http.Metrics;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Server;
using static Serf.Http.Metrics.MetricsText;

namespace Serf.Jobs.Http;

/// <summary>The metrics of work queues.</summary>
internal sealed class JobMetrics(IClientAgent agent, MetricsText text)
{
    public void WriteQueues(Instant now)
    {
        text.Begin("serf_draining", Gauge, "1 if this node has been told to take no jobs.");
        text.Add("serf_draining", agent.Jobs.IsDraining ? 1 : 0);

        // Clients can invent names, so only queues are labels. Names that look alike share one series.
        SortedDictionary<string, List<QueueSummary>> queues = new(StringComparer.Ordinal);
        long unhandledCount = 0;
        foreach (QueueSummary queue in agent.Jobs.Summarize(now))
        {
            unhandledCount += queue.IsQueue ? 0 : queue.WaitingCount;
            if (queue.IsQueue)
            {
                string name = VisibleText.Of(queue.Name.ToString());
                queues[name] = [.. queues.GetValueOrDefault(name) ?? [], queue];
            }
        }

        text.Begin("serf_unhandled_events", Gauge, "Kept events that no handler in the cluster has received.");
        text.Add("serf_unhandled_events", unhandledCount);
        text.Begin("serf_jobs", Gauge, "Jobs in the cluster, by queue and state.");
        Write("serf_jobs", "waiting", static queue => queue.WaitingCount);
        Write("serf_jobs", "running", static queue => queue.RunningCount);
        Write("serf_jobs", "failed", static queue => queue.FailedCount);
        text.Begin("serf_jobs_succeeded_total", Counter, "Jobs that have succeeded on any node, by queue.");
        Write("serf_jobs_succeeded_total", "", static queue => queue.SucceededCount);
        text.Begin("serf_job_workers", Gauge, "Live nodes with a handler for the queue, by state.");
        foreach (string state in (string[])["active", "backing_off", "draining"])
        {
            Write("serf_job_workers", state, queue => queue.Workers.Count(one => StateOf(one) == state));
        }

        text.Begin("serf_jobs_oldest_seconds", Gauge, "Age of the oldest waiting job, or 0.");
        long wallTime = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach ((string name, List<QueueSummary> alike) in queues)
        {
            long age = 0;
            alike.ForEach(queue => age = Math.Max(age, queue.OldestAt == 0 ? 0 : wallTime - queue.OldestAt));
            text.Add("serf_jobs_oldest_seconds", age / 1000.0, ("queue", name));
        }

        // They are no state of serf_jobs, whose sum tells autoscalers how much work there is.
        text.Begin("serf_jobs_delayed", Gauge, "Jobs in the cluster whose time has not come, by queue.");
        Write("serf_jobs_delayed", "", static queue => queue.DelayedCount);
        text.Begin("serf_jobs_next_due_timestamp_seconds", Gauge, "When the next delayed job of a queue is due.");
        foreach ((string name, List<QueueSummary> alike) in queues)
        {
            if (alike.FindAll(static queue => queue.DelayedCount > 0) is [_, ..] delaying)
            {
                long next = delaying.Min(static queue => queue.NextDueAt);
                text.Add("serf_jobs_next_due_timestamp_seconds", next / 1000.0, ("queue", name));
            }
        }

        WriteRoom(queues);

        static string StateOf(WorkerSummary worker) =>
            worker.IsDraining ? "draining" : worker.IsBackingOff ? "backing_off" : "active";

        void Write(string metric, string state, Func<QueueSummary, double> value)
        {
            foreach ((string name, List<QueueSummary> alike) in queues)
            {
                double sum = 0;
                alike.ForEach(queue => sum += value(queue));
                text.Add(metric, sum, state.Length == 0 ? [("queue", name)] : [("queue", name), ("state", state)]);
            }
        }
    }

    public void WriteAlarms(OwnAlarms alarms)
    {
        // Names that look alike share one series.
        text.Begin("serf_jobs_alarm", Gauge, "1 for each alarm of a queue, by its kind.");
        foreach (Alarm alarm in alarms.Queues.DistinctBy(static one => (VisibleText.Of(one.Name), one.Kind)))
        {
            text.Add("serf_jobs_alarm", 1, ("queue", VisibleText.Of(alarm.Name)), ("kind", alarm.Kind));
        }
    }

    private void WriteRoom(SortedDictionary<string, List<QueueSummary>> queues)
    {
        Write("serf_job_room_used_bytes", "The room that the jobs of a queue take.", static queue => queue.Size);
        Write("serf_job_room_delayed_bytes", "The part for delayed jobs.", static queue => queue.DelayedSize);
        text.Begin("serf_job_room_bytes", Gauge, "The room for the jobs of all queues.");
        if (queues.Values.FirstOrDefault() is [{ } any, ..])
        {
            text.Add("serf_job_room_bytes", any.Room);
        }

        text.Begin("serf_job_files_bytes", Gauge, "The files and large payloads of jobs on this node.");
        text.Add("serf_job_files_bytes", agent.Uploads.JobSize);
        text.Begin("serf_job_files_room_bytes", Gauge, "The room for them: half of file_store_size.");
        text.Add("serf_job_files_room_bytes", agent.Uploads.JobRoom);

        void Write(string metric, string help, Func<QueueSummary, long> size)
        {
            text.Begin(metric, Gauge, help);
            foreach ((string name, List<QueueSummary> alike) in queues)
            {
                text.Add(metric, alike.Sum(size), ("queue", name));
            }
        }
    }
}
