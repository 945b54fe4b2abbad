using System;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Api.Http;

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

    [Fact]
    public void A_client_that_may_be_gone_is_probed_before_the_answer()
    {
        HttpFixture bed = new();
        bed.Send("POST /v1/event/a?wait=5m HTTP/1.1\nHost: web1\n\n");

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
