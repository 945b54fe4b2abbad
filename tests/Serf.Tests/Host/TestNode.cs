using System;
using System.Collections.Concurrent;
using System.Threading;
using Serf.Host;
using Serf.Hosts;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;
using Xunit;

namespace Serf.Tests.Host;

/// <summary>The sockets, inbox, effects and loop of a node. A recording peer replaces the node itself.</summary>
internal sealed class TestNode : IDisposable, ILoopTimer, ILog
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public TestNode(RecordingPeer peer, string ip = "127.0.0.1", bool alwaysPolls = false)
    {
        Assert.True(NodeAddress.TryParseIp(ip, 0, out NodeAddress bind));
        GossipSockets sockets = GossipSockets.Open(bind);
        Address = sockets.Address;
        NodeMailbox inbox = new();
        Effects = new NodeEffects(sockets, inbox, this) { AlwaysPolls = alwaysPolls };
        Loop = new NodeLoop(inbox);
        Loop.Add(this);
        Loop.Add(Effects);
        Peer = peer;
        peer.Node = this;
        Effects.Start(peer);
        Loop.Start();
    }

    public NodeAddress Address { get; }

    public NodeEffects Effects { get; }

    public NodeLoop Loop { get; }

    public RecordingPeer Peer { get; }

    public Instant NextDeadline => Instant.Never;

    public void Advance(Instant now)
    {
    }

    public void Write(LogLevel level, string text) => Peer.Calls.Add("log " + text);

    public void Dispose()
    {
        Loop.Stop();
        Effects.Dispose();
    }
}

/// <summary>Records all calls. Tests override those that need an answer.</summary>
internal class RecordingPeer : IGossipNode
{
    private ulong _acceptedCount;

    public BlockingCollection<string> Calls { get; } = [];

    public TestNode Node { get; set; } = null!;

    /// <summary>Waits for the next call.</summary>
    public string Next()
    {
        Assert.True(Calls.TryTake(out string? call, TestNode.Patience), "nothing happened");
        return call!;
    }

    public virtual void Receive(in NodeAddress source, ReadOnlySpan<byte> packet, Instant now) =>
        Calls.Add($"packet {source} {packet.Length}");

    /// <summary>The remote address of the last accepted connection.</summary>
    public NodeAddress StreamSource { get; private set; }

    public virtual void Refused(in NodeAddress address, Instant now) => Calls.Add($"refused {address}");

    public virtual StreamId StreamAccepted(in NodeAddress source, Instant now)
    {
        StreamSource = source;
        Calls.Add("accepted");
        return NewId(1000 + Interlocked.Increment(ref _acceptedCount));
    }

    public virtual void StreamConnected(StreamId stream, Instant now, in NodeAddress local) =>
        Calls.Add($"connected {Number(stream)}");

    public virtual void StreamReceived(StreamId stream, ReadOnlySpan<byte> bytes, Instant now) =>
        Calls.Add($"received {Number(stream)} {bytes.Length}");

    public virtual void StreamEnded(StreamId stream, Instant now) => Calls.Add($"ended {Number(stream)}");

    public virtual void StreamFailed(StreamId stream, string reason, Instant now, bool isRefused) =>
        Calls.Add($"{(isRefused ? "refused" : "failed")} {Number(stream)} {reason}");

    public static StreamId NewId(ulong number) => new((long)number);

    private static string Number(StreamId stream) => stream.Value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
