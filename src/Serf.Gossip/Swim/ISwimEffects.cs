using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.PushPull;

namespace Serf.Swim;

/// <summary>Log, packets and streams of a <see cref="SwimNode"/>, provided by its host. The methods must not
/// call the node. Spans are valid until a call returns.</summary>
internal interface ISwimEffects
{
    ILog Log { get; }

    /// <summary>Read once, when the node is made.</summary>
    IMetrics Metrics => NoMetrics.Instance;

    /// <returns>False if the system refused the packet at once.</returns>
    bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet);

    /// <summary>Starts to dial. The host answers with <see cref="SwimNode.StreamConnected"/> or <see
    /// cref="SwimNode.StreamFailed"/>. The node itself limits the time.</summary>
    void OpenStream(StreamId stream, in NodeAddress target);

    /// <param name="bytes">May be megabytes, and the host may take over the memory (<see
    /// cref="ByteBuffer.MoveTo"/>). The caller disposes of the rest.</param>
    void SendStream(StreamId stream, ByteBuffer bytes);

    /// <summary>Closes the connection after the queued bytes are written, within the host's own time limit.
    /// The host reports nothing more about the stream.</summary>
    void CloseStream(StreamId stream);
}
