using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Signing;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Formats.Json;
using Serf.Jobs.Cli;
using Serf.Jobs.Results;
using Serf.Linux.Runtime;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Results;

/// <summary>Prints each node's handler results for one event.</summary>
/// <param name="isRetry">If true, text output omits the nodes that had nothing to retry.</param>
internal sealed class ResultPrinter(CliContext context, bool isJson, bool isRetry, Expectation expectation)
{
    /// <summary>Bytes of handler output to request: enough for the last line.</summary>
    public const int OutputSizeMax = 1024;

    public const string WaitName = "the check or wait";

    // With more nodes than this, a terminal summarizes the successful ones.
    private const int UnfoldedCountMax = 20;

    // Erases the progress line, which is shown only in a terminal.
    private readonly string _erase = context.IsTerminal ? "\r\x1b[K" : "";

    private readonly EventOutcome _outcome = new(expectation);
    private readonly HashSet<(string Node, bool IsOutOfOrder)> _printed = [];

    // Nodes of which the user knows that a process keeps their output open.
    private readonly HashSet<string> _held = [];

    // Nodes that share one line at the end.
    private readonly List<string> _folded = [];

    // The nodes of a command by their status, while the output is grouped.
    private readonly SortedDictionary<string, List<string>> _statuses = new(StringComparer.Ordinal);

    private ShownOutput? _shownOutput;
    private bool _hasFollowed;

    /// <summary>Prints the live output; null for none.</summary>
    public OutputPrinter? Output { get; init; }

    public ResultStyle Style { get; init; } = ResultStyle.OfEvents;

    /// <summary>The command has <c>-expect</c>, so a hint may suggest it.</summary>
    public bool HasExpectFlag { get; init; } = true;

    /// <summary>The nodes from <c>-node</c>, which count even without a handler.</summary>
    public IReadOnlyList<ByteString> Named
    {
        init => _outcome.MarkNamed(value);
    }

    /// <summary>Nodes that should respond, for the progress line.</summary>
    public List<string> Expected { get; init; } = [];

    /// <summary>Describes the nodes that fetch the files of the event, for the progress line.</summary>
    public FetchProgress Fetching { get; init; } = new(size: 0);

    /// <summary>The outcome of the rollout that this event is a batch of. It decides who counts.</summary>
    public EventOutcome? Rollout { get; init; }

    /// <summary>Tells the nodes whose results somebody else prints later; null for none.</summary>
    public Predicate<string>? IsHeld { get; init; }

    /// <summary>Tells whether a later request may bring the rest of an unfinished line; null for never.</summary>
    public Func<bool>? ExpectsMoreOutput { get; init; }

    /// <summary>The nodes that should have succeeded.</summary>
    public List<string> Counted => _outcome.Nodes(static outcome => outcome != NodeOutcome.Excused);

    public OutcomeVerdict Verdict => _outcome.Verdict;

    /// <summary>The handlers of some node have not ended.</summary>
    public bool HasUnfinished => _outcome.Count(NodeOutcome.Unfinished) > 0;

    /// <summary>Some node has reported a run that had not ended yet.</summary>
    public bool HasSeenRun { get; private set; }

    /// <summary>Null, or why the results do not tell how the event has run.</summary>
    public string? Misfit { get; private set; }

    private IReadOnlyDictionary<string, EventReport> Reports => _outcome.Reports;

    /// <summary>Asks for the results, prints them as they come, and prints the total.</summary>
    /// <param name="name">The name of the event; null if it is not known.</param>
    /// <returns>The exit code.</returns>
    public int Run(RpcClient client, FollowRunsRequest request, string? name)
    {
        bool isOver = true;
        try
        {
            Follow(client, request, static (_, _) => { });
        }
        catch (RpcClientException) when (client.IsInterrupted && Style.ReportsAfterInterrupt)
        {
            isOver = false;
        }

        if (isOver && _outcome.Verdict is OutcomeVerdict.TooFew or OutcomeVerdict.NoHandler or OutcomeVerdict.JobQueued)
        {
            ExpectFlag.ExplainMissing(context, client, _outcome, HasExpectFlag);
        }

        string total = $"{_outcome.SucceededCount} of {_outcome.CountedCount} nodes succeeded{Output?.Summary}";

        // "0 nodes succeeded" would claim a failure that nobody knows of.
        if (_outcome.Fate is not { State: JobFate.Ended })
        {
            Style.PrintTotal(context, total, isJson);
        }

        // The usual error would blame a lack of free nodes, perhaps beside an idle one.
        if (isOver && Verdict == OutcomeVerdict.JobQueued && WaitingJobNotices.ErrorOf(client, request.Id) is { } error)
        {
            context.Error.Write($"Error: {error}\n");
            return Output?.Conclude(1) ?? 1;
        }

        int status = isOver ? ExpectFlag.Conclude(context, _outcome, name) : 1;
        return Output?.Conclude(status) ?? status;
    }

    /// <summary>Asks for the results, and prints them as they come. A further call prints only the news.</summary>
    /// <param name="take">Receives each report.</param>
    /// <exception cref="RpcClientException">Also after an interrupt.</exception>
    public void Follow(RpcClient client, FollowRunsRequest request, Action<string, EventReport> take)
    {
        if (!_hasFollowed)
        {
            _hasFollowed = true;
            _shownOutput = Output is null ? null : new ShownOutput(Output);
            Style.PrintId(context, request.Id, isJson, isBatch: Rollout is not null);
        }

        _shownOutput?.BeginRequest();
        request.WantsOutput = Output is not null;
        try
        {
            JobFate? fate = client.ReadReports(
                request,
                (node, report) =>
                {
                    take(node, report);
                    HandleReport(node, report);
                },
                Output is null ? null : (node, skipped, bytes) =>
                {
                    Style.RecordOutput(node);
                    _shownOutput!.Add(node, skipped, bytes);
                });
            if (fate is not null && Rollout is null)
            {
                AddFate(fate);
            }

            Style.RecordEnd(Reports);
        }
        finally
        {
            if (client.IsInterrupted || ExpectsMoreOutput?.Invoke() != true)
            {
                Output?.EndAll();
            }

            PrintRest(hasOpen: Style.ReportsAfterInterrupt || !client.IsInterrupted);
            context.Output.Write(isJson ? "" : _erase);
        }

        if (Reports.Values.Any(
            static report => report.LastResults.Exists(static result => FailureText.IsUnsigned(result.Failure))))
        {
            UnsignedHint.Write(context);
        }

        Hint.UnlistedKey(
            context, Reports.Values.SelectMany(static report => report.LastResults).Select(static one => one.Failure));
    }

    /// <summary>A line for each run of a handler, or one for a node without any.</summary>
    /// <param name="waitName">Stands for the command in the result of a wait for a check or a return.</param>
    public static IEnumerable<string> Lines(
        string node, EventReport report, bool isRetry = false, string waitName = WaitName)
    {
        if (report.ReplacedBy is { } newer)
        {
            yield return $"{node}: merged into the newer event {newer}, whose result counts";
        }

        foreach (HandlerResult result in report.Results)
        {
            string status = Status(result.Failure, result.Duration, result.IsFetchOnly);
            string attempt = result.Attempt > 1 ? $", run {result.Attempt}" : "";
            string signer = report.Signer.Length > 0 ? $", signed by {report.Signer}" : "";
            signer += result.RetrySigner.Length > 0 ? $", retry signed by {result.RetrySigner}" : "";
            string last = ByteText.FromBytes(
                HandlerText.LastLine(ByteText.ToBytes(OutputText.Plain(result.Output)), result.IsSuccess));
            string text = last.Length > 0 ? $": {last}" : "";
            string command = result.Command.Length > 0 ? $" ({result.Command})" : "";
            if (result.IsVerdict)
            {
                command = $" ({waitName})";
                status = VerdictStatus(result.Failure, result.Duration);
            }

            yield return $"{node}: {status}{attempt}{signer}{command}{text}";
        }

        string? state = report.State switch
        {
            _ when report.IsOutOfOrder => $"ran it out of order with event {report.OutOfOrderWith}",
            RunState.NoHandler => "no handler for it",
            RunState.Merged => "merged into a newer event, whose result is not known",
            RunState.JoinedLater => "joined the cluster after the event",
            RunState.Foreign => "runs HashiCorp Serf or an old version, which cannot tell",
            RunState.Down when report.KeepsEvents => "down, receives it when it is back",
            RunState.Down when isRetry => "down, cannot retry now",
            RunState.Down => "down",
            RunState.Silent => "no answer",
            RunState.Waiting or RunState.Taken when report.Fetched is { } fetched =>
                $"not finished, has fetched {fetched / 10}% of the files",
            RunState.Waiting or RunState.Taken when report.Holder is { } holder => $"not finished: {holder.Text}",
            RunState.Waiting when report.Unfinished.Length > 0 => $"not finished ({report.Unfinished})",
            RunState.Waiting => "not finished",
            RunState.Taken => "has the item, not finished",
            RunState.Unknown when !report.HasDiskError => "does not know the event",
            RunState.NotRun => "no handler has run for it",
            _ => null,
        };
        if (state is not null)
        {
            yield return $"{node}: {state}";
        }
    }

    // The last run of each handler, unless the first one succeeded.
    private static EventReport UpdatesOf(EventReport report, bool isIdle) => report with
    {
        State = isIdle ? RunState.Ended : report.State,
        Results = report.LastResults.FindAll(static result => result.Attempt > 1 || !result.IsSuccess),
    };

    /// <returns><c>ok after 2s</c>, <c>failed: REASON after 2s</c> or <c>refused: REASON</c>.</returns>
    public static string Status(string failure, TimeSpan duration, bool isFetchOnly = false) =>
        FailureText.KindOf(failure) switch
        {
            { IsRefusal: true } or FailureKind.Unwritable => failure,
            FailureKind.Unchecked => failure,
            FailureKind.None => isFetchOnly ? "has fetched the files" : $"ok after {Shown(duration)}",
            _ when isFetchOnly => "failed to fetch: " + failure,
            FailureKind.NewAgent => "failed: " + failure,
            _ => $"failed: {failure} after {Shown(duration)}",
        };

    /// <summary>As <see cref="Status"/>, for a wait. Its failure has the time already.</summary>
    public static string VerdictStatus(string failure, TimeSpan duration) =>
        failure.Length == 0 || failure == FailureText.Unchecked ? Status(failure, duration) : "failed: " + failure;

    public static string Shown(TimeSpan duration) =>
        GoDuration.ToText(TimeSpan.FromMilliseconds(Math.Round(duration.TotalMilliseconds)));

    private void AddFate(JobFate fate)
    {
        _outcome.Add(fate);
        if (_outcome.Fate is { Worker.Length: > 0 })
        {
            // The worker may have reported that it has no run.
            _printed.Remove((fate.Worker, IsOutOfOrder: false));
            context.Output.Write(isJson ? "" : _erase);
            context.Error.Write($"Note: {VisibleText.Of(fate.Text)}\n");
        }
    }

    private void HandleReport(string node, EventReport report)
    {
        _outcome.Add(node, report);
        HasSeenRun |= !report.IsFinal;
        Style.Record(node, report);
        if (report.Results is [{ IsFetchOnly: true }, ..])
        {
            Misfit = "this event only fetches files, and runs nothing. If the real one was sent, "
                + "'serf history' shows its ID";
        }

        if (report.IsFinal)
        {
            Output?.End(node);
        }

        if (report.IsFinal && !(isJson && RunJson.ComesLast(report)))
        {
            Print(node, report);
        }

        if (report.Holder is { } holder)
        {
            MentionHolder(node, holder);
        }

        ShowCount();
    }

    // The same script runs on all nodes, so a few of them are enough.
    private void MentionHolder(string node, OutputHolder holder)
    {
        if (_held.Count >= UnfoldedCountMax || !_held.Add(node))
        {
            return;
        }

        context.Output.Write(isJson ? "" : _erase);
        context.Error.Write(VisibleText.Of($"{node}: waiting: {holder.Text}") + "\n");
        if (_held.Count == 1)
        {
            Hint.Write(context, "a run ends when no process has its output open, and a timeout kills them. "
                + "Start a service with 'setsid PROGRAM >LOG 2>&1 &', or with systemctl");
        }
    }

    /// <summary>Prints a node's result once, and again if it turns out to be out of order.</summary>
    public void Print(string node, EventReport report)
    {
        bool goesOn = !report.IsFinal && IsHeld?.Invoke(node) == true;
        if (goesOn || !_printed.Add((node, report.IsOutOfOrder)))
        {
            return;
        }

        if (report.IsFinal)
        {
            Output?.EndLate(node, report);
        }

        if (IsHeld?.Invoke(node) == true)
        {
            return;
        }

        if (isJson)
        {
            context.Output.Write(RunJson.Line(node, Rollout ?? _outcome));
            return;
        }

        if (Style.TryDescribe(node, report, hasDuration: Output?.IsGrouped != true, out string? status))
        {
            context.Screen?.ShowResult(node, report, status);
            PrintStatus(node, status);
            return;
        }

        // Live output has shown the last line.
        report = Output is null ? report : report with
        {
            Results = report.Results.Select(static result => result with { Output = [] }).ToList(),
        };
        bool isIdle = !report.IsCounted && !(Reports.ContainsKey(node) && _outcome.Of(node) == NodeOutcome.Failed);
        bool isPlain = isIdle || (report is { IsSuccess: true, ReplacedBy: null }
            && report.LastResults.TrueForAll(static result => result.Attempt <= 1));
        if (isPlain && context.IsTerminal && Expected.Count > UnfoldedCountMax)
        {
            _folded.Add(node);
            return;
        }

        foreach (string line in Lines(node, isRetry ? UpdatesOf(report, isIdle) : report, isRetry))
        {
            context.Output.Write(_erase + VisibleText.Of(line) + "\n");
        }
    }

    private void PrintStatus(string nodes, string? status, bool mayWait = true)
    {
        if (status is not null && mayWait && Output!.IsGrouped && Rollout is null)
        {
            _ = _statuses.TryGetValue(status, out List<string>? same);
            (_statuses[status] = same ?? []).Add(nodes);
        }
        else if (status is not null)
        {
            context.Output.Write(_erase);
            context.Log(VisibleText.Of($"{nodes}: {status}") + "\n");
        }
    }

    private void ShowCount()
    {
        if (!isJson && context is { IsTerminal: true, Screen: null })
        {
            int failed = _outcome.Count(NodeOutcome.Failed);
            int ended = failed + _outcome.SucceededCount;
            List<string> silent = Expected.FindAll(node => !Reports.ContainsKey(node));
            int counted = _outcome.CountedCount + silent.Count;
            List<string> missing = [.. Counted.FindAll(node => !Reports[node].IsFinal), .. silent];
            string names =
                missing.Count == 0 ? "" : VisibleText.Of($"; waiting for {NameList.Of(missing, 3)}");

            // Only one row can be erased.
            context.Output.Write(_erase + ScreenText.Cut(
                $"{ended} of {counted} nodes done, {failed} failed{Fetching.Describe(Reports.Values)}{names}",
                Terminal.Size.Columns - 1));
        }
    }

    private void PrintRest(bool hasOpen)
    {
        if (hasOpen)
        {
            Reports.Keys.ToList().ForEach(node => Print(node, Reports[node]));
        }

        if (Counted.FindAll(node => Reports[node].IsSuccess && Output?.IsLeftOut(node) == true) is [_, ..] silent)
        {
            _statuses["no output"] = silent;
        }

        foreach ((string status, List<string> nodes) in _statuses)
        {
            nodes.Sort(StringComparer.Ordinal);
            string names = NameList.Of(nodes, context.IsTerminal ? UnfoldedCountMax : int.MaxValue);
            PrintStatus(names, status, mayWait: false);
        }

        _folded.Sort(StringComparer.Ordinal);
        while (_folded.Count > 0)
        {
            RunState state = Reports[_folded[0]].State;
            PrintFolded(_folded.FindAll(node => Reports[node].State == state));
            _folded.RemoveAll(node => Reports[node].State == state);
        }
    }

    /// <param name="nodes">All have the same state.</param>
    private void PrintFolded(List<string> nodes)
    {
        TimeSpan shortest = TimeSpan.MaxValue;
        TimeSpan longest = TimeSpan.Zero;
        foreach (string node in nodes)
        {
            foreach (HandlerResult result in Reports[node].Results)
            {
                shortest = result.Duration < shortest ? result.Duration : shortest;
                longest = result.Duration > longest ? result.Duration : longest;
            }
        }

        string names = NameList.Of(nodes, 3);
        EventReport first = Reports[nodes[0]];
        IEnumerable<string> lines = first.IsSuccess && shortest <= longest
            ? [$"{names}: ok after {Shown(shortest)} to {Shown(longest)}"]
            : Lines(names, first with { Results = [] });
        foreach (string line in lines)
        {
            context.Output.Write(_erase + VisibleText.Of(line) + "\n");
        }
    }
}
