using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Serf.Agent.Handlers.Urls;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Handlers.Urls;

public sealed class UrlWorkerTests : StoredHandlerFixture
{
    private const string Head = "HTTP/1.1 200 OK\r\n";
    private const string Chunked = Head + "Transfer-Encoding: chunked\r\n\r\n";

    [Fact]
    public void A_request_has_the_exact_payload_and_the_variables_of_a_script()
    {
        using MockApplication application = Listening();
        byte[] payload = [.. Enumerable.Range(0, 256).Select(static number => (byte)number)];

        Send(ByteString.FromText("größe 1"), payload);

        Assert.True(Outcomes(1)[0].IsSuccess);
        MockApplication.Request request = Assert.Single(application.Requests);
        string id = EventId.Of(1, "größe 1"u8, payload).ToString();
        Assert.Equal(("POST /hook HTTP/1.1", Encoding.Latin1.GetString(payload)), (request.Lines[0], request.Body));
        Assert.Superset(
            new HashSet<string>
            {
                $"Idempotency-Key: {id}", $"ce-id: {id}", $"Serf-Event-Id: {id}", "ce-specversion: 1.0", "ce-source: /serf",
                "ce-type: serf.user", "ce-subject: gr%C3%B6%C3%9Fe%201", "Serf-User-Event: gr%C3%B6%C3%9Fe%201",
                "Serf-Event-Attempt: 1", "Serf-Self-Name: n1", "Serf-Payload-Size: 256",
            },
            request.Lines.ToHashSet());
        Assert.Null(request["path"]);
    }

    [Fact]
    public void Names_and_tags_add_no_header()
    {
        using MockApplication application = Listening();
        Tags tags = Serf.Agent.Configuration.AgentOptions.ToTags([new("a\r\nEvil: 1", "%\r\nEvil: 2\r\n\r\n")]);

        Runner.Invoke(HandlerFixture.User("b\r\nEvil: 3") with { SelfTags = tags });

        Assert.True(Outcomes(1)[0].IsSuccess);
        MockApplication.Request request = Assert.Single(application.Requests);
        Assert.Equal("%25%0D%0AEvil:%202%0D%0A%0D%0A", request["Serf-Tag-A--Evil--1"]);
        Assert.Equal("b%0D%0AEvil:%203", request["Serf-User-Event"]);
        Assert.Null(request["ce-subject"]);
        Assert.Null(request["Evil"]);
    }

    [Theory]
    [InlineData(Head + "content-length: 2\r\n\r\nok", null, "ok", 1)]
    [InlineData(Chunked + "1;a\r\no\r\n1\r\nk\r\n0\r\nA: b\r\n\r\n", null, "ok", 1)]
    [InlineData("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204\r\n\r\n", null, "", 1)]
    [InlineData("HTTP/1.0 202 Accepted\nContent-Length: 0\n\n", null, "", 2)]
    [InlineData(Head + "Connection: Close\r\nContent-Length: 0\r\n\r\n", null, "", 2)]
    [InlineData(MockApplication.Ok + "HTTP/1.1 500 Surplus\r\n\r\n", null, "", 2)]
    [InlineData("HTTP/1.1 307 Moved\r\nLocation: /other\r\nContent-Length: 0\r\n\r\n", "HTTP status 307", "", 1)]
    [InlineData("HTTP/1.1 500 Error\r\nContent-Length: 3\r\n\r\nwhy", "HTTP status 500", "why", 1)]
    [InlineData("HTTP/1.1 101 Switching\r\n\r\n", "HTTP status 101", "", 2)]
    [InlineData("SSH-2.0", "invalid response: it is not HTTP/1.1", "", 2)]
    [InlineData("HTTP/1.1 2000 OK\r\n\r\n", "invalid response: the status line is malformed", "", 2)]
    [InlineData(Head + "A\r\n\r\n", "invalid response: a header has no proper name", "", 2)]
    [InlineData(Head + "Content-Length: -1\r\n\r\n", "invalid response: Content-Length is not one number", "", 2)]
    [InlineData(Head + "Content-Length: 1\r\nContent-Length: 2\r\n\r\n", "invalid response: Content-Length is not one number", "", 2)]
    [InlineData(Head + "Content-Length: 9999999999\r\n\r\n", "invalid response: the body is longer than 1 MiB", "", 2)]
    [InlineData(Head + "Content-Length: 0\r\nTransfer-Encoding: chunked\r\n\r\n", "invalid response: it has both Content-Length and chunks", "", 2)]
    public void Only_a_whole_2xx_succeeds(string response, string? failure, string output, int connectionCount)
    {
        using MockApplication application = Listening(request => request.Write(response));

        Send(2);

        Assert.All(Outcomes(2), outcome => Assert.Equal((failure, output), (outcome.Failure, TextOf(outcome))));
        Assert.Equal(["0", "1"], application.Bodies);
        Assert.Equal(connectionCount, application.ConnectionCount);
    }

    [Theory]
    [InlineData(Head + "A: ", "a", "the headers are longer than 64 KiB")]
    [InlineData("", "HTTP/1.1 102 Processing\r\n\r\n", "the headers are longer than 64 KiB")]
    [InlineData(Head + "\r\n", "a", "the body is longer than 1 MiB")]
    [InlineData(Chunked, "8\r\nabcdefgh\r\n", "the body is longer than 1 MiB")]
    [InlineData(Chunked, "1;aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\r\na\r\n", "the framing of the chunks is too long")]
    [InlineData(Chunked + "0\r\n", "A: b\r\n", "the trailers are too long")]
    public void An_endless_response_fails_without_a_timeout(string start, string piece, string reason)
    {
        string pieces = string.Concat(Enumerable.Repeat(piece, 4096));
        using MockApplication application = Listening(request =>
        {
            for (request.Write(start); ;)
            {
                request.Write(pieces);
            }
        });

        Send(1);

        Assert.Equal("invalid response: " + reason, Outcomes(1)[0].Failure);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData(Head + "A: ", "a")]
    [InlineData(Chunked, "1\r\na\r\n")]
    public void A_slow_response_ends_at_the_timeout_and_answers_no_later_event(string start, string piece)
    {
        using MockApplication application = Listening(
            request =>
            {
                request.Write(request.Body == "0" ? start : MockApplication.Ok);
                while (request.Body == "0" && Observer.Outcomes.IsEmpty)
                {
                    Thread.Sleep(20);
                    request.Write(piece);
                }
            });
        Configure($"user:slow,timeout:300ms={application.Url}", $"user:item={application.Url}");

        Send(ByteString.FromText("slow"), "0"u8.ToArray());
        Send(1);

        Assert.Equal(["not finished within 300ms", null], Outcomes(2).Select(static outcome => outcome.Failure));
    }

    [Theory]
    [InlineData("")]
    [InlineData("HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n")]
    public void A_request_that_crosses_the_close_of_an_idle_connection_is_sent_again(string farewell)
    {
        using MockApplication application = Listening(request =>
        {
            request.Write(request.Number == 1 ? MockApplication.Ok : farewell);
            if (request.Number > 1)
            {
                request.Close();
            }
        });

        Send(2);

        Assert.All(Outcomes(2), static outcome => Assert.True(outcome.IsSuccess));
        Assert.Equal(["0", "1", "1"], application.Bodies);
    }

    [Fact]
    public void With_no_repeat_each_request_has_its_own_connection_and_is_sent_once()
    {
        using MockApplication application = Listening(
            static request =>
            {
                if (request.Body == "1")
                {
                    request.Close();
                }

                request.Write(MockApplication.Ok);
            },
            "user,no-repeat");

        Send(3);

        Assert.Equal([null, FailureText.NoResponse, null], Outcomes(3).Select(static outcome => outcome.Failure));
        Assert.Equal(["0", "1", "2"], application.Bodies);
        Assert.Equal(3, application.ConnectionCount);
    }

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, Head + "Content-Length: 2\r\n\r\no")]
    public void An_event_that_crashes_the_application_gets_three_runs(bool isStored, string lastWords)
    {
        using MockApplication application = Listening(request =>
        {
            request.Write(request.Body == "0" ? lastWords : MockApplication.Ok);
            request.Close();
        });

        SendTwo(isStored);

        Assert.Equal([false, false, false, true], Outcomes(4).Select(static outcome => outcome.IsSuccess));
        Assert.Equal(["0", "0", "0", "1"], application.Bodies);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Events_wait_in_order_until_the_application_listens(bool isStored)
    {
        using MockApplication application = new();
        Configure("user,no-repeat=" + application.Url);
        SendTwo(isStored);
        Until(() => Runner.List() is [{ Waiting: 2, Pause: "for its application", Outage.Reason: "connection refused" }], "the outage");

        application.Listen();

        Assert.Equal([false, true, true], Outcomes(3).Select(static outcome => outcome.IsAttempt));
        Assert.Equal(["0", "1"], application.Bodies);
        Until(() => Runner.List() is [{ Outage: null }], "its end");
    }

    [Fact]
    public void A_query_fails_at_once_during_an_outage_and_gets_the_body_after_it()
    {
        using MockApplication application = new();
        Configure("user,query=" + application.Url);
        Runner.Invoke(HandlerFixture.User("waits"));
        Runner.Invoke(HandlerFixture.Query("load"));
        Assert.All(Outcomes(2), static outcome => Assert.Equal("cannot connect: connection refused", outcome.Failure));

        application.Listen(static request =>
        {
            request.Write("HTTP/1.0 200 OK\r\n\r\n\0ÿ" + request.Body);
            request.Close();
        });
        Runner.Invoke(HandlerFixture.Query("load", "a"));

        Assert.All(Outcomes(4)[2..], static outcome => Assert.True(outcome.IsSuccess));
        Assert.Equal([0, 255, (byte)'a'], Assert.Single(Observer.Responses).Output);
    }

    [Fact]
    public void A_corrected_URL_gets_the_waiting_events_without_the_old_secret()
    {
        using MockApplication wrong = new();
        using MockApplication right = new();
        right.Listen();
        ConfigureWithSecret("sesame", wrong.Url);
        Send(2);
        Assert.False(Outcomes(1)[0].IsAttempt);

        Configure("user=" + right.Url);

        Until(() => right.Bodies is ["0", "1"], "both events");
        Assert.Null(right.Requests[0]["Authorization"]);
        Until(() => Runner.List() is [{ Outage: null }], "the end of the outage");
    }

    [Theory]
    [InlineData(422, 1)]
    [InlineData(503, 2)]
    public void Only_the_fatal_status_is_not_retried(int status, int runCount)
    {
        using MockApplication application = Listening(
            request => request.Write($"HTTP/1.1 {(request.Body == "0" ? status : 200)} \r\nContent-Length: 0\r\n\r\n"),
            "user,retries:1,fatal:422");

        Send(2);

        Assert.True(Outcomes(runCount + 1)[^1].IsSuccess);
        Assert.Equal($"{runCount}", application.Requests[^2]["Serf-Event-Attempt"]);
    }

    [Theory]
    [InlineData("sesame", "Bearer sesame", "Bearer ***")]
    [InlineData("Basic c2VzYW1l", "Basic c2VzYW1l", "Basic ***")]
    public void The_secret_is_sent_and_hidden_in_the_output(string secret, string header, string output)
    {
        using MockApplication application = new();
        application.Listen(static request =>
        {
            request.Write("HTTP/1.1 500 Error\r\n\r\n" + request["Authorization"]);
            request.Close();
        });
        ConfigureWithSecret(secret, application.Url);

        Send(1);

        Assert.Equal(output, TextOf(Outcomes(1)[0]));
        Assert.Equal(header, application.Requests[0]["Authorization"]);
    }

    [Fact]
    public void Each_request_of_a_backlog_has_its_own_event_and_attempt()
    {
        using MockApplication application = new();
        Configure("user,retries:1=" + application.Url);
        Send(4);
        Until(() => Runner.List() is [{ Waiting: 4, Outage: not null }], "the backlog");

        application.Listen(static request =>
            request.Write(request.Number == 2 ? "HTTP/1.1 503 \r\nContent-Length: 0\r\n\r\n" : MockApplication.Ok));

        Until(() => application.Requests.Length == 5, "all requests");
        Assert.Equal(
            [("0", "1", "1"), ("1", "2", "1"), ("1", "2", "2"), ("2", "3", "1"), ("3", "4", "1")],
            application.Requests.Select(static one => (one.Body, one["Serf-User-Ltime"], one["Serf-Event-Attempt"])));
    }

    [Fact]
    public void An_event_that_waits_during_a_reload_is_sent_with_the_new_secret()
    {
        using MockApplication application = new();
        using SemaphoreSlim answers = new(0);
        ConfigureWithSecret("old", application.Url);
        Send(2);
        Until(() => Runner.List() is [{ Waiting: 2, Outage: not null }], "the backlog");
        application.Listen(request =>
        {
            answers.Wait();
            request.Write(MockApplication.Ok);
        });
        Until(() => application.Requests.Length == 1, "the first request");

        ConfigureWithSecret("new", application.Url);
        _ = Runner.Ask();
        answers.Release(2);

        Until(() => application.Requests.Length == 2, "the second request");
        Assert.Equal(["Bearer old", "Bearer new"], application.Requests.Select(static one => one["Authorization"]));
    }

    [Fact]
    public void A_secret_of_two_lines_is_refused() =>
        Assert.Throws<SerfException>(() => ConfigureWithSecret("sesame\nEvil: 1", "http://127.0.0.1:1/"));

    // A Unix socket holds far less than the payload.
    [Theory]
    [InlineData(200, null)]
    [InlineData(413, "HTTP status 413")]
    public void A_response_may_come_before_the_end_of_a_large_request(int status, string? failure)
    {
        string path = Path.Combine(Folder, "app.sock");
        using MockApplication application = new(new UnixDomainSocketEndPoint(path)) { AnswersEarly = true };
        application.Listen(request =>
        {
            request.Write($"HTTP/1.1 {status} Early\r\nContent-Length: 0\r\n\r\n");
            Thread.Sleep(100);
            if (status != 200)
            {
                request.Close();
            }

            request.ReadBody();
        });
        Configure($"user=http://unix:{path}:/hook");

        Runner.Invoke(HandlerFixture.User("large") with { LargePayload = new byte[1 << 20] });

        Assert.Equal(failure, Outcomes(1)[0].Failure);
        Until(() => failure is not null || application.Bodies[0].Length == 1 << 20, "the whole payload");
    }

    [Fact]
    public void A_run_that_the_end_of_the_agent_cuts_off_is_repeated_with_its_key()
    {
        using MockApplication application = Listening(
            static request => request.Write(request["Serf-Event-Attempt"] == "1" ? "" : MockApplication.Ok));
        Send(1);
        Until(() => application.Requests.Length == 1, "the request");

        Leave();
        Configure("user=" + application.Url);

        Assert.Equal([FailureText.Interrupted, null], Outcomes(2).Select(static outcome => outcome.Failure));
        Assert.Single(application.Requests.Select(static request => request["Idempotency-Key"]).Distinct());
    }

    [Fact]
    public void Localhost_has_both_loopback_addresses()
    {
        Assert.SkipUnless(File.Exists("/proc/net/if_inet6") && File.ReadAllText("/proc/net/if_inet6").Contains(" lo", StringComparison.Ordinal), "no IPv6");
        using MockApplication refusing = new();
        int port = new Uri(refusing.Url).Port;
        using MockApplication application = new(new IPEndPoint(IPAddress.IPv6Loopback, port));
        application.Listen();
        Configure($"user=http://localhost:{port}");

        Send(1);

        Assert.True(Outcomes(1)[0].IsSuccess);
    }

    private static string TextOf(RunOutcome outcome) => Encoding.Latin1.GetString(outcome.Output ?? []);

    private MockApplication Listening(Action<MockApplication.Request>? answer = null, string filters = "user")
    {
        MockApplication application = new();
        application.Listen(answer ?? (static request => request.Write(MockApplication.Ok)));
        Configure($"{filters}={application.Url}");
        return application;
    }

    private void ConfigureWithSecret(string secret, string url) =>
        Runner.Configure([UrlSecret.Load(HandlerRule.Parse($"user,auth-file:{Write("token", secret)}={url}")[0], [])]);

    private void SendTwo(bool isStored)
    {
        if (isStored)
        {
            Send(2);
            return;
        }

        Runner.Invoke(HandlerFixture.User("item", "0"));
        Runner.Invoke(HandlerFixture.User("item", "1"));
    }

    private RunOutcome[] Outcomes(int count)
    {
        Until(() => Observer.Outcomes.Count >= count, $"{count} outcomes");
        return [.. Observer.Outcomes];
    }
}
