using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;

namespace Serf.Native.Memory;

/// <summary>One run of a node on a <see cref="Memory.Machine"/>. The world's thread is its node thread.</summary>
internal sealed class MemoryNode(MemoryWorld world, Machine machine, NodeSettings settings)
    : NodeBackend, INodeHost, ISwimEffects
{
    private readonly Dictionary<StreamId, StreamEnd> _streams = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ClusterFeed? _feed;
    private bool _hasWorked;

    public Machine Machine => machine;

    public Instant Now => world.Time.Now;

    public long WallTime => world.Time.GetUtcNow().ToUnixTimeMilliseconds();

    public IEntropy Entropy => world;

    public ILog Log => _feed!.Log;

    public Instant NextDeadline => Runner.NextDeadline;

    public int BusyCount => _feed!.BusyCount;

    public override async ValueTask StartAsync(ClusterFeed feed, CancellationToken cancel)
    {
        _feed = feed;
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(now =>
        {
            SwimOptions swim = settings.Swim with { Name = settings.Name, AdvertiseAddress = machine.Address };
            Runner = new NodeRunner(settings, swim, null, new NodeFiles(machine, this, Log), feed, this, this);
            world.Add(this);
            Runner.Start(now);
            started.SetResult();
        });
        await started.Task.WaitAsync(cancel).ConfigureAwait(false);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_feed is not null)
        {
            Post(now =>
            {
                world.RunUntil(() => _ended.Task.IsCompleted);
                Runner.Leave(now);
            });
            await _ended.Task.ConfigureAwait(false);
        }
    }

    /// <summary>Any thread.</summary>
    public void Kill()
    {
        Post(_ => End(null));
        machine.Front!.Feed.Fail(new ClusterException(ClusterError.NodeFailed, "The node was killed."));
    }

    public override void Post(Action<Instant> work) => world.Post(() => Guard(work));

    public void RunOnDisk(Action work) => work();

    public void Resolve(IReadOnlyList<string> addresses, Action<IReadOnlyList<JoinTarget>, Instant> found) =>
        Post(now => found(JoinAddress.Resolve(addresses, Machine.Port, LookUp), now));

    /// <returns>Whether anything was due.</returns>
    public bool Advance()
    {
        bool isDue = _hasWorked || NextDeadline <= Now;
        if (isDue)
        {
            Guard(Runner.Advance);
            _hasWorked = false;
        }

        if (Runner.HasStopped)
        {
            End(Runner.Failure);
        }

        return isDue;
    }

    public bool Reaches(MemoryNode other) => machine.Side == other.Machine.Side;

    public bool Knows(MemoryNode other) =>
        _feed!.Members.TryGet(other._feed!.Name, out Member? member) && member.State == MemberState.Alive
        && member.Equals(other._feed.Members[other._feed.Name]);

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        if (world.NodeAt(target) is { } peer && Reaches(peer) && !world.LosesPacket())
        {
            byte[] bytes = packet.ToArray();
            peer.Post(now => peer.Runner.Node.Swim.Receive(machine.Address, bytes, now));
        }

        return true;
    }

    public void OpenStream(StreamId stream, in NodeAddress target)
    {
        StreamEnd own = _streams[stream] = new StreamEnd(this, stream);
        NodeAddress address = target;
        Post(now => Connect(own, address, now));
    }

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
        byte[] copy = bytes.Written.ToArray();
        StreamEnd? own = _streams.GetValueOrDefault(stream);
        Post(_ => own?.Tell((swim, id, now) => swim.StreamReceived(id, copy, now)));
    }

    public void CloseStream(StreamId stream)
    {
        _streams.Remove(stream, out StreamEnd? own);
        world.Post(() => own?.Tell(static (swim, id, now) => swim.StreamEnded(id, now)));
    }

    protected override void OnCall(Task ended, CancellationToken cancel) =>
        world.RunUntil(() => ended.IsCompleted || cancel.IsCancellationRequested || _ended.Task.IsCompleted);

    private static string? LookUp(string host, ushort port, out List<NodeAddress> addresses, out bool isUnknown)
    {
        isUnknown = !JoinAddress.TryReadAddress(host, port, out NodeAddress address);
        addresses = isUnknown ? [] : [address];
        return isUnknown ? $"lookup {host}: no such host" : null;
    }

    // Across a partition, a dial gets no answer.
    private void Connect(StreamEnd own, NodeAddress target, Instant now)
    {
        MemoryNode? peer = world.NodeAt(target);
        if (!_streams.ContainsKey(own.Id) || (peer is not null && !Reaches(peer)))
        {
            return;
        }

        NodeAddress local = machine.Address.WithPort((ushort)(0x8000 | own.Id.Value));
        StreamId accepted = StreamId.None;
        peer?.Guard(at => accepted = peer.Runner.Node.Swim.StreamAccepted(local, at));
        if (accepted == StreamId.None)
        {
            _streams.Remove(own.Id);
            Runner.Node.Swim.StreamFailed(own.Id, $"dial tcp {target}: connection refused", now, peer is null);
            return;
        }

        own.Peer = peer!._streams[accepted] = new StreamEnd(peer, accepted) { Peer = own };
        Runner.Node.Swim.StreamConnected(own.Id, now, local);
    }

    private void Guard(Action<Instant> work)
    {
        if (_ended.Task.IsCompleted)
        {
            return;
        }

        try
        {
            _hasWorked = true;
            work(Now);
        }
        catch (Exception exception)
        {
            End(new ClusterException(ClusterError.NodeFailed, "The node has failed: " + exception.Message, exception));
        }
    }

    private void End(ClusterException? failure)
    {
        world.Remove(this);
        new List<StreamId>(_streams.Keys).ForEach(CloseStream);
        if (failure is not null)
        {
            _feed!.Fail(failure);
        }

        _ended.TrySetResult();
    }

    private sealed class StreamEnd(MemoryNode node, StreamId id)
    {
        public MemoryNode Node => node;

        public StreamId Id => id;

        /// <summary>Null before the connection exists, and after a partition has broken it.</summary>
        public StreamEnd? Peer { get; set; }

        public void Tell(Action<SwimNode, StreamId, Instant> tell)
        {
            Peer = Peer is not null && node.Reaches(Peer.Node) ? Peer : null;
            if (Peer is { } peer && peer.Node._streams.ContainsKey(peer.Id))
            {
                peer.Node.Guard(now => tell(peer.Node.Runner.Node.Swim, peer.Id, now));
            }
        }
    }
}
