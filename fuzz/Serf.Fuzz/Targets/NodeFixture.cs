using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Snapshot;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Deploys.Kept;
using Serf.Fuzz.Engine;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// A node in a small cluster, with a hash of all its effects. Five bits choose its layers for itself and
/// <see cref="NodePeer"/>: keys, encryption version 0, a label, no compression, and accepting clear packets. The
/// sixth gives it an event store, votes, kept events, <see cref="NodeHandlers"/>, and a <c>one:</c> handler for events
/// named <c>q</c>.
/// </summary>
internal sealed class NodeFixture
    : ISwimEffects, IOnceHost, IEntropy, IQuerySink, ILog, IStoreRunner, IJobHandler, IHostClock, IKeptHost
{
    /// <summary>The number of different layers.</summary>
    public const int LayersCount = 32;

    /// <summary>Added to the layers of a node with an event store.</summary>
    public const int StoreMark = 32;

    public const string MembersFile = "members";

    public const ulong VoterId = 77;

    private const long Epoch = 1_800_000_000_000;

    private const int PeerCount = 3;
    private const int LongPayloadSize = 4000;

    /// <summary>
    /// The number of steps in which time passes, with probes, gossip and timers of some seconds.
    /// </summary>
    private const int AdvanceCountMax = 2000;

    // Peers are kept, because their tables are large.
    private static readonly NodePeer?[] _peers = new NodePeer?[LayersCount];

    private readonly SerfNode _node;
    private readonly Encryption? _encryption;
    private readonly NodePeer _peer;
    private readonly Queue<StreamId> _dialled = [];
    private readonly Queue<StoreWork> _storeWork = [];
    private readonly Queue<Action> _itemWork = [];
    private readonly MemoryDirectory _folder = new();
    private readonly EventStore? _store;
    private readonly NodeHandlers? _handlers;
    private ulong _hash = 14695981039346656037;
    private Instant _now = new(1_000_000_000);
    private bool _wantsSeeds;
    private bool _hasLostName;

    /// <param name="members">Has the <see cref="MembersFile"/>; null for a node without one.</param>
    /// <param name="jobs">The journal in the event store; null for none.</param>
    /// <param name="snapshot">The snapshot of a lasting node; null for none.</param>
    public NodeFixture(byte layers, MemoryDirectory? members = null, byte[]? jobs = null, SnapshotLog? snapshot = null)
    {
        bool hasStore = (layers & StoreMark) != 0;
        layers %= LayersCount;
        _peer = _peers[layers] ??= new NodePeer(layers);
        _peer.LastPing = 0;
        _peer.LastRequest = 0;
        _peer.LastToken = 0;
        _peer.Replies = new NodeReplies();
        _encryption = _peer.HasKeys ? new(FuzzKeys.Ring(0, 1), new FuzzKeys(1), _peer.Version)
        {
            VerifyIncoming = _peer.VerifiesIncoming,
        } : null;
        SwimOptions swim = SwimOptions.Lan with
        {
            Name = ByteString.FromText("self"),
            AdvertiseAddress = NodeAddress.FromIPv4(0x0A000001, 7946),
            Label = new ByteString(_peer.Label),
            Compression = _peer.Compresses,
            Encryption = _encryption,
            Versions = new NodeVersions(1, 5, (byte)(1 + _peer.Version), 2, 5, 5),
        };
        SerfOptions options = new()
        {
            CoalescePeriod = TimeSpan.Zero,
            UserCoalescePeriod = TimeSpan.Zero,
            UserEventSizeMax = Limits.UserEventSizeMax,
            HasSeeds = true,
            Lifetime = snapshot is null ? default : NodeLifetime.Lasting,
            ReapInterval = TimeSpan.FromSeconds(2),
            ReconnectInterval = TimeSpan.FromSeconds(3),
            ReconnectTimeout = TimeSpan.FromSeconds(8),
            TombstoneTimeout = TimeSpan.FromSeconds(8),
        };
        if (jobs is not null)
        {
            _folder.Files[JobJournal.File] = jobs;
        }

        if (hasStore)
        {
            _store = OpenStore();
            Votes = new VoteStore(new MemoryDirectory(), RunOnDisk, () => WallTime, () => WallTime - Epoch, this);
            Votes.ChangeId(VoterId);
        }

        _node = new SerfNode(options, swim, this, this, 1, snapshot, _store is null ? null : (_store, this));
        _node.Jobs.WorkQueue.Configure(hasStore ? HandlerRule.Parse("one:q=work") : [], processCountMax: 1, _now);
        Clients = new NodeClients(_node, this, this);
        if (hasStore)
        {
            _handlers = new NodeHandlers(_node, this, _itemWork.Enqueue);
            _node.Deploys.Kept.Open(new MemoryDirectory(), RunOnDisk, this, _now);
        }

        if (members is not null)
        {
            _node.KeepMembers(members, MembersFile, (work, written) => written(work(), _now), _now, place: 5);
        }

        _node.Start(_now);
        WantJobs();
        for (int peer = 0; peer < PeerCount; peer++)
        {
            Introduce(peer);
        }
    }

    public long WallTime => Epoch + (_now.Nanoseconds / 1_000_000);

    /// <inheritdoc cref="NodePeer.LastToken"/>
    public ulong LastToken => _peer.LastToken;

    /// <inheritdoc cref="TreeBatch.MemberSum"/>
    public uint MemberSum => (uint)_node.Swim.StateSums.ToArray().Aggregate(static (sum, one) => sum + one);

    public Instant Now => _now;

    public NodeClients Clients { get; }

    public VoteStore? Votes { get; }

    public IHandlerResultStore? Runs => _handlers?.Results;

    /// <summary>The journal that the node has written.</summary>
    public byte[] Jobs => _folder.Files[JobJournal.File];

    public ILog Log => this;

    public IEntropy Entropy => this;

    public void Packet(ReadOnlySpan<byte> packet) =>
        _node.Swim.Receive(NodeAddress.FromIPv4(0x0A000002, 7946), packet, _now);

    /// <summary>Sends these bytes with the node's layers around them.</summary>
    public void LayeredPacket(ReadOnlySpan<byte> command)
    {
        if (!command.IsEmpty)
        {
            Packet(_peer.Pack(command));
        }
    }

    public void LayeredStream(ReadOnlySpan<byte> message, int pieceSize)
    {
        using ByteBuffer output = new();
        _peer.PackStream(message, dials: true, output);
        Stream(output.Written, pieceSize);
    }

    /// <summary>Each byte adds, uses or removes one of the keys.</summary>
    public void ChangeKeys(ReadOnlySpan<byte> changes)
    {
        foreach (byte change in changes)
        {
            byte[] key = FuzzKeys.All[(change >> 2) % FuzzKeys.All.Length];
            bool? isDone = (change & 3) switch
            {
                0 => _encryption?.Keyring.Use(key),
                1 => _encryption?.Keyring.Remove(key),
                _ => _encryption?.Keyring.Add(key),
            };
            Note(isDone is null ? 9u : isDone.Value ? 0u : 1u, default);
        }
    }

    public void Stream(ReadOnlySpan<byte> bytes, int pieceSize)
    {
        StreamId stream = _node.Swim.StreamAccepted(NodeAddress.FromIPv4(0x0A000003, 4000), _now);
        Feed(stream, bytes, pieceSize);
    }

    /// <summary>
    /// Compares states with the node: sends a digest, and then this difference on the same stream.
    /// </summary>
    public void Compare(ReadOnlySpan<byte> digest, ReadOnlySpan<byte> difference)
    {
        StreamId stream = _node.Swim.StreamAccepted(NodeAddress.FromIPv4(0x0A000003, 4000), _now);
        using ByteBuffer output = new();
        _peer.PackStream(Wrap(MessageType.Digest, digest), dials: true, output);
        _node.Swim.StreamReceived(stream, output.Written, _now);
        output.Clear();
        _peer.PackStream(Wrap(MessageType.Difference, difference), dials: false, output);
        Feed(stream, output.Written, 100);
    }

    /// <summary>Starts a comparison of states with a peer. <see cref="Answer"/> sends the peer's part.</summary>
    public void BeginComparison()
    {
        if (_node.Swim.Find("a"u8) is { } member)
        {
            _node.Swim.BeginRegularExchange(member, _now);
        }
    }

    /// <summary>Puts the head of such a message before its content.</summary>
    public static byte[] Wrap(MessageType type, ReadOnlySpan<byte> content)
    {
        UserStreamHeader header = new() { MessageSize = content.Length };
        byte[] head = new byte[WireCodec.SizeOf(header)];
        WireCodec.Write(header, head);
        return [(byte)type, .. head, .. content];
    }

    /// <summary>Sends these bytes on the oldest open stream that the node dialled.</summary>
    public void Answer(ReadOnlySpan<byte> bytes)
    {
        if (_dialled.TryDequeue(out StreamId stream))
        {
            _node.Swim.StreamConnected(stream, _now);
            using ByteBuffer output = new();
            _peer.PackStream(bytes, dials: false, output);
            Feed(stream, output.Written, 100);
        }
    }

    /// <summary>Sends a message of the Serf layer in a packet, as the reply to the node's last request.</summary>
    public void Reply(ReadOnlySpan<byte> message) =>
        LayeredPacket([(byte)MessageType.User, .. _peer.Replies.Address(message)]);

    /// <summary>Sends a message of the Serf layer as the reply on each stream that the node has dialled.</summary>
    public void ReplyToCalls(ReadOnlySpan<byte> message)
    {
        for (int left = _dialled.Count; left > 0; left--)
        {
            StreamId stream = _dialled.Dequeue();
            _node.Swim.StreamConnected(stream, _now);
            using ByteBuffer output = new();
            _peer.PackStream(Wrap(MessageType.User, _peer.Replies.Address(message)), dials: false, output);
            Feed(stream, output.Written, 100);
        }
    }

    /// <summary>Acknowledges the last ping with this payload.</summary>
    public void Acknowledge(ReadOnlySpan<byte> payload)
    {
        Ack ack = new() { SequenceNumber = _peer.LastPing, Payload = payload };
        byte[] message = new byte[WireCodec.SizeOf(ack)];
        WireCodec.Write(ack, message);
        LayeredPacket(message);
    }

    /// <summary>
    /// Starts an exchange of states with a peer. <see cref="Answer"/> sends the peer's part.
    /// </summary>
    public void Join(bool join) => _node.Swim.PushPull(NodeAddress.FromIPv4(0x0A000002, 7946), join, _now);

    /// <summary>Refuses the oldest dial of the node.</summary>
    public void FailDial()
    {
        if (_dialled.TryDequeue(out StreamId stream))
        {
            _node.Swim.StreamFailed(stream, "dial tcp: connect: connection refused", _now, isRefused: true);
        }
    }

    public void NameLost()
    {
        FuzzException.Check(!_hasLostName, "the name is lost twice");
        _hasLostName = true;
        Note(8, default);
    }

    public void SeedsWanted() => _wantsSeeds = true;

    /// <summary>Starts a join of the node, which sends the messages that it held back.</summary>
    public void BeginJoin(bool ignoreOld) => _node.BeginJoin(
        [new JoinTarget("10.0.0.2:7946", NodeAddress.FromIPv4(0x0A000002, 7946), null)],
        ignoreOld,
        (_, count, _) => Note((uint)count, default),
        _now);

    /// <summary>Begins the leave of the node. <see cref="Check"/> no longer applies.</summary>
    public void Leave()
    {
        _node.BeginLeave((_, count, _) => Note((uint)count, default), _now);
        _node.Verify();
    }

    /// <summary>Sends an event that is too long for a packet.</summary>
    public void SendLongEvent(ReadOnlySpan<byte> name) =>
        _node.SendUserEvent(name, new byte[LongPayloadSize], coalesce: false, lifetime: 0, NoteSent, _now);

    /// <summary>Adds a peer from the snapshot of an earlier run. The node tries to reach it.</summary>
    public void RestoreLost(ReadOnlySpan<byte> name) => _node.BeginRejoin(
        [new KnownPeer(ByteString.Copy(name), NodeAddress.FromIPv4(0x0A000063, 7946))], _now);

    public void Fill(Span<byte> destination) => destination.Fill(7);

    /// <summary>Starts a query of the node with this name, for the nodes with matching tags.</summary>
    public void Ask(ReadOnlySpan<byte> text)
    {
        QueryParameters query = new()
        {
            Name = ByteString.Copy(text),
            RequestAck = true,
            RelayFactor = 1,
            FilterTags = Tags.From([new(ByteString.Empty, ByteString.Copy(text[..Math.Min(text.Length, 1)]))]),
        };
        Note(_node.BeginQuery(query, this, _now) is null ? 1u : 2u, default);
    }

    public void Acked(ByteString name) => Note(4, name.Span);

    public void Answered(ByteString name, byte[]? payload) => Note(5, payload);

    public void Ended() => Note(6, default);

    public void SendEvent(ReadOnlySpan<byte> name) =>
        _node.SendUserEvent(name, null, coalesce: true, lifetime: 0, NoteSent, _now);

    /// <summary>Sends an event whose result comes when it is on disk.</summary>
    public void SendStored(ReadOnlySpan<byte> name) =>
        _node.SendUserEvent(name, null, coalesce: false, lifetime: 0, NoteSent, _now);

    /// <summary>Answers the node's last request with these records out of the event store of a peer.</summary>
    /// <param name="next">The first Lamport time that is not among them.</param>
    public void SendPiece(ulong next, ReadOnlySpan<byte> records)
    {
        using ByteBuffer piece = new();
        piece.WriteByte((byte)SerfMessageType.StoreResponse);
        StoreResponse.Write(_peer.LastRequest, next, records, piece);
        LayeredStream(Wrap(MessageType.User, piece.Written), 100);
    }

    void IStoreRunner.Run(StoreWork work) => _storeWork.Enqueue(work);

    public void Wait(TimeSpan time)
    {
        Instant end = _now + time;
        int count = 0;
        while (_node.NextDeadline <= end)
        {
            _now = _node.NextDeadline > _now ? _node.NextDeadline : _now;
            _node.Advance(_now);
            if (_wantsSeeds)
            {
                // One unknown seed, and one that is a member.
                _wantsSeeds = false;
                _node.JoinSeeds(
                    [
                        new JoinTarget("10.0.0.77:7946", NodeAddress.FromIPv4(0x0A00004D, 7946), null),
                        new JoinTarget("10.0.0.2:7946", NodeAddress.FromIPv4(0x0A000002, 7946), null),
                    ],
                    _now);
            }

            FuzzException.Check(_node.NextDeadline > _now, "work is left after an advance");
            FuzzException.Check(++count < AdvanceCountMax, "time stands still");
            WorkOnStore();
        }

        _now = end;
    }

    public void Check()
    {
        WorkOnStore();
        _node.Verify();
        _store?.Verify();
        _handlers?.Results.Verify();
        FuzzException.Check(_node.LostPeers().Count <= Limits.MemberCountMax, "too many lost peers");
        if (_hasLostName)
        {
            FuzzException.Check(_node.State == LifecycleState.Shutdown, "a node without a name goes on");
            return;
        }

        SwimNode swim = _node.Swim;
        FuzzException.Check(swim.Members.Count <= Limits.MemberCountMax, "too many members");
        FuzzException.Check(swim.AliveCount <= swim.Members.Count, "more are alive than there are");
        FuzzException.Check(swim.AliveCount > 0, "nobody is alive");
        FuzzException.Check(swim.Self.State == MemberState.Alive, "the node is not alive to itself");
        FuzzException.Check(swim.Broadcasts.Count <= Limits.BroadcastCountMax, "too many broadcasts");
        FuzzException.Check(_node.NextDeadline < Instant.Never, "nothing will ever happen again");
        foreach (SwimMember member in swim.Members)
        {
            FuzzException.Check(member.Name.Length is > 0 and <= Limits.NameSizeMax, "a name of such a length");
            FuzzException.Check(member.Meta.Length <= Limits.MetaSizeMax, "metadata of such a length");
            FuzzException.Check(ReferenceEquals(swim.Find(member.Name.Span), member), "a member that is not found");
        }

        FuzzException.Check(_node.State == LifecycleState.Alive, "the node is no longer part of the cluster");
    }

    public ulong Finish()
    {
        Wait(TimeSpan.FromSeconds(2));
        foreach ((string key, string value) in _node.Stats())
        {
            Note(3, ByteText.ToBytes(key + "=" + value));
        }

        foreach (MemberInfo member in _node.Members())
        {
            Note((uint)member.Status, member.Name.Span);
        }

        _node.Shutdown();
        if (_store is not null)
        {
            // The next life of the node opens what this one has written.
            WorkOnStore();
            EventStore again = OpenStore();

            // A store that opens also counts the time of the node's arrival in its cluster.
            FuzzException.Check(again.End == _store.End && again.TimeMax >= _store.TimeMax, "another store opens");
            Note((uint)again.End, default);
        }

        return _hash;
    }

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        FuzzException.Check(packet.Length is > 0 and <= Limits.PacketBudget, "a packet of such a size is sent");
        _peer.Receive(packet);
        Note(target.Port, packet);
        return true;
    }

    public void OpenStream(StreamId stream, in NodeAddress target)
    {
        _dialled.Enqueue(stream);
        Note(target.Port, default);
    }

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
        Note((uint)stream.Value, bytes.Written);
        if (_store is not null)
        {
            _peer.ReceiveStream(bytes.Written);
        }
    }

    public void CloseStream(StreamId stream) => Note((uint)stream.Value, default);

    public void Deliver(SerfEvent serfEvent)
    {
        Note((uint)serfEvent.Kind, ByteText.ToBytes(serfEvent.ToString()!));
        if (serfEvent is UserEvent userEvent)
        {
            _handlers?.Deliver(userEvent);
        }
    }

    void IKeptHost.SetTags(KeptTagList tags, Instant now) => Note(10, default);

    bool IJobHandler.StartsProcesses => true;

    // Jobs with a payload fail, and are retried once.
    void IJobHandler.Give(List<HandlerInvocation> runs) => runs.ForEach(run => _itemWork.Enqueue(() =>
    {
        UserEvent job = (UserEvent)run.Event;
        FuzzException.Check(job.Name.Equals("q"u8), "a job of another queue is given");
        RunOutcome outcome = new(job.Payload is null ? null : "exit status 1");
        _node.Jobs.WorkQueue.Finish(run.Lease!, outcome, isOver: outcome.IsSuccess || run.Lease!.FailureCount > 0, _now);
        WantJobs();
    }));

    void IJobHandler.Recall() => Note(3, default);

    private void WantJobs() => _node.Jobs.WorkQueue.Want(this, [ByteString.FromText("q")], 2, _now);

    public void Write(LogLevel level, string text) => Note((uint)level, ByteText.ToBytes(text));

    private void NoteSent(EventId id, EventRejection? refusal)
    {
        Clients.LastEvent = id;
        Note(refusal is null ? 1u : 2u, default);
    }

    private void RunOnDisk(Func<string?> work, Action<string?, Instant> ended) =>
        _itemWork.Enqueue(() => ended(work(), _now));

    private EventStore OpenStore() => StoreLoader.Open(
        _folder, new StoreOptions { Node = ByteString.FromText("self"), SegmentSize = 1024, SizeMax = 8192 }, this);

    private void WorkOnStore()
    {
        int count = 0;
        while (_storeWork.TryDequeue(out StoreWork? work))
        {
            work(_store!, WallTime)?.Invoke(_now);
            FuzzException.Check(++count < AdvanceCountMax, "the store never rests");
        }

        while (_itemWork.TryDequeue(out Action? call))
        {
            call();
        }

        if (_storeWork.Count > 0)
        {
            WorkOnStore();
        }
    }

    private void Feed(StreamId stream, ReadOnlySpan<byte> bytes, int pieceSize)
    {
        for (int start = 0; start < bytes.Length; start += pieceSize)
        {
            _node.Swim.StreamReceived(stream, bytes.Slice(start, Math.Min(pieceSize, bytes.Length - start)), _now);
        }

        _node.Swim.StreamEnded(stream, _now);
    }

    private void Introduce(int peer)
    {
        Alive alive = new()
        {
            Incarnation = 1,
            Node = "abc"u8.Slice(peer, 1),
            Address = [10, 0, 0, (byte)(2 + peer)],
            Port = 7946,
            Meta = peer == 0 ? [0xFF, 0x80, 0x93, 2, 0, 0, 0xC1] : [0xFF, 0x80],
            Versions = [1, 5, 2, 2, 5, 5],
        };
        byte[] packet = new byte[WireCodec.SizeOf(alive)];
        WireCodec.Write(alive, packet);
        LayeredPacket(packet);
    }

    // Hashes with FNV-1a, so that the order and every byte count.
    private void Note(uint number, ReadOnlySpan<byte> bytes)
    {
        _hash = (_hash ^ number) * 1099511628211;
        foreach (byte value in bytes)
        {
            _hash = (_hash ^ value) * 1099511628211;
        }
    }
}
