using System;
using System.Linq;
using System.Text.Json;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Http;
using Serf.Http.Endpoints;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Server;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Http;

public sealed class HttpSessionTests
{
    private const string Health = "GET /healthz HTTP/1.1\nHost: localhost\n\n";

    [Fact]
    public void Requests_that_come_together_or_in_pieces_are_answered_in_their_order()
    {
        HttpFixture bed = new() { Agent = { NotReadyReason = "joining 10.0.0.1" } };

        string both = bed.Send(Health + "GET /readyz HTTP/1.1\nHost: localhost\n\n");
        Assert.Matches("(?s)^HTTP/1.1 200 OK\r\n.*\r\n\r\nok\nHTTP/1.1 503 .*\r\n\r\njoining 10.0.0.1\n$", both);

        string answer = string.Concat(Health.Select(letter => bed.Send(letter.ToString())));
        Assert.Matches("(?s)^HTTP/1.1 200 OK\r\n.*Content-Length: 3\r\n\r\nok\n$", answer);
        Assert.False(bed.Output.IsClosed);
    }

    [Fact]
    public void Empty_lines_before_each_request_are_ignored()
    {
        HttpFixture bed = new();
        for (int number = 0; number < 3; number++)
        {
            Assert.StartsWith("HTTP/1.1 200 ", bed.Send("\n\n\n\n" + Health), StringComparison.Ordinal);
        }

        // Half of a line ending is not refused, and a whole one does not begin a request that can time out.
        bed.Session.Receive("\r"u8, bed.Now);
        bed.Session.Receive("\n"u8, bed.Now);
        bed.Session.Advance(bed.Now + TimeSpan.FromSeconds(30));
        Assert.False(bed.Output.IsClosed);
        Assert.StartsWith("HTTP/1.1 200 ", bed.Send(Health), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\n\n\n\n\n", 400)]
    [InlineData("\rGET /healthz HTTP/1.1\nHost: localhost\n\n", 400)]
    [InlineData("GET /healthz HTTP/1.1\n\n", 400)]
    [InlineData("GET /healthz HTTP/1.1\nHost: a\nHost: b\n\n", 400)]
    [InlineData("GET /healthz HTTP/1.1\nHost : a\n\n", 400)]
    [InlineData("GET /healthz HTTP/1.1\nHost: localhost\n folded: b\n\n", 400)]
    [InlineData("GET /healthz HTTP/1.1\nHost: localhost\nX: a\u0001\n\n", 400)]
    [InlineData("GET  /healthz HTTP/1.1\nHost: localhost\n\n", 400)]
    [InlineData("GET ftp://web1/healthz HTTP/1.1\nHost: localhost\n\n", 400)]
    [InlineData("GET http:///healthz HTTP/1.1\nHost: localhost\n\n", 400)]
    [InlineData("GET http://me@web1/healthz HTTP/1.1\nHost: localhost\n\n", 400)]
    [InlineData("GET * HTTP/1.1\nHost: localhost\n\n", 400)]
    [InlineData("GET /healthz HTTP/2.0\nHost: localhost\n\n", 505)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nTransfer-Encoding: gzip, chunked\n\n", 501)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nTransfer-Encoding: chunked\nTransfer-Encoding: chunked\n\n", 400)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nTransfer-Encoding: chunked\nContent-Length: 0\n\n", 400)]
    [InlineData("POST /v1/event/a HTTP/1.0\nTransfer-Encoding: chunked\n\n", 400)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nContent-Encoding: gzip\nContent-Length: 1\n\n", 415)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nContent-Length: 1\nContent-Length: 1\n\n", 400)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nContent-Length: +1\n\n", 400)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nContent-Length: 1048577\n\n", 413)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nContent-Length: 99999999999999999999\n\n", 413)]
    [InlineData("POST /v1/event/a HTTP/1.1\nHost: localhost\nExpect: a pony\n\n", 417)]
    [InlineData("handshake", 400)]
    [InlineData("\u0081\u00a7Command", 400)]
    public void A_malformed_request_is_refused_and_ends_the_connection(string request, int status)
    {
        HttpFixture bed = new();

        string answer = bed.Send(request);

        Assert.StartsWith($"HTTP/1.1 {status} ", answer, StringComparison.Ordinal);
        Assert.Contains("\r\nConnection: close\r\n", answer, StringComparison.Ordinal);
        Assert.True(bed.Output.IsClosed);
        Assert.Equal("", bed.Send(Health));
    }

    [Fact]
    public void A_head_has_a_limit_also_before_its_end()
    {
        HttpFixture bed = new();
        Assert.StartsWith(
            "HTTP/1.1 431 ", bed.Send("GET /" + new string('a', HttpHead.SizeMax)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/nothing", "GET", 404)]
    [InlineData("/v1/event/", "POST", 404)]
    [InlineData("/v1/event/a/b", "POST", 404)]
    [InlineData("/v1/event/a", "GET", 405)]
    [InlineData("/v1/members", "POST", 405)]
    [InlineData("/v1/members", "DELETE", 405)]
    [InlineData("/v1/members?colour=red", "GET", 400)]
    [InlineData("/v1/members?access_token=a", "GET", 400)]
    [InlineData("/v1/members?name=%zz", "GET", 400)]
    [InlineData("/v1/members?name=(", "GET", 400)]
    [InlineData("/v1/members?tag=a", "GET", 400)]
    [InlineData("/v1/members?tag=a=b&tag=a=c", "GET", 400)]
    [InlineData("/v1/members?status=alive&status=left", "GET", 400)]
    [InlineData("/v1/events?type=query", "GET", 400)]
    [InlineData("/v1/events?type=party", "GET", 400)]
    [InlineData("/v1/events?members=yes", "GET", 400)]
    [InlineData("/v1/events/12", "GET", 400)]
    [InlineData("/v1/event/a?wait=soon", "POST", 400)]
    [InlineData("/v1/query/_serf_conflict", "POST", 400)]
    [InlineData("/v1/query/load?node=nobody", "POST", 400)]
    [InlineData("/v1/event/a?counts=true", "POST", 400)]
    [InlineData("/v1/events/12/retry", "POST", 400)]
    [InlineData("/v1/members?status=dead", "GET", 400)]
    [InlineData("/v1/members?near=nobody", "GET", 400)]
    [InlineData("/v1/members/nobody", "GET", 404)]
    [InlineData("/v1/members/nobody/force-leave", "POST", 404)]
    [InlineData("/v1/members//force-leave", "POST", 404)]
    [InlineData("/v1/history?node=nobody", "GET", 400)]
    [InlineData("/v1/history?node=nobody&follow=true", "GET", 400)]
    [InlineData("/v1/targets", "GET", 400)]
    [InlineData("/v1/targets?port=65536", "GET", 400)]
    [InlineData("/v1/targets?port=1&status=dead", "GET", 400)]
    public void A_wrong_request_is_refused_and_the_next_one_is_served(string path, string method, int status)
    {
        HttpFixture bed = new();
        (int found, string body) = bed.Get(path, method: method);
        Assert.Equal(status, found);
        Assert.NotEmpty(JsonDocument.Parse(body).RootElement.GetProperty("error").GetString()!);
        Assert.Equal((200, "ok\n"), bed.Get("/healthz"));
    }

    [Theory]
    [InlineData("http://localhost", 200)]
    [InlineData("https://LOCALHOST", 200)]
    [InlineData("http://localhost:80", 403)]
    [InlineData("http://evil.example", 403)]
    [InlineData("null", 403)]
    public void A_page_of_another_site_is_refused(string origin, int status) =>
        Assert.Equal(status, new HttpFixture().Get("/v1/members", $"Origin: {origin}\n").Status);

    [Fact]
    public void The_token_guards_everything_but_health_and_the_page()
    {
        HttpFixture bed = new("secret");
        foreach (string path in (string[])["/", "/healthz", "/readyz"])
        {
            Assert.Equal(200, bed.Get(path).Status);
        }

        foreach (string path in (string[])["/metrics", "/v1/members", "/v1/events", "/v1/coordinates", "/v1/x"])
        {
            Assert.Equal(401, bed.Get(path).Status);
            Assert.Equal(401, bed.Get(path, "Authorization: Basic secret\n").Status);
        }

        Assert.Equal(200, bed.Get("/v1/members", "Authorization: bearer secret\n").Status);
        Assert.Equal("{\"error\":\"the token is wrong\"}\n", bed.Get("/v1/members", "Authorization: Bearer old\n").Body);
        Assert.Contains(
            "\r\nWWW-Authenticate: Bearer ", bed.Send("GET /metrics HTTP/1.1\nHost: localhost\n\n"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_token_waits_after_many_wrong_ones()
    {
        HttpFixture bed = new("secret");
        for (int number = 0; number < TokenGuard.MissCountMax; number++)
        {
            Assert.Equal(401, bed.Get("/v1/members", $"Authorization: Bearer no{number}\n").Status);
        }

        const string Right = "GET /v1/members HTTP/1.1\nHost: localhost\nAuthorization: Bearer secret\n\n";
        Assert.Equal("", bed.Send(Right));
        Assert.False(bed.Session.WantsInput);
        bed.Pass(TimeSpan.FromSeconds(1));
        Assert.StartsWith("HTTP/1.1 200 ", bed.Take(), StringComparison.Ordinal);
        Assert.Contains(bed.Agent.Lines, line => line.Contains("Many invalid tokens", StringComparison.Ordinal));
    }

    [Fact]
    public void An_event_is_sent_with_its_body()
    {
        HttpFixture bed = new();
        string answer = bed.Send(
            "POST /v1/event/de%20ploy?coalesce=false HTTP/1.1\nHost: localhost\nContent-Length: 2\n\nv1" + Health);

        Assert.Contains("{\"id\":\"5-0000000000000006\"}", answer, StringComparison.Ordinal);
        Assert.EndsWith("\r\n\r\nok\n", answer, StringComparison.Ordinal);
        Assert.Equal(["publish de ploy"], bed.Agent.Calls);
        bed.Agent.Refusal = "too large";
        Assert.Equal(
            (400, "{\"error\":\"too large\"}\n"), bed.Get("/v1/event/a", "Content-Length: 0\n", "POST"));
    }

    [Theory]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", true)]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-0000000000000000-00", false)]
    [InlineData("00-00000000000000000000000000000000-b7ad6b7169203331-01", false)]
    [InlineData("nonsense", false)]
    public void Only_a_valid_trace_is_passed_on_and_none_fails_the_request(string trace, bool isValid)
    {
        HttpFixture bed = new();

        Assert.Equal(200, bed.Get("/v1/event/a", $"traceparent: {trace}\n", "POST").Status);

        Assert.Equal(isValid ? trace : "", bed.Agent.LastEvent.Trace.ToString());
    }

    [Theory]
    [InlineData("order-17")]
    [InlineData("\"order-17\"")]
    [InlineData("\"")]
    public void A_key_reaches_the_node_as_it_is_written(string key)
    {
        HttpFixture bed = new();

        Assert.Equal(200, bed.Get("/v1/event/a", $"Idempotency-Key: {key}\n", "POST").Status);

        Assert.Equal(key, bed.Agent.LastEvent.Key.ToString());
    }

    [Fact]
    public void A_key_in_the_address_is_refused_with_the_name_of_its_header() => Assert.Equal(
        (400, "{\"error\":\"send the key in the header Idempotency-Key\"}\n"),
        new HttpFixture().Get("/v1/event/a?key=17", method: "POST"));

    [Theory]
    [InlineData("/healthz?_=1")]
    [InlineData("/readyz?probe=a&probe=b")]
    public void A_health_check_may_have_any_parameters(string path) =>
        Assert.Equal(200, new HttpFixture().Get(path).Status);

    [Fact]
    public void A_client_that_waits_for_a_word_before_its_body_gets_one()
    {
        HttpFixture bed = new();
        const string Head = "POST /v1/event/a HTTP/1.1\nHost: localhost\nExpect: 100-continue\nContent-Length: 2\n\n";
        Assert.Equal("HTTP/1.1 100 Continue\r\n\r\n", bed.Send(Head));
        Assert.Equal("", bed.Send("v"));
        Assert.StartsWith("HTTP/1.1 200 ", bed.Send("1"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("event", EventRejectionKind.Invalid, 400)]
    [InlineData("event", EventRejectionKind.Overload, 503)]
    [InlineData("event", EventRejectionKind.Unwritten, 507)]
    [InlineData("query", EventRejectionKind.Invalid, 400)]
    [InlineData("query", EventRejectionKind.Overload, 503)]
    internal void The_status_shows_who_can_help_a_request_that_was_refused(
        string place, EventRejectionKind kind, int status)
    {
        HttpFixture bed = new();
        bed.Agent.Refusal = "no room";
        bed.Agent.RefusalKind = kind;
        Assert.Equal(
            (status, "{\"error\":\"no room\"}\n"), bed.Get($"/v1/{place}/a", "Content-Length: 0\n", "POST"));
    }

    [Fact]
    public void An_agent_that_leaves_says_that_it_is_stopping()
    {
        HttpFixture bed = new();
        bed.Agent.NotReadyReason = "leaving";
        Assert.Equal(
            (503, "{\"error\":\"the agent is stopping\"}\n"),
            bed.Get("/v1/event/a?wait=3s", "Content-Length: 0\n", "POST"));
    }

    [Fact]
    public void An_event_whose_results_cannot_be_awaited_is_not_sent()
    {
        HttpFixture bed = new();
        bed.Agent.NotReadyReason = "no route to host";
        Assert.Equal(
            (503, "{\"error\":\"the agent has not joined its cluster yet: no route to host\"}\n"),
            bed.Get("/v1/event/a?wait=3s", "Content-Length: 0\n", "POST"));
        Assert.Empty(bed.Agent.Calls);
        Assert.Equal(200, bed.Get("/v1/event/a", "Content-Length: 0\n", "POST").Status);
    }

    [Theory]
    [InlineData("GET /v1/events")]
    [InlineData("POST /v1/event/a?wait=1s&output=true")]
    [InlineData("GET /v1/history")]
    [InlineData("GET /v1/members?wait=1s")]
    [InlineData("POST /v1/query/load")]
    public void A_proxy_is_told_to_pass_on_each_piece(string request)
    {
        Assert.Contains(
            "\r\nX-Accel-Buffering: no\r\n", new HttpFixture().Send(request + " HTTP/1.1\nHost: localhost\n\n"),
            StringComparison.Ordinal);
        Assert.Contains(
            "\r\nX-Accel-Buffering: no\r\n", new HttpFixture().Send(request + " HTTP/1.0\n\n"),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Answers_to_a_query_come_one_by_one()
    {
        HttpFixture bed = new();
        bed.Put("a");
        string head = bed.Send("POST /v1/query/load?timeout=3s&node=a&tag=role=web&ack=true HTTP/1.1\nHost: localhost\n\n");
        Assert.EndsWith("\r\nTransfer-Encoding: chunked\r\n\r\n", head, StringComparison.Ordinal);
        Assert.Equal(["query load nil [a] [role=web] True 0 00:00:03"], bed.Agent.Calls);

        IQuerySink sink = bed.Agent.LastQuery!;
        sink.Answered(ByteString.FromText("a"), [0x31]);
        Assert.Equal("2d\r\n{\"kind\":\"response\",\"node\":\"a\",\"payload\":\"1\"}\n\r\n", bed.Take());
        sink.Answered(ByteString.FromText("b"), [0xFF]);
        Assert.Contains("\"payload_base64\":\"/w==\"", bed.Take(), StringComparison.Ordinal);
        sink.Silent(ByteString.FromText("c"), QuerySilence.Failed, ByteText.ToBytes("exit status 3\nno disk"));
        Assert.Contains(
            "{\"kind\":\"failed\",\"node\":\"c\",\"detail\":\"exit status 3\\nno disk\"}", bed.Take(), StringComparison.Ordinal);
        sink.Closing(4, [ByteString.FromText("d")]);
        sink.Ended();
        Assert.EndsWith("{\"kind\":\"done\",\"asked\":4}\n\r\n0\r\n\r\n", bed.Take(), StringComparison.Ordinal);
        Assert.Equal((200, "ok\n"), bed.Get("/healthz"));
    }

    [Fact]
    public void A_client_that_goes_ends_its_query()
    {
        HttpFixture bed = new();
        bed.Get("/v1/query/load", method: "POST");
        bed.Session.Closed();
        Assert.Equal("abandon query", bed.Agent.Calls[^1]);
        bed.Agent.LastQuery!.Answered(ByteString.FromText("a"), null);
        Assert.Equal("", bed.Take());
    }

    [Fact]
    public void An_old_client_gets_no_pieces_and_the_end_of_the_connection()
    {
        HttpFixture bed = new();
        string answer = bed.Send("GET /v1/events?members=true HTTP/1.0\n\n");
        Assert.DoesNotContain("chunked", answer, StringComparison.Ordinal);
        Assert.Matches("\r\n\r\nid: .*\ndata: {\"event\":\"members\"", answer);
        Assert.True(new HttpFixture() is { } other && other.Send("GET /healthz HTTP/1.0\n\n").Length > 0 && other.Output.IsClosed);
    }

    [Fact]
    public void A_request_of_the_head_gets_no_body()
    {
        HttpFixture bed = new();
        Assert.Equal((200, ""), bed.Get("/healthz", method: "HEAD"));
        Assert.Equal((200, ""), bed.Get("/v1/events", method: "HEAD"));
        Assert.Equal((200, "ok\n"), bed.Get("/healthz"));
    }

    [Fact]
    public void Slow_and_idle_connections_end()
    {
        HttpFixture slow = new();
        slow.Send("GET /heal");
        slow.Pass(TimeSpan.FromSeconds(9));
        Assert.Equal("", slow.Take());
        slow.Pass(TimeSpan.FromSeconds(2));
        Assert.StartsWith("HTTP/1.1 408 ", slow.Take(), StringComparison.Ordinal);
        Assert.True(slow.Output.IsClosed);

        HttpFixture idle = new();
        idle.Get("/healthz");
        idle.Pass(TimeSpan.FromSeconds(119));
        Assert.False(idle.Output.IsClosed);
        idle.Pass(TimeSpan.FromSeconds(2));
        Assert.True(idle.Output.IsClosed);
        Assert.Equal("", idle.Take());
    }

    [Fact]
    public void Many_requests_at_once_leave_the_node_time_in_between()
    {
        HttpFixture bed = new();
        string first = bed.Send(string.Concat(Enumerable.Repeat(Health, 3 * HttpSession.TurnCountMax)));
        Assert.Equal(HttpSession.TurnCountMax, Count(first));
        Assert.False(bed.Session.WantsInput);
        Assert.Equal(default, bed.Session.NextDeadline);
        bed.Pass(TimeSpan.Zero);
        bed.Session.Receive([], bed.Now);
        bed.Pass(TimeSpan.Zero);
        bed.Session.Receive([], bed.Now);
        Assert.Equal(2 * HttpSession.TurnCountMax, Count(bed.Take()));

        static int Count(string answers) => answers.Split("HTTP/1.1 200").Length - 1;
    }

    [Fact]
    public void Some_connections_are_left_for_health()
    {
        HttpFixture first = new();
        first.Get("/v1/events");
        for (int number = 1; number < EventFeeds.FeedCountMax; number++)
        {
            new HttpFixture(first).Get("/v1/events");
        }

        Assert.Equal(503, new HttpFixture(first).Get("/v1/events").Status);
        Assert.True(EventFeeds.FeedCountMax + HttpRoom.WaitCountMax <= first.Site.Room.LastingCountMax);
        first.Session.Closed();
        Assert.Equal(200, new HttpFixture(first).Get("/v1/events").Status);
    }

    [Fact]
    public void Hostile_names_stay_text()
    {
        HttpFixture bed = new();
        byte[] name = [.. "</script>\"\n"u8, 0xFF, 0xC2, 0x9B];
        bed.Agent.MemberList.Add(new MemberInfo(
            new ByteString(name),
            NodeAddress.FromIPv4(0x7F000001, 7946),
            Tags.From([new(ByteString.FromText("__proto__"), new ByteString([0x22, 0xFE]))]),
            MemberStatus.Failed,
            new(1, 5, 2, 2, 5, 4))
        {
            Reason = "no answer",
            Since = 1,
        });

        (int status, string body) = bed.Get("/v1/members?status=failed");
        JsonElement member = JsonDocument.Parse(body).RootElement.GetProperty("members")[0];
        Assert.Equal(200, status);
        Assert.Equal("</script>\"\n\uFFFD\u009B", member.GetProperty("name").GetString());
        Assert.Equal("\"\uFFFD", member.GetProperty("tags").GetProperty("__proto__").GetString());
        Assert.Equal("1970-01-01T00:00:00.001Z", member.GetProperty("since").GetString());
        Assert.Equal("{\"members\":[]}\n", bed.Get("/v1/members?status=alive").Body);

        bed.Runs.Add("echo \"a\\b\"\n", new RunOutcome("exit status 1"));
        string metrics = bed.Get("/metrics").Body;
        Assert.Contains("serf_members{status=\"failed\"} 1\n", metrics, StringComparison.Ordinal);
        Assert.Contains(
            "serf_handler_failures_total{command=\"echo \\\"a\\\\b\\\"\\n\"} 1\n", metrics, StringComparison.Ordinal);
    }

    [Fact]
    public void The_page_allows_only_its_own_script()
    {
        HttpFixture bed = new();
        string first = bed.Send("GET / HTTP/1.1\nHost: localhost\n\n");
        string nonce = first.Split("script-src 'nonce-")[1].Split('\'')[0];
        Assert.Contains($"<script nonce=\"{nonce}\">", first, StringComparison.Ordinal);
        Assert.Contains($"<style nonce=\"{nonce}\">", first, StringComparison.Ordinal);
        Assert.DoesNotContain("NONCE", first, StringComparison.Ordinal);
        Assert.DoesNotContain(nonce, bed.Send("GET / HTTP/1.1\nHost: localhost\n\n"), StringComparison.Ordinal);
    }
}
