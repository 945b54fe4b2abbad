using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Results.Output;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Results.Output;

/// <summary>The messages 217 and 218 (<c>docs/protocol/run.md#output</c>).</summary>
public sealed class OutputMessageTests
{
    private static readonly ByteString _node = ByteString.FromText("n1");

    [Fact]
    public void A_request_has_these_bytes_and_needs_all_of_them()
    {
        OutputRequest request = new(5, new EventId(3, 4), 300, IsImmediate: true, _node) { Spread = TimeSpan.FromMilliseconds(9) };
        byte[] bytes = Written(request);

        Assert.Equal("d9" + "05" + "0304" + "ac02" + "01" + "026e31" + "09", Convert.ToHexStringLower(bytes));
        Assert.Equal(request, OutputRequest.Read(bytes.AsSpan(1)));
        Assert.Equal(request, OutputRequest.Read([.. bytes[1..], 0xFF]));
        for (int size = 1; size < bytes.Length; size++)
        {
            Assert.Null(OutputRequest.Read(bytes.AsSpan(1..size)));
        }
    }

    [Fact]
    public void A_response_has_these_bytes()
    {
        OutputPiece piece = new(2, "ok"u8.ToArray(), 9) { Series = 7, SeriesStart = 1 };
        byte[] bytes = Written(new OutputResponse(5, piece));
        OutputResponse read = OutputResponse.Read(bytes.AsMemory(1))!;

        Assert.Equal("da" + "05" + "026e31" + "0209" + "0701" + "6f6b", Convert.ToHexStringLower(bytes));
        Assert.Equal(new(5, piece, _node), read with { Piece = read.Piece with { Bytes = piece.Bytes } });
        Assert.Equal("ok"u8, read.Piece.Bytes.Span);
    }

    [Theory]
    [InlineData(0, OutputResponse.PieceSizeMax, 1 << 20, 0, true)]
    [InlineData(0, OutputResponse.PieceSizeMax + 1, 1 << 20, 0, false)]
    [InlineData(8, 2, 9, 0, false)]
    [InlineData(10, 0, 9, 0, false)]
    [InlineData(0, 0, 9, 10, false)]
    [InlineData(0, 0, long.MaxValue, 0, false)]
    public void A_piece_is_short_and_lies_within_its_output(long offset, int length, long size, long seriesStart, bool isValid)
    {
        byte[] bytes = Written(new OutputResponse(5, new OutputPiece(offset, new byte[length], size) { SeriesStart = seriesStart }));
        Assert.Equal(isValid, OutputResponse.Read(bytes.AsMemory(1)) is not null);
    }

    private static byte[] Written(IMemberMessage message)
    {
        using ByteBuffer output = new();
        message.Write(_node.Span, output);
        return output.Written.ToArray();
    }
}
