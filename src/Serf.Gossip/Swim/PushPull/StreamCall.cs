using System;
using Serf.Primitives;

namespace Serf.Swim.PushPull;

/// <summary>
/// A user message over a stream that stays open for one response. It ends with the requester's receipt, or with
/// the stream.
/// </summary>
internal sealed class StreamCall(UserMessages messages, SwimStream stream)
{
    public NodeAddress Peer => stream.Peer;

    public bool IsClosed { get; private set; }

    /// <summary>Runs in the middle of the gossip layer's work.</summary>
    public Action? OnClosed { get; set; }

    /// <summary>The requester will send a receipt, and perhaps further calls.</summary>
    public void KeepConnection() => stream.IsKept = true;

    /// <summary>Sends the response. It is dropped if the call has ended.</summary>
    /// <param name="isPacked">It is not worth compressing.</param>
    public void Respond(ReadOnlySpan<byte> message, bool isPacked = true)
    {
        if (!IsClosed)
        {
            messages.Write(stream, message, isPacked);
        }
    }

    public void Close()
    {
        IsClosed = true;
        OnClosed?.Invoke();
    }
}
