using System;
using Serf.Primitives;

namespace Serf.Swim.PushPull;

/// <summary>
/// A user message over a stream that stays open for one response. The requester closes it, or the stream's timeout
/// does.
/// </summary>
internal sealed class StreamCall(UserMessages messages, SwimStream stream)
{
    public NodeAddress Peer => stream.Peer;

    public bool IsClosed { get; private set; }

    /// <summary>Runs in the middle of the gossip layer's work.</summary>
    public Action? OnClosed { get; set; }

    /// <summary>Sends the response, without compression. It is dropped if the stream has ended.</summary>
    public void Respond(ReadOnlySpan<byte> message)
    {
        if (!IsClosed)
        {
            messages.Write(stream, message, isPacked: true);
        }
    }

    public void Close()
    {
        IsClosed = true;
        OnClosed?.Invoke();
    }
}
