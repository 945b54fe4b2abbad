using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Swim.PushPull;

/// <summary>A user message that has a response on the same connection.</summary>
/// <param name="Timeout">The longest time without a byte.</param>
/// <param name="WorkTime">Further time for the first byte.</param>
internal sealed record OutgoingCall(
    byte[] Request, TimeSpan Timeout, TimeSpan WorkTime, Action<PeerOutcome> OnCompleted);

/// <summary>
/// Makes calls, one at a time on each connection (<c>docs/protocol/requests.md#calls</c>). It keeps connections for a
/// while, because each new one costs a handshake and slow start.
/// </summary>
internal sealed class CallClient(SwimContext node, StreamTable streams, UserMessages messages) : IStreamHandler
{
    // A connection that is kept for the next call costs a descriptor on both nodes.
    private const int IdleCountMax = 32;

    // The least recently used comes first.
    private readonly List<SwimStream> _idle = [];

    /// <returns>False if too many connections are open. No callback follows then.</returns>
    public bool TryBegin(NodeAddress peer, OutgoingCall call, Instant now)
    {
        if (_idle.FindLast(one => one.Peer == peer) is not { } stream)
        {
            return TryDial(peer, call, now);
        }

        _idle.Remove(stream);
        stream.OwnCall = call;
        SendRequest(stream, now);
        return true;
    }

    void IStreamHandler.Connected(SwimStream stream, Instant now) => SendRequest(stream, now);

    void IStreamHandler.Complete(SwimStream stream, Instant now)
    {
        if (stream.OwnCall is not { } call)
        {
            streams.Close(stream, null, now);
            return;
        }

        ByteBuffer response = new();
        response.Write(UserMessages.Read(stream));
        stream.OwnCall = null;
        if (response.Length > 0)
        {
            Keep(stream, now);
        }
        else
        {
            streams.Close(stream, null, now);
        }

        call.OnCompleted(new PeerOutcome(null, Response: response));
    }

    void IStreamHandler.Ended(SwimStream stream, string? error, Instant now)
    {
        _idle.Remove(stream);

        // The peer may have closed an idle connection while the request was on its way.
        bool wasStale = stream is { IsKept: true, HasReceived: false, HasTimedOut: false };
        if (stream.OwnCall is { } call && !(wasStale && TryDial(stream.Peer, call, now)))
        {
            call.OnCompleted(new PeerOutcome(error));
        }
    }

    private bool TryDial(in NodeAddress peer, OutgoingCall call, Instant now)
    {
        if (!streams.CanDial)
        {
            return false;
        }

        streams.Dial(new SwimStream(StreamKind.Call, peer, node.Options) { OwnCall = call }, now + call.Timeout);
        return true;
    }

    private void SendRequest(SwimStream stream, Instant now)
    {
        OutgoingCall call = stream.OwnCall!;
        messages.Write(stream, call.Request, isPacked: true);
        streams.AwaitResponse(stream, call.Timeout + call.WorkTime, now);
    }

    private void Keep(SwimStream stream, Instant now)
    {
        if (_idle.Count == IdleCountMax)
        {
            streams.Close(_idle[0], null, now);
        }

        // The receipt tells the peer that its link is free for the next response.
        messages.Write(stream, [], isPacked: true);
        (stream.IsKept, stream.HasReceived) = (true, false);
        stream.ReadNext();
        streams.AwaitResponse(stream, node.Options.TcpTimeout / 2, now);
        _idle.Add(stream);
    }
}
