using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Formats.Json;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Deploys.Cli.Run;

/// <summary>Stops one command on all nodes, and prints which of them have confirmed that.</summary>
internal sealed class CommandStop
{
    // A node needs two seconds for SIGKILL, and two more if a process outside the group holds the output.
    // A node accepts the stop from the command's own signer, so it is only slow if it reports the command as running.
    // All limits count from the latest confirmation.
    private static readonly TimeSpan _foreignTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _ownTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan _unknownTimeout = TimeSpan.FromSeconds(5);

    private readonly ReportStreams _streams;
    private readonly FollowRunsRequest _request;
    private readonly ulong _sequence;
    private readonly TimeSpan _timeout;

    /// <summary>
    /// Has the agent ask the nodes, without waiting for it. It repeats the request until they answer, also without a
    /// client.
    /// </summary>
    /// <param name="isOwn">This process has signed the command, with the same key.</param>
    public CommandStop(ReportStreams streams, SignFlag sign, EventId id, bool isOwn = false)
    {
        _streams = streams;
        _timeout = isOwn ? _ownTimeout : _foreignTimeout;
        _request = new(id.ToString(), Follow: true, Retry: false, Nanoseconds(_timeout), 0, sign.SignStop(id))
        {
            Stops = true,
            UnknownTimeout = Nanoseconds(_unknownTimeout),
        };
        _sequence = streams.Open(_request);
    }

    /// <summary>What the nodes have answered.</summary>
    public EventOutcome Outcome { get; } = new(Expectation.All);

    /// <param name="command">Null unless this process has signed the command, with the same key.</param>
    /// <returns>Whether the command is known to run nowhere.</returns>
    public bool Await(CliContext context, bool isJson, SentCommand? command, NextCommands next)
    {
        EventOutcome outcome = Outcome;
        _streams.Read(_sequence, _timeout, (node, report) => outcome.Add(node, report));
        List<string> nodes =
            outcome.Nodes(static one => one != NodeOutcome.Excused).FindAll(node => command?.Excludes(node) != true);
        nodes.ForEach(node => context.Output.Write(isJson ? RunJson.Line(node, outcome) : ""));
        List<string> replaced = nodes.FindAll(node => outcome.Reports[node].IsFromNewAgent);
        List<string> checking = nodes.FindAll(node => outcome.Reports[node].IsUnchecked);
        List<string> ended = nodes.FindAll(node =>
            outcome.Reports[node].State == RunState.Ended && !replaced.Contains(node) && !checking.Contains(node));
        List<string> stopped = ended.FindAll(
            node => outcome.Reports[node].LastResults.Exists(static result => result.Kind.IsStop));
        List<string> running = nodes.FindAll(node => outcome.Reports[node].State == RunState.Waiting);
        List<string> unaware = nodes.FindAll(node => outcome.Reports[node].State == RunState.Unknown);
        List<string> unconfirmed = nodes.FindAll(
            node => outcome.Reports[node].State is not (RunState.Ended or RunState.Waiting or RunState.Unknown));
        Print(context, "Stopped on", stopped);
        Print(context, "Was not running on", ended.FindAll(node => !stopped.Contains(node)));
        Print(context, "Still running on", running, command is null
            ? "; they are slow to end it, your key is not in their run_signers, or it is not a command of serf run"
            : "; they have received the stop");
        Print(context, "Still being checked on", checking, "; the command has ended, and the check goes on until it "
            + "passes, -check-timeout ends, or another 'serf run -batch' reaches the node");
        Print(context, "Not known to", unaware, command is null
            ? "; the ID is wrong, or the command has not arrived there"
            : "; they have received the stop before the command");
        Print(context, "Not confirmed by", unconfirmed, "; it may run there until the stop arrives, "
            + "which the agent keeps sending to those that have not answered");
        Print(context, "No record on", replaced, "; the agent is new, and cannot stop what an earlier one has started");
        context.Log(command is null || stopped.Count == 0 ? "" : command.StoppedHint(next));
        bool isOver = nodes.Count > 0 && ended.Count == nodes.Count;
        context.Error.Write(isOver ? ""
            : nodes.Count == 0 ? $"Error: no node knows a command {_request.Id}\n"
            : "To check again:\n" + next.Stop(_request.Id));
        return isOver;
    }

    private static long Nanoseconds(TimeSpan time) => time.Ticks * TimeSpan.NanosecondsPerTick;

    private static void Print(CliContext context, string text, List<string> nodes, string hint = "") =>
        context.Error.Write(nodes.Count == 0
            ? ""
            : VisibleText.Of($"{text} {nodes.Count} node{(nodes.Count > 1 ? "s" : "")}: {NameList.Of(nodes)}{hint}")
                + "\n");
}
