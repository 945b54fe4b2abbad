using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Run;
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

    // A node is asked for its identity right before its batch. An answer from long before proves nothing.
    private const int IdentityMillisecondsMax = 60_000;
    private static readonly TimeSpan _age = TimeSpan.FromDays(30);

    private readonly List<HistoryEntry> _events = [];
    private readonly List<HistoryEntry> _identities = [];

    // The Lamport times of the transfers. A rollout with files is named after its transfer.
    private readonly HashSet<ulong> _transfers = [];

    // The numbers of the rollouts that are known to have sent this content.
    private readonly HashSet<ulong> _numbers = [];
    private bool _hasFiles = request.Target?.Files is not null;

    // For each node: the last event that it has begun, or may have begun and cannot tell, apart from checks.
    private readonly Dictionary<string, HistoryEntry> _last = [];

    /// <summary>The nodes on which the last event has failed, or has not ended.</summary>
    public HashSet<string> Failed { get; } = [];

    /// <summary>The nodes that were not back and healthy within <c>-check-timeout</c> of their last batch.</summary>
    public HashSet<string> TimedOut { get; } = [];

    /// <summary>The Lamport time up to which the history was read.</summary>
    public ulong LatestTime { get; private set; }

    /// <summary>A hash of the payload and the files.</summary>
    public ulong Content => EventId.Of(0, (request.Target?.Files?.Id ?? default).Span, request.Payload).Hash;

    /// <summary>Passes on the entries of the last 30 days.</summary>
    /// <param name="name">Empty for all.</param>
    public static void ReadEntries(RpcClient client, string name, Action<HistoryEntry> take)
    {
        long since = (DateTimeOffset.UtcNow - _age).ToUnixTimeMilliseconds();
        client.Call(RpcCommands.History, new HistoryRequest(since, name, Follow: false));
        client.EndRecordsWithin(TimeSpan.FromMinutes(5));
        bool isOver = client.Follow<HistoryRecord>(record =>
        {
            take(record.Entry);
            return !record.IsEnd;
        });
        if (!isOver)
        {
            throw new RpcClientException(RpcClient.ConnectionEnded, isAway: true);
        }
    }

    /// <summary>Asks these nodes for their results, newest event first.</summary>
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

            if (isCheck && CheckSender.IsTimeout(entry.Payload))
            {
                TimedOut.UnionWith(open.FindAll(node => Names(entry, node) && judged.Add(node)));
                Failed.UnionWith(TimedOut);
                continue;
            }

            if (Environment.TickCount64 > end)
            {
                Hint.Write(context, "there was no time to read all earlier results, so the order may miss failures");
                return;
            }

            foreach ((string node, EventReport report) in ReportsOf(entry.Id, waits: false))
            {
                if (!IsDecisive(report) || !open.Contains(node))
                {
                    continue;
                }

                if (judged.Add(node) && HasBegun(report))
                {
                    _ = report.IsSuccess ? Failed.Remove(node) : Failed.Add(node);
                }

                if (!isCheck && open.Remove(node) && report.State is not (RunState.JoinedLater or RunState.Foreign))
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
    public bool IsOvertaken(string node, EventId batch) => HasMovedOn(node, batch) && !HasContent(node);

    /// <summary>Whether the node's last event is known to have this payload and these files.</summary>
    public bool HasContent(string node) => _last.TryGetValue(node, out HistoryEntry? last) && HasPayload(last)
        && (_numbers.Contains(last.Rollout.Hash) || !(_hasFiles || _transfers.Contains(last.Rollout.Time)));

    /// <summary>The rollout of this batch has sent this content.</summary>
    public void Recognize(EventId batch)
    {
        if (Find(batch) is { Rollout.Hash: > 0 } entry)
        {
            _numbers.Add(entry.Rollout.Hash);
            _hasFiles |= _transfers.Contains(entry.Rollout.Time);
        }
    }

    /// <summary>The history does not tell files apart, so resumed parts know each other by their number.</summary>
    /// <param name="batch">The first one in <c>-resume</c>.</param>
    /// <returns>The number of all parts that follow it with this content.</returns>
    public ulong RecognizeSuccessors(EventId batch)
    {
        ulong number = 1 + ((Content ^ batch.Hash) % RolloutMark.NumberMax);
        _numbers.Add(number);
        return number;
    }

    /// <returns>The default for none.</returns>
    public EventId LastOf(string node) => _last.GetValueOrDefault(node)?.Id ?? default;

    /// <returns>The command by which the node has told its identity before this batch; null if unknown.</returns>
    public EventId? IdentityBefore(string node, EventId batch) => Find(batch) is { } entry
        ? _identities.FindLast(one => one.Id.Time < batch.Time && Names(one, node)
            && Math.Abs(entry.At - one.At) < IdentityMillisecondsMax)?.Id
        : null;

    /// <returns>Those of the nodes that no part of this batch's rollout has named; none if that is unknown.</returns>
    public List<string> Unreached(List<string> nodes, EventId batch) => Find(batch) is { Rollout.Time: > 0 } first
        ? nodes.FindAll(node => !_events.Exists(one => one.Id.Time >= first.Rollout.Time && Names(one, node)
            && one.Payload.AsSpan().SequenceEqual(first.Payload)))
        : [];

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

    private static void Keep(List<HistoryEntry> entries, HistoryEntry entry)
    {
        entries.Add(entry);
        entries.RemoveRange(0, entries.Count > 2 * EventCountMax ? EventCountMax : 0);
    }

    private HistoryEntry? Find(EventId id) => _events.Find(one => one.Id == id);

    private bool HasPayload(HistoryEntry entry) => entry.Payload.AsSpan().SequenceEqual(request.Payload);

    private void ReadEvents()
    {
        bool isCommand = request.Target?.Command is not null;
        ReadEntries(client, request.Name.ToString(), entry =>
        {
            LatestTime = Math.Max(LatestTime, entry.IsOfEvent ? entry.Id.Time : 0);
            if (isCommand ? IsBatch(entry) || IsCheck(entry) : entry.Kind == HistoryEntry.Event)
            {
                Keep(_events, entry);
            }
            else if (entry.Kind == HistoryEntry.CommandEvent && CheckSender.AsksIdentity(entry.Payload))
            {
                Keep(_identities, entry);
            }
            else if (entry.Kind == HistoryEntry.Fetch)
            {
                _transfers.Add(entry.Id.Time);
            }
        });
        _events.Sort(static (one, other) => EventId.Compare(one.Id, other.Id));
    }
}
