using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Core.Tests.Rpc;
using Serf.Http;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Http;

public sealed class HttpRoomTests
{
    private const string Wait = "POST /v1/event/a?wait=1m HTTP/1.1\r\nHost: localhost\r\n\r\n";
    private const string Large = "POST /v1/event/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1048576\r\n\r\n";

    private readonly HttpFixture _bed = new();

    private int SentCount => _bed.Agent.Calls.Count(call => call == "publish a");

    [Fact]
    public void A_large_body_waits_for_memory_without_timing_out_while_small_ones_pass()
    {
        List<Client> uploads = Open(Large, Limits.RequestTotalSizeMax / HttpHead.BodySizeMax);
        Client late = Open(Large, 1)[0];
        Assert.All(uploads, upload => Assert.True(upload.Session.WantsInput));
        Assert.False(late.Session.WantsInput);
        Assert.Equal(200, _bed.Get("/v1/event/a", method: "POST").Status);

        late.Session.Advance(_bed.Now + TimeSpan.FromMinutes(5));
        uploads[0].Session.Receive(new byte[HttpHead.BodySizeMax], _bed.Now);
        late.Session.Advance(_bed.Now + TimeSpan.FromMinutes(6));

        Assert.True(late.Session.WantsInput);
        late.Session.Receive(new byte[HttpHead.BodySizeMax], _bed.Now + TimeSpan.FromMinutes(6));
        Assert.StartsWith("HTTP/1.1 200 ", late.Answer, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET /healthz HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1048576\r\n\r\n")]
    [InlineData("OPTIONS /v1/event/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1048576\r\n\r\n")]
    public void A_large_body_that_no_route_uses_is_refused_and_takes_no_memory(string request)
    {
        List<Client> others = Open(request, 2 * Limits.RequestTotalSizeMax / HttpHead.BodySizeMax);

        Assert.All(others, static other => Assert.Matches("(?s)^HTTP/1.1 400 .*takes no body", other.Answer));
        Assert.True(Open(Large, 1)[0].Session.WantsInput);
    }

    [Fact]
    public void Asking_for_the_methods_takes_no_wait()
    {
        Open("OPTIONS /v1/event/a?wait=1h HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\n", HttpRoom.WaitCountMax);

        Open(Wait, 1);

        Assert.Equal(1, SentCount);
    }

    [Fact]
    public void Further_waits_take_their_turns_in_order_and_send_nothing_before()
    {
        _bed.Site.Room = new(HttpRoom.ConnectionCountMax);
        List<Client> clients = Open(Wait, HttpRoom.WaitCountMax + 3);
        Assert.Equal(HttpRoom.WaitCountMax, SentCount);

        clients[^3].Session.Closed();
        clients[0].Session.Closed();

        Assert.Equal((true, false), (clients[^2].Session.WantsInput, clients[^1].Session.WantsInput));
        clients[^2].Session.Receive([], _bed.Now);
        clients[^1].Session.Advance(_bed.Now + TimeSpan.FromMinutes(1));
        Assert.Equal(HttpRoom.WaitCountMax + 1, SentCount);
        Assert.Matches("(?s)^HTTP/1.1 503 .*Retry-After: 1.*has done nothing", clients[^1].Answer);
    }

    [Theory]
    [InlineData(HttpRoom.ConnectionCountMin, 192)]
    [InlineData(HttpRoom.ConnectionCountMax, 2880)]
    public void Waits_leave_connections_for_streams_and_short_requests(int connectionCount, int waitCount)
    {
        _bed.Site.Room = new(connectionCount);

        List<Client> clients = Open(Wait, connectionCount);

        clients.ForEach(client => client.Session.Advance(_bed.Now));
        Assert.Equal(waitCount, clients.Count(client => !client.Output.IsClosed));
        Assert.Equal(HttpRoom.WaitCountMax, SentCount);
    }

    [Fact]
    public void A_connection_of_a_crowded_port_ends_after_its_answer()
    {
        Client client = new(new HttpSession(_bed.Site, _bed.Output, _bed.Now) { IsBrief = true, Caller = _bed.Session.Caller }, _bed.Output);

        client.Session.Receive("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"u8, _bed.Now);

        Assert.Matches("(?s)^HTTP/1.1 200 .*Connection: close", client.Answer);
        Assert.True(client.Output.IsClosed);
    }

    private List<Client> Open(string request, int count) => [.. Enumerable.Range(0, count).Select(_ =>
    {
        FakeOutput output = new();
        HttpSession session = new(_bed.Site, output, _bed.Now) { Caller = _bed.Session.Caller };
        session.Receive(Encoding.ASCII.GetBytes(request), _bed.Now);
        return new Client(session, output);
    })];

    private sealed record Client(HttpSession Session, FakeOutput Output)
    {
        public string Answer => Encoding.UTF8.GetString([.. Output.Units.SelectMany(unit => unit)]);
    }
}
