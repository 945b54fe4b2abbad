using System;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Serf.Compare.Senders;
using Xunit;

namespace Serf.Compare.Tests;

public sealed class HttpSenderTests : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly HttpSender _sender;
    private readonly Socket _agent;

    public HttpSenderTests()
    {
        _listener.Start();
        _sender = new HttpSender((IPEndPoint)_listener.LocalEndpoint);
        _agent = _listener.AcceptSocket();
        _agent.ReceiveTimeout = 30_000;
    }

    [Fact]
    public void A_refused_job_is_sent_again_and_counts_only_when_it_is_accepted()
    {
        _sender.Send(new byte[60], awaitsResult: false);
        string request = Receive();

        Assert.False(Answer(503, "full"));
        Assert.Equal(request, Receive());
        Assert.True(Answer(200, """{"id":"1-a"}"""));
    }

    [Theory]
    [InlineData(200, """{"node":"n1","success":true}""", true)]
    [InlineData(200, """{"node":"n1","success":false}""", false)]
    [InlineData(200, """{"id":"1-a"}""", false)]
    [InlineData(403, """{"success":true}""", false)]
    public void Only_a_success_is_a_result(int status, string body, bool isResult)
    {
        _sender.Send(new byte[60], awaitsResult: true);

        Assert.Contains("&wait=", Receive(), StringComparison.Ordinal);
        Assert.Equal(isResult, Record.Exception(() => Assert.True(Answer(status, body))) is null);
    }

    public void Dispose()
    {
        _agent.Dispose();
        _sender.Dispose();
        _listener.Dispose();
    }

    private string Receive()
    {
        byte[] input = new byte[1000];
        return Encoding.ASCII.GetString(input, 0, _agent.Receive(input));
    }

    private bool Answer(int status, string body)
    {
        _ = _agent.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 {status} X\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
        return _sender.Read();
    }
}
