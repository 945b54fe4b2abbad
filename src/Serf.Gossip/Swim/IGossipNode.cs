using System;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Swim;

/// <summary>The calls of a <see cref="SwimNode"/> that the network makes. Tests replace the node.</summary>
internal interface IGossipNode
{
    void Receive(in NodeAddress source, ReadOnlySpan<byte> packet, Instant now);

    /// <inheritdoc cref="SwimNode.Refused"/>
    void Refused(in NodeAddress address, Instant now);

    StreamId StreamAccepted(in NodeAddress source, Instant now);

    void StreamConnected(StreamId stream, Instant now, in NodeAddress local);

    void StreamReceived(StreamId stream, ReadOnlySpan<byte> bytes, Instant now);

    void StreamEnded(StreamId stream, Instant now);

    void StreamFailed(StreamId stream, string reason, Instant now, bool isRefused);
}
