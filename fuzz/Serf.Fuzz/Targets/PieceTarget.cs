using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The first byte chooses a request for a piece, its response, the ID of files in an event, or the header of a call. A
/// message reads the same after it was written. An event that names files has them, or selects no node.
/// </summary>
internal sealed class PieceTarget : FuzzTarget
{
    private static readonly ByteString _id = ByteString.FromText("0123456789abcdef0123456789abcdef");

    public override IEnumerable<byte[]> Seeds()
    {
        yield return [0, .. Bytes(new PieceRequest(_id, Insists: false, 0, []).Write)[1..]];
        yield return [0, .. Bytes(new PieceRequest(_id, Insists: true, 7, [0xFF, 1], PartSize: 300, Start: 5).Write)[1..]];
        yield return [1, .. Bytes(new PieceResponse(PieceStatus.Piece, 300).Write), 1, 2, 3];
        yield return [2, .. new EventFiles(_id, IsFetchOnly: false).TagValue.Span];
        yield return [2, .. new EventFiles(_id, IsFetchOnly: true).TagValue.Span];
        yield return [2, .. ".*"u8];
        yield return [3, .. Bytes(new CallHeader(TimeSpan.FromSeconds(1), 65536, [1, 2]).Write)[1..], 200];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        byte[] bytes = input.IsEmpty ? [] : input[1..].ToArray();
        switch (input.IsEmpty ? 0 : input[0] % 4)
        {
            case 0 when PieceRequest.Read(bytes) is { } request:
                byte[] written = Bytes(request.Write);
                FuzzException.Check(Bytes(PieceRequest.Read(written.AsSpan(1))!.Write).AsSpan().SequenceEqual(written), "a request reads otherwise");
                FuzzException.Check(
                    !request.Wants(int.MaxValue) && request.Wants(request.Lane) == (request.Wanted is [byte first, ..] && (first & 1) == 1),
                    "a request wants another piece");
                break;
            case 1 when PieceResponse.Read(bytes) is { } response:
                PieceResponse again = PieceResponse.Read(Bytes(response.Write))!.Value;
                FuzzException.Check(
                    response.Number >= 0 && response.Offset <= bytes.Length && again with { Offset = response.Offset } == response,
                    "a response reads otherwise");
                break;
            case 3 when CallHeader.Read(bytes, out ReadOnlySpan<byte> inner) is { } header:
                CallHeader read = CallHeader.Read((byte[])[.. Bytes(header.Write)[1..], .. inner], out _)!;
                FuzzException.Check(Bytes(read.Write).AsSpan().SequenceEqual(Bytes(header.Write)), "a header reads otherwise");
                break;
            case 2:
                CheckEvent(new(bytes));
                break;
        }
    }

    private static void CheckEvent(ByteString value)
    {
        EventTarget target = new([], Tags.From([KeyValuePair.Create(EventFiles.TagName, value)]));
        UserEvent userEvent = new(1, target.AddTo(ByteString.FromText("deploy")), null, coalesce: true);
        userEvent.CheckTarget(ByteString.FromText("web1"), Tags.Empty);
        FuzzException.Check(
            userEvent.Files is { } files ? userEvent.IsForThisNode && files.TagValue == value : !userEvent.IsForThisNode,
            "an event runs without its files");
    }

    private static byte[] Bytes(Action<ByteBuffer> write)
    {
        using ByteBuffer output = new();
        write(output);
        return output.Written.ToArray();
    }
}
