using Serf.Cli.Formatting;
using Serf.Formats.Json;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Tests.Cli.Formatting;

public sealed class OutputTests
{
    [Theory]
    [InlineData(new byte[] { 0xFF }, "\\ufffd")]
    [InlineData(new byte[] { (byte)'a', 0xFE, 0xFF, (byte)'b' }, "a\\ufffd\\ufffdb")]
    [InlineData(new byte[] { 0xF0, 0x9F, 0x98, 0x80 }, "\U0001F600")]
    [InlineData(new byte[] { 0xF0, 0x9F, 0x98, 0x80, 0xFF }, "\U0001F600\\ufffd")]
    [InlineData(new byte[] { 0xEF, 0xBF, 0xBD }, "\uFFFD")]
    public void JSON_shows_a_byte_that_is_not_UTF8_as_the_replacement_character(byte[] bytes, string expected)
    {
        JsonWriter json = new(isIndented: true);

        json.BeginObject().Text(bytes, ByteText.FromBytes(bytes)).EndObject();

        Assert.Equal($"{{\n  \"{expected}\": \"{expected}\"\n}}", json.ToString());
    }

    [Fact]
    public void Separators_and_control_characters_in_a_field_are_escaped()
    {
        Assert.Equal(
            "a|b\\tc        x\n\\x1b[31m\\x9b  y\\nz",
            OutputFormat.Columns([["a|b\tc", "x"], ["\u001b[31m\u009b", " y\nz\n"]]));
    }

    [Fact]
    public void Columns_show_a_byte_that_is_not_UTF8_as_an_escape()
    {
        string name = ByteText.FromBytes([(byte)'n', 0xFF]);

        Assert.Equal("n\\xff  x\nabc    y", OutputFormat.Columns([[name, "x"], ["abc", "y"]]));
    }
}
