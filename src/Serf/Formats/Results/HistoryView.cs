using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Formats.Results;

/// <summary>The history as the command <c>history</c> and the HTTP port show it to one reader.</summary>
internal sealed class HistoryView
{
    // Names of members by their hashes, for completions and for events of earlier releases.
    private readonly Dictionary<uint, string> _names = [];
    private readonly List<string> _nodes;
    private readonly string _own;

    // The wanted nodes that are not members, and have not appeared in any entry so far.
    private readonly List<string> _unknown;

    /// <param name="nodes">Only entries about these nodes are shown; none for all.</param>
    /// <param name="own">The name of the agent whose history this is.</param>
    public HistoryView(IReadOnlyList<RpcMember> members, List<string> nodes, string own)
    {
        _nodes = nodes.FindAll(static node => node.Length > 0);
        _own = own;
        _unknown = [.. _nodes.Distinct()];
        for (int index = 0; index < members.Count; index++)
        {
            ByteString name = members[index].Name;
            _names[EventOrigin.HashOf(name.Span)] = name.ToString();
            _unknown.Remove(name.ToString());
        }

        // They may be former members.
        _unknown.ForEach(node => _names[EventOrigin.HashOf(ByteText.ToBytes(node))] = node);
    }

    /// <summary>Empty if entries about all nodes are shown.</summary>
    public IReadOnlyList<string> Nodes => _nodes;

    /// <summary>
    /// The error for a node that is not a member, and has not appeared in any entry so far; else null.
    /// </summary>
    public string? Error => _unknown is [{ } node, ..] ? $"no member is named '{node}'" : null;

    /// <param name="since">How far to go back.</param>
    /// <param name="last">See <see cref="HistoryRequest.Last"/>.</param>
    public HistoryRequest Request(TimeSpan since, string name, bool follow, int last) => new(
        Math.Max(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (long)since.TotalMilliseconds, 0),
        name,
        follow,
        _nodes.Count > 0 ? _nodes[0] : "")
    {
        OtherNodes = _nodes.Count > 1 ? _nodes[1..].ConvertAll(ByteString.FromText) : null,
        OnlyNodes = _nodes.Count > 0,
        Last = last,
    };

    /// <summary>Whether an entry is shown.</summary>
    public bool Takes(HistoryEntry entry) =>
        _nodes.Count == 0 || entry.Kind == HistoryEntry.Gap || Takes(PlaceOf(entry));

    /// <summary>Whether that which concerns this node is shown.</summary>
    public bool Takes(string node)
    {
        _unknown.Remove(node);
        return _nodes.Count == 0 || _nodes.Contains(node);
    }

    /// <summary>The node that an entry is about. Only the runs of other nodes have a name.</summary>
    public string PlaceOf(HistoryEntry entry) => entry.Kind switch
    {
        HistoryEntry.Run or HistoryEntry.FetchRun => entry.SenderName.Length > 0 ? entry.SenderName : _own,
        HistoryEntry.QueryRun => _own,
        HistoryEntry.RolloutEnd or HistoryEntry.Query or HistoryEntry.Done => NodeOf(entry),
        HistoryEntry.Once => entry.PartsOfOnce().Node,
        _ when entry.IsOfEvent => NodeOf(entry),
        _ => entry.Name,
    };

    /// <summary>The sender of an event or a query, or the node that has ended a job; may be
    /// empty.</summary>
    public string NodeOf(HistoryEntry entry) =>
        entry.SenderName.Length > 0 ? entry.SenderName : _names.GetValueOrDefault(entry.Sender, "");

    /// <summary>One JSON object on a single line.</summary>
    public string Json(HistoryEntry entry)
    {
        using JsonWriter json = new();
        json.BeginObject();
        json.Text("time"u8, Timestamps.Text(entry.At));
        json.Text("kind"u8, entry.Kind);
        if (!entry.IsOfRun && entry.Kind != HistoryEntry.Done)
        {
            json.Text("name"u8, entry.Name);
        }

        if (entry.Id != default)
        {
            json.Text("id"u8, entry.Id.ToString());
        }

        if (entry.Rollout != default)
        {
            json.Text("rollout"u8, entry.Rollout.ToString());
        }

        if (entry.IsOfQuery)
        {
            json.Number("ltime"u8, entry.QueryTime);
            json.Text("sender"u8, entry.SenderName);
        }

        ReadOnlySpan<byte> signerKey = entry.IsOfRun ? "retry_signer"u8 : "signer"u8;
        _ = entry.Signer.Length > 0 ? json.Text(signerKey, entry.Signer) : json;
        switch (entry.Kind)
        {
            case HistoryEntry.Query:
                json.Text("payload"u8, entry.Payload ?? []);
                _ = entry.Detail.Length > 0 ? json.Text("note"u8, entry.Detail) : json;
                break;
            case { } when entry.IsOfEvent:
                HistoryText.WriteSubject(entry, json);
                json.Text("sender"u8, NodeOf(entry));
                _ = entry.Target.Length > 0 ? json.Text("target"u8, entry.Target) : json;
                _ = entry.DueAt != 0 ? json.Text("due"u8, Timestamps.Text(entry.DueAt)) : json;
                WritePlan(entry, json);
                break;
            case HistoryEntry.RolloutEnd:
                HistoryText.WriteSubject(entry, json);
                json.Text("sender"u8, NodeOf(entry));
                WriteVerdict(entry.Verdict ?? RolloutVerdict.None, entry.Detail, json);
                break;
            case HistoryEntry.Run or HistoryEntry.FetchRun or HistoryEntry.QueryRun:
                WriteRun(entry, json);
                break;
            case HistoryEntry.Done:
                json.Text("node"u8, NodeOf(entry));
                json.Text("outcome"u8, entry.Detail);
                json.Key("again"u8).Bool(entry.IsAgain);
                break;
            case HistoryEntry.Once:
                (string state, string node, string reason) = entry.PartsOfOnce();
                json.Text("state"u8, state).Text("node"u8, node).Text("reason"u8, reason);
                break;
            default:
                json.Text("reason"u8, entry.Detail);
                break;
        }

        json.EndObject();
        return json.Take() + "\n";
    }

    private void WriteRun(HistoryEntry entry, JsonWriter json)
    {
        if (_nodes.Count > 1)
        {
            json.Text("node"u8, PlaceOf(entry));
        }

        json.Text("command"u8, entry.Command);
        json.Text("failure"u8, entry.Detail);
        json.Number("milliseconds"u8, (long)entry.Duration.TotalMilliseconds);
        RunJson.AddExitStatus(json, entry.Detail, entry.Kind == HistoryEntry.FetchRun);
        if (entry.Command == HealthWait.VerdictName)
        {
            json.Key("is_check"u8).Bool(true);
        }

        if (entry.LastLine.Length > 0)
        {
            json.Text("last_line"u8, entry.LastLine);
        }
    }

    private static void WritePlan(HistoryEntry entry, JsonWriter json)
    {
        if (!entry.WholeTarget.IsEmpty && EventTarget.In(entry.WholeTarget).Plan is { } plan)
        {
            json.Number("node_count"u8, plan.NodeCount);
        }
    }

    private static void WriteVerdict(RolloutVerdict verdict, string reason, JsonWriter json)
    {
        json.Text("verdict"u8, verdict.State).Text("reason"u8, reason);
        json.Number("succeeded"u8, verdict.SucceededCount).Number("counted"u8, verdict.CountedCount);
        json.Number("not_begun"u8, verdict.UnbegunCount);
        json.Key("failed"u8).Texts(verdict.FailedNodes.Select(static node => node.ToString()));
        json.Text("output"u8, verdict.Output).Number("failures"u8, verdict.FailureCount);
    }
}
