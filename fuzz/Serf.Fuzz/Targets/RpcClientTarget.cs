using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster.Rpc;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The client reads the same messages from a server in pieces of any size. The first byte sets the size.
/// </summary>
internal sealed class RpcClientTarget : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds() =>
        RpcSessionTarget.Sent("response").Select(bytes => (byte[])[6, .. bytes]);

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        string atOnce = Take(input[1..], input.Length);
        string inPieces = Take(input[1..], 1 + (input[0] & 0x7F));
        FuzzException.Check(atOnce == inPieces, $"at once:\n{atOnce}\nin pieces:\n{inPieces}");
    }

    private static string Take(ReadOnlySpan<byte> answers, int pieceSize)
    {
        using RpcClientProtocol calls = new();
        calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        calls.Send(RpcCommands.Members);
        calls.Send(RpcCommands.Stats);
        calls.Send(RpcCommands.Stream, new(ByteString.FromText("*")));
        calls.Send(RpcCommands.Monitor, new("DEBUG"));
        calls.Send(RpcCommands.Join, new([], false));
        calls.Send(RpcCommands.Leave);
        calls.Send(RpcCommands.Query, new([], Tags.Empty, true, 0, 0, default, null));
        calls.Send(RpcCommands.ListKeys);
        calls.Send(RpcCommands.GetCoordinate, new(ByteString.FromText("n")));
        calls.Send(RpcCommands.MembersFiltered, new(Tags.Empty, default, default));
        calls.Send(RpcCommands.Stop, new(4));
        StringBuilder text = new();
        for (int start = 0; start < answers.Length; start += pieceSize)
        {
            calls.Receive(answers.Slice(start, Math.Min(pieceSize, answers.Length - start)));
            while (calls.TryTake(out RpcResponse? answer))
            {
                text.Append(answer!.Sequence).Append(' ').Append(answer.Error).Append(' ').Append(answer.IsRecord)
                    .Append(' ').Append(Convert.ToHexString(answer.Body)).Append('\n');
                Decode(answer.Body);
            }
        }

        return text.Append(calls.Error).ToString();
    }

    // Each body is one complete value, but may be of the wrong kind.
    private static void Decode(byte[] body)
    {
        WireCodec.Read(body, out MembersReply _);
        RpcCodec.ReadStats(body, out _);
        WireCodec.Read(body, out JoinReply _);
        RpcCodec.ReadKeys(body, out _);
        RpcCodec.ReadCoordinate(body, out _);
        WireCodec.Read(body, out LogRecord _);
        WireCodec.Read(body, out QueryRecord _);
        WireCodec.Read(body, out ReceivedEvent _);
    }
}
