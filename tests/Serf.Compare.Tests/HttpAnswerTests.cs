using System;
using System.Text;
using Serf.Compare.Senders;
using Xunit;

namespace Serf.Compare.Tests;

public sealed class HttpAnswerTests
{
    private const string Chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";

    [Theory]
    [InlineData("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 4\r\n\r\nfull", 503, "full")]
    [InlineData(Chunked + "a\r\n0123456789\r\n2\r\nok\r\n0\r\n\r\n", 200, "0123456789ok")]
    [InlineData(Chunked + "5\r\n0\r\n\r\n\r\n0\r\n\r\n", 200, "0\r\n\r\n")]
    public void An_answer_is_taken_only_when_all_of_it_is_there(string response, int status, string body)
    {
        byte[] input = Encoding.ASCII.GetBytes(response);
        for (int length = 0; length < input.Length; length++)
        {
            Assert.Null(HttpAnswer.Parse(input.AsSpan(0, length)));
        }

        Assert.Equal(new HttpAnswer(status, body), HttpAnswer.Parse(input));
    }
}
