using System.Text;
using Serf.Http;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Http;

public sealed class HttpParametersTests
{
    [Theory]
    [InlineData("a%20%C3%bc%00+b", "a ü\0 b")]
    [InlineData("%41%42", "AB")]
    [InlineData("", "")]
    [InlineData("%", null)]
    [InlineData("a%4", null)]
    [InlineData("%4g", null)]
    [InlineData("%g4", null)]
    [InlineData("%%41", null)]
    public void Escapes_are_two_hexadecimal_digits(string encoded, string? expected)
    {
        bool isRead = HttpParameters.TryDecode(Encoding.UTF8.GetBytes(encoded), isForm: true, out ByteString text);

        Assert.Equal(expected, isRead ? text.ToString() : null);
    }
}
