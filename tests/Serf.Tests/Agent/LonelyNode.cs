using System.Collections.Generic;
using Serf.Cluster;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;

namespace Serf.Tests.Agent;

/// <summary>A node without a network: nothing that it sends arrives, and no connection is ever made.</summary>
internal sealed class LonelyNode : ISerfEffects, ISwimEffects, ILog
{
    public LonelyNode(in NodeAddress address)
    {
        SwimOptions swim = new() { Name = ByteString.FromText("a"), AdvertiseAddress = address };
        Node = new SerfNode(new SerfOptions(), swim, this, this, seed: 1);
    }

    public SerfNode Node { get; }

    /// <summary>Connections that the node has asked for.</summary>
    public List<StreamId> Dialled { get; } = [];

    public List<string> Lines { get; } = [];

    public ILog Log => this;

    public IEntropy Entropy { get; } = new SystemEntropy();

    public void Deliver(SerfEvent serfEvent)
    {
    }

    public void NameLost()
    {
    }

    public bool SendPacket(in NodeAddress target, System.ReadOnlySpan<byte> packet) => true;

    public void OpenStream(StreamId stream, in NodeAddress target) => Dialled.Add(stream);

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
    }

    public void CloseStream(StreamId stream)
    {
    }

    public void Write(LogLevel level, string text) => Lines.Add(text);
}
