using System;
using System.Linq;
using System.Text;
using Serf.Http;
using Xunit;

namespace Serf.Tests.Http;

public sealed class ChunkedBodyTests
{
    private const string Head = "POST /v1/event/a HTTP/1.1\nHost: localhost\nTransfer-Encoding: chunked\n\n";
    private const string Health = "GET /healthz HTTP/1.1\nHost: localhost\n\n";

    [Theory]
    [InlineData("0\n\n", "")]
    [InlineData("5\nanna@\nB\nexample.com\n0\n\n", "anna@example.com")]
    [InlineData("0000000002 ;name=\"a;b\"\nv1\n00;last\nDigest: 1\nOther: 2\n\n", "v1")]
    [InlineData("5\n0\n\n\n0\n\n", "0\r\n\r\n")]
    public void The_payload_is_the_same_wherever_the_request_is_split(string chunks, string payload)
    {
        byte[] requests = Encoding.ASCII.GetBytes((Head + chunks + Health).Replace("\n", "\r\n", StringComparison.Ordinal));
        for (int split = 0; split < requests.Length; split++)
        {
            HttpFixture bed = new();

            bed.Session.Receive(requests.AsSpan(0, split), bed.Now);
            bed.Session.Receive(requests.AsSpan(split), bed.Now);

            Assert.Matches("(?s)^HTTP/1.1 200 .*\"id\".*HTTP/1.1 200 .*ok\n$", bed.Take());
            Assert.Equal(payload, Encoding.ASCII.GetString(bed.Agent.LastEvent.Payload ?? []));
        }
    }

    [Theory]
    [InlineData("\r\n", 400)]
    [InlineData("x\r\n", 400)]
    [InlineData("-1\r\n", 400)]
    [InlineData("0x1\r\n", 400)]
    [InlineData(" 1\r\n", 400)]
    [InlineData("1\na\r\n", 400)]
    [InlineData("1;a\rb\r\n", 400)]
    [InlineData("1\r\nab\r\n", 400)]
    [InlineData("0\r\nGET /healthz HTTP/1.1\r\n", 400)]
    [InlineData("100001\r\n", 413)]
    [InlineData("1\r\na\r\n100000\r\n", 413)]
    [InlineData("ffffffff\r\n", 413)]
    [InlineData("10000000000000001\r\n", 413)]
    public void Wrong_chunks_send_nothing_and_end_the_connection(string chunks, int status) =>
        AssertRefused(chunks, status);

    [Fact]
    public void Lines_and_trailers_have_limits()
    {
        AssertRefused("1;" + new string('x', ChunkedBody.LineSizeMax), 400);
        AssertRefused("0\r\n" + string.Concat(Enumerable.Repeat("Name: 0123456789\r\n", 1025)), 431);
    }

    [Fact]
    public void The_framing_does_not_count_toward_the_limit()
    {
        HttpFixture bed = new();
        bed.Send(Head);
        string piece = string.Concat(Enumerable.Repeat("1\na\n", 1024));
        for (int count = 0; count < 1024; count++)
        {
            Assert.True(bed.Session.WantsInput);
            Assert.Equal("", bed.Send(piece));
        }

        Assert.StartsWith("HTTP/1.1 200 ", bed.Send("0\n\n"), StringComparison.Ordinal);
        Assert.Equal(new string('a', HttpHead.BodySizeMax), Encoding.ASCII.GetString(bed.Agent.LastEvent.Payload!));
    }

    [Fact]
    public void The_chunks_of_a_refused_request_are_not_taken_for_another_request()
    {
        HttpFixture bed = new();

        string answer = bed.Send(Head.Replace("/v1/event/a", "/nothing", StringComparison.Ordinal) + Health);

        Assert.Matches("(?s)^HTTP/1.1 404 (?!.*HTTP/1.1)", answer);
        Assert.True(bed.Output.IsClosed);
    }

    [Theory]
    [InlineData("0\n\n", 200)]
    [InlineData("7\nwait=1s\n0\n\n", 400)]
    public void A_path_without_a_body_takes_only_an_empty_one(string chunks, int status) => Assert.StartsWith(
        $"HTTP/1.1 {status} ",
        new HttpFixture(allowsControl: true).Send(
            Head.Replace("/v1/event/a", "/v1/tags?set=a=b", StringComparison.Ordinal) + chunks),
        StringComparison.Ordinal);

    [Fact]
    public void Endless_chunks_time_out()
    {
        HttpFixture bed = new();
        bed.Send(Head);
        for (int second = 0; second < 11; second++)
        {
            Assert.Equal("", bed.Send("1\na\n"));
            bed.Pass(TimeSpan.FromSeconds(1));
        }

        Assert.StartsWith("HTTP/1.1 408 ", bed.Take(), StringComparison.Ordinal);
        Assert.True(bed.Output.IsClosed);
    }

    private static void AssertRefused(string chunks, int status)
    {
        HttpFixture bed = new();
        bed.Send(Head);

        bed.Session.Receive(Encoding.ASCII.GetBytes(chunks), bed.Now);

        Assert.StartsWith($"HTTP/1.1 {status} ", bed.Take(), StringComparison.Ordinal);
        Assert.True(bed.Output.IsClosed);
        Assert.Empty(bed.Agent.Calls);
    }
}
