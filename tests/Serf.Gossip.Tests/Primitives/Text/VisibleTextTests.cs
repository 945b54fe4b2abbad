using Serf.Primitives.Text;
using Xunit;

namespace Serf.Gossip.Tests.Primitives.Text;

public sealed class VisibleTextTests
{
    [Theory]
    [InlineData("web-1 \"a\\b\" ~", "web-1 \"a\\b\" ~")]
    [InlineData("", "")]
    [InlineData("gr\u00fc\u00dfe \u65e5\u672c \U0001F600", "gr\u00fc\u00dfe \u65e5\u672c \U0001F600")]
    [InlineData("\u0645\u06cc\u200c\u062e", "\u0645\u06cc\u200c\u062e")]
    public void Text_that_can_be_shown_stays(string text, string expected) =>
        Assert.Equal(expected, VisibleText.Of(text));

    [Theory]
    [InlineData("a\nb\r\tc", "a\\nb\\r\\tc")]
    [InlineData("\u001b[31m\u0000\u007f", "\\x1b[31m\\x00\\x7f")]
    [InlineData("\u009b2J\u0085", "\\x9b2J\\x85")]
    [InlineData("a\u202egnp.exe\u2066\u200f\u061c", "a\\u202egnp.exe\\u2066\\u200f\\u061c")]
    [InlineData("a\u2028b\u2029\ufeff\u200b", "a\\u2028b\\u2029\\ufeff\\u200b")]
    [InlineData("a\U000E0041", "a\\U000e0041")]
    public void What_a_terminal_would_obey_or_hide_is_shown(string text, string expected) =>
        Assert.Equal(expected, VisibleText.Of(text));

    [Fact]
    public void A_byte_that_is_not_UTF8_is_shown_in_hexadecimal()
    {
        Assert.Equal("n\\xff\\x9b\u00e9", VisibleText.Of(ByteText.FromBytes([(byte)'n', 0xFF, 0x9B, 0xC3, 0xA9])));
        Assert.Equal("\\ud800x", VisibleText.Of("\ud800x"));
    }

    [Fact]
    public void Text_of_several_lines_keeps_them_its_tabs_and_old_letters_alone()
    {
        Assert.Equal("a\n\tb\\r\\x1b", VisibleText.Of("a\n\tb\r\u001b", hasLines: true));
        Assert.Equal("n\uDCFF\\x9b", VisibleText.Of(ByteText.FromBytes([(byte)'n', 0xFF, 0x9B]), hasLines: true));
    }
}
