using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results.Failed;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Events;

/// <summary>Asks the nodes about their failed events, and prints each node's answer.</summary>
/// <remarks>Each public method returns the exit code.</remarks>
internal sealed class RepairPrinter(CliContext context, RpcClient client, bool isJson)
{
    private const int NameCountMax = 5;
    private const int PayloadWidthMax = 40;
    private const int FirstPollMilliseconds = 10;
    private const int PollMillisecondsMax = 500;

    // Outside a terminal, progress is a line on stderr.
    private const int ProgressMilliseconds = 10_000;

    // A retry goes on while its node is too busy to answer.
    private const int SilenceCountMax = 3;

    // Those whose part is not done, or not known.
    private readonly List<string> _unable = [];

    public int List(RepairRequest request)
    {
        List<RepairAnswer> answers = client.Repair(request);
        List<string[]> rows = [["NODE", "ID", "SENT", "RUNS", "PAYLOAD", "LAST FAILURE"]];
        foreach (RepairAnswer answer in answers)
        {
            rows.AddRange(answer.Events.Select(listed => RowOf(answer.Node, listed)));
        }

        if (!isJson && rows.Count > 1)
        {
            context.Output.Write(OutputFormat.Columns(rows) + "\n");
        }

        string state = request.Since > TimeSpan.Zero ? "would run" : "failed";
        foreach (RepairAnswer answer in answers)
        {
            string shown = answer.Events.Count < answer.Count ? $"; the oldest {answer.Events.Count} are listed" : "";
            Print(answer, $"{Events(answer.Count)} {state}{shown}");
        }

        return Conclude(error: null);
    }

    public int Discard(RepairRequest request)
    {
        List<RepairAnswer> answers = client.Repair(request);
        answers.ForEach(answer => Print(answer, $"{Events(answer.DiscardedCount)} discarded"));
        bool isUnknown =
            request.Action == RepairAction.Cancel && answers.TrueForAll(static one => one.DiscardedCount == 0);
        return Conclude(isUnknown && _unable.Count == 0
            ? $"the event {request.Id} has failed on no node. For a job, run: serf queue -cancel={request.Id}"
            : null);
    }

    /// <param name="timeout">Null for no limit.</param>
    public int Retry(RepairRequest request, TimeSpan? timeout)
    {
        List<RepairAnswer> ends = Follow(request, timeout);
        List<RetryProgress> retries = [.. ends.Select(static answer => answer.Retry).OfType<RetryProgress>()];
        long succeeded = retries.Sum(static retry => retry.SucceededCount);
        long failed = retries.Sum(static retry => retry.FailedCount);
        string name = ShellWord.Of($"{request.Name}");
        if (ends.Exists(static answer => FailureText.IsUnsigned(answer.Error)))
        {
            UnsignedHint.Write(context);
        }

        if (failed > 0)
        {
            Hint.Write(context, VisibleText.Of(
                $"to list what has failed, run: serf event -retry-failed -dry-run {name}. "
                + "-cancel=ID discards one event, and -clear-failed all"));
            return Conclude($"{failed} of {succeeded + failed} retries have failed");
        }

        if (succeeded > 0 || _unable.Count > 0)
        {
            return Conclude(error: null);
        }

        if (request.Since > TimeSpan.Zero)
        {
            return Conclude($"no handler has run for an event {name} of that time");
        }

        Hint.Write(context, VisibleText.Of(
            "nothing had to run. For events that have succeeded, were skipped or found no handler, add a time such as "
            + $"-since=1h. For jobs, run: serf queue -retry-failed {name}"));
        return 0;
    }

    private static string Events(long count) => count == 1 ? "1 event" : $"{count} events";

    private static string[] RowOf(string node, ListedEvent listed) =>
    [
        VisibleText.Of(node), $"{listed.Id}", Timestamps.Text(listed.SentAt), $"{listed.AttemptCount}",
        ScreenText.Cut(VisibleText.Of(ByteText.FromBytes(listed.Payload)), PayloadWidthMax),
        VisibleText.Of(listed.Reason),
    ];

    private static string TextOf(RetryProgress retry)
    {
        if (retry.TotalCount == 0)
        {
            return "nothing to retry";
        }

        string failed = retry.FailedCount > 0 ? $", {retry.FailedCount} failed" : "";
        string skipped = retry.SkippedCount > 0 ? $", {retry.SkippedCount} skipped" : "";
        string reason = retry.Reason.Length > 0 ? $" ({retry.Reason})" : "";
        return $"{retry.SucceededCount} of {Events(retry.TotalCount)} succeeded{skipped}{failed}{reason}";
    }

    private static string ProgressOf(List<RepairAnswer> open) => "Retrying: " + NameList.Of(
        open.ConvertAll(static one => $"{one.Retry!.DoneCount} of {one.Retry.TotalCount} on {one.Node}"), NameCountMax);

    /// <returns>The last answer of each node, which is printed when it comes.</returns>
    private List<RepairAnswer> Follow(RepairRequest request, TimeSpan? timeout)
    {
        long begunAt = Environment.TickCount64;
        long shownAt = begunAt;
        LiveLine? line = context.IsErrorTerminal ? new(context.Error) : null;
        Dictionary<string, int> silences = [];
        List<RepairAnswer> ends = [];
        List<RepairAnswer> open = client.Repair(request);
        for (int pause = FirstPollMilliseconds; ; pause = Math.Min(pause * 3 / 2, PollMillisecondsMax))
        {
            long now = Environment.TickCount64;
            bool isLate = now - begunAt >= timeout?.TotalMilliseconds;
            line?.Show("");
            foreach (RepairAnswer answer in open.ToArray())
            {
                if (EndOf(answer, request.Token, isLate) is { } end)
                {
                    open.Remove(answer);
                    ends.Add(end);
                    Print(end, end.Retry is null ? "nothing to retry" : TextOf(end.Retry));
                }
            }

            if (open.Count == 0)
            {
                return ends;
            }

            line?.Show(ProgressOf(open));
            if (line is null && now - shownAt >= ProgressMilliseconds)
            {
                shownAt = now;
                context.Error.Write(VisibleText.Of(ProgressOf(open)) + "\n");
            }

            Thread.Sleep(pause);
            open = Poll(request.Name, open, silences);
        }
    }

    /// <returns>Null while the retry runs on the node.</returns>
    private static RepairAnswer? EndOf(RepairAnswer answer, ulong token, bool isLate) => answer switch
    {
        { Error.Length: > 0 } => answer,
        { Retry: { } retry } when retry.Token != token => Failure(answer, "another retry has begun since"),
        { Retry: { IsRunning: true } retry } when isLate =>
            Failure(answer, $"not finished, and goes on after {retry.DoneCount} of {Events(retry.TotalCount)}"),
        { Retry.IsRunning: true } => null,
        _ => answer,
    };

    private static RepairAnswer Failure(RepairAnswer answer, string error) => new(error) { Node = answer.Node };

    private List<RepairAnswer> Poll(ByteString name, List<RepairAnswer> open, Dictionary<string, int> silences)
    {
        EventTarget nodes = EventTarget.Of(open.ConvertAll(static one => ByteString.FromText(one.Node)), []);
        List<RepairAnswer> answers = client.Repair(new(RepairAction.List, name) { Target = nodes });
        return open.ConvertAll(last =>
        {
            RepairAnswer answer = answers.Find(one => one.Node == last.Node) ?? Failure(last, RepairAnswer.Down);
            silences[last.Node] = answer.Error == RepairAnswer.Silent ? silences.GetValueOrDefault(last.Node) + 1 : 0;
            if (silences[last.Node] is > 0 and <= SilenceCountMax)
            {
                return last;
            }

            return answer is { Error: "", Retry: null } ? Failure(last, "has restarted during the retry") : answer;
        });
    }

    private void Print(RepairAnswer answer, string text)
    {
        if (answer.Error.Length > 0)
        {
            _unable.Add(answer.Node);
            text = answer.Error;
        }

        using JsonWriter json = new();
        context.Output.Write(
            (isJson ? RepairJson.Node(json, answer).ToString() : VisibleText.Of($"{answer.Node}: {text}")) + "\n");
        context.Output.Flush();
    }

    private int Conclude(string? error)
    {
        List<string> errors = error is null ? [] : [error];
        if (_unable.Count > 0)
        {
            errors.Add($"no result from {NameList.Of(_unable, NameCountMax)}");
        }

        if (errors.Count == 0)
        {
            return 0;
        }

        context.Error.Write(VisibleText.Of($"Error: {string.Join("; ", errors)}") + "\n");
        return 1;
    }
}
