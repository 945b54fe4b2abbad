using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Primitives;

namespace Serf.Native.Node;

/// <summary>
/// Delivers events, and remembers how the handlers ended, for <c>serf event -wait</c>. A subscription is no handler,
/// because the node does not learn what its reader does. Node thread only.
/// </summary>
/// <param name="changed">Called when an event has a new result.</param>
internal sealed class HandlerResults(ClusterFeed feed, INodeHost host, Action<EventId> changed) : IHandlerResultStore
{
    // Twice the buffer of a handler. Older events are reported as unknown, never as a success.
    public const int EventCountMax = 2 * EventQueue.CountMax;
    private const int SizeMax = 2 * EventQueue.SizeMax;

    // Once its handlers have ended, an event stays only while it is among this many recent ones, or is asked for.
    private const int EndedCountMax = 4096;

    private readonly Dictionary<EventId, Entry> _entries = [];
    private readonly Queue<Entry> _oldestFirst = new();
    private readonly Dictionary<ByteString, List<Entry>> _merging = new(ByteString.Comparer);
    private readonly RunOrder _order = new();
    private int _size;

    public int Count => _entries.Count;

    /// <summary>An event may be replaced by a later one of its name.</summary>
    public void Merging(UserEvent userEvent)
    {
        if (!HasHandler(null))
        {
            return;
        }

        Entry entry = Add(userEvent);
        if (userEvent.IsForThisNode && HasHandler(userEvent.Name.ToString()))
        {
            entry.IsMerging = true;
            _order.MarkNewer(userEvent);
            _merging.TryAdd(userEvent.MergeName, []);
            _merging[userEvent.MergeName].Add(entry);
        }

        changed(userEvent.Id);
    }

    /// <param name="clusterEvent">Null if the event is for other nodes.</param>
    public void Deliver(UserEvent userEvent, ClusterEvent? clusterEvent)
    {
        // A handler must not run without the files of its event.
        bool lacksFiles = userEvent.Files is not null && clusterEvent is not null && HasHandler(clusterEvent.Name);
        clusterEvent = userEvent.Files is null ? clusterEvent : null;
        if (!HasHandler(null) && _merging.Count == 0)
        {
            _ = clusterEvent is null ? 0 : feed.Deliver(clusterEvent);
            return;
        }

        Entry entry = Add(userEvent);
        EndMerging(entry);
        entry.Delivered = clusterEvent;
        entry.LacksFiles = lacksFiles;
        entry.OpenCount += clusterEvent is null ? 0 : feed.Deliver(clusterEvent, Recorder(entry));
        entry.Place ??= entry.OpenCount > 0 ? _order.Add(userEvent) : null;
        changed(userEvent.Id);
    }

    public void Find(EventId id, RetryRequest retry, Action<EventReport> found) => found(Describe(id, retry));

    private static int SizeOf(UserEvent userEvent) => userEvent.WireName.Length + (userEvent.Payload?.Length ?? 0);

    /// <param name="name">Null for any.</param>
    private bool HasHandler(string? name)
    {
        foreach (EventQueue queue in feed.Queues)
        {
            if (queue.Label is not null && (name is null || queue.Name is null || queue.Name == name))
            {
                return true;
            }
        }

        return false;
    }

    private bool MatchesProbe(EventId probe) =>
        feed.Queues.ToArray().Any(queue => queue.Label is not null
            && HandlerProbe.Matches(new EventFilter("user", ByteString.FromText(queue.Name ?? "")), probe))
        || feed.Interests.QueryNames.Any(name => HandlerProbe.For(ByteString.FromText(name), isQuery: true) == probe);

    private EventReport Describe(EventId id, RetryRequest retry)
    {
        if (HandlerProbe.IsProbe(id))
        {
            return new EventReport(MatchesProbe(id) ? RunState.NotRun : RunState.NoHandler, []);
        }

        if (!_entries.TryGetValue(id, out Entry? entry))
        {
            return new EventReport(HasHandler(null) ? RunState.Unknown : RunState.NoHandler, []);
        }

        entry.IsAsked = true;
        if (entry.ReplacedBy is { } newer)
        {
            return Describe(newer, retry) with { ReplacedBy = newer };
        }

        if (entry.LacksFiles)
        {
            HandlerResult failure = new(
                "embedded node", 1, "an embedded node cannot receive files", default, host.WallTime, [], IsOver: true);
            return new EventReport(RunState.Ended, [failure]) { Target = entry.Event.Target };
        }

        Retry(entry, retry.Number);
        RunState state = entry.IsOpen ? RunState.Waiting : entry.Runs.Count > 0 ? RunState.Ended : RunState.NoHandler;
        EventId? disorder = state == RunState.Ended ? entry.Place?.OutOfOrderWith : null;
        return new EventReport(state, entry.Runs.ConvertAll(static run => run.Result))
        {
            Target = entry.Event.Target,
            OutOfOrderWith = disorder,
            AllowsAnyOrder = disorder is not null && !entry.Event.Coalesce,
        };
    }

    // The retry of a replaceable event would undo a newer one on this node alone.
    private void Retry(Entry entry, ulong number)
    {
        if (number == 0 || number == entry.LastRetry || entry.IsOpen
            || (entry.Event.Coalesce && _order.NewerThan(entry.Event).Count > 0))
        {
            return;
        }

        entry.LastRetry = number;
        foreach ((EventQueue handler, _) in entry.Runs.FindAll(static run => !run.Result.IsSuccess))
        {
            entry.OpenCount++;
            handler.Add(entry.Delivered!, Recorder(entry));
        }
    }

    private Action<HandlerRun> Recorder(Entry entry) => run => host.Post(_ =>
    {
        int index = entry.Runs.FindIndex(old => old.Handler == run.Handler);
        HandlerResult? last = index < 0 ? null : entry.Runs[index].Result;

        // Readers keep one result for each name, so a success must not hide the failure of a namesake.
        string name = last?.Command ?? (entry.Runs.Exists(old => old.Result.Command == run.Handler.Label)
            ? $"{run.Handler.Label} ({entry.Runs.Count + 1})"
            : run.Handler.Label!);
        entry.Runs.RemoveAll(old => old.Handler == run.Handler);
        entry.Runs.Add((run.Handler, new HandlerResult(
            name, (last?.Attempt ?? 0) + 1, run.Failure ?? "", run.Duration, host.WallTime, [], IsOver: true)));
        entry.OpenCount--;
        changed(entry.Event.Id);
    });

    private void EndMerging(Entry delivered)
    {
        if (!delivered.Event.Coalesce || !_merging.TryGetValue(delivered.Event.MergeName, out List<Entry>? same))
        {
            return;
        }

        delivered.IsMerging = false;
        foreach (Entry older in same.Where(other => other.Event.LamportTime < delivered.Event.LamportTime))
        {
            (older.IsMerging, older.ReplacedBy) = (false, delivered.Event.Id);
            changed(older.Event.Id);
        }

        same.RemoveAll(static other => !other.IsMerging);
        if (same.Count == 0)
        {
            _merging.Remove(delivered.Event.MergeName);
        }
    }

    private Entry Add(UserEvent userEvent)
    {
        if (_entries.TryGetValue(userEvent.Id, out Entry? entry))
        {
            return entry;
        }

        while (_oldestFirst.TryPeek(out Entry? oldest)
            && (Count >= EventCountMax || _size > SizeMax || (Count >= EndedCountMax && !oldest.IsOpen)))
        {
            _oldestFirst.Dequeue();
            if (oldest.IsAsked && Count < EventCountMax)
            {
                oldest.IsAsked = false;
                _oldestFirst.Enqueue(oldest);
                continue;
            }

            _entries.Remove(oldest.Event.Id);
            _order.Forget(oldest.Place);
            _size -= SizeOf(oldest.Event);
        }

        _entries.Add(userEvent.Id, entry = new Entry(userEvent));
        _oldestFirst.Enqueue(entry);
        _size += SizeOf(userEvent);
        return entry;
    }

    private sealed class Entry(UserEvent userEvent)
    {
        public UserEvent Event { get; } = userEvent;

        public ClusterEvent? Delivered { get; set; }

        /// <summary>The last run of each handler.</summary>
        public List<(EventQueue Handler, HandlerResult Result)> Runs { get; } = [];

        /// <summary>Runs that have not ended.</summary>
        public int OpenCount { get; set; }

        public bool IsMerging { get; set; }

        public bool IsOpen => IsMerging || OpenCount > 0;

        public bool IsAsked { get; set; }

        public bool LacksFiles { get; set; }

        public EventId? ReplacedBy { get; set; }

        public RunOrder.Place? Place { get; set; }

        public ulong LastRetry { get; set; }
    }
}
