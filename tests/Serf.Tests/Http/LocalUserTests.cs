using System;
using Serf.Rpc.Server;
using Xunit;

namespace Serf.Tests.Http;

/// <summary>Requests that arrive over a local connection, but may be those of somebody else.</summary>
public sealed class LocalUserTests
{
    private const string Password = "Authorization: Basic b3BzOnNlY3JldA==\n";

    public static TheoryData<string> PassedOn =>
    [
        "Host: serf.example\n",
        "Host: web1:7374\n",
        "Host: 10.1.2.3\n",
        "Host: [fe80::1]:7374\n",
        "Host: localhost.evil.example\n",
        "Host: 127.0.0.1.evil.example\n",
        "Host: \n",
        "Host: localhost\nX-Forwarded-For: 127.0.0.1\n",
        "Host: localhost\nx-forwarded-proto:\n",
        "Host: localhost\nForwarded: for=10.0.0.2\n",
        "Host: localhost\nX-Real-IP: 10.0.0.2\n",
        "Host: localhost\nVia: 1.1 Caddy\n",
    ];

    [Theory]
    [InlineData("localhost")]
    [InlineData("LocalHost.:1")]
    [InlineData("127.0.1.1:7374")]
    [InlineData("[::1]:7374")]
    [InlineData("0.0.0.0:7374")]
    public void A_request_for_the_local_host_needs_no_token(string host) =>
        Assert.Equal(200, StatusOf(new HttpFixture(), "GET /v1/members", $"Host: {host}\n"));

    [Theory]
    [MemberData(nameof(PassedOn))]
    public void Any_other_gets_only_health_and_metrics_without_the_token(string headers)
    {
        foreach (bool isRpcOpen in (bool[])[false, true])
        {
            HttpFixture bed = new(isRpcOpen: isRpcOpen);
            bed.Agent.OpenName = "mail";

            Assert.Equal(200, StatusOf(bed, "GET /healthz", headers));
            Assert.Equal(200, StatusOf(bed, "GET /metrics", headers));
            Assert.Equal(401, StatusOf(bed, "GET /v1/members", headers));
            Assert.Equal(401, StatusOf(bed, "POST /v1/event/mail", headers));
            Assert.Empty(bed.Agent.Calls);
            Assert.Equal(200, StatusOf(bed, "POST /v1/event/mail", headers + "Authorization: Bearer own\n"));

            // A proxy sends the requests of several clients over one connection, so each is judged by itself.
            Assert.Equal(401, StatusOf(bed, "GET /v1/members", headers));
        }
    }

    [Theory]
    [InlineData("http://127.0.0.1:8080", "1", 200)]
    [InlineData("https://serf.example", "1", 401)]
    [InlineData("https://serf.example", HttpFixture.OwnToken, 200)]
    [InlineData("null", HttpFixture.OwnToken, 403)]
    public void The_page_behind_a_proxy_that_replaces_the_host_is_judged_by_its_origin(
        string origin, string page, int status) =>
        Assert.Equal(status, new HttpFixture().Get("/v1/members", $"Origin: {origin}\nSerf-Page: {page}\n").Status);

    [Theory]
    [InlineData(Password)]
    [InlineData("Authorization: Bearer of-the-proxy\n")]
    public void The_page_sends_its_token_beside_the_authorization_for_a_proxy(string authorization)
    {
        HttpFixture bed = new("secret");

        Assert.Equal(200, bed.Get("/v1/members", authorization + "Serf-Page: secret\n").Status);
        Assert.Equal(403, bed.Get("/v1/event/a", authorization + "Serf-Page: look\n", "POST").Status);
        Assert.Equal((401, "{\"error\":\"the token is wrong\"}\n"), bed.Get("/v1/members", authorization + "Serf-Page: old\n"));
    }

    [Fact]
    public void Passwords_for_a_proxy_are_no_guesses_at_the_token_but_tokens_of_the_page_are()
    {
        HttpFixture bed = new("secret");
        for (int number = 0; number <= TokenGuard.MissCountMax; number++)
        {
            Assert.Equal(401, bed.Get("/v1/members", $"Authorization: Basic {number}\nSerf-Page: 1\n").Status);
        }

        for (int number = 0; number < TokenGuard.MissCountMax; number++)
        {
            Assert.Equal(401, bed.Get("/v1/members", $"Serf-Page: guess{number}\n").Status);
        }

        Assert.Equal("", bed.Send("GET /v1/members HTTP/1.1\nHost: localhost\nSerf-Page: secret\n\n"));
    }

    private static int StatusOf(HttpFixture bed, string line, string headers) =>
        int.Parse(bed.Send($"{line} HTTP/1.1\n{headers}\n").AsSpan(9, 3));
}
