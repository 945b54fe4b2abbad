using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Results;
using Serf.Once;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// Turns messages into replies to the last requests of a node. A mutation would never guess their random tokens.
/// </summary>
internal sealed class NodeReplies
{
    private BallotRequest? _ballot;
    private ulong _pullToken;
    private ulong _resultToken;

    public static byte[] Bytes(IMemberMessage message, ReadOnlySpan<byte> from)
    {
        using ByteBuffer output = new();
        message.Write(from, output);
        return output.Written.ToArray();
    }

    /// <summary>Reads a message of the Serf layer that the node has sent.</summary>
    public void Record(ReadOnlySpan<byte> message)
    {
        switch (message)
        {
            case [(byte)SerfMessageType.Call, ..] when CallHeader.Read(message[1..], out ReadOnlySpan<byte> inner) is not null:
                Record(inner);
                break;
            case [(byte)SerfMessageType.ResultRequest, ..] when ResultRequest.TryRead(message[1..], out ResultRequest asked):
                _resultToken = asked.Token;
                break;
            case [(byte)SerfMessageType.Once, ..]:
                Record(OnceMessage.Read(message[1..], out _));
                break;
        }
    }

    /// <summary>Gives a reply its token. A response to a ballot without a token also grants the request.</summary>
    /// <returns>Any other message as it is.</returns>
    public byte[] Address(ReadOnlySpan<byte> message)
    {
        if (message is [(byte)SerfMessageType.ResultResponse, ..])
        {
            VarintReader parts = new(message[1..]);
            _ = parts.Number();
            using ByteBuffer output = new();
            output.WriteByte(message[0]);
            Varint.Write(_resultToken, output);
            output.Write(parts.Rest);
            return output.Written.ToArray();
        }

        if (message is not [(byte)SerfMessageType.Once, ..])
        {
            return message.ToArray();
        }

        return OnceMessage.Read(message[1..], out ReadOnlySpan<byte> from) switch
        {
            BallotResponse { Token: 0 } grant when _ballot is not null =>
                Bytes(grant with { Token = _ballot.Token, Vote = _ballot.Wanted }, from),
            BallotResponse response when _ballot is not null => Bytes(response with { Token = _ballot.Token }, from),
            VotePullResponse piece => Bytes(piece with { Token = _pullToken }, from),
            _ => message.ToArray(),
        };
    }

    private void Record(OnceMessage? message)
    {
        switch (message)
        {
            case BallotRequest { Token: not 0 } ballot:
                _ballot = ballot;
                break;
            case VotePull pull:
                _pullToken = pull.Token;
                break;
        }
    }
}
