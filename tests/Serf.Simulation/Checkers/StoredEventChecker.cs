using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Checkers;

/// <summary>
/// The promises of event stores. Every node gets an event once, however often it restarts. It gets the events
/// of one sender in their order, unless the earlier one was missing for a second and its sender could not be
/// asked for it. Two stores get the same events once they have met. An event whose sending was confirmed is in the
/// sender's store, also after a power failure.
/// </summary>
/// <param name="isOrdered">False if some nodes have no store: these pass events on without their
/// sender.</param>
internal sealed class StoredEventChecker(bool isOrdered, StoreMeetings meetings, ExcuseTally excuses)
{
    // An event waits so long for its sender's previous one at least.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    // It waits so long if the sender is there and silent.
    private static readonly TimeSpan _longPatience = TimeSpan.FromSeconds(30);

    /// <summary>A store has dropped the events before this time.</summary>
    public required Func<object, ulong> FloorOf { get; init; }

    /// <summary>When the last cut of the network ended. Until then a store may miss a copy that another one has.
    /// </summary>
    public required Func<Instant> WholeSince { get; init; }

    /// <summary>The first node takes the second for alive, and that one runs.</summary>
    public required Func<object, object, bool> Knows { get; init; }

    private readonly Dictionary<int, SentEvent> _sent = [];
    private readonly Dictionary<object, NodeLog> _logs = new(ReferenceEqualityComparer.Instance);

    /// <summary>The last finding of <see cref="Missing"/>, if most stores have dropped that event.</summary>
    public (object Holder, object Node)? RareMiss { get; private set; }

    /// <summary>A node with a store sends an event. Its later ones have higher numbers.</summary>
    public void Send(int number, object sender, Instant now) =>
        _sent.Add(number, new SentEvent(sender, now, meetings.Joined()));

    /// <summary>The sender received confirmation that the event is sent.</summary>
    public void Confirm(int number) => Of(_sent[number].Sender).Confirmed.Add(number);

    /// <summary>A life begins. Its handlers get what came to the store and was not delivered.</summary>
    /// <param name="stored">Everything in the store, in its order.</param>
    /// <param name="isTailLost">The power has failed, so that some of the last events may be gone.</param>
    /// <returns>The reason the history is illegal, or null.</returns>
    /// <param name="start">The position of the store's oldest event.</param>
    /// <param name="end">The position of the store's next event.</param>
    /// <param name="isDamaged">Events may be missing, and come back to their positions.</param>
    public string? Begin(
        object node, IReadOnlyList<StoredArrival> stored, ulong start, ulong end, bool isTailLost, bool isDamaged,
        Instant now)
    {
        NodeLog log = Of(node);
        log.Merging.Clear();
        log.StartOfLife = start;
        if (isTailLost)
        {
            log.Cut((int)Math.Min(end, (ulong)log.Arrivals.Count));
        }

        // A store without room may have dropped events that were not delivered.
        log.Pass(start);
        string? complaint = stored.Count > 0 && end < (ulong)log.Arrivals.Count
            ? $"{log.Arrivals.Count} events were stored, and {end} are left"
            : null;
        foreach (StoredArrival arrival in stored)
        {
            log.Pass(isDamaged ? arrival.Position : 0);
            bool isKnown = arrival.Position < (ulong)log.Arrivals.Count;
            complaint ??= !isKnown ? Add(node, log, arrival, now)
                : log.Arrivals[(int)arrival.Position].Number == arrival.Number || log.Return(arrival) ? null
                : $"event {arrival.Number} has the position {arrival.Position} of another";
        }

        log.Pass(isDamaged ? end : 0);
        if (isTailLost || isDamaged)
        {
            // The sender's later events do not name those that it has lost, or does not have back yet.
            HashSet<int> present = [.. stored.Select(arrival => arrival.Number)];
            foreach (int number in _sent.Keys.Where(number =>
                _sent[number].Sender == node && !present.Contains(number)).ToArray())
            {
                _sent.Remove(number);
            }
        }

        foreach (int number in log.Confirmed)
        {
            complaint ??= log.Numbers.Contains(number) ? null : $"event {number} was confirmed and is not stored";
        }

        return complaint;
    }

    /// <summary>Looks for events that have come back to their positions in a store that was damaged.</summary>
    /// <returns>An event that the node had, and that is neither there nor lost everywhere; or null.</returns>
    public string? Return(object node, IReadOnlyList<StoredArrival> stored, ulong start, IReadOnlyList<object> others)
    {
        NodeLog log = Of(node);
        HashSet<int> present = [.. stored.Select(arrival => arrival.Number)];
        foreach (StoredArrival arrival in stored)
        {
            if (arrival.Position >= (ulong)log.Arrivals.Count)
            {
                // The event is written, and is delivered in a moment.
                break;
            }

            StoredArrival before = log.Arrivals[(int)arrival.Position];
            if (before.Number != arrival.Number && !log.Return(arrival))
            {
                return $"{node} has event {arrival.Number} at the position of event {before.Number}";
            }
        }

        log.Absent.Clear();
        log.Absent.UnionWith(log.Numbers.Except(present));
        foreach (StoredArrival arrival in log.Arrivals)
        {
            if (arrival.Position >= start && !present.Contains(arrival.Number) && !log.GivenUp.Contains(arrival.Number)
                && others.Any(other => Offers(other, node, arrival)))
            {
                return $"{node} has lost event {arrival.Number} of time {arrival.Time}";
            }
        }

        return null;
    }

    /// <summary>The search for the missing events of damaged files is over. Those that no reachable node has are lost.
    /// </summary>
    /// <param name="lose">Gets the events that are lost.</param>
    /// <returns>An event that some node within reach has, or null.</returns>
    public string? GiveUp(
        object node, IReadOnlyList<StoredArrival> stored, ulong start, IReadOnlyList<object> others, Instant now,
        Action<int> lose)
    {
        NodeLog log = Of(node);
        HashSet<int> present = [.. stored.Select(arrival => arrival.Number)];
        foreach (StoredArrival arrival in log.Arrivals.Where(
            arrival => arrival.Position >= start && !present.Contains(arrival.Number)))
        {
            if (now - WholeSince() > _longPatience
                && others.Any(other => Offers(other, node, arrival) && Knows(node, other)))
            {
                return $"{node} has given up event {arrival.Number}, which another node has";
            }

            if (log.GivenUp.Add(arrival.Number))
            {
                excuses.Use(NodeExcuses.LostWithFile);
            }

            lose(arrival.Number);
        }

        return null;
    }

    /// <summary>The node delivers an event, or holds it back to merge it with others.</summary>
    /// <returns>The reason the history is illegal, or null.</returns>
    public string? Deliver(object node, StoredArrival arrival, bool isMerging, Instant now)
    {
        NodeLog log = Of(node);
        if (!isMerging && log.Merging.Remove(arrival.Position))
        {
            return null;
        }

        if (isMerging)
        {
            log.Merging.Add(arrival.Position);
        }

        NoteOvertaken(node, log, arrival.Number, now);
        return Add(node, log, arrival, now);
    }

    /// <param name="used">Gets the excuses.</param>
    /// <returns>An event that one store has, and owes to another one that lacks it; or null.</returns>
    public string? Missing(IReadOnlyList<(object Node, EventStore Store)> running, ExcuseTally used)
    {
        RareMiss = null;
        Dictionary<int, List<(object Holder, ulong Time)>> copies = [];
        foreach ((object holder, EventStore store) in running)
        {
            foreach (StoredArrival arrival in Of(holder).Arrivals.Where(
                arrival => arrival.Position >= store.Start && Of(holder).Has(arrival.Number)))
            {
                copies.TryAdd(arrival.Number, []);
                copies[arrival.Number].Add((holder, arrival.Time));
            }
        }

        used.Count(NodeExcuses.Copies, (long)copies.Count * running.Count);
        foreach ((object node, _) in running)
        {
            Dictionary<object, ulong> since = running.ToDictionary(one => one.Node, one => meetings.Since(node, one.Node));
            foreach (int number in copies.Keys.Where(number => !Of(node).Numbers.Contains(number)).Order())
            {
                List<(object Holder, ulong Time)> shared = copies[number].FindAll(copy => copy.Time >= since[copy.Holder]);
                if (shared.Count > 0 && IsBeforeJoin(node, number))
                {
                    shared.Clear();
                }

                if (shared.Find(copy => copy.Time >= Math.Max(FloorOf(copy.Holder), FloorOf(node)))
                    is ({ } holder, ulong time))
                {
                    RareMiss = 2 * running.Count(one => FloorOf(one.Node) > time) > running.Count ? (holder, node) : null;
                    return $"{holder} has event {number} of time {time}, and {node} has not, "
                        + $"although they have met at time {since[holder]}";
                }

                used.Use(shared.Count > 0 ? NodeExcuses.MissingBelowFloor : NodeExcuses.MissingBeforeMeeting);
            }
        }

        return null;
    }

    // The copy of such an event has a later time. The node must not run it after the sender's next event.
    private bool IsBeforeJoin(object node, int number)
    {
        if (!_sent.TryGetValue(number, out SentEvent sent) || sent.Joined.Contains(node))
        {
            return false;
        }

        ulong since = meetings.Since(node, sent.Sender);
        return Of(sent.Sender).Arrivals.Exists(own => own.Number == number && own.Time < since)
            && Of(node).Numbers.Any(later => later > number && _sent.GetValueOrDefault(later).Sender == sent.Sender);
    }

    private bool Offers(object holder, object node, StoredArrival arrival) =>
        holder != node && Of(holder).Has(arrival.Number)
        && arrival.Time >= Math.Max(meetings.Since(holder, node), Math.Max(FloorOf(holder), FloorOf(node)));

    private NodeLog Of(object node)
    {
        if (!_logs.TryGetValue(node, out NodeLog? log))
        {
            log = new NodeLog();
            _logs.Add(node, log);
        }

        return log;
    }

    // The event has not waited, although its sender had the one before it in its store.
    private void NoteOvertaken(object node, NodeLog log, int number, Instant now)
    {
        if (!_sent.TryGetValue(number, out SentEvent sent) || sent.Sender == node
            || now - sent.At >= _longPatience)
        {
            return;
        }

        SortedSet<int> own = Of(sent.Sender).OfSender(sent.Sender);
        int before = own.GetViewBetween(int.MinValue, number - 1).Max;
        if (own.Contains(before) && !log.Numbers.Contains(before) && Knows(node, sent.Sender))
        {
            log.Overtaken.TryAdd(before, meetings.Since(node, sent.Sender));
        }
    }

    private string? Add(object node, NodeLog log, StoredArrival arrival, Instant now)
    {
        if (arrival.Position != (ulong)log.Arrivals.Count)
        {
            return $"event {arrival.Number} came with position {arrival.Position} after {log.Arrivals.Count} events";
        }

        excuses.Count(NodeExcuses.Arrivals);
        log.Arrivals.Add(arrival);
        if (!log.Numbers.Add(arrival.Number))
        {
            StoredArrival first = log.Arrivals.First(earlier => earlier.Number == arrival.Number);
            if (arrival.Time <= first.Time || first.Position >= log.StartOfLife)
            {
                return $"event {arrival.Number} came twice, with the times {first.Time} and {arrival.Time}";
            }

            excuses.Use(NodeExcuses.CopyOfForgottenEvent);
            return null;
        }

        if (!isOrdered || !_sent.TryGetValue(arrival.Number, out SentEvent sent))
        {
            return null;
        }

        // Only the event after a missing one waits. Once it has gone on, all later ones may.
        SortedSet<int> before = log.OfSender(sent.Sender);
        before.Add(arrival.Number);
        int next = before.GetViewBetween(arrival.Number, int.MaxValue).ElementAtOrDefault(1);
        if (now - sent.At < _patience)
        {
            log.Hasty[arrival.Number] = meetings.Since(node, sent.Sender);
        }

        return next > 0 ? JudgeOrder(log, arrival, next) : null;
    }

    // A cut of the network is no excuse: a node that is cut off must wait, too.
    private string? JudgeOrder(NodeLog log, StoredArrival late, int next)
    {
        if (!log.Hasty.ContainsKey(next) && !log.Overtaken.ContainsKey(late.Number))
        {
            excuses.Use(NodeExcuses.OutOfOrderAfterWait);
            return null;
        }

        ulong since = Math.Min(
            log.Hasty.GetValueOrDefault(next, ulong.MaxValue), log.Overtaken.GetValueOrDefault(late.Number, ulong.MaxValue));
        if (late.Time >= since && _logs.Keys.All(store => late.Time >= FloorOf(store)))
        {
            return $"event {late.Number} came after event {next} of the same sender";
        }

        excuses.Use(late.Time < since ? NodeExcuses.OutOfOrderBeforeMeeting : NodeExcuses.OutOfOrderAfterDrop);
        return null;
    }

    /// <param name="Joined">The stores that had met another one by then.</param>
    private readonly record struct SentEvent(object Sender, Instant At, object[] Joined);

    /// <summary>All that one node got in its lives.</summary>
    private sealed class NodeLog
    {
        /// <summary>The store had dropped the events before this position when its agent last started.</summary>
        public ulong StartOfLife { get; set; }

        // An event that was stored and not delivered before its file was damaged.
        public const int MissingNumber = int.MinValue;

        private readonly Dictionary<object, SortedSet<int>> _bySender = new(ReferenceEqualityComparer.Instance);

        public List<StoredArrival> Arrivals { get; } = [];

        public HashSet<int> Numbers { get; } = [];

        public HashSet<int> Confirmed { get; } = [];

        /// <summary>Events that were lost with a file.</summary>
        public HashSet<int> Absent { get; } = [];

        /// <summary>Those of them that the node does not look for any more.</summary>
        public HashSet<int> GivenUp { get; } = [];

        /// <summary>Positions of events that wait to be merged with others.</summary>
        public HashSet<ulong> Merging { get; } = [];

        /// <summary>Events that came too soon to have waited for an earlier one, each with the time from which the
        /// node and the sender had a common past then.</summary>
        public Dictionary<int, ulong> Hasty { get; } = [];

        /// <summary>Events that were missing when the sender's next one came, and could have been fetched; with the
        /// same time.</summary>
        public Dictionary<int, ulong> Overtaken { get; } = [];

        public bool Has(int number) => Numbers.Contains(number) && !Absent.Contains(number);

        public SortedSet<int> OfSender(object sender)
        {
            if (!_bySender.TryGetValue(sender, out SortedSet<int>? numbers))
            {
                numbers = [];
                _bySender.Add(sender, numbers);
            }

            return numbers;
        }

        /// <summary>Leaves positions free whose events are missing.</summary>
        public void Pass(ulong position)
        {
            while ((ulong)Arrivals.Count < position)
            {
                Arrivals.Add(new StoredArrival((ulong)Arrivals.Count, MissingNumber, ulong.MaxValue));
            }
        }

        /// <returns>False if the position was not free, or the event has another one.</returns>
        public bool Return(StoredArrival arrival)
        {
            bool isFree = Arrivals[(int)arrival.Position].Number == MissingNumber && Numbers.Add(arrival.Number);
            Arrivals[(int)arrival.Position] = isFree ? arrival : Arrivals[(int)arrival.Position];
            return isFree;
        }

        public void Cut(int count)
        {
            if (count < Arrivals.Count)
            {
                Arrivals.RemoveRange(count, Arrivals.Count - count);
                Numbers.Clear();
                Numbers.UnionWith(Arrivals.ConvertAll(arrival => arrival.Number));
                foreach (SortedSet<int> numbers in _bySender.Values)
                {
                    numbers.IntersectWith(Numbers);
                }
            }
        }
    }
}

/// <summary>An event in the store of one node.</summary>
/// <param name="Position">Its place there.</param>
/// <param name="Number">The same for the event on all nodes.</param>
/// <param name="Time">The Lamport time that the node knows it by.</param>
internal readonly record struct StoredArrival(ulong Position, int Number, ulong Time);
