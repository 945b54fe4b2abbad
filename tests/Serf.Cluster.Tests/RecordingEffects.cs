using System;
using System.Collections.Generic;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Tests;

/// <summary>Effects of one node under test, kept for the asserts.</summary>
internal sealed class RecordingEffects : ISerfEffects, ISwimEffects, ILog
{
    public List<SerfEvent> Events { get; } = [];

    public List<(NodeAddress Target, byte[] Packet)> Packets { get; } = [];

    public List<(StreamId Stream, NodeAddress Target)> Dialled { get; } = [];

    public List<string> Lines { get; } = [];

    public ILog Log => this;

    public RecordingMetrics Metrics { get; } = new() { Records = false };

    IMetrics ISwimEffects.Metrics => Metrics;

    public IEntropy Entropy { get; } = new CountingEntropy();

    public void Deliver(SerfEvent serfEvent) => Events.Add(serfEvent);

    public int NameLostCount { get; private set; }

    public void NameLost() => NameLostCount++;

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        Packets.Add((target, packet.ToArray()));
        return true;
    }

    public void OpenStream(StreamId stream, in NodeAddress target) => Dialled.Add((stream, target));

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
    }

    public void CloseStream(StreamId stream)
    {
    }

    public void Write(LogLevel level, string text) => Lines.Add(level + " " + text);
}
