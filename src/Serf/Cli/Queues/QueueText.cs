using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Json;
using Serf.Cli.Formatting;
using Serf.Cli.Top;
using Serf.Cluster.Handlers;
using Serf.Cluster.WorkQueue;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Queues;

/// <summary>Queues and jobs as <c>serf queue</c> and <c>serf top</c> show them in text.</summary>
internal static class QueueText
{
    // Of a payload in a list of jobs.
    private const int PayloadWidthMax = 80;

    public static string[] QueueHeading =>
        ["QUEUE", "WAITING", "RUNNING", "FAILED", "OLDEST", "RATE", "WORKERS"];

    public static string[] JobHeading =>
        ["ID", "QUEUE", "STATE", "ATTEMPTS", "NODE", "AGE", "REASON", "PAYLOAD"];

    /// <summary>One sentence for all names that are no queues.</summary>
    public static string Unhandled(List<QueueSummary> names)
    {
        long count = names.Sum(static name => (long)name.WaitingCount);
        return $"no handler has received {count} {(count == 1 ? "event" : "events")}: "
            + NameList.Of(names.ConvertAll(static name => $"{name.Name}"), countMax: 3);
    }

    /// <param name="now">Milliseconds since 1970, as in all methods.</param>
    public static string[] Row(QueueSummary queue, long now) =>
    [
        queue.Name.ToString(), $"{queue.WaitingCount}", $"{queue.RunningCount}", $"{queue.FailedCount}",
        TopLayout.Age(queue.OldestAt, now), $"{queue.SucceededInLastMinute}/min", Workers(queue),
    ];

    public static string[] Row(RpcJob job, long now) =>
    [
        job.Id, job.Name.ToString(), job.State, $"{job.AttemptCount}", OrDash(job.Node),
        TopLayout.Age(job.SentAt, now), OrDash(ReasonOf(job)),
        OrDash(ScreenText.Cut(VisibleText.Of(ByteText.FromBytes(job.Payload ?? [])), PayloadWidthMax)),
    ];

    /// <summary>One job, with a line for each field that is known.</summary>
    public static string Details(RpcJob job, long now)
    {
        List<string[]> rows =
        [
            ["ID:", job.Id],
            ["Queue:", job.Name.ToString()],
            ["State:", job.State + (job.Since == 0 ? "" : $", since {Time(job.Since, now)}")],
            ["Waits for:", job.WaitsFor ?? ""],
            ["Attempts:", RpcJob.PhaseOf(job.State) is null ? "" : $"{job.AttemptCount}"],
            ["Node:", job.Node],
            ["Sent:", job.SentAt == 0 ? "" : Time(job.SentAt, now)],
            ["Kept until:", job.KeptUntil == 0 ? "" : Timestamps.Text(job.KeptUntil)],
            ["Reason:", job.Reason.ToString()],
            ["Payload:", ByteText.FromBytes(job.Payload ?? [])],
        ];
        return OutputFormat.Columns(rows.FindAll(static row => row[1].Length > 0));
    }

    /// <summary>Sentences about what holds a queue up, for which its row has no room.</summary>
    public static List<string> Notes(QueueSummary queue)
    {
        List<string> notes = [];
        if (queue.WaitReason.Length > 0)
        {
            notes.Add($"the oldest job of '{queue.Name}' waits because {queue.WaitReason}; -list shows each job");
        }

        if (queue.WaitsFor.Length > 0)
        {
            notes.Add($"the oldest job of '{queue.Name}' waits for {queue.WaitsFor}");
        }

        // Healthy workers may take all jobs, so that none waits for the broken one.
        if (queue.Workers.Find(static one => one.Trouble == HandlerTrouble.Restarting) is { } worker
            && !queue.WaitsFor.Contains($"{worker.Failure}", StringComparison.Ordinal))
        {
            notes.Add($"the handler of '{queue.Name}' restarts on {worker.Node}: {worker.Failure}");
        }

        return notes;
    }

    /// <summary>Why this node takes no jobs; empty if it does.</summary>
    public static string NodeState(QueueList list) =>
        list is { IsDraining: true, HeldCount: 0 } ? "This node is draining, and is idle"
        : list.IsDraining ? $"This node is draining, and is still running {Count(list.HeldCount)}"
        : list.Pause is { Length: > 0 } ? $"This node is paused {list.Pause}"
        : "";

    public static string Count(int jobCount) => jobCount == 1 ? "1 job" : $"{jobCount} jobs";

    private static string ReasonOf(RpcJob job)
    {
        string reason = job.Reason.ToString();
        if (job.WaitsFor is not { Length: > 0 } awaited)
        {
            return reason;
        }

        bool isTold = awaited.Contains(reason, StringComparison.Ordinal);
        return isTold ? $"waits for {awaited}" : $"waits for {awaited}; before: {reason}";
    }

    private static string Workers(QueueSummary queue)
    {
        if (queue.Workers.Count == 0)
        {
            return queue.IsQueue ? "none" : "none (not a queue yet)";
        }

        List<string> notes = [];
        Record("draining", queue.Workers.FindAll(static worker => worker.IsDraining));
        Record("backing off", queue.Workers.FindAll(static worker => worker.IsBackingOff && !worker.IsSilent));
        Record("application does not answer", queue.Workers.FindAll(static worker => worker.IsSilent));
        Record("handler restarts", queue.Workers.FindAll(static one => one.Trouble == HandlerTrouble.Restarting));
        Record("no answer yet", queue.Workers.FindAll(static one => one.Trouble == HandlerTrouble.Unanswered));
        return $"{queue.Workers.Count}{(notes.Count > 0 ? $" ({string.Join("; ", notes)})" : "")}";

        void Record(string state, List<WorkerSummary> workers) => notes.AddRange(
            workers.Count > 0 ? [$"{state}: {NameList.Of(workers.ConvertAll(static one => one.Node))}"] : []);
    }

    private static string Time(long at, long now) =>
        $"{Timestamps.Text(at)} ({TopLayout.Age(at, now)} ago)";

    private static string OrDash(string text) => text.Length > 0 ? text : "-";
}
