using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Runs;
using Serf.Jobs.Results;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Hosts.History;

/// <summary>
/// The clients that read the history: what has happened, and for some of them what happens next. Node thread
/// only.
/// </summary>
internal sealed class HistorySubscriptions(IPastEvents past, IHostClock clock, SignatureGate? gate = null) : ILoopTimer
{
    // Delay before more is sent to a slow client.
    private static readonly TimeSpan _delay = TimeSpan.FromMilliseconds(20);

    private readonly List<Reader> _readers = [];
    private readonly Dictionary<object, RemoteRuns> _remotes = [];
    private readonly Queue<Action> _later = [];
    private Instant _nextAt = Instant.Never;
    private volatile bool _isFollowed;

    /// <summary>A client waits for new entries. Any thread.</summary>
    public bool IsFollowed => _isFollowed;

    public Instant NextDeadline => _later.Count > 0 ? default : _nextAt;

    /// <summary>Passes a new entry to the clients that wait for it.</summary>
    public void Follow(HistoryEntry entry)
    {
        // A reader may end during the call.
        foreach (Reader reader in _isFollowed ? _readers.ToArray() : [])
        {
            reader.Follow(entry);
            if (reader.IsWaiting && _nextAt == Instant.Never)
            {
                _nextAt = clock.Now + _delay;
            }
        }
    }

    /// <summary>Reads the history with the runs of the members that the request names.</summary>
    public void ReadOf(SerfNode node, HistoryRequest request, IHistorySink sink)
    {
        Queue<ByteString> others = [];
        List<uint> nodes = [];
        HashSet<ByteString> seen = new(ByteString.Comparer);
        foreach (ByteString name in (ByteString[])[ByteString.FromText(request.Node), .. request.OtherNodes ?? []])
        {
            if (name.IsEmpty || !seen.Add(name))
            {
                continue;
            }

            nodes.Add(EventOrigin.HashOf(name.Span));
            if (name == node.Name)
            {
                nodes.Add(HistoryEntry.OwnNodeHash);
            }
            else
            {
                others.Enqueue(name);
            }
        }

        List<HistoryEntry> runs = [];
        AskNext();

        // The members are asked one after the other.
        void AskNext()
        {
            if (request.Time > 0 || !others.TryDequeue(out ByteString member))
            {
                Read(request, sink, request.OnlyNodes ? nodes : null, [.. runs.OrderBy(static run => run.At)]);
                return;
            }

            RemoteRuns remote = new(node, member.ToString(), past, request, clock, _later.Enqueue, collected =>
            {
                _remotes.Remove(sink);
                runs.AddRange(collected);
                AskNext();
            });
            _remotes[sink] = remote;
            remote.Begin();
        }
    }

    /// <param name="nodes">See <see cref="HistoryFilter.Nodes"/>.</param>
    /// <param name="added">Entries that are merged into the past, in chronological order.</param>
    public void Read(
        HistoryRequest request, IHistorySink sink, List<uint>? nodes = null, List<HistoryEntry>? added = null)
    {
        if (request.Time > 0)
        {
            request = request with { Since = 0, Follow = false, Last = 0 };
        }

        Reader reader = new(request, sink, nodes, new(added ?? []), clock, gate);
        _readers.Add(reader);
        _isFollowed |= request.Follow;
        if (request.Last == 0)
        {
            ReadNext(reader);
            return;
        }

        NewestEntries newest = new(past, request, nodes);
        reader.Search = newest;
        newest.Find(() => ReadNewest(reader, newest));
    }

    public void Abandon(object sink)
    {
        if (_remotes.Remove(sink, out RemoteRuns? remote))
        {
            remote.Abandon();
        }

        if (_readers.Find(reader => reader.Sink == sink) is { Search: { } search })
        {
            search.IsAbandoned = true;
        }

        _readers.RemoveAll(reader => reader.Sink == sink);
        _isFollowed = _readers.Exists(reader => reader.Request.Follow);
    }

    public void Advance(Instant now)
    {
        for (int count = _later.Count; count > 0; count--)
        {
            _later.Dequeue()();
        }

        if (_nextAt > now)
        {
            return;
        }

        _nextAt = Instant.Never;
        foreach (Reader reader in _readers.ToArray())
        {
            if (reader.TryReport() && reader.IsPaused)
            {
                reader.IsPaused = false;
                ReadNext(reader);
            }

            _nextAt = reader.IsWaiting ? now + _delay : _nextAt;
        }
    }

    private void ReadNewest(Reader reader, NewestEntries newest)
    {
        reader.Search = null;
        if (reader.Request.OnlyEvents)
        {
            newest.Found.Reverse();
            newest.Found.ForEach(reader.HandlePast);
            EndPast(reader);
        }
        else
        {
            // Results and closing events are judged by the events before them.
            reader.Place = newest.Start;
            ReadNext(reader);
        }
    }

    private void ReadNext(Reader reader) => past.ReadHistory(
        reader.Place,
        reader.Filter,
        (entries, place) =>
        {
            if (!_readers.Contains(reader))
            {
                return;
            }

            entries?.ForEach(reader.HandlePast);
            reader.Place = place;
            if (entries is null)
            {
                EndPast(reader);
            }
            else if (reader.Sink.HasRoom)
            {
                ReadNext(reader);
            }
            else
            {
                reader.IsPaused = true;
                _nextAt = clock.Now + _delay;
            }
        });

    private void EndPast(Reader reader)
    {
        reader.EndPast();
        if (!reader.Request.Follow)
        {
            _readers.Remove(reader);
            reader.Sink.Ended();
        }
    }

    /// <summary>One client that reads the history.</summary>
    private sealed class Reader(
        HistoryRequest request, IHistorySink sink, List<uint>? nodes, Queue<HistoryEntry> added, IHostClock clock,
        SignatureGate? gate)
    {
        private readonly RecentJobs? _jobs = nodes is not null && request.Folds ? new() : null;
        private readonly RolloutAuthors _authors = new(gate);

        // The store may have an earlier time for an event than its delivery.
        private readonly long _startedAt = clock.WallTime - TimeSpan.MillisecondsPerMinute;

        // Events that have the wanted name.
        private readonly RecentSet<EventId> _events = new(Limits.HistoryKeyCountMax);

        // Null after the past was read. New entries wait until then, because the past may have them too.
        private PastEntries? _past = new();

        // New entries for which the client was too slow.
        private long _missedCount;

        public HistoryRequest Request { get; } = request;

        public IHistorySink Sink { get; } = sink;

        public HistoryFilter Filter { get; } = new(request.Since, ByteString.FromText(request.Name), request.Time)
        {
            OnlyEvents = request.OnlyEvents,
            Nodes = nodes,
            WantsRollouts = request.Folds,
            WantsJobs = nodes is not null && request.Folds,
        };

        /// <summary>Set while it looks for the start of the newest entries.</summary>
        public NewestEntries? Search { get; set; }

        public HistoryCursor Place { get; set; }

        public bool IsPaused { get; set; }

        /// <summary>More is sent as soon as the client has read the pending output.</summary>
        public bool IsWaiting => IsPaused || _missedCount > 0;

        public void HandlePast(HistoryEntry entry)
        {
            if (!IsNamed(entry) || (Request.Time > 0 && (entry.IsOfRun || entry.Id.Time != Request.Time)))
            {
                return;
            }

            GiveAdded(entry.At);
            bool isNew = !entry.IsOfEvent || Request.Name.Length == 0
                || _events.Add(entry.Id);
            if (isNew && entry.At >= Request.Since)
            {
                Send(entry);
                _ = Request.Follow && entry.At >= _startedAt && _past!.Seen.Add(KeyOf(entry));
            }
        }

        public void Follow(HistoryEntry entry)
        {
            if (!Request.Follow || !IsNamed(entry))
            {
                return;
            }

            if (_past is null)
            {
                Give(entry);
            }
            else if (_past.Waiting.Count < Limits.HistoryCountMax)
            {
                _past.Waiting.Add(entry);
            }
            else
            {
                _missedCount++;
            }
        }

        /// <summary>Reports to the client how many entries it has missed.</summary>
        /// <returns>False if it is still too slow.</returns>
        public bool TryReport()
        {
            if (!Sink.HasRoom)
            {
                return false;
            }

            if (_missedCount > 0 && _past is null)
            {
                Sink.Add(HistoryEntry.OfGap(_missedCount, clock.WallTime));
                _missedCount = 0;
            }

            return true;
        }

        public void EndPast()
        {
            GiveAdded(long.MaxValue);
            PastEntries past = _past!;
            _past = null;
            while (past.Newest.TryDequeue(out HistoryEntry? entry))
            {
                Sink.Add(entry);
            }

            foreach (HistoryEntry entry in past.Waiting)
            {
                if (!past.Seen.Contains(KeyOf(entry)))
                {
                    Give(entry);
                }
            }
        }

        private void GiveAdded(long before)
        {
            while (added.Count > 0 && added.Peek().At < before)
            {
                Pass(added.Dequeue());
            }
        }

        private void Give(HistoryEntry entry)
        {
            if (entry.At < Request.Since)
            {
                return;
            }

            _ = entry.IsOfEvent && Request.Name.Length > 0 && _events.Add(entry.Id);
            if (TryReport() || !IsWanted(entry))
            {
                Send(entry);
            }
            else
            {
                _missedCount++;
            }
        }

        // Only entries that the client receives are worth a signature check. The store knows most signers.
        private void Send(HistoryEntry entry)
        {
            if (entry.Kind == HistoryEntry.Event)
            {
                _jobs?.Record(entry);
            }

            // The authors of all rollouts are needed to judge closing events.
            if (!entry.IsRolloutStep && !Filter.Selects(entry))
            {
                return;
            }

            if (entry is { Unchecked: { } userEvent, Signer: "" } && gate is not null)
            {
                entry = entry with { Signer = DeployDelivery.Review(gate, userEvent, entry.At)?.Signer?.Name ?? "" };
            }

            if (_authors.Admits(entry) && IsWanted(entry))
            {
                Pass(entry.Kind == HistoryEntry.Done && _jobs is not null ? _jobs.WithJob(entry) : entry);
            }
        }

        // Only the client can tell whether a rollout concerns a node.
        private bool IsWanted(HistoryEntry entry) => Filter.Selects(entry) || (Request.Folds && entry.IsRolloutStep);

        private void Pass(HistoryEntry entry)
        {
            if (Request.Last == 0 || _past is null)
            {
                Sink.Add(entry);
                return;
            }

            _past.Newest.Enqueue(entry);
            _past.NewestCount += CountOf(entry);
            while (_past.NewestCount > Request.Last || _past.Newest.Count > 2 * Limits.HistoryCountMax)
            {
                _past.NewestCount -= CountOf(_past.Newest.Dequeue());
            }
        }

        // The rollouts of other senders must not displace the entries about the named nodes.
        private int CountOf(HistoryEntry entry) => entry.IsRolloutStep && !Filter.Selects(entry) ? 0 : 1;

        private bool IsNamed(HistoryEntry entry) => Request.Name.Length == 0 || entry.HasName(Request.Name)
            || ((entry.IsOfRun || entry.Kind == HistoryEntry.Done) && _events.Contains(entry.Id));

        // The store records a different time for an event than its delivery time. The ID alone identifies an
        // event.
        private static (EventId, long, string, string) KeyOf(HistoryEntry entry) => entry.Kind switch
        {
            _ when entry.IsOfEvent || entry.Kind == HistoryEntry.RolloutEnd => (entry.Id, 0, entry.Kind, ""),
            HistoryEntry.Run or HistoryEntry.FetchRun => (entry.Id, entry.At, entry.Kind, entry.Command),
            HistoryEntry.Query or HistoryEntry.QueryRun =>
                (new EventId(entry.QueryTime, 0), entry.At, entry.SenderName, entry.Command),
            HistoryEntry.Once => (entry.Id, entry.At, entry.Detail, entry.Name),
            _ => (entry.Id, entry.At, entry.Kind, entry.Name),
        };
    }

    /// <summary>Entries that a reader must remember while it reads the past.</summary>
    private sealed class PastEntries
    {
        /// <summary>Entries that the client has received.</summary>
        public RecentSet<(EventId, long, string, string)> Seen { get; } = new(Limits.HistoryKeyCountMax);

        public List<HistoryEntry> Waiting { get; } = [];

        /// <summary>The entries so far that may be among the <see cref="HistoryRequest.Last"/>.</summary>
        public Queue<HistoryEntry> Newest { get; } = new();

        /// <summary>Those of <see cref="Newest"/> that count.</summary>
        public int NewestCount { get; set; }
    }
}
