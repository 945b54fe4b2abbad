using System;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Http;

/// <summary>The status of a request that sends an event or waits for one.</summary>
public sealed class HttpWaitTests
{
    private const string Id = "5-0000000000000006";

    [Theory]
    [InlineData("POST /v1/event/a?wait=5m", "", "200")]
    [InlineData("POST /v1/event/a?wait=5m", "exit status 3", "424")]
    [InlineData("POST /v1/event/a?wait=5m&expect=1", "exit status 3", "200")]
    [InlineData("POST /v1/event/a?wait=5m&counts=true", "exit status 3", "424")]
    [InlineData($"POST /v1/events/{Id}/retry?wait=5m", "exit status 3", "424")]
    [InlineData($"GET /v1/events/{Id}?wait=5m", "exit status 3", "424")]
    public void A_wait_is_answered_at_its_end_with_the_last_line_of_each_node_and_the_verdict(
        string request, string failure, string status)
    {
        HttpFixture bed = new();
        string early = bed.Send(request + " HTTP/1.0\n\n");
        Report(bed, "a", RunState.Waiting);
        Report(bed, "a", RunState.Ended, failure);
        Report(bed, "b", RunState.Ended);
        bed.Pass(TimeSpan.FromSeconds(40));
        Assert.Equal("", early + bed.Take());

        bed.Agent.LastRuns!.Ended();

        string answer = bed.Take();
        JsonNode[] lines = [.. answer.Split("\r\n\r\n")[1].TrimEnd().Split('\n').Select(static one => JsonNode.Parse(one)!)];
        Assert.Equal(status, answer[9..12]);
        Assert.Equal(request.Contains("/event/", StringComparison.Ordinal) ? Id : null, (string?)lines[0]["id"]);
        Assert.Equal(["ended", "ended"], lines.Select(static line => (string?)line["state"]).OfType<string>());
        Assert.Equal(("done", status == "200"), ((string?)lines[^1]["kind"], (bool)lines[^1]["success"]!));
    }

    [Theory]
    [InlineData("POST /v1/event/a?wait=5m", "", "424")]
    [InlineData("POST /v1/event/a?wait=5m", "Idempotency-Key: k\n", "503")]
    [InlineData("POST /v1/event/a?wait=5m&output=true", "", "200")]
    [InlineData($"POST /v1/events/{Id}/retry?wait=5m", "", "424")]
    [InlineData($"GET /v1/events/{Id}?wait=5m", "", "503")]
    public void A_stopping_agent_answers_a_wait_and_with_a_5xx_only_if_it_is_safe_to_repeat(
        string request, string header, string status)
    {
        HttpFixture bed = new();
        string answer = bed.Send($"{request} HTTP/1.0\n{header}\n");

        bed.Session.AgentStopping();

        answer += bed.Take();
        JsonNode last = JsonNode.Parse(answer.TrimEnd().Split('\n')[^1])!;
        Assert.Equal(status, answer[9..12]);
        Assert.Contains($"stops before the result of {Id}", (string)last["error"]!, StringComparison.Ordinal);
        Assert.Equal(status == "503" ? null : false, (bool?)last["success"]);
    }

    [Theory]
    [InlineData("POST", "/v1/event/a?wait=")]
    [InlineData("GET", $"/v1/events/{Id}?wait=")]
    public void An_empty_wait_is_refused(string method, string path)
    {
        HttpFixture bed = new();

        Assert.Equal(400, bed.Get(path, "", method).Status);
        Assert.Empty(bed.Agent.Calls);
    }

    [Fact]
    public void A_node_that_cannot_take_a_job_as_things_are_lets_its_sender_repeat_it()
    {
        HttpFixture bed = new();
        (bed.Agent.Refusal, bed.Agent.RefusalKind) = ("no", EventRejectionKind.Unfit);

        Assert.Equal(503, bed.Get("/v1/event/a?delay=1h", "", "POST").Status);
    }

    [Fact]
    public void A_large_payload_for_a_name_that_is_no_queue_is_told_so()
    {
        HttpFixture bed = new();
        bed.Agent.Refusal = "user event exceeds configured limit of 512 bytes before encoding";

        string answer = bed.Send($"POST /v1/event/qq HTTP/1.0\nContent-Length: 10000\n\n{new string('x', 10_000)}");

        Assert.Matches("-file=.*qq.. is no queue", answer + bed.Take());
    }

    [Fact]
    public void A_client_that_may_be_gone_is_probed_before_the_answer()
    {
        HttpFixture bed = new();
        bed.Send("POST /v1/event/a?wait=5m HTTP/1.1\nHost: localhost\n\n");

        Assert.True(bed.Session.EndInput());
        bed.Pass(TimeSpan.FromSeconds(1));

        Assert.Equal("HTTP/1.1 100 Continue\r\n\r\n", bed.Take());
    }

    [Theory]
    [InlineData(EventRejectionKind.UnusableKey)]
    [InlineData(EventRejectionKind.FailedJob)]
    internal void An_event_is_never_sent_without_its_key(EventRejectionKind kind)
    {
        HttpFixture bed = new();
        (bed.Agent.Refusal, bed.Agent.RefusalKind) = ("no", kind);

        Assert.Equal((409, "{\"error\":\"no\"}\n"), bed.Get("/v1/event/a", "Idempotency-Key: k\n", "POST"));
        Assert.Single(bed.Agent.Calls);
    }

    [Theory]
    [InlineData("Idempotency-Key:\n", null, 409)]
    [InlineData("Idempotency-Key: \"\"\n", null, 409)]
    [InlineData("Idempotency-Key: a\nIdempotency-Key: b\n", null, 409)]
    [InlineData("Idempotency-Key: a\n", "no route to host", 503)]
    public void A_key_that_would_not_hold_reaches_no_node(string headers, string? notReadyReason, int status)
    {
        HttpFixture bed = new();
        bed.Agent.NotReadyReason = notReadyReason;

        Assert.Equal(status, bed.Get("/v1/event/a", headers, "POST").Status);
        Assert.Empty(bed.Agent.Calls);
    }

    private static void Report(HttpFixture bed, string node, RunState state, string failure = "") =>
        bed.Agent.LastRuns!.Reported(
            ByteString.FromText(node),
            new EventReport(state, state == RunState.Ended ? [new("./a", 1, failure, default, 1, [], true)] : []));
}
