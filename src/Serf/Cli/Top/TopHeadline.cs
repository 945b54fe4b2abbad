using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Cluster.Health;
using Serf.Cluster.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives.Text;

namespace Serf.Cli.Top;

/// <summary>The first row of <c>serf top</c>.</summary>
internal static class TopHeadline
{
    /// <summary>The screen cuts off the end of a long row, so a narrow one gets the jobs earlier.</summary>
    /// <param name="nameWidth">For the node's name, if nothing else makes room.</param>
    public static string Of(TopState state, int nameWidth, int lineWidth)
    {
        string node = VisibleText.Of(state.Node);
        string health = HealthOf(state);
        string traffic = TrafficOf(state);
        List<QueueSummary> queues = state.Queues.Summaries.FindAll(static queue => queue.IsQueue);
        if (queues.Count == 0)
        {
            return $"{node}: {health}{traffic}";
        }

        long waiting = queues.Sum(static queue => (long)queue.WaitingCount);
        long running = queues.Sum(static queue => (long)queue.RunningCount);
        long failed = queues.Sum(static queue => (long)queue.FailedCount);
        string jobs = $"jobs: {waiting} waiting, {running} running, {failed} failed";
        long delayed = queues.Sum(static queue => (long)queue.DelayedCount);
        string whole = $"{node}: {health}{traffic}; {jobs}{(delayed > 0 ? $", {delayed} delayed" : "")}";
        if (Fits(whole, lineWidth))
        {
            return whole;
        }

        string shorter = $"{node}: {health}; {jobs}";
        if (Fits(shorter, lineWidth) || failed == 0)
        {
            return shorter;
        }

        return $"{ScreenText.Cut(node, nameWidth)}: jobs: {failed} failed; {health}";
    }

    private static bool Fits(string text, int width) => ScreenText.Cut(text, width) == text;

    private static string HealthOf(TopState state)
    {
        List<string> parts = [];
        if (state.NotReadyReason is { } reason)
        {
            parts.Add(reason == RpcNames.Leaving ? "leaving the cluster" : "not joined");
        }

        foreach ((string status, int count) in state.Counts(isByCondition: true))
        {
            parts.Add($"{count} {status}");
        }

        if (state.Alarms?.Alarms.Count is > 0 and int alarmCount)
        {
            parts.Add(alarmCount == 1 ? "1 alarm" : $"{alarmCount} alarms");
        }

        return string.Join(", ", parts);
    }

    private static string TrafficOf(TopState state)
    {
        string text = "";
        if (state.EventRate is { } rate)
        {
            text += string.Create(CultureInfo.InvariantCulture, $", {rate:0.#} events/s");
        }

        if (state.Handlers is not null)
        {
            text += ", " + BacklogOf(state);
        }

        return text;
    }

    // The agent's own list is newer than its summary.
    private static string BacklogOf(TopState state)
    {
        List<Backlog> others = state.Alarms?.Backlogs.FindAll(one => one.Node != state.Node) ?? [];
        long count = state.WaitingCount + others.Sum(static one => one.WaitingCount);
        if (others.MaxBy(static one => one.WaitingCount) is not { } longest)
        {
            return $"{count} waiting for handlers";
        }

        string node = VisibleText.Of(longest.WaitingCount > state.WaitingCount ? longest.Node : state.Node);
        long most = long.Max(longest.WaitingCount, state.WaitingCount);
        return $"{count} waiting for handlers{(most == count ? "" : $", {most} of them")} on {node}";
    }
}
