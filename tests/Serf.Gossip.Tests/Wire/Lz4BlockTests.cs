using Serf.Primitives;
using Serf.Wire.Framing;
using Xunit;

namespace Serf.Gossip.Tests.Wire;

public sealed class Lz4BlockTests
{
    [Theory]
    [InlineData(1, true)]
    [InlineData(0, false)]
    public void A_match_with_the_offset_zero_shows_no_earlier_content_of_the_buffer(byte offset, bool isValid)
    {
        // One literal, a match of 18 bytes, and the 12 literals that end a block.
        byte[] block = [0x1E, (byte)'a', offset, 0, 0xC0, .. "bbbbbbbbbbbb"u8];
        using ByteBuffer output = new();
        output.GetSpan(64).Fill((byte)'s');

        Assert.Equal(isValid, Lz4Block.TryUnpack(block, rawSize: 31, output));
        Assert.DoesNotContain((byte)'s', output.Written.ToArray());
    }
}
