using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Agent.Json;
using Serf.Agent.Results;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.History;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Commands;

/// <summary>
/// <c>serf history</c>: prints past events and queries, their results, and membership changes.
/// </summary>
internal sealed class HistoryCommand(FlagSet flags) : ClientCommand(flags)
{
    // An event is followed for as long as its handlers run. A node that does not know it has three seconds to get it.
    private const long FollowNanoseconds = 366 * TimeSpan.TicksPerDay * TimeSpan.NanosecondsPerTick;
    private const long UnknownNanoseconds = 3 * TimeSpan.TicksPerSecond * TimeSpan.NanosecondsPerTick;

    private readonly Flag<TimeSpan> _since = flags.AddDuration("since", TimeSpan.FromHours(1));
    private readonly Flag<string> _name = flags.AddText("name");
    private readonly Flag<string> _node = flags.AddText("node");
    private readonly Flag<bool> _follow = flags.AddBool("follow");
    private readonly Flag<string> _id = flags.AddText("id");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly JobNames _jobs = new();
    private readonly EventOutcome _outcome = new(Expectation.All);

    private bool _isJson;

    public override string Help => $$"""
        Usage: serf history [options]

          Prints the user events and queries that the agent received, who sent them, the
          results of its handlers, and membership changes. A rollout is one entry, with
          its verdict. With an event store, the history goes back as far as the store
          does. Without one, the agent keeps the last 1,000 entries since it started,
          plus 1,000 for queries.

        Options:

          -follow                   Keep printing new entries. With -id, print all
                                    output as it appears, wait for the end, and exit as
                                    "serf event -wait" does. Default: false.
          -format=text|json         Output format; json prints one object per line.
                                    Default: text.
          -id=ID                    Show the results and output of this event, or of its
                                    whole rollout, from every node. Default: none.
          -name=NAME                Show only events and queries with this name.
                                    Default: all.
          -node=NODE                Show only entries about this node: its membership
                                    changes, what it sent, the jobs it processed,
                                    and its handler runs for the last 200 events.
                                    Default: all.
          -since=TIME               How far back to go. Default: 1h.
        {{ConnectionHelp}}

        Examples:

          List the deploys of "app" in the past week:

          $ serf history -since=168h -name=app

          Show the result of one deploy on every node:

          $ serf history -id=1842-8f1d0c5be2a94f07
        """;

    protected override bool FailsWithoutOutput => true;

    protected override int Run(CliContext context)
    {
        _isJson = IsJson(_format);
        if (_id.IsSet && _node.IsSet)
        {
            throw Misuse("-id cannot be used with -node.");
        }

        Hint.IgnoredArguments(context, Flags.Arguments);
        using RpcClient client = Connect(context, "Error reading history: ");
        using Interrupt interrupt = new(client.Interrupt);
        if (_id.IsSet && _follow.Value)
        {
            return FollowEvent(client, context);
        }

        if (!_isJson && EventId.TryParse(_id.Value, out EventId id) && HistorySearch.RolloutOf(client, id) is { } found)
        {
            ShowRollout(found, client, context);
            return 0;
        }

        if (_id.IsSet)
        {
            FollowRunsRequest request = new() { Id = _id.Value, OutputSize = Limits.RunOutputSizeMax };
            client.Call(RpcCommands.Runs, request);
            client.Follow<RunsRecord>(record => HandleRun(record, context));
            foreach ((string node, EventReport report) in _outcome.Reports)
            {
                context.Output.Write(RunJson.ComesLast(report) ? RunJson.Line(node, _outcome) : "");
            }

            return 0;
        }

        HistoryView view =
            new(client.Members(), _node.Value, (_node.IsSet ? client.OwnName() : null) ?? "");
        if (!_follow.Value || view.Error is null)
        {
            client.Call(RpcCommands.History, view.Request(_since.Value, _name.Value, _follow.Value));
            RolloutFolder folder = new(
                entry => context.Output.Write(Text(entry, view) + "\n"),
                (rollout, isNew) => context.Output.Write(Text(rollout, view.NodeOf(rollout.First), isNew)))
            {
                IsLive = _follow.Value,
                ShowsRuns = _node.IsSet,
            };
            try
            {
                client.Follow<HistoryRecord>(record => HandleEntry(record, view, folder, context));
            }
            finally
            {
                folder.Flush();
            }
        }

        return view.Error is { } error ? throw new CommandException(Failure + VisibleText.Of(error)) : 0;
    }

    private void ShowRollout(FoldedRollout rollout, RpcClient client, CliContext context)
    {
        context.Output.Write(Text(rollout, rollout.First.SenderName, isNew: false));

        // A node that has refused a batch gets another one. Of a transfer, only the failures are of interest,
        // and a node that is newer than the transfer has not failed it.
        SortedDictionary<string, EventReport> reports = new(StringComparer.Ordinal);
        if (rollout.Transfer is { } transfer)
        {
            Read(transfer.Id, static report => report.Outcome == NodeOutcome.Failed && !IsOfNewNode(report));
        }

        rollout.Batches.ForEach(batch => Read(batch, static _ => true));
        foreach ((string node, EventReport report) in reports)
        {
            PrintReport(node, report, rollout.WaitName, context);
        }

        void Read(EventId id, Predicate<EventReport> isShown)
        {
            FollowRunsRequest request = new() { Id = id.ToString(), OutputSize = Limits.RunOutputSizeMax };
            client.ReadReports(request, (node, report) =>
            {
                if (isShown(report))
                {
                    reports[node] = report;
                }
            });
        }
    }

    private int FollowEvent(RpcClient client, CliContext context)
    {
        ClusterSelection selection = new(context, client, new EventTarget([], Tags.Empty));
        selection.RequireLiveOutput(selection.All(), "-id with -follow");
        FollowRunsRequest request =
            new(_id.Value, Follow: true, Retry: false, FollowNanoseconds, Limits.RunOutputSizeMax)
            {
                UnknownTimeout = UnknownNanoseconds,
            };
        ResultPrinter printer = new(context, _isJson, isRetry: false, Expectation.All)
        {
            Output = new(context, _isJson),
            HasExpectFlag = false,
        };
        int status = printer.Run(client, request, name: null);
        if (printer.Misfit is { } misfit)
        {
            context.Error.Write($"Error: {misfit}\n");
            return 1;
        }

        if (status == 0)
        {
            // Nobody records whom a tag filter has selected.
            Hint.Write(context, VisibleText.Of(
                $"this result covers {NameList.Of(printer.Counted)}, "
                + "and no node that was removed from the cluster before this agent started"));
        }

        return status;
    }

    private bool HandleRun(RunsRecord record, CliContext context)
    {
        if (record.ToReport() is not { } report)
        {
            return false;
        }

        string node = record.Node.ToString();
        if (_isJson)
        {
            _outcome.Add(node, report);
            context.Output.Write(RunJson.ComesLast(report) ? "" : RunJson.Line(node, _outcome));
            return true;
        }

        PrintReport(node, report, ResultPrinter.WaitName, context);
        return true;
    }

    private static bool IsOfNewNode(EventReport report) => report.Results is [{ Kind: FailureKind.NewAgent }];

    private static void PrintReport(string node, EventReport report, string waitName, CliContext context)
    {
        // After its own restart, the agent cannot tell a member that has joined later from a replacement.
        if (IsOfNewNode(report))
        {
            context.Output.Write(VisibleText.Of($"{node}: no record; it has joined or was replaced since") + "\n");
            return;
        }

        if (report.State is RunState.Queued or RunState.Elsewhere)
        {
            string state = report.State == RunState.Queued ? "the job is waiting" : "has not run the job";
            context.Output.Write(VisibleText.Of($"{node}: {state}") + "\n");
        }

        foreach (string line in ResultPrinter.Lines(node, report, waitName: waitName))
        {
            context.Output.Write(VisibleText.Of(line) + "\n");
        }

        foreach (HandlerResult result in report.Results)
        {
            string output = OutputText.Plain(result.Output);
            if (output.Contains('\n', StringComparison.Ordinal))
            {
                output = output.Replace("\n", "\n    ", StringComparison.Ordinal);
                context.Output.Write($"    {output}\n");
            }
        }

        if (report.LastResults.Exists(static one => one.IsShortened || one.Output.Length >= Limits.RunOutputSizeMax))
        {
            Hint.Write(context, VisibleText.Of($"the output of {node} may be cut; -follow shows all that it has kept"));
        }
    }

    private bool HandleEntry(HistoryRecord record, HistoryView view, RolloutFolder folder, CliContext context)
    {
        if (record.IsEnd)
        {
            return false;
        }

        _jobs.Record(record.Entry);
        if (!view.Takes(record.Entry))
        {
            return true;
        }

        if (_isJson)
        {
            context.Output.Write(view.Json(record.Entry));
        }
        else
        {
            folder.Add(record.Entry);
        }

        return true;
    }

    private static string Line(long time, string kind, string text)
    {
        string at = Timestamps.TimeOf(time).ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        return $"{at}  {kind,-13}  {VisibleText.Of(text)}";
    }

    private string Text(FoldedRollout rollout, string sender, bool isNew)
    {
        List<string> lines = rollout.Describe(sender, isNew);
        long time = _follow.Value && rollout.Closing is { } closing ? closing.At : rollout.StartedAt;
        return Line(time, HistoryEntry.RolloutEnd, lines[0]) + "\n"
            + string.Concat(lines[1..].ConvertAll(static line => $"    {VisibleText.Of(line)}\n"));
    }

    private string Text(HistoryEntry entry, HistoryView view)
    {
        string subject = HistoryText.Subject(entry);
        string name = view.NodeOf(entry);
        string sender = name.Length > 0 ? $", from {name}" : "";
        sender += HistoryText.SignerOf(entry);
        string target = entry.Target.Length > 0 ? $", for {entry.Target}" : "";
        string status = ResultPrinter.Status(entry.Detail, entry.Duration, entry.Kind == HistoryEntry.FetchRun);
        string text = entry.Kind switch
        {
            _ when entry.IsOfEvent => $"{subject}{sender}{target} ({entry.Id})",
            HistoryEntry.Run when entry.Command == HealthWait.VerdictName =>
                $"{ResultPrinter.WaitName}: {ResultPrinter.VerdictStatus(entry.Detail, entry.Duration)} ({entry.Id})",
            HistoryEntry.Run or HistoryEntry.FetchRun => $"{entry.Command}: {status}"
                + $"{(entry.Signer.Length > 0 ? ", retry signed by " + entry.Signer : "")} ({entry.Id})",
            HistoryEntry.Query =>
                $"{subject}{sender}{(entry.Detail.Length > 0 ? $" ({entry.Detail})" : "")}",
            HistoryEntry.QueryRun => $"{entry.Command}: {status} ({entry.Name}{sender})",
            HistoryEntry.Done => (_jobs.Of(entry.Id) is { } job ? job + ", " : "")
                + $"by {(name.Length > 0 ? name : "a former member")}: {entry.Detail}"
                + $"{(entry.IsAgain ? ", done twice" : "")} ({entry.Id})",
            _ => entry.Detail.Length == 0 ? entry.Name : $"{entry.Name}: {entry.Detail}",
        };
        return Line(entry.At, entry.Kind, text);
    }
}
