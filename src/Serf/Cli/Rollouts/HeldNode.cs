using System;
using Serf.Agent.Json;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives.Text;

namespace Serf.Cli.Rollouts;

/// <summary>A node whose command is over, and that has neither succeeded nor failed yet.</summary>
/// <param name="commandId">The event of its batch.</param>
/// <param name="hasBegun">The node has reported the command as running.</param>
internal sealed class HeldNode(string name, string commandId, EventReport report, bool hasBegun)
{
    private readonly long _heldAt = Environment.TickCount64;
    private long _backAt;
    private string _detail = "";
    private byte[] _output = [];

    public string Name => name;

    public string CommandId => commandId;

    /// <summary>The node's report on the command.</summary>
    public EventReport Report { get; set; } = report;

    /// <summary>The restart or the reboot has happened.</summary>
    public bool IsBack => _backAt != 0;

    public bool WasCutOff => IsCutOff(Report);

    /// <summary>The agent has died with the command, which may have done half of its work.</summary>
    public bool HasCrashed => !WasCutOff && LacksExitCode(Report, hasBegun);

    /// <summary>The command that has asked for its identity, if an earlier part of the rollout has.</summary>
    public EventId? AskedBy { get; init; }

    /// <summary>Why it has not succeeded so far.</summary>
    public string Reason { get; private set; } = "";

    /// <summary>The reason with its details.</summary>
    public string Status => Reason + _detail;

    /// <summary>A stop of the agent or the machine has ended the command. A crash leaves no duration.</summary>
    public static bool IsCutOff(EventReport report) => report is { State: RunState.Ended, Results: [.., { } last] }
        && (last.Kind == FailureKind.Terminated || (last.Kind == FailureKind.Interrupted && last.Duration != default));

    /// <summary>The command has run, and its exit code went with the agent.</summary>
    public static bool LacksExitCode(EventReport report, bool hasBegun) => report switch
    {
        { State: RunState.Ended, Results: [.., { } last] } =>
            last.Kind is FailureKind.Interrupted or FailureKind.Terminated
            || (hasBegun && last.Kind is FailureKind.NewAgent or FailureKind.RefusedByNewAgent),
        _ => hasBegun && report.State is RunState.Down or RunState.Silent or RunState.Unknown,
    };

    /// <summary>Why a command has not succeeded, in a few words.</summary>
    /// <param name="report">Null for none.</param>
    public static string FailureOf(EventReport? report) => report switch
    {
        { IsSuccess: true } => "it cannot read its boot ID",
        { State: RunState.Ended, Results: [.., { } last] } => last.Failure,
        { State: RunState.Waiting } => "not finished",
        { State: RunState.Down } => "down",
        _ => "no answer",
    };

    /// <param name="detail">Empty for none.</param>
    /// <param name="output">That of a failed check; null to keep the earlier one.</param>
    public void Explain(string reason, string detail = "", byte[]? output = null) =>
        (Reason, _detail, _output) = (reason, detail.Length > 0 ? " (" + detail + ")" : "", output ?? _output);

    public void RecordReturn(CliContext context, string verb)
    {
        _backAt = Environment.TickCount64;
        string note = WasCutOff ? "; the command was cut off, and its exit code is unknown" : "";
        Print(context, verb + " after " + Since(_heldAt) + note);
    }

    public void RecordPass(CliContext context) =>
        Print(context, "check passed after " + Since(IsBack ? _backAt : _heldAt));

    /// <summary>Adds the node's success to the outcome, and prints it.</summary>
    public void Succeed(CliContext context, bool isJson, EventOutcome outcome)
    {
        bool wasCutOff = WasCutOff;
        outcome.Add(name, wasCutOff ? new(RunState.Ended, []) { Signer = Report.Signer } : Report);
        context.Output.Write(isJson ? RunJson.Line(name, outcome, isCutOff: wasCutOff) : "");
    }

    /// <summary>Adds the node's failure to the outcome, and prints it.</summary>
    /// <param name="step">Stands for the command in the result.</param>
    /// <param name="timeout">Null unless it has passed.</param>
    public void Fail(CliContext context, bool isJson, EventOutcome outcome, string step, TimeSpan? timeout = null)
    {
        string failure = Reason + (timeout is { } time ? " after " + GoDuration.ToText(time) : "") + _detail;
        TimeSpan duration = TimeSpan.FromMilliseconds(Environment.TickCount64 - _heldAt);
        HandlerResult result = new(step, 1, failure, duration, 0, _output, IsOver: true);
        outcome.Add(name, new(RunState.Ended, [.. Report.Results, result]) { Signer = Report.Signer });
        if (isJson)
        {
            context.Output.Write(RunJson.Line(name, outcome, isCutOff: WasCutOff));
            return;
        }

        Print(context, "failed: " + failure);
        foreach (string line in OutputText.Plain(_output).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            context.Error.Write(VisibleText.Of(name + " | " + line) + "\n");
        }
    }

    private static string Since(long time) =>
        GoDuration.ToText(TimeSpan.FromSeconds((Environment.TickCount64 - time + 500) / 1000));

    private void Print(CliContext context, string text) =>
        context.Error.Write(VisibleText.Of(name + ": " + text) + "\n");
}
