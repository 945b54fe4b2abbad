using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.FailureDetection;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Swim.PushPull;

/// <summary>Answers the messages that peers send over streams.</summary>
internal sealed class StreamServer(
    SwimContext node, StreamTable streams, PushPullExchange exchange, DeltaExchange comparison, PingResponder pings)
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
                ServeUserMessage(stream, now);
                break;
            default:
                Report(stream, $"{UnknownTypeText} ({(int)stream.Reader.Type})", now);
                break;
        }

        streams.Close(stream, error, now);
    }

    void IStreamHandler.Ended(SwimStream stream, string? error, Instant now)
    {
        if (error is not null)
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

    private void ServeUserMessage(SwimStream stream, Instant now)
    {
        MsgpackReader reader = new(stream.Reader.Body);
        if (WireCodec.Read(ref reader, out UserStreamHeader header) == ReadStatus.Ok
            && header.MessageSize > 0)
        {
            node.Observer.UserMessage(reader.Remaining, now);
            node.Observer.UserMessagesEnded(now);
        }
    }
}
