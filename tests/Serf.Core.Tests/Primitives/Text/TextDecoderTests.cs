using System;
using System.Collections.Generic;
using System.Text;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Core.Tests.Primitives.Text;

public sealed class TextDecoderTests
{
    private const string Text = "{\"node\": \"Z\u00fcrich \U0001F600\"}\n";

    public static TheoryData<string, bool> Encodings => new()
    {
        { "utf-8", true }, { "utf-8", false }, { "utf-16", true }, { "utf-16", false }, { "utf-16BE", true },
        { "utf-16BE", false }, { "utf-32", true }, { "utf-32BE", true },
    };

    [Theory]
    [MemberData(nameof(Encodings))]
    public void Text_is_the_same_whatever_its_encoding_and_however_it_comes(string encodingName, bool hasMark)
    {
        Encoding encoding = Encoding.GetEncoding(encodingName);
        byte[] bytes = [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(Text)];

        Assert.Equal(Text, Encoding.UTF8.GetString(TextDecoder.Decode(bytes)));
        for (int size = 1; size <= bytes.Length; size++)
        {
            Assert.Equal(Text, Encoding.UTF8.GetString(InPieces(bytes, size, out TextDecoder decoder)));
            Assert.Equal(hasMark || encodingName != "utf-8", decoder.HasConverted);
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("a")]
    [InlineData("\n")]
    [InlineData("ab")]
    [InlineData("\0\0\0\0")]
    [InlineData("\0a")]
    public void What_is_short_or_no_text_stays_as_it_is(string text)
    {
        byte[] bytes = Encoding.Latin1.GetBytes(text);

        Assert.Equal(bytes, TextDecoder.Decode(bytes).ToArray());
        Assert.Equal(bytes, InPieces(bytes, 1, out _));
    }

    [Fact]
    public void The_first_byte_that_is_not_UTF8_is_found()
    {
        Assert.Equal(-1, TextDecoder.ErrorIn(Encoding.UTF8.GetBytes(Text)));
        Assert.Equal(4, TextDecoder.ErrorIn([.. "a\u00fc\n"u8, 0xE9, .. "b"u8, 0xFF]));
        Assert.Equal(1, TextDecoder.ErrorIn([.. "a"u8, 0xC3]));
    }

    private static byte[] InPieces(byte[] bytes, int size, out TextDecoder decoder)
    {
        decoder = new TextDecoder();
        List<byte> text = [];
        for (int start = 0; start < bytes.Length; start += size)
        {
            text.AddRange(decoder.Decode(bytes.AsSpan(start, Math.Min(size, bytes.Length - start)), false));
        }

        text.AddRange(decoder.Decode([], true));
        return [.. text];
    }
}
