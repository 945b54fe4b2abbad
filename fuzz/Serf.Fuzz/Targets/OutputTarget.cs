using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Marks;
using Serf.Cluster.Results.Output;
using Serf.Deploys;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The first byte chooses a request for output, its response, or the options of a command. A message reads the same
/// after it was written. An event with such options is a command, or selects no node.
/// </summary>
internal sealed class OutputTarget : FuzzTarget
{
    private static readonly ByteString _node = ByteString.FromText("web1");

    public override IEnumerable<byte[]> Seeds()
    {
        yield return [0, .. Body(new OutputRequest(5, new EventId(3, ulong.MaxValue), 300, IsImmediate: true), _node)];
        yield return [1, .. Body(new OutputResponse(5, default), _node)];
        yield return [1, .. Body(new OutputResponse(5, new(200, "ok\n"u8.ToArray(), 1L << 40) { Series = 7, SeriesStart = 100 }), _node)];
        yield return [2, .. new RemoteCommand(1).TagValue.Span];
        yield return [2, .. new RemoteCommand(3600, "aZ-_" + RemoteCommand.KeyOf(_node)).TagValue.Span];
        yield return [2, .. ".*"u8];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        byte[] bytes = input.IsEmpty ? [] : input[1..].ToArray();
        switch (input.IsEmpty ? 0 : input[0] % 3)
        {
            case 0 when OutputRequest.Read(bytes) is { } request:
                FuzzException.Check(request.Offset >= 0 && OutputRequest.Read(Body(request, request.Node)) == request, "a request reads otherwise");
                break;
            case 1 when OutputResponse.Read(bytes) is { Piece: { } piece } response:
                OutputResponse again = OutputResponse.Read(Body(response, response.Node))!;
                FuzzException.Check(
                    again.Piece.Bytes.Span.SequenceEqual(piece.Bytes.Span) && again with { Piece = again.Piece with { Bytes = piece.Bytes } } == response,
                    "a response reads otherwise");
                FuzzException.Check(
                    piece is { Offset: >= 0, SeriesStart: >= 0 } && Math.Max(checked(piece.Offset + piece.Bytes.Length), piece.SeriesStart) <= piece.Size,
                    "a piece is outside of its output");
                break;
            case 2:
                CheckEvent(new(bytes));
                break;
        }
    }

    private static void CheckEvent(ByteString value)
    {
        EventTarget target = new([], Tags.From([KeyValuePair.Create(RemoteCommand.TagName, value)]));
        UserEvent userEvent = new(1, target.AddTo(RemoteCommand.EventName), null, coalesce: true);
        userEvent.CheckTarget(_node, Tags.Empty);
        if (userEvent.Command is not { } command)
        {
            FuzzException.Check(!userEvent.IsForThisNode, "a command is taken for an event");
            return;
        }

        FuzzException.Check(command.TimeoutSeconds > 0 && command.TagValue == value && !userEvent.Coalesce, "a command reads otherwise");
        FuzzException.Check(
            (command with { Excluded = command.Excluded + RemoteCommand.KeyOf(_node) }).Excludes(_node), "an excluded node is not found");

        // That is how an earlier release reads it.
        EventTarget filter = new([], Tags.From([KeyValuePair.Create(ByteString.FromText("missing"), value)]));
        FuzzException.Check(!filter.Selects(_node, Tags.Empty), "an earlier release runs its handlers");
    }

    private static byte[] Body(IMemberMessage message, ByteString from)
    {
        using ByteBuffer output = new();
        message.Write(from.Span, output);
        return output.Written[1..].ToArray();
    }
}
