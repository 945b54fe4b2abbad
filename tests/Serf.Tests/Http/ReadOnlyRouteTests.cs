using System;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Http;

/// <summary>The read-only token on the HTTP port (<c>docs/security.md#read-only-token</c>).</summary>
public sealed class ReadOnlyRouteTests
{
    private const string Reader = $"Authorization: Bearer {HttpFixture.ReadToken}\n";
    private const string Writer = "Authorization: Bearer secret\n";

    // Every other route must be refused, including those that are added later.
    private static readonly string[] _permitted =
    [
        "GET /", "GET /healthz", "GET /readyz", "GET /metrics", "GET /v1/members", "GET /v1/members/*",
        "GET /v1/coordinates", "GET /v1/targets", "GET /v1/events", "GET /v1/events/*", "GET /v1/history", "GET /v1/info",
        "GET /v1/alarms", "GET /v1/handlers", "GET /v1/kept", "GET /v1/queues", "GET /v1/queues/*/jobs",
        "GET /v1/queues/*/failed", "GET /v1/jobs/*", "GET /v1/jobs/*/payload", "GET /v1/failed-events/*",
    ];

    public static TheoryData<string> Routes => [.. new HttpFixture().Site.Routes.Select(route => route.Line)];

    [Theory]
    [MemberData(nameof(Routes))]
    public void Only_the_listed_routes_reach_the_agent(string line)
    {
        (string answer, int callCount) = Ask(line, Reader);

        if (_permitted.Contains(line))
        {
            Assert.StartsWith("HTTP/1.1 200 ", answer, StringComparison.Ordinal);
        }
        else
        {
            Assert.StartsWith("HTTP/1.1 403 ", answer, StringComparison.Ordinal);
            Assert.EndsWith("{\"error\":\"the token is read-only\"}\n", answer, StringComparison.Ordinal);
            Assert.Equal(0, callCount);
            Assert.DoesNotContain("read-only", Ask(line, Writer).Answer, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void The_event_stream_tells_the_dashboard_that_it_may_only_read()
    {
        Assert.Contains("\r\nSerf-Access: read-only\r\n", Ask("GET /v1/events", Reader).Answer, StringComparison.Ordinal);
        Assert.DoesNotContain("Serf-Access", Ask("GET /v1/events", Writer).Answer, StringComparison.Ordinal);
    }

    [Fact]
    public void The_event_stream_tells_the_dashboard_whether_it_may_control_the_agent()
    {
        string withoutControl = new HttpFixture().Send("GET /v1/events HTTP/1.1\nHost: localhost\n\n");

        Assert.Contains("\r\nSerf-Control: true\r\n", Ask("GET /v1/events", Writer).Answer, StringComparison.Ordinal);
        Assert.DoesNotContain("Serf-Control", Ask("GET /v1/events", Reader).Answer, StringComparison.Ordinal);
        Assert.StartsWith("HTTP/1.1 200 ", withoutControl, StringComparison.Ordinal);
        Assert.DoesNotContain("Serf-Control", withoutControl, StringComparison.Ordinal);
    }

    private static (string Answer, int CallCount) Ask(string line, string token)
    {
        HttpFixture bed = new("secret", allowsControl: true);
        bed.Put("web1");
        UserEvent userEvent = new(1, ByteString.FromText("deploy"), null, coalesce: false);
        bed.Deliver(userEvent);
        bed.Agent.Queues.Queues.Add(new(ByteString.FromText("web1"), true, 0, 0, 1, 0, 0, 0, []));
        bed.Agent.Queues.Open.Add(new(userEvent.Id, userEvent, 5, JobPhase.Failed, "", JobState.New));
        bool hasId = line.Contains("/events/", StringComparison.Ordinal) || line.Contains("/jobs/", StringComparison.Ordinal);
        string name = hasId ? userEvent.Id.ToString() : "web1";
        line += line == "GET /v1/targets" ? "?port=80" : "";
        string answer = bed.Send($"{line.Replace("*", name, StringComparison.Ordinal)} HTTP/1.1\nHost: localhost\n{token}\n");
        return (answer, bed.Agent.Calls.Count);
    }
}
