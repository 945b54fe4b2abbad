using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Run;

/// <summary>A command that was sent, and what its sender can say about each node. That goes to stderr.</summary>
/// <param name="startsUntil">When its signature expires.</param>
internal sealed class SentCommand(string id, EventTarget target, DateTime startsUntil) : ResultStyle
{
    private readonly HashSet<string> _begun = [];
    private readonly Dictionary<string, RunState> _states = [];

    public string Id => id;

    /// <summary>What a stop ends.</summary>
    public string Subject => IsFetchOnly ? "the transfer of the files; the command was not sent" : id;

    /// <summary>Tells how to go on if the client ends before the command.</summary>
    public string OpenHint(NextCommands next) => IsFetchOnly
        ? "The command was not sent. To stop the transfer of its files:\n" + next.Stop(id)
        : "The command may still be running. To follow it, or to stop it:\n" + next.Follow(id) + next.Stop(id);

    /// <summary>Tells how to read the last output after a stop; empty if there can be none.</summary>
    public string StoppedHint(NextCommands next) =>
        IsFetchOnly ? "" : "To read what it has printed since:\n" + next.Follow(id);

    /// <summary>The request to stop the command has the later news.</summary>
    public override bool ReportsAfterInterrupt => false;

    /// <summary>Every node has ended it, or cannot start it.</summary>
    public bool IsOver { get; set; }

    /// <summary>The nodes only fetch the files. The real command follows.</summary>
    private bool IsFetchOnly => target.Files is { IsFetchOnly: true };

    /// <summary>The node was down, and refuses the command if it ever receives it.</summary>
    public bool Excludes(string node) => target.Command!.Excludes(ByteString.FromText(node));

    /// <summary>The node has reported the command as running.</summary>
    public bool HasBegun(string node) => _begun.Contains(node);

    public override void PrintId(CliContext context, string id, bool isJson, bool isBatch) =>
        context.Log(isBatch ? $"Command {Id}\n" : "");

    public override void PrintTotal(CliContext context, string total, bool isJson) =>
        context.Error.Write($"{total} ({Id})\n");

    public override void RecordEnd(IReadOnlyDictionary<string, EventReport> reports) =>
        IsOver = reports.Keys.All(node => reports[node].IsFinal || Excludes(node));

    public override bool TryDescribe(string node, EventReport report, bool hasDuration, out string? status)
    {
        status = StatusOf(node, report, hasDuration);
        return true;
    }

    public override void Record(string node, EventReport report)
    {
        _states[node] = report.State;
        _ = report.State == RunState.Waiting && _begun.Add(node);
    }

    public override void RecordOutput(string node) => _states.TryAdd(node, RunState.Waiting);

    /// <summary>Names the nodes that keep the client waiting, although they are not known to run the command.</summary>
    /// <param name="nodes">Those that were alive at the signing.</param>
    /// <param name="end">When the wait for such nodes ends.</param>
    public void MentionSilent(CliContext context, List<string> nodes, DateTime end)
    {
        Mention(
            nodes.FindAll(node => !_states.ContainsKey(node)),
            "no answer; down, overloaded, or UDP to the gossip port is blocked");
        Mention(
            nodes.FindAll(node => _states.TryGetValue(node, out RunState state) && state == RunState.Unknown),
            "the command has not arrived there");

        void Mention(List<string> silent, string reason)
        {
            if (silent.Count > 0 && !IsOver)
            {
                context.Output.Write(context.IsTerminal ? "\r\x1b[K" : "");
                Hint.Write(context, VisibleText.Of($"waiting until {TimeOf(end)} for {NameList.Of(silent)}: {reason}"));
            }
        }
    }

    /// <param name="hasDuration">False if the text is to be equal on many nodes.</param>
    /// <returns>Null if the node has succeeded, or was not meant.</returns>
    public string? StatusOf(string node, EventReport report, bool hasDuration)
    {
        string late = DateTime.UtcNow < startsUntil && !_begun.Contains(node)
            ? "; may start until " + TimeOf(startsUntil)
            : "";
        return report switch
        {
            { IsSuccess: true } or { IsCounted: false } => null,
            { State: RunState.Ended, Results: [.., { Kind.IsRefusal: true } last] } => last.Failure,
            { State: RunState.Ended, Results: [.., { } last] } => hasDuration && last.Duration > TimeSpan.Zero
                ? ResultPrinter.Status(last.Failure, last.Duration)
                : "failed: " + last.Failure,
            { State: RunState.Down } when Excludes(node) => "down, not run",
            { State: RunState.Down } when _begun.Contains(node) => "went down during the command, no result",
            { State: RunState.Down } => "down, no result" + late,
            { State: RunState.Unknown } when _begun.Contains(node) => "began it, and has lost its store; no result",
            { State: RunState.Unknown } => "has not received the command" + late,
            { State: RunState.Waiting } => "not finished",
            { State: RunState.NotRun } => "not run",
            { State: RunState.Foreign } when _begun.Contains(node) => "began it, and runs another program; no result",
            { State: RunState.Foreign } => "not supported by HashiCorp Serf or a release before 2.0",
            _ => "no answer" + late,
        };
    }

    private static string TimeOf(DateTime time) =>
        time.AddSeconds(1).ToString("HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
