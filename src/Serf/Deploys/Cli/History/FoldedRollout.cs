using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.History;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Formats.Results;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.History;

/// <summary>The entries of one rollout, which the history shows to people as one.</summary>
/// <param name="first">Its first batch, or its closing event if no batch is known.</param>
internal sealed class FoldedRollout(HistoryEntry first)
{
    private const string NoVerdictReason = "it is running, or its client has died or has not told this node";

    private readonly List<string> _nodes = [];
    private EventTarget? _target;
    private BatchPlan? _plan;
    private string _check = "";

    public HistoryEntry First => first;

    public List<EventId> Batches { get; } = [];

    /// <summary>Those that the batches name. A node that has had two batches is listed twice.</summary>
    public IReadOnlyList<string> Nodes => _nodes;

    /// <summary>The event that has spread the files; null for none.</summary>
    public HistoryEntry? Transfer { get; set; }

    /// <summary>The event that has announced a kept rollout; null for none.</summary>
    public EventId? Attempt { get; set; }

    /// <summary>The event that has kept the version; null for none.</summary>
    public EventId? Record { get; set; }

    /// <summary>Null while there is no verdict.</summary>
    public HistoryEntry? Closing { get; set; }

    /// <summary>The last run on the agent's own node; null for none.</summary>
    public HistoryEntry? OwnRun { get; set; }

    public long StartedAt => (Transfer ?? first).At;

    /// <summary>What to call the result with which a node ends its wait.</summary>
    public string WaitName => _plan?.Health is { Check: "" } ? "the wait for the node" : "the check";

    // The last batch is the one to follow or to stop.
    private EventId Id => Batches.Count > 0 ? Batches[^1] : Transfer?.Id ?? first.Rollout;

    private string Payload => ByteText.FromBytes(first.Payload ?? []);

    private string PlainSubject => first.IsCommand ? "command " + Payload : $"{first.Name} {Payload}".TrimEnd();

    private string Check => _check.Length > 0 ? $", with the check {_check}" : "";

    private string Progress
    {
        get
        {
            if (Closing?.Verdict is not { } verdict)
            {
                return _plan is null ? "" : $" after {_nodes.Distinct().Count()} of {_plan.NodeCount} nodes began";
            }

            string kept = Record is null ? "" : ", kept";
            string rest = verdict.UnbegunCount > 0 ? $", {verdict.UnbegunCount} not begun" : "";
            return $"{kept}, {verdict.SucceededCount} of {verdict.CountedCount} nodes succeeded{rest}";
        }
    }

    /// <summary>An entry that differs in sender or content must stay visible, whatever mark it has.</summary>
    public bool IsLike(HistoryEntry entry) => HasAuthorOf(entry) && entry.Name == first.Name
        && (first.Verdict is null
            ? entry.Payload.AsSpan().SequenceEqual(first.Payload)
            : entry.Payload.AsSpan().StartsWith(first.Payload));

    public bool TryAddBatch(HistoryEntry batch, EventTarget target)
    {
        if (!IsLike(batch) || (_target is not null && _target.Files != target.Files))
        {
            return false;
        }

        if (target.Plan?.Health is { Check.Length: > 0 } health && !TryAddCheck(health.Check))
        {
            return false;
        }

        _target ??= target;
        _plan = target.Plan ?? _plan;
        _nodes.AddRange(target.Nodes.Select(static node => node.ToString()));
        Batches.Add(batch.Id);
        return true;
    }

    /// <summary>Takes a stored check that a client has run on nodes with release 1.19.</summary>
    public bool TryAddCheck(HistoryEntry command, EventTarget target) => HasAuthorOf(command)
        && target.Nodes.Count > 0 && target.Nodes.All(node => _nodes.Contains(node.ToString()))
        && TryAddCheck(ByteText.FromBytes(command.Payload ?? []));

    public bool IsKeptBy(HistoryEntry record, EventTarget target) =>
        IsLike(record) && target.Nodes.Count == 0 && target.Keep?.Serial == _target?.Keep?.Serial;

    /// <summary>Whether the rollout may have printed this ID. The first one in <c>-resume</c> is no event's.</summary>
    public bool Has(EventId id) => id == first.Rollout || Batches.Contains(id) || id == Transfer?.Id || id == Record
        || id == Closing?.Id || id == Attempt
        || (Batches.Exists(batch => batch.Time == id.Time)
            && id.Hash == ContentHash.Of(_target?.Files, first.Payload));

    /// <summary>The verdict, what and who, then the reason for a failure, then the rest.</summary>
    /// <param name="sender">Empty if it is not known.</param>
    /// <param name="isNew">The reader follows the history, and gets another entry at the end.</param>
    public List<string> Summarize(string sender, bool isNew)
    {
        string subject = HistoryText.DeployOf(first, Closing) ?? PlainSubject;
        string command = HistoryText.DeployOf(first) is null ? "" : $", with the command {Payload}";
        string rollback = _target?.Details is { IsRollback: true } ? ", as a rollback" : "";
        string progress = isNew ? "" : Progress;
        if (Batches.Count == 0 && Closing?.Verdict is { CountedCount: 0, UnbegunCount: > 0 })
        {
            progress = ", before any node began";
        }

        string head = $"{Verdict(isNew)}: {subject}{rollback}{HistoryText.SignerOf(first)}{progress} ({Id})";
        string rest = (From(sender) + Place(isNew) + command + Check).TrimStart(',', ' ');
        List<string> lines = [head, .. Details()];
        if (Closing is null && !isNew)
        {
            lines.Add(NoVerdictReason);
        }

        if (rest.Length > 0)
        {
            lines.Add(rest);
        }

        return lines;
    }

    private static string From(string sender) => sender.Length > 0 ? $", from {sender}" : "";

    private string Place(bool isNew)
    {
        string text = _nodes.Count > 0 && !isNew ? ", on " + NameList.Of(_nodes.Distinct().ToList()) : "";
        return _target is { Filters.Count: > 0 } ? $"{text}, for {_target.WithNodes([])}" : text;
    }

    private string Verdict(bool isNew) => isNew ? "begun" : Closing?.Verdict?.State ?? "no verdict";

    private bool HasAuthorOf(HistoryEntry entry) =>
        entry.Signer == first.Signer && entry.Sender == first.Sender && entry.IsCommand == first.IsCommand;

    private bool TryAddCheck(string check)
    {
        if (_check.Length == 0)
        {
            _check = check;
        }

        return check == _check;
    }

    private List<string> Details()
    {
        if (Closing is not { Verdict: { } verdict })
        {
            return OwnRun is { Detail.Length: > 0 }
                ? [$"on this node: {OwnRun.Detail}{RunText.Ending(OwnRun.LastLine)}"]
                : [];
        }

        List<string> lines = Closing.Detail.Length > 0 ? [Closing.Detail] : [];
        string source = verdict.FailedNodes is [{ } node, ..] ? node.ToString() : "-before";
        string[] output = OutputText.Plain(verdict.Output).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        lines.AddRange(output.Select(line => $"{source} | {line}"));
        if (verdict.FailedNodes.Count > 1)
        {
            int unnamed = verdict.CountedCount - verdict.SucceededCount - verdict.FailedNodes.Count;
            string more = unnamed > 0 ? $" and {unnamed} more" : "";
            lines.Add($"not succeeded: {string.Join(", ", verdict.FailedNodes)}{more}");
        }

        return lines;
    }
}
