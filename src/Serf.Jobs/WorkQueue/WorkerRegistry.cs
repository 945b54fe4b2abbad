using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Jobs.Handlers;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Knows the handlers of all members, and tells them this node's (<c>docs/protocol/queue.md#hello</c>). A
/// cluster without any event store has no queues, and sends none of these messages.
/// </summary>
internal sealed class WorkerRegistry(
    NodeContext node, UserEventState eventState, IMemberView members, QueuePeers peers, JobTable table)
    : NodePart(node)
{
    // A large cluster is told in groups, so that the answers do not arrive all at once.
    private const int BurstCount = 64;
    private static readonly TimeSpan _burstDelay = TimeSpan.FromMilliseconds(20);

    // Each member greets all others, so machines that start together are slow to answer. Above this many members,
    // the delays between repetitions grow with their number. Otherwise repetitions would add to that load.
    private const int PromptCountMax = 16;

    // How often one random member is asked to compare its table, while there are queues.
    private static readonly TimeSpan _comparisonInterval = TimeSpan.FromSeconds(5);

    // Late events come in batches, and one hello tells of them all.
    private static readonly TimeSpan _retellDelay = TimeSpan.FromSeconds(1);

    // Earlier changes of queues spread only when nodes compare their tables.
    private const int ChangedCountMax = 8;

    private readonly List<JobQueue> _changed = [];
    private List<uint> _handled = [];
    private List<uint> _named = [];
    private List<QueueTimeout> _timeouts = [];

    // The event clock when the node last gained a handler.
    private ulong _gainedAt;

    // When a hello could not tell from which time the handlers receive events. Another follows the first contact.
    private Instant _toldNoTimeAt = Instant.Never;
    private List<ByteString> _silent = [];
    private List<uint> _shared = [];

    // The handlers that have any trouble.
    private readonly List<JobConsumer> _troubled = [];
    private ulong _session;
    private ulong _version;
    private string _told = "";
    private Instant _compareAt = Instant.Never;

    // The event clock when this node last met a store, which may receive no earlier event by itself.
    private ulong _metStoreAt;
    private Instant _retellAt = Instant.Never;

    // Each pass visits all members, so in a large cluster one pass serves many changes of members.
    private Instant _passAt = Instant.LongAgo;

    // The names that any member handles; null after a change.
    private (HashSet<uint> Names, bool IsAll)? _coverage;

    // The members in it that are down. No report comes when one of them is no longer expected back.
    private readonly List<ClusterMember> _coveredAbsent = [];

    // The names for which the members in it have a `one:` handler.
    private readonly HashSet<ByteString> _workedNames = new(ByteString.Comparer);
    private long? _storeRoom;

    /// <summary>The traits of this node. Call <see cref="OnChanged"/> after setting them.</summary>
    public HelloTraits Traits { get; set; }

    /// <summary>The cluster has an event store, so members need to know each other's handlers.</summary>
    public bool IsActive { get; private set; }

    /// <summary>
    /// The room for the jobs that this node sends: its own, or without a store that of the largest store.
    /// </summary>
    public long SendingRoom =>
        table.Journal is null && HasLiveStore ? Math.Min(_storeRoom!.Value, table.Room) : table.Room;

    /// <summary>Another live member has an event store.</summary>
    public bool HasLiveStore => (_storeRoom ??= FindStoreRoom()) > 0;

    public override Instant Deadline =>
        OwesTime ? _toldNoTimeAt : Instant.Min(DueAt, Instant.Min(_compareAt, _retellAt));

    private bool OwesTime => _toldNoTimeAt != Instant.Never && eventState.IsContacted;

    public void Activate(Instant now)
    {
        if (!IsActive)
        {
            IsActive = true;
            _session = (Node.Random.NextUInt64() >> 16) + 1;
            OnChanged(now);
        }
    }

    /// <param name="filters">Those of all handlers of this node.</param>
    public void Configure(List<EventFilter> filters, Instant now)
    {
        filters = filters.FindAll(static filter => filter.Type is "user" or "*");
        _named =
            [.. new SortedSet<uint>(filters.ConvertAll(static one => EventOrigin.HashOf(one.Name.Span)))];
        bool isAll =
            filters.Exists(static one => one.Name.IsEmpty) || _named.Count > JobHello.JobNameCountMax;
        if ((Traits & HelloTraits.HandlesAll) == 0 && (isAll || !_named.TrueForAll(_handled.Contains)))
        {
            _gainedAt = eventState.Clock.Time;
        }

        _handled = isAll ? [] : _named;
        Traits = (Traits & ~HelloTraits.HandlesAll) | (isAll ? HelloTraits.HandlesAll : HelloTraits.None);
        _coverage = null;
        OnChanged(now);
    }

    /// <summary>Tells all members how long this node's jobs may run, so that a long one raises no alarm.</summary>
    /// <param name="usual">The timeout of a handler that has none of its own; zero for none.</param>
    public void SetTimeouts(IReadOnlyList<HandlerRule> handlers, TimeSpan usual, Instant now)
    {
        List<QueueTimeout> timeouts = [];
        foreach (HandlerRule rule in handlers)
        {
            TimeSpan timeout = rule.Options.Timeout ?? usual;
            bool isLong = rule.Filter.IsForJobs && timeout >= QueueCondition.StallTime;
            if (isLong && timeouts.Count < JobHello.JobNameCountMax)
            {
                uint seconds = uint.CreateSaturating(timeout.TotalSeconds);
                timeouts.Add(new(EventOrigin.HashOf(rule.Filter.Name.Span), seconds));
            }
        }

        if (!timeouts.SequenceEqual(_timeouts))
        {
            _timeouts = timeouts;
            OnChanged(now, isForced: true);
        }
    }

    /// <returns>The longest of the worker's <see cref="JobHello.Timeouts"/> for the queue; zero for none.</returns>
    public TimeSpan TimeoutOf(QueuePeer worker, JobQueue queue)
    {
        List<QueueTimeout> all = worker == peers.Self ? _timeouts : worker.Hello?.Timeouts ?? [];
        long? seconds = all.Where(one => one.Queue == queue.Hash).Max(static one => (long?)one.Seconds);
        return TimeSpan.FromSeconds(seconds ?? 0);
    }

    /// <summary>Tells all members for which queues a client of this node does not answer.</summary>
    public void SetSilent(List<ByteString> queues, Instant now)
    {
        _silent = queues;
        OnChanged(now);
    }

    /// <summary>Tells all members for which queues this node has different commands.</summary>
    public void SetShared(List<ByteString> queues, Instant now)
    {
        _shared = [.. queues.Take(JobHello.JobNameCountMax).Select(static name => EventOrigin.HashOf(name.Span))];
        OnChanged(now);
    }

    /// <returns>The live nodes that have different commands for the queue, ordered by name.</returns>
    public List<string> NodesSharing(JobQueue queue) => peers.Alive
        .FindAll(peer => (peer == peers.Self ? _shared : peer.Hello?.Shared)?.Contains(queue.Hash) == true)
        .ConvertAll(static peer => $"{peer.Member.Name}");

    /// <summary>Tells all members the <see cref="JobConsumer.Trouble"/> of a handler, which has changed.</summary>
    public void OnTrouble(JobConsumer consumer, Instant now)
    {
        if (consumer.Trouble == HandlerTrouble.None)
        {
            _troubled.Remove(consumer);
        }
        else if (!_troubled.Contains(consumer))
        {
            _troubled.Add(consumer);
        }

        OnChanged(now);
    }

    /// <summary>Tells all members if this node's traits or queues differ from what they know.</summary>
    /// <param name="isForced">Tells them in any case, so that they compare their tables.</param>
    public void OnChanged(Instant now, bool isForced = false)
    {
        if (!IsActive)
        {
            return;
        }

        string facts = $"{(int)Traits} {string.Join(',', _handled)} {string.Join(',', _shared)} " + string.Join(
            ',', OwnQueues(now).ConvertAll(
                static one => $"{one.Queue.Name} {one.Queue.Epoch} {one.IsBackingOff} {one.IsSilent} "
                    + $"{(int)one.Trouble} {one.Failure}"));
        if (facts != _told || isForced)
        {
            _told = facts;
            _version++;
            DueAt = Instant.Min(DueAt, now);
            peers.Alive.ForEach(static peer => peer.Greeting = default);
        }

        if (_compareAt == Instant.Never && table.HasQueues)
        {
            _compareAt = now + _comparisonInterval;
        }
    }

    /// <summary>Tells all members a change of a name that they cannot derive from the events.</summary>
    public void Announce(JobQueue queue, Instant now)
    {
        _changed.Remove(queue);
        _changed.Add(queue);
        _changed.RemoveRange(0, Math.Max(_changed.Count - ChangedCountMax, 0));
        OnChanged(now, isForced: true);
    }

    /// <summary>This node has gained a waiting event. Members learn of it if it may predate their stores.</summary>
    public void OnWaitingEvent(ulong time, Instant now)
    {
        if (time < _metStoreAt)
        {
            _retellAt = Instant.Min(_retellAt, now + _retellDelay);
        }
    }

    /// <summary>The live members that have not confirmed this node's latest hello.</summary>
    public List<QueuePeer> Uninformed() =>
        peers.Others.FindAll(peer => IsActive && !peer.Greeting.IsConfirmed);

    /// <summary>A member has come, gone or changed.</summary>
    public void OnMemberChanged(ByteString name, Instant now)
    {
        _coverage = null;
        _storeRoom = null;
        if (IsActive)
        {
            // After a rollback, the member's last hello is no longer true.
            QueuePeer? peer = members.Find(name.Span) is { } member ? peers.Existing(member) : null;
            if (peer is { Member.SharesWork: false })
            {
                peer.Hello = null;
            }

            peer?.Greeting = new HelloState { IsRepair = peer.Hello is not null };
            DueAt = Instant.Min(DueAt, Instant.Max(now, _passAt));
        }
    }

    /// <summary>
    /// Whether a handler other than <c>one:</c> receives events of a name, here or on another member. A
    /// member that cannot tell its handlers is assumed to have one.
    /// </summary>
    public bool IsHandled(ByteString name, JobQueue? queue)
    {
        (HashSet<uint> names, bool isAll) = Coverage();
        if (isAll)
        {
            return true;
        }

        return names.Count > 0 && names.Contains(queue?.Hash ?? EventOrigin.HashOf(name.Span));
    }

    /// <summary>Whether the next event of a name that is no queue has to wait for a worker.</summary>
    public bool LacksHandler(ByteString name, JobQueue? queue)
    {
        if (!IsHandled(name, queue))
        {
            return true;
        }

        // The search costs time for each member, and can have another result only if one of them is a worker.
        return queue is not null && _workedNames.Contains(name) && HandledFrom(queue) is null;
    }

    /// <returns>The Lamport time from which a present handler has received the name's events; null for none.</returns>
    public ulong? HandledFrom(JobQueue queue)
    {
        if (!IsHandled(queue.Name, queue))
        {
            return null;
        }

        ulong first = ulong.MaxValue;
        if (MayHandle(Node.Name, queue.Name))
        {
            first = Math.Max(_gainedAt, eventState.ContactedAt);
        }

        foreach (ClusterMember member in members.All)
        {
            if (!MayFetchEvents(member))
            {
                continue;
            }

            if (!member.SharesWork)
            {
                first = Math.Min(first, eventState.ContactedAt);
            }
            else if (peers.Existing(member) is { Hello: { } hello } peer && hello.Handles(queue.Hash))
            {
                // A worker is about to declare the queue, whatever other handlers it has.
                if (hello.Find(queue.Name) is not null)
                {
                    continue;
                }

                first = Math.Min(first, peer.HandledFrom);
            }
        }

        return first == ulong.MaxValue ? null : first;
    }

    /// <summary>Whether this node has a <c>user:NAME</c> handler for this name, or a member announces one.</summary>
    public bool IsHandledByName(ByteString name)
    {
        (HashSet<uint> names, _) = Coverage();
        uint hash = EventOrigin.HashOf(name.Span);
        if (name.IsEmpty)
        {
            return false;
        }

        return _named.Contains(hash) || names.Contains(hash);
    }

    /// <summary>False if the member is known to have no handler that receives events of the name.</summary>
    public bool MayHandle(ByteString member, ByteString name)
    {
        uint hash = EventOrigin.HashOf(name.Span);
        if (member == Node.Name)
        {
            return (Traits & HelloTraits.HandlesAll) != 0 || _handled.Contains(hash);
        }

        JobHello? hello = members.Find(member.Span) is { } found ? peers.Existing(found)?.Hello : null;
        return hello is null || hello.Handles(hash);
    }

    /// <summary>Whether the member is known to have a <c>one:</c> handler for the name.</summary>
    public bool IsWorker(ByteString member, ByteString name) => member == Node.Name
        ? table.Find(name) is { HasOwnHandler: true }
        : members.Find(member.Span) is { } found && peers.Existing(found)?.Hello?.Find(name) is not null;

    /// <summary>False if the member has told its handlers, and has no <c>one:</c> handler for the name.</summary>
    public bool MayBeWorker(ByteString member, ByteString name) => IsWorker(member, name)
        || (member != Node.Name && members.Find(member.Span) is { SharesWork: true } found
            && peers.Existing(found)?.Hello is null);

    /// <summary>Whether this node has a <c>user:NAME</c> handler for exactly this name.</summary>
    public bool HandlesByName(JobQueue queue) => _named.Contains(queue.Hash);

    /// <inheritdoc cref="IQueueDirectory.HasEventHandlerForAny"/>
    public bool HandlesAny(HashSet<uint> hashes) =>
        hashes.Overlaps(_named) || _named.Contains(EventOrigin.HashOf([]));

    /// <summary>Whether another member that has not left has a <c>one:</c> handler, or may have.</summary>
    public bool MayHaveWorker(ByteString name) => peers.All.Exists(peer => MayBeWorker(peer, name));

    /// <returns>The other live members that have a <c>one:</c> handler for a name.</returns>
    public List<QueuePeer> WorkersOf(ByteString name) =>
        peers.Alive.FindAll(peer => peer.Hello?.Find(name) is not null);

    /// <returns>False if the hello is older than one that came before.</returns>
    public bool HandleHello(JobHello hello, QueuePeer peer, Instant now)
    {
        Activate(now);
        JobHello? last = peer.Hello;
        if (hello.Session == peer.EndedSession)
        {
            return false;
        }

        if (last?.Session == hello.Session && last.Version > hello.Version)
        {
            return false;
        }

        if (last is not null && last.Session != hello.Session && last.Has(HelloTraits.Stopping))
        {
            peer.EndedSession = last.Session;
        }

        if (last?.Session != hello.Session && hello.Has(HelloTraits.HasStore))
        {
            _metStoreAt = eventState.Clock.Time;
        }

        if (last?.Session != hello.Session || !HaveSameHandlers(last, hello))
        {
            peer.HandlersChangedAt = eventState.Clock.Time;
        }

        if (last?.Stamp != hello.Stamp)
        {
            peer.HandledFrom = hello.HandledFrom;
            _coverage = null;
            _storeRoom = null;
        }

        peer.StoppedAt = hello.Has(HelloTraits.Stopped) ? Instant.Min(peer.StoppedAt, now) : Instant.Never;
        peer.Hello = hello with { Signers = default };
        Node.MemberSigners.Learn(hello.Signers);

        // A member does not answer a reply, so only a further greeting would bring its signers.
        bool owesSigners = WantsSignersOf(peer) && !hello.Has(HelloTraits.HasSigners);
        peer.Greeting = peer.Greeting with { IsConfirmed = hello.Seen == _session + _version && !owesSigners };
        if (!hello.Has(HelloTraits.Reply))
        {
            Send(peer, HelloTraits.Reply, now);
        }

        // The member's next hello may confirm the reply.
        if (!peer.Greeting.IsConfirmed)
        {
            DueAt = Instant.Min(DueAt, Instant.Max(now + _burstDelay, _passAt));
        }

        return true;
    }

    public void Send(QueuePeer peer, HelloTraits further, Instant now, int attempt = 0) =>
        peers.Send(peer, HelloFor(peer, further, now), now, attempt);

    public JobHello HelloFor(QueuePeer peer, HelloTraits further, Instant now)
    {
        // Packets can overtake the state of a join. Until that arrives, the clock is before all the cluster's events.
        ulong handledFrom = Math.Max(_gainedAt, eventState.ContactedAt);
        if (!eventState.IsContacted && _named.Count > 0 && peer != peers.Self)
        {
            handledFrom = ulong.MaxValue;
            _toldNoTimeAt = now;
        }

        WaitingSummary waiting = WaitingSummary.Of(table, Node.WallTime);
        if (waiting.Count > 0)
        {
            further |= HelloTraits.HasWaiting;
        }

        if (_timeouts.Count > 0)
        {
            further |= HelloTraits.HasTimeouts;
        }

        if (WantsSignersOf(peer))
        {
            further |= HelloTraits.WantsSigners;
        }

        if (peer.Hello?.Has(HelloTraits.WantsSigners) == true)
        {
            further |= HelloTraits.HasSigners;
        }

        if (_shared.Count > 0)
        {
            further |= HelloTraits.HasShared;
        }

        if (_troubled.Count > 0)
        {
            further |= HelloTraits.HasTroubles;
        }

        return new JobHello(
            _session, _version, peer.Hello?.Stamp ?? 0, Traits | further, table.Sum, _handled, OwnQueues(now))
        {
            Room = table.Room,
            Changed = _changed.ConvertAll(static queue => queue.Entry),
            Withdrawn = _changed
                .FindAll(queue => queue.Withdrawn is not null)
                .ConvertAll(static queue => (queue.Name, queue.Withdrawn!)),
            Timeouts = _timeouts,
            HandledFrom = handledFrom,
            Waiting = waiting,
            Shared = _shared,
            Signers = Node.MemberSigners.Own.Table,
        };
    }

    public override void Advance(Instant now)
    {
        if (OwesTime)
        {
            _toldNoTimeAt = Instant.Never;
            OnChanged(now, isForced: true);
        }

        if (_retellAt <= now)
        {
            _retellAt = Instant.Never;
            OnChanged(now, isForced: true);
        }

        List<QueuePeer> others = peers.Others;
        if (_compareAt <= now)
        {
            _compareAt = now + (_comparisonInterval / 2) + Node.Random.NextDelay(_comparisonInterval);
            OnChanged(now);
            if (others.Count > 0)
            {
                others[Node.Random.Next(others.Count)].Greeting = default;
            }
        }

        DueAt = Instant.Never;
        int dueCount = 0;
        double slowdown = Math.Max((double)others.Count / PromptCountMax, 1);
        _passAt = now + (_burstDelay * (slowdown - 1));
        foreach (QueuePeer peer in others.FindAll(static peer => !peer.Greeting.IsConfirmed))
        {
            if (peer.Greeting.RepeatAt <= now)
            {
                dueCount++;
                if (dueCount <= BurstCount)
                {
                    Greet(peer, slowdown, now);
                }
            }

            Instant earliest = (dueCount > BurstCount ? now : _passAt) + _burstDelay;
            DueAt = Instant.Min(DueAt, Instant.Max(peer.Greeting.RepeatAt, earliest));
        }
    }

    private static bool HaveSameHandlers(JobHello one, JobHello other) =>
        one.Has(HelloTraits.HandlesAll) == other.Has(HelloTraits.HandlesAll)
        && CollectionsMarshal.AsSpan(one.Handled).SequenceEqual(CollectionsMarshal.AsSpan(other.Handled));

    private void Greet(QueuePeer peer, double slowdown, Instant now)
    {
        int attempt = peer.Greeting.SendCount;
        Instant repeatAt = now + (Node.Requests.RetryDelay(peer.Member.Address, attempt) * slowdown);
        if (peer.Greeting.IsRepair && !Node.Requests.MayRepair(now))
        {
            peer.Greeting = peer.Greeting with { RepeatAt = repeatAt + Node.Swim.Options.ProbeInterval };
            return;
        }

        peer.Greeting = new HelloState(false, attempt + 1, repeatAt);
        Send(peer, HelloTraits.None, now, attempt);
    }

    private bool WantsSignersOf(QueuePeer peer) => Node.MemberSigners.LacksTableOf(peer.Member.Signers);

    private bool MayBeWorker(QueuePeer peer, ByteString name)
    {
        if (peer == peers.Self || peer.Member.Status == MemberStatus.Left)
        {
            return false;
        }

        if (!peer.Member.SharesWork && !peer.Member.WorksApart)
        {
            return false;
        }

        return peer.Hello is not { } hello || hello.Find(name) is not null;
    }

    // A worker with a silent client counts as backing off, so that no other worker leaves a retry to it.
    private List<WorkerEntry> OwnQueues(Instant now) => table.Queues
        .FindAll(static queue => queue.HasOwnHandler)
        .ConvertAll(queue => _silent.Contains(queue.Name)
            ? new WorkerEntry(queue.Entry, IsBackingOff: true, IsSilent: true)
            : WithTrouble(new WorkerEntry(queue.Entry, queue.Backoff.IsActive(now))));

    private WorkerEntry WithTrouble(WorkerEntry entry)
    {
        foreach (JobConsumer consumer in _troubled)
        {
            if (consumer.Trouble > entry.Trouble && consumer.Names.Contains(entry.Queue.Name))
            {
                entry = entry with { Trouble = consumer.Trouble, Failure = consumer.Failure };
            }
        }

        return entry;
    }

    private long FindStoreRoom()
    {
        long room = 0;
        foreach (QueuePeer peer in peers.Others)
        {
            if (peer.Hello is { } hello && hello.Has(HelloTraits.HasStore))
            {
                room = Math.Max(room, hello.Room);
            }
        }

        return room;
    }

    // A member that has failed or stopped may come back and fetch the event.
    private bool MayFetchEvents(ClusterMember member) =>
        (member.Status != MemberStatus.Left || member.IsExpected) && member.Name != Node.Name;

    private (HashSet<uint>, bool) Coverage()
    {
        foreach (ClusterMember member in _coveredAbsent)
        {
            if (member.IsErased || !MayFetchEvents(member))
            {
                _coverage = null;
            }
        }

        return _coverage ??= FindCoverage();
    }

    private (HashSet<uint>, bool) FindCoverage()
    {
        _coveredAbsent.Clear();
        _workedNames.Clear();
        HashSet<uint> names = [.. _handled];
        bool isAll = (Traits & HelloTraits.HandlesAll) != 0;
        foreach (ClusterMember member in IsActive ? members.All : [])
        {
            if (MayFetchEvents(member))
            {
                JobHello? hello = peers.Existing(member)?.Hello;
                isAll |= !member.SharesWork || hello?.Has(HelloTraits.HandlesAll) == true;
                names.UnionWith(hello?.Handled ?? []);
                hello?.Queues.ForEach(worker => _workedNames.Add(worker.Queue.Name));
                if (member.Status != MemberStatus.Alive)
                {
                    _coveredAbsent.Add(member);
                }
            }
        }

        return (names, isAll);
    }
}

/// <summary>Whether a member has this node's latest <see cref="JobHello"/>.</summary>
/// <param name="IsRepair">
/// The member was greeted before it failed or changed, so even the first attempt draws on the retry budget.
/// </param>
internal readonly record struct HelloState(bool IsConfirmed, int SendCount, Instant RepeatAt, bool IsRepair = false);
