using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cli.Run;

/// <summary>A command that was sent, and what its sender can say about each node.</summary>
/// <param name="startsUntil">When its signature expires.</param>
internal sealed class SentCommand(string id, RemoteCommand options, DateTime startsUntil)
{
    private readonly HashSet<string> _begun = [];

    public string Id => id;

    /// <summary>Every node has ended it, or cannot start it.</summary>
    public bool IsOver { get; set; }

    /// <summary>The node was down, and refuses the command if it ever receives it.</summary>
    public bool Excludes(string node) => options.Excludes(ByteString.FromText(node));

    public void Record(string node, EventReport report) => _ = report.State == RunState.Waiting && _begun.Add(node);

    /// <param name="hasDuration">False if the text is to be equal on many nodes.</param>
    /// <returns>Null if the node has succeeded, or was not meant.</returns>
    public string? StatusOf(string node, EventReport report, bool hasDuration)
    {
        string late = DateTime.UtcNow < startsUntil && !_begun.Contains(node)
            ? "; may start until " + startsUntil.AddSeconds(1).ToString("HH:mm:ss'Z'", CultureInfo.InvariantCulture)
            : "";
        return report switch
        {
            { IsSuccess: true } or { IsCounted: false } => null,
            { State: RunState.Ended, Results: [.., { } last] } =>
                last.Failure.StartsWith(SignatureGate.Rejected, StringComparison.Ordinal) ? last.Failure
                : hasDuration && last.Duration > TimeSpan.Zero ? ResultPrinter.Status(last.Failure, last.Duration)
                : "failed: " + last.Failure,
            { State: RunState.Down } when Excludes(node) => "down, not run",
            { State: RunState.Down } when _begun.Contains(node) => "went down during the command, no result",
            { State: RunState.Down } => "down, no result" + late,
            { State: RunState.Unknown } when _begun.Contains(node) => "began it, and has lost its store; no result",
            { State: RunState.Unknown } => "has not received the command" + late,
            { State: RunState.Waiting } => "not finished",
            { State: RunState.NotRun } => "not run",
            { State: RunState.Foreign } => "not supported by HashiCorp Serf",
            _ => "no answer" + late,
        };
    }
}
