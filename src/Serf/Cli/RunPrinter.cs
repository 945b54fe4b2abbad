using System;
using System.Collections.Generic;
using Serf.Agent;
using Serf.Agent.Handlers;
using Serf.Cluster;
using Serf.Posix;
using Serf.Primitives;
using Serf.Rpc;

namespace Serf.Cli;

/// <summary>Prints each node's handler results for one event.</summary>
/// <param name="isRetry">If true, text output omits the nodes that had nothing to retry.</param>
internal sealed class RunPrinter(CliContext context, bool isJson, bool isRetry, string id)
{
    /// <summary>Bytes of handler output to request: enough for the last line.</summary>
    public const int OutputSizeMax = 1024;

    // With more nodes than this, a terminal summarizes the successful ones.
    private const int UnfoldedCountMax = 20;

    // Erases the progress line, which is shown only in a terminal.
    private readonly string _erase = context.IsTerminal ? "\r\x1b[K" : "";

    private readonly SortedDictionary<string, EventReport> _reports = new(StringComparer.Ordinal);
    private readonly HashSet<string> _printed = [];

    // Nodes that went down before they received the event.
    private readonly HashSet<string> _absent = [];

    // Nodes that share one line at the end.
    private readonly List<string> _folded = [];
    private bool _isItem;

    /// <summary>The name of the event; null if it is not known.</summary>
    public string? Name { get; init; }

    /// <summary>Nodes that should respond, for the progress line.</summary>
    public List<string> Expected { get; init; } = [];

    /// <summary>Reads records until the end.</summary>
    /// <returns>The exit code.</returns>
    public int Follow(RpcClient client, Expectation expectation)
    {
        context.Output.Write(isJson ? "" : $"Event {id}\n");
        bool isOver = client.Follow<RunsRecord>(Take);
        return Total(expectation, isInterrupted: !isOver);
    }

    /// <summary>Reads records until the end, and prints no total.</summary>
    /// <param name="names">The nodes of the batch. After an interrupt, some may not have reported.</param>
    public BatchResult FollowBatch(RpcClient client, List<string> names)
    {
        context.Output.Write(isJson ? "" : $"Event {id}\n");
        bool isOver = client.Follow<RunsRecord>(Take);
        PrintRest();
        context.Output.Write(isJson ? "" : _erase);
        List<string> unheard = isOver ? [] : names.FindAll(name => !_reports.ContainsKey(name));
        return new BatchResult(
            Count(static report => report.IsSuccess),
            [.. Nodes(static report => report.IsCounted && !report.IsSuccess), .. unheard],
            IsInterrupted: !isOver,
            NoHandler())
        {
            Unreached = [.. _absent, .. unheard, .. Nodes(static report => report.State == RunState.Unknown)],
        };
    }

    /// <summary>A line for each run of a handler, or one for a node without any.</summary>
    public static IEnumerable<string> Lines(string node, EventReport report)
    {
        foreach (HandlerResult result in report.Results)
        {
            string status = Status(result.Failure, result.Duration);
            string attempt = result.Attempt > 1 ? $", run {result.Attempt}" : "";
            string signer = report.Signer.Length > 0 ? $", signed by {report.Signer}" : "";
            signer += result.RetrySigner.Length > 0 ? $", retry signed by {result.RetrySigner}" : "";
            string last = ByteText.FromBytes(HandlerText.LastLine(result.Output));
            string text = last.Length > 0 ? $": {last}" : "";
            yield return $"{node}: {status}{attempt}{signer} ({result.Command}){text}";
        }

        string? state = report.State switch
        {
            RunState.NoHandler => "no handler for it",
            RunState.Merged => "merged into a newer event",
            RunState.Foreign => "runs HashiCorp Serf or an old version, which cannot tell",
            RunState.Down when report.KeepsEvents => "down, runs it when it is back",
            RunState.Down => "down",
            RunState.Silent => "no answer",
            RunState.Waiting => "not finished",
            RunState.Taken => "has the item, not finished",
            RunState.Unknown => "does not know the event",
            RunState.NotRun => "no handler has run for it",
            _ => null,
        };
        if (state is not null)
        {
            yield return $"{node}: {state}";
        }
    }

    // The last run of each handler, unless the first one succeeded.
    private static EventReport NewsOf(EventReport report) => report with
    {
        State = report.IsCounted ? report.State : RunState.Ended,
        Results = report.LastResults.FindAll(static result => result.Attempt > 1 || !result.IsSuccess),
    };

    /// <returns><c>ok after 2s</c>, <c>failed: REASON after 2s</c> or <c>refused: REASON</c>.</returns>
    public static string Status(string failure, TimeSpan duration) =>
        failure.StartsWith(SignatureGate.Refused, StringComparison.Ordinal) ? failure
        : $"{(failure.Length == 0 ? "ok" : "failed: " + failure)} after {Shown(duration)}";

    public static string Shown(TimeSpan duration) =>
        GoDuration.ToText(TimeSpan.FromMilliseconds(Math.Round(duration.TotalMilliseconds)));

    private bool Take(RunsRecord record)
    {
        if (record.ToReport() is not { } report)
        {
            return false;
        }

        string node = record.Node.ToString();
        if (report.State == RunState.Down && !_reports.ContainsKey(node))
        {
            _absent.Add(node);
        }

        _reports[node] = report;
        if (report.IsFinal)
        {
            Print(node, report);
        }

        _isItem |= report.State is RunState.Queued or RunState.Taken or RunState.Elsewhere;
        ShowCount();
        return true;
    }

    private void Print(string node, EventReport report)
    {
        if (!_printed.Add(node))
        {
            return;
        }

        if (isJson)
        {
            context.Output.Write(RunJson.Line(node, report));
            return;
        }

        bool isPlain = !report.IsCounted
            || (report.IsSuccess && report.LastResults.TrueForAll(static result => result.Attempt <= 1));
        if (isPlain && context.IsTerminal && Expected.Count > UnfoldedCountMax)
        {
            _folded.Add(node);
            return;
        }

        foreach (string line in Lines(node, isRetry ? NewsOf(report) : report))
        {
            context.Output.Write(_erase + VisibleText.Of(line) + "\n");
        }
    }

    private void ShowCount()
    {
        if (!isJson && context.IsTerminal)
        {
            int ended = Count(static report => report.State == RunState.Ended);
            int failed = ended - Count(static report => report.IsSuccess);
            List<string> silent = Expected.FindAll(node => !_reports.ContainsKey(node));
            int counted = Count(static report => report.IsCounted) + silent.Count;
            List<string> missing =
                [.. Nodes(static report => report.IsCounted && !report.IsFinal), .. silent];
            string names =
                missing.Count == 0 ? "" : VisibleText.Of($"; waiting for {NameList.Of(missing, 3)}");

            // Only one row can be erased.
            context.Output.Write(_erase + ScreenText.Cut(
                $"{ended} of {counted} nodes done, {failed} failed{names}", Terminal.Size.Columns - 1));
        }
    }

    private int Count(Predicate<EventReport> isCounted) =>
        new List<EventReport>(_reports.Values).FindAll(isCounted).Count;

    private List<string> Nodes(Predicate<EventReport> isWanted) =>
        new List<string>(_reports.Keys).FindAll(node => isWanted(_reports[node]));

    private void PrintRest()
    {
        foreach ((string node, EventReport report) in _reports)
        {
            Print(node, report);
        }

        _folded.Sort(StringComparer.Ordinal);
        while (_folded.Count > 0)
        {
            RunState state = _reports[_folded[0]].State;
            PrintFolded(_folded.FindAll(node => _reports[node].State == state));
            _folded.RemoveAll(node => _reports[node].State == state);
        }
    }

    /// <param name="nodes">All have the same state.</param>
    private void PrintFolded(List<string> nodes)
    {
        TimeSpan shortest = TimeSpan.MaxValue;
        TimeSpan longest = TimeSpan.Zero;
        foreach (string node in nodes)
        {
            foreach (HandlerResult result in _reports[node].Results)
            {
                shortest = result.Duration < shortest ? result.Duration : shortest;
                longest = result.Duration > longest ? result.Duration : longest;
            }
        }

        string names = NameList.Of(nodes, 3);
        EventReport first = _reports[nodes[0]];
        IEnumerable<string> lines = first.IsSuccess && shortest <= longest
            ? [$"{names}: ok after {Shown(shortest)} to {Shown(longest)}"]
            : Lines(names, first with { Results = [] });
        foreach (string line in lines)
        {
            context.Output.Write(_erase + VisibleText.Of(line) + "\n");
        }
    }

    /// <returns>Null, or the error if every live node has answered that it has no handler.</returns>
    private string? NoHandler()
    {
        List<EventReport> living = new List<EventReport>(_reports.Values).FindAll(
            static report => report.State != RunState.Down);
        if (living.Count == 0 || living.Exists(static report => report.State != RunState.NoHandler))
        {
            return null;
        }

        List<string> names = living.ConvertAll(static report => report.Nearest);
        names.RemoveAll(static name => name.Length == 0);
        string? nearest = Name is null ? null : NearestName.Of(Name, names);
        string meant = nearest is null ? "" : $"; did you mean '{nearest}'?";
        return VisibleText.Of(
            $"no node has a handler for {(Name is null ? "this event" : $"'{Name}'")}{meant}");
    }

    private int Total(Expectation expectation, bool isInterrupted)
    {
        PrintRest();
        int succeeded = Count(static report => report.IsSuccess);
        int counted = Count(static report => report.IsCounted) - (expectation.IsOfLiving ? _absent.Count : 0);
        string? shortfall = expectation.Check(succeeded, counted, "succeeded");
        context.Output.Write(isJson ? "" : $"{_erase}{succeeded} of {counted} nodes succeeded\n");

        if (shortfall is not null && expectation != Expectation.All)
        {
            context.Error.Write($"Error: {shortfall}\n");
        }

        if (counted == 0 && _isItem)
        {
            bool isQueued = Count(static report => report.State == RunState.Queued) > 0;
            context.Error.Write(isQueued
                ? "Error: the item is still waiting for a free node\n"
                : "Error: no live node has a result for the item; see 'serf history'\n");
            return 1;
        }

        if (!isInterrupted && expectation.Number > 0 && NoHandler() is { } error)
        {
            context.Error.Write($"Error: {error}\n");
            return 1;
        }

        if (counted == 0 && !isInterrupted)
        {
            Hint.Write(context, "no node has run a handler for this event");
        }

        return shortfall is null && !isInterrupted ? 0 : 1;
    }
}
