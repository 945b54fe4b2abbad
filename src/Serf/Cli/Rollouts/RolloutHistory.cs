using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

/// <summary>
/// What the cluster knows about the predecessors of a rollout: the events of its name, or for a command the batches of
/// any command (<c>docs/protocol/commands.md#order</c>).
/// </summary>
/// <param name="follow">The request for a batch's results, without the ID.</param>
internal sealed class RolloutHistory(
    CliContext context, RpcClient client, EventRequest request, FollowRunsRequest follow)
{
    // A busy store has many events of one name, and each costs a round trip.
    private const int EventCountMax = 10_000;
    private const int AskMillisecondsMax = 10_000;
    private static readonly TimeSpan _age = TimeSpan.FromDays(30);

    private readonly List<HistoryEntry> _events = [];

    // For each node: the last event that it has begun, apart from checks.
    private readonly Dictionary<string, HistoryEntry> _last = [];

    /// <summary>The nodes on which the last event has failed, or has not ended.</summary>
    public HashSet<string> Failed { get; } = [];

    /// <summary>A hash of the payload and the files.</summary>
    public ulong Content => EventId.Of(0, (request.Target?.Files?.Id ?? default).Span, request.Payload).Hash;

    /// <summary>Asks these live nodes for their results, newest event first.</summary>
    /// <param name="failed">Counts for the nodes whose last event this agent does not know.</param>
    public void Read(List<string> nodes, HashSet<string> failed)
    {
        Failed.UnionWith(nodes.FindAll(failed.Contains));
        ReadEvents();
        List<string> open = [.. nodes];
        HashSet<string> judged = [];
        long end = Environment.TickCount64 + AskMillisecondsMax;
        for (int index = _events.Count - 1; index >= 0 && open.Count > 0; index--)
        {
            HistoryEntry entry = _events[index];
            bool hasNames = entry.Target is not ("" or "nobody") && !entry.Target.Split(' ')[0].Contains('=');
            bool isCheck = IsCheck(entry);
            if (hasNames && !open.Exists(node => Names(entry, node) && !(isCheck && judged.Contains(node))))
            {
                continue;
            }

            if (Environment.TickCount64 > end)
            {
                Hint.Write(context, "there was no time to read all earlier results, so the order may miss failures");
                return;
            }

            foreach ((string node, EventReport report) in ReportsOf(entry.Id, waits: false))
            {
                if (HasBegun(report) && open.Contains(node) && judged.Add(node))
                {
                    _ = report.IsSuccess ? Failed.Remove(node) : Failed.Add(node);
                }

                if (IsDecisive(report) && !(isCheck && HasBegun(report)) && open.Remove(node) && HasBegun(report))
                {
                    _last[node] = entry;
                }
            }
        }
    }

    /// <param name="waits">Gives the handlers the time of a batch.</param>
    public SortedDictionary<string, EventReport> ReportsOf(EventId id, bool waits)
    {
        SortedDictionary<string, EventReport> reports = new(StringComparer.Ordinal);
        FollowRunsRequest asked = waits ? follow : default;
        client.ReadReports(asked with { Id = id.ToString() }, (node, report) => reports[node] = report);
        return reports;
    }

    /// <summary>Whether the node has begun a newer event than this one.</summary>
    public bool HasMovedOn(string node, EventId id) =>
        _last.TryGetValue(node, out HistoryEntry? last) && last.Id.Time > id.Time;

    /// <summary>Whether somebody else has sent the node something that may differ, after this batch.</summary>
    public bool IsOvertaken(string node, EventId batch) => HasMovedOn(node, batch)
        && (_last[node].Rollout == default || _last[node].Rollout != _events.Find(one => one.Id == batch)?.Rollout)
        && (request.Target?.Files is not null || !_last[node].Payload.AsSpan().SequenceEqual(request.Payload));

    /// <returns>Those of the nodes that no event has named since that Lamport time; none if that is unknown.</returns>
    public List<string> Unnamed(List<string> nodes, ulong since) => _events.Exists(one => one.Id.Time == since)
        ? nodes.FindAll(node => !_events.Exists(one => one.Id.Time >= since && Names(one, node)))
        : [];

    // The command ":" only announces a rollout to an older one.
    private static bool IsBatch(HistoryEntry entry) =>
        entry is { Kind: HistoryEntry.CommandEvent, Payload: not [(byte)':'] } && entry.Rollout != default;

    private static bool IsCheck(HistoryEntry entry) =>
        entry.Kind == HistoryEntry.CommandEvent && RolloutMark.IsCheck(entry.Target);

    private static bool Names(HistoryEntry entry, string node)
    {
        string text = entry.Target;
        for (int at = 0; at < text.Length && (at = text.IndexOf(node, at, StringComparison.Ordinal)) >= 0; at++)
        {
            int end = at + node.Length;
            if ((at == 0 || text[at - 1] == ',') && (end == text.Length || text[end] is ',' or ' '))
            {
                return true;
            }
        }

        return false;
    }

    // A node that is new, or does not answer, would not tell more about an older event.
    private static bool IsDecisive(EventReport report) => HasBegun(report) || report.IsFromNewAgent
        || report.State is RunState.Silent or RunState.Down or RunState.JoinedLater or RunState.Foreign;

    // A refusal changes nothing on the node.
    private static bool HasBegun(EventReport report) => report.State == RunState.Waiting
        || (report is { State: RunState.Ended, IsFromNewAgent: false }
            && !report.LastResults.TrueForAll(static result => result.Kind.IsRefusal));

    private void ReadEvents()
    {
        bool isCommand = request.Target?.Command is not null;
        long since = (DateTimeOffset.UtcNow - _age).ToUnixTimeMilliseconds();
        client.Call(RpcCommands.History, new HistoryRequest(since, request.Name.ToString(), Follow: false));
        client.EndRecordsWithin(TimeSpan.FromMinutes(5));
        bool isOver = client.Follow<HistoryRecord>(record =>
        {
            HistoryEntry entry = record.Entry;
            if (isCommand ? IsBatch(entry) || IsCheck(entry) : entry.Kind == HistoryEntry.Event)
            {
                _events.Add(entry);
                _events.RemoveRange(0, _events.Count > 2 * EventCountMax ? EventCountMax : 0);
            }

            return !record.IsEnd;
        });
        if (!isOver)
        {
            throw new RpcClientException(RpcClient.ConnectionEnded, isAway: true);
        }

        _events.Sort(static (one, other) => EventId.Compare(one.Id, other.Id));
    }
}
