using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Cli.Top;
using Serf.Formats.Json;
using Serf.Jobs.Handlers;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives.Text;

namespace Serf.Jobs.Cli;

/// <summary>Queues and jobs as <c>serf queue</c> and <c>serf top</c> show them in text.</summary>
internal static class QueueText
{
    // Of a payload in a list of jobs.
    private const int PayloadWidthMax = 80;

    // Right clocks differ by less.
    private const long OverdueMilliseconds = 10 * TimeSpan.MillisecondsPerSecond;

    public static string[] JobHeading =>
        ["ID", "QUEUE", "STATE", "ATTEMPTS", "NODE", "AGE", "REASON", "PAYLOAD"];

    /// <summary>One sentence for all names that are no queues.</summary>
    public static string Unhandled(List<QueueSummary> names)
    {
        long count = names.Sum(static name => (long)name.WaitingCount);
        return $"no handler has received {count} {(count == 1 ? "event" : "events")}: "
            + NameList.Of(names.ConvertAll(static name => $"{name.Name}"), countMax: 3);
    }

    /// <summary>The heading, and then a row for each queue. Delayed jobs have a column only if there are any.</summary>
    /// <param name="now">Milliseconds since 1970, as in all methods.</param>
    /// <param name="isForScript">That column is the last, so that the others keep their places.</param>
    public static List<string[]> Table(List<QueueSummary> queues, long now, bool isForScript)
    {
        string[] heading = ["QUEUE", "WAITING", "RUNNING", "FAILED", "OLDEST", "RATE", "WORKERS"];
        if (!queues.Exists(static queue => queue.DelayedCount > 0))
        {
            return [heading, .. queues.Select(queue => Row(queue, now))];
        }

        int place = isForScript ? heading.Length : Array.IndexOf(heading, "RUNNING");
        return [With(heading, "DELAYED"), .. queues.Select(queue => With(Row(queue, now), Delayed(queue, now)))];

        string[] With(string[] row, string field) => [.. row[..place], field, .. row[place..]];
    }

    public static string[] Row(RpcJob job, long now) =>
    [
        job.Id, job.Name.ToString(), job.ShownState, $"{job.AttemptCount}", OrDash(job.Node),
        job.IsDelayed ? "-" : TopLayout.Age(Math.Max(job.SentAt, job.DueAt), now), OrDash(ReasonOf(job, now)),
        OrDash(ScreenText.Cut(VisibleText.Of(PayloadOf(job)), PayloadWidthMax)),
    ];

    /// <summary>One job, with a line for each field that is known.</summary>
    public static string Details(RpcJob job, long now)
    {
        List<string[]> rows =
        [
            ["ID:", job.Id],
            ["Queue:", job.Name.ToString()],
            ["State:", job.ShownState + (job.Since == 0 ? "" : $", since {Time(job.Since, now)}")],
            ["Waits for:", job.WaitsFor ?? ""],
            ["Attempts:", RpcJob.PhaseOf(job.State) is null ? "" : $"{job.AttemptCount}"],
            ["Node:", job.Node],
            ["Sent:", job.SentAt == 0 ? "" : Time(job.SentAt, now)],
            ["Due:", job.DueAt == 0 ? "" : DueTime(job, now)],
            ["Kept until:", job.KeptUntil == 0 ? "" : Timestamps.Text(job.KeptUntil)],
            ["Reason:", job.Reason.ToString()],
            ["Payload:", PayloadOf(job)],
        ];
        return OutputFormat.Columns(rows.FindAll(static row => row[1].Length > 0));
    }

    /// <summary>Sentences about what holds a queue up, for which its row has no room.</summary>
    public static List<string> Notes(QueueSummary queue, long now)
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

        if (queue.DelayedCount > 0 && now - queue.NextDueAt >= OverdueMilliseconds)
        {
            notes.Add(
                $"a delayed job of '{queue.Name}' is overdue by this machine's clock. Either that is wrong, or "
                + "'serf queue -state=delayed' says what the job waits for");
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

    /// <summary>As in <c>2027-01-04T20:00:00.000Z (in 1h59m)</c>.</summary>
    public static string DueTime(RpcJob job, long now) =>
        job.DueAt > now ? $"{Timestamps.Text(job.DueAt)} ({Until(job.DueAt, now)})" : Time(job.DueAt, now);

    private static string[] Row(QueueSummary queue, long now) =>
    [
        queue.Name.ToString(), $"{queue.WaitingCount}", $"{queue.RunningCount}", $"{queue.FailedCount}",
        TopLayout.Age(queue.OldestAt, now), $"{queue.SucceededInLastMinute}/min", Workers(queue),
    ];

    private static string Delayed(QueueSummary queue, long now) =>
        queue.DelayedCount == 0 ? "0" : $"{queue.DelayedCount} (next {Until(queue.NextDueAt, now)})";

    // With one unit, as in an age, a delay of two days would at once seem to be one.
    private static string Until(long time, long now)
    {
        double seconds = Math.Ceiling((Timestamps.TimeOf(time) - Timestamps.TimeOf(now)).TotalSeconds);
        return TimeSpan.FromSeconds(seconds) switch
        {
            { Days: > 0 } left => $"in {left.Days}d{left.Hours}h",
            { Hours: > 0 } left => $"in {left.Hours}h{left.Minutes}m",
            { Minutes: > 0 } left => $"in {left.Minutes}m{left.Seconds}s",
            { Seconds: > 0 } left => $"in {left.Seconds}s",
            _ => "now",
        };
    }

    private static string PayloadOf(RpcJob job) =>
        job.HasLargePayload ? "(large; see -payload)" : ByteText.FromBytes(job.Payload ?? []);

    private static string ReasonOf(RpcJob job, long now)
    {
        string reason = job.Reason.ToString();
        if (job.WaitsFor is not { Length: > 0 } awaited)
        {
            return job.IsDelayed ? $"due {DueTime(job, now)}{(reason.Length > 0 ? "; " : "")}{reason}" : reason;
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
