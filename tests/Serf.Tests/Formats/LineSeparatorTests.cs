using System.Linq;
using System.Text.Json.Nodes;
using Serf.Formats.Json;
using Xunit;

namespace Serf.Tests.Formats;

public sealed class LineSeparatorTests
{
    [Theory]
    [InlineData("a\u2028b\u2029", @"a\u2028b\u2029")]
    [InlineData("\u2028\u0085\n", @"\u2028\u0085\n")]
    [InlineData("\u00A0\u007F\"\\\t\u0001", "\u00A0" + @"\u007f\""\\\t\u0001")]
    [InlineData("\u2027\u202A", "\u2027\u202A")]
    public void A_line_of_JSON_has_no_character_that_ends_a_line(string text, string escaped)
    {
        using JsonWriter json = new();

        json.Text(text);

        Assert.Equal($"\"{escaped}\"", json.ToString());
        Assert.Equal(text, (string?)JsonNode.Parse(json.ToString()));
    }

    [Fact]
    public void A_long_text_is_escaped_at_every_offset()
    {
        for (int size = 500; size < 530; size++)
        {
            using JsonWriter json = new();

            json.Text(new string('x', size) + "\"\u2028\\" + new string('"', size));

            string quotes = string.Concat(Enumerable.Repeat("\\\"", size));
            Assert.Equal($"\"{new string('x', size)}\\\"\\u2028\\\\{quotes}\"", json.ToString());
        }
    }
}
