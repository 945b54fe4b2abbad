using System;
using System.Collections.Generic;
using Serf.Cluster.Health;
using Serf.Jobs.WorkQueue;
using Serf.Primitives.Text;

namespace Serf.Jobs.Alarms;

/// <summary>Decides which queues are broken (<c>docs/protocol/alarms.md#queues</c>).</summary>
internal static class QueueAlarms
{
    private const int NameCountMax = 3;

    /// <returns>For each queue, what still goes wrong comes before the jobs that are given up.</returns>
    public static List<Alarm> Of(List<QueueCondition> queues)
    {
        List<Alarm> alarms = [];
        foreach (QueueCondition queue in queues)
        {
            if (LacksWorker(queue))
            {
                alarms.Add(OfWaiting(queue));
            }
            else if (queue is { StalledFor: { } time, LastFailing: null })
            {
                alarms.Add(OfStalled(queue.Summary, time));
            }

            if (queue.IsFull || queue.IsFullOfDelayed)
            {
                alarms.Add(OfFull(queue));
            }

            if (queue.LastFailing is { } failure)
            {
                alarms.Add(OfFailing($"{queue.Summary.Name}", failure));
            }

            if (queue.SharingNodes.Count > 0)
            {
                alarms.Add(OfShared($"{queue.Summary.Name}", queue.SharingNodes));
            }

            if (queue.Summary.FailedCount > 0)
            {
                alarms.Add(OfFailed(queue));
            }
        }

        return alarms;
    }

    private static bool LacksWorker(QueueCondition queue)
    {
        if (queue.Summary.WaitingCount == 0 || queue.Summary.Workers.Exists(static worker => !worker.IsDraining))
        {
            return false;
        }

        // A worker that is being restarted finishes its jobs first, however long they take.
        if (queue.Summary.RunningCount > 0)
        {
            return false;
        }

        return queue.IsWorkerOverdue;
    }

    private static Alarm OfWaiting(QueueCondition queue)
    {
        string name = $"{queue.Summary.Name}";
        string text = $"Queue {name}: {Count(queue.Summary.WaitingCount)} waiting";
        List<string> drained = queue.Summary.Workers.ConvertAll(static worker => $"{worker.Node}");
        if (drained.Count > 0)
        {
            string nodes = "drained: " + NameList.Of(drained, NameCountMax);
            return new Alarm(Alarm.QueueWaiting, name, text + ", all workers are draining", nodes, drained)
            {
                Remedy = QueueRemedies.OfDrainedQueue,
            };
        }

        string reason = "no live node has a one: handler for it";
        if (queue.LastWorker.Length > 0)
        {
            reason += $"; the last was {queue.LastWorker}";
        }

        return new Alarm(Alarm.QueueWaiting, name, text + ", no worker", reason, [])
        {
            Remedy = QueueRemedies.OfQueueWithoutWorker(name, hasDelayed: queue.Summary.DelayedCount > 0),
        };
    }

    private static Alarm OfStalled(QueueSummary queue, TimeSpan time)
    {
        string name = $"{queue.Name}";
        string text = $"Queue {name}: {Count(queue.WaitingCount)} waiting, and none has ended for "
            + $"{(long)time.TotalMinutes} minutes";
        if (queue.WaitReason.Length > 0)
        {
            return new Alarm(Alarm.QueueStalled, name, text, queue.WaitReason, [])
            {
                Remedy = QueueRemedies.OfBlockedJobs(name),
            };
        }

        // The table lacks a job that was cancelled, although its run may still occupy a worker.
        string reason = queue.WaitsFor.Length > 0
            ? "the oldest waits for " + queue.WaitsFor
            : "no worker takes a job; one may still run a job that was cancelled";
        return new Alarm(Alarm.QueueStalled, name, text, reason, queue.Workers.ConvertAll(static one => $"{one.Node}"))
        {
            Remedy = QueueRemedies.OfStalledQueue,
        };
    }

    private static Alarm OfFull(QueueCondition condition)
    {
        QueueSummary queue = condition.Summary;
        string name = $"{queue.Name}";
        string text = $"Queue {name}: no room, so {(condition.IsFull ? "new" : "further delayed")} jobs are refused";
        string reason = $"it has {queue.WaitingCount} waiting, {queue.DelayedCount} delayed and {queue.FailedCount} "
            + "failed jobs, and all queues share the room";
        return new Alarm(Alarm.QueueFull, name, text, reason, []) { Remedy = QueueRemedies.OfFullQueue };
    }

    private static Alarm OfFailing(string name, JobFailure last)
    {
        string text = $"Queue {name}: jobs keep failing and none succeeds{PlaceOf(last)}";
        List<string> nodes = last.Node.Length > 0 ? [last.Node] : [];
        return new Alarm(Alarm.QueueFailing, name, text, last.Reason, nodes, last.Id.ToString())
        {
            Remedy = QueueRemedies.OfFailingJobs(last),
        };
    }

    private static Alarm OfShared(string name, List<string> nodes)
    {
        string text = $"Queue {name}: different commands share its jobs on {NameList.Of(nodes, NameCountMax)}";
        return new Alarm(Alarm.QueueShared, name, text, "each job goes to only one of them", nodes)
        {
            Remedy = QueueRemedies.OfSharedQueue,
        };
    }

    // It names no node, because the worker may have been mended long ago.
    private static Alarm OfFailed(QueueCondition queue)
    {
        string name = $"{queue.Summary.Name}";
        JobFailure? last = queue.LastFailed;
        string text = $"Queue {name}: {Count(queue.Summary.FailedCount)} failed{PlaceOf(last)}";
        return new Alarm(Alarm.QueueFailed, name, text, last?.Reason ?? "", [], last?.Id.ToString() ?? "")
        {
            Remedy = QueueRemedies.OfFailedJobs(name),
        };
    }

    private static string PlaceOf(JobFailure? last) => last is { Node.Length: > 0 } ? $", last on {last.Node}" : "";

    private static string Count(int jobCount) => jobCount == 1 ? "1 job" : $"{jobCount} jobs";
}
