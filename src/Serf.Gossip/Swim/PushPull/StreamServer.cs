using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.FailureDetection;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Swim.PushPull;

/// <summary>Answers the messages that peers send over streams.</summary>
internal sealed class StreamServer(
    SwimContext node, StreamTable streams, PushPullExchange exchange, DeltaExchange comparison, PingResponder pings,
    UserMessages messages)
    : IStreamHandler
{
    public const string UnknownTypeText = "Received invalid msgType";

    void IStreamHandler.Complete(SwimStream stream, Instant now)
    {
        string? error = null;
        switch (stream.Reader.Type)
        {
            case MessageType.PushPull:
                error = exchange.Serve(stream, now);
                break;
            case MessageType.Digest when !stream.IsCompared:
                if (comparison.Serve(stream, now))
                {
                    return;
                }

                break;
            case MessageType.Difference when stream.IsCompared:
                error = comparison.ServeRest(stream, now);
                break;
            case MessageType.Ping:
                ServePing(stream, now);
                break;
            case MessageType.User:
                if ((stream.Call is null || stream.IsKept) && ServeUserMessage(stream, now))
                {
                    return;
                }

                break;
            default:
                Report(stream, $"{UnknownTypeText} ({(int)stream.Reader.Type})", now);
                break;
        }

        streams.Close(stream, error, now);
    }

    void IStreamHandler.Ended(SwimStream stream, string? error, Instant now)
    {
        if (error is not null && stream is { Call: null, IsKept: false })
        {
            string prefix = stream.Reader.Error == StreamError.UnknownType ? "" : "failed to receive: ";
            Report(stream, prefix + error, now);
        }
    }

    private void Report(SwimStream stream, string text, Instant now) =>
        node.ThrottledLog.Write(now, LogLevel.Err, $"memberlist: {text} from={stream.Peer}");

    private void ServePing(SwimStream stream, Instant now)
    {
        if (WireCodec.Read(stream.Reader.Body, out Ping ping) == ReadStatus.Ok
            && pings.IsForThisNode(ping, stream.Peer, now))
        {
            streams.Send(stream, node.Encode(new Ack { SequenceNumber = ping.SequenceNumber }));
        }
    }

    /// <returns>Whether the stream stays open for a response, or for the next call.</returns>
    private bool ServeUserMessage(SwimStream stream, Instant now)
    {
        ReadOnlySpan<byte> message = UserMessages.Read(stream);
        bool isReceipt = message.IsEmpty && stream.Call is not null;
        stream.Call?.Close();
        stream.Call = null;
        if (isReceipt && streams.HasRoomForIdle)
        {
            streams.AwaitNext(stream, now);
            return true;
        }

        if (message.IsEmpty)
        {
            return false;
        }

        StreamCall call = new(messages, stream);
        if (node.Observer.TakesCall(message, call, now))
        {
            stream.Call = call;
            if (stream.IsKept)
            {
                streams.AwaitNext(stream, now);
            }

            return true;
        }

        node.Observer.UserMessage(message, now);
        node.Observer.UserMessagesEnded(now);
        return false;
    }
}
