using System;
using System.Collections.Generic;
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

/// <summary>A node or an agent, as its <see cref="MemoryHost"/> runs it.</summary>
internal interface IMemoryProcess
{
    SwimNode Swim { get; }

    Instant NextDeadline { get; }

    /// <summary>Called after each batch of work, and at the deadline.</summary>
    void Advance(Instant now);

    /// <param name="failure">Null after a kill or an orderly stop.</param>
    void OnEnded(ClusterException? failure);
}

/// <summary>The thread, clock and network of one process on a machine. The world's thread is its node thread.</summary>
internal sealed class MemoryHost(MemoryWorld world, Machine machine, NodeAddress address)
    : INodePlatform, ISwimEffects
{
    private readonly Dictionary<StreamId, StreamEnd> _streams = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _hasWorked;

    public Machine Machine => machine;

    public NodeAddress Address => address;

    /// <summary>Set by the process, before any work runs.</summary>
    public IMemoryProcess Process { get; set; } = null!;

    public Task Ended => _ended.Task;

    /// <summary>While set, neither partitions nor packet loss concern what this host sends.</summary>
    public bool IgnoresFaults { get; set; }

    public Instant Now => world.Time.Now;

    public long WallTime => world.Time.GetUtcNow().ToUnixTimeMilliseconds();

    public IEntropy Entropy => world;

    // An agent has no log.
    public ILog Log { get; set; } = new HookQueue(new ClusterHooks());

    public void Post(Action<Instant> work) => world.Post(() => Guard(work));

    public void RunOnDisk(Action work) => work();

    public void Resolve(IReadOnlyList<string> addresses, Action<IReadOnlyList<JoinTarget>, Instant> found) =>
        Post(now => found(JoinAddress.Resolve(addresses, Machine.Port, LookUp), now));

    /// <returns>Whether anything was due.</returns>
    public bool Advance()
    {
        bool isDue = _hasWorked || Process.NextDeadline <= Now;
        if (isDue)
        {
            Guard(Process.Advance);
            _hasWorked = false;
        }

        return isDue;
    }

    public bool Reaches(MemoryHost other) => machine.Side == other.Machine.Side || IgnoresFaults;

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        if (world.HostAt(target) is { } peer && Reaches(peer) && (IgnoresFaults || !world.LosesPacket()))
        {
            byte[] bytes = packet.ToArray();
            peer.Post(now => peer.Process.Swim.Receive(address, bytes, now));
        }

        return true;
    }

    public void OpenStream(StreamId stream, in NodeAddress target)
    {
        StreamEnd own = _streams[stream] = new StreamEnd(this, stream);
        NodeAddress remote = target;
        Post(now => Connect(own, remote, now));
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

    /// <summary>Does work now, unless the process has ended. An exception ends it.</summary>
    public void Guard(Action<Instant> work)
    {
        if (Ended.IsCompleted)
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

    public void End(ClusterException? failure)
    {
        world.Remove(this);
        new List<StreamId>(_streams.Keys).ForEach(CloseStream);
        Process.OnEnded(failure);
        _ended.TrySetResult();
    }

    private static string? LookUp(string host, ushort port, out List<NodeAddress> addresses, out bool isUnknown)
    {
        isUnknown = !JoinAddress.TryReadAddress(host, port, out NodeAddress found);
        addresses = isUnknown ? [] : [found];
        return isUnknown ? $"lookup {host}: no such host" : null;
    }

    // Across a partition, a dial gets no answer.
    private void Connect(StreamEnd own, NodeAddress target, Instant now)
    {
        MemoryHost? peer = world.HostAt(target);
        if (!_streams.ContainsKey(own.Id) || (peer is not null && !Reaches(peer)))
        {
            return;
        }

        NodeAddress local = address.WithPort((ushort)(0x8000 | own.Id.Value));
        StreamId accepted = StreamId.None;
        peer?.Guard(at => accepted = peer.Process.Swim.StreamAccepted(local, at));
        if (accepted == StreamId.None)
        {
            _streams.Remove(own.Id);
            Process.Swim.StreamFailed(own.Id, $"dial tcp {target}: connection refused", now, peer is null);
            return;
        }

        own.Peer = peer!._streams[accepted] = new StreamEnd(peer, accepted) { Peer = own };
        Process.Swim.StreamConnected(own.Id, now, local);
    }

    private sealed class StreamEnd(MemoryHost host, StreamId id)
    {
        public MemoryHost Host => host;

        public StreamId Id => id;

        /// <summary>Null before the connection exists, and after a partition has broken it.</summary>
        public StreamEnd? Peer { get; set; }

        public void Tell(Action<SwimNode, StreamId, Instant> tell)
        {
            Peer = Peer is not null && host.Reaches(Peer.Host) ? Peer : null;
            if (Peer is { } peer && peer.Host._streams.ContainsKey(peer.Id))
            {
                peer.Host.Guard(now => tell(peer.Host.Process.Swim, peer.Id, now));
            }
        }
    }
}
