using System;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>Work queues over HTTP, on a node that is no worker.</summary>
public sealed class HttpQueueTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void Jobs_are_listed_retried_and_cancelled()
    {
        Agent a = StartWithPort("a");
        using HttpPort port = new(a.Address);
        Eventually.True("the queue is created", _patience, () => port.Post("/v1/queues/mail/create", "").Status == 200);
        string[] ids = [.. Enumerable.Range(0, 3).Select(number => (string)Json(port.Post("/v1/event/mail", $"{number}"))["id"]!)];
        Assert.Equal(3, (int)Json(port.Get("/v1/queues"))["queues"]![0]!["waiting"]!);
        JsonNode list = Json(port.Get("/v1/queues/mail/jobs?state=waiting&limit=2"));
        Assert.Equal(ids[..2], list["jobs"]!.AsArray().Select(job => (string)job!["id"]!));
        Assert.True((bool)list["more"]!);
        Assert.Equal(409, port.Post($"/v1/jobs/{ids[0]}/retry", "").Status);

        Agent b = StartWithPort("b", $"-join={a.Gossip}", $"-event-handler=one:mail,retries:0=test -e {PathOf("mended")}");
        AwaitMetric(port, """serf_jobs{queue="mail",state="failed"} 3""");
        Assert.Equal("exit status 1", (string)Json(port.Get($"/v1/jobs/{ids[0]}"))["reason"]!);
        Assert.Equal(409, port.Post("/v1/queues/mail/delete", "").Status);

        using HttpPort worker = new(b.Address);
        Assert.True((bool)Json(worker.Post("/v1/drain", ""))["draining"]!);
        Write("mended", "");
        Assert.Equal((200, "{}\n"), port.Post($"/v1/jobs/{ids[0]}/cancel", ""));
        Assert.Equal("cancelled", (string)Json(worker.Get($"/v1/jobs/{ids[0]}"))["state"]!);
        Assert.Equal((200, "{}\n"), port.Post($"/v1/jobs/{ids[1]}/retry", ""));
        Assert.Equal((200, "{\"retried\":1}\n"), port.Post("/v1/queues/mail/retry", ""));
        AwaitMetric(port, """serf_job_workers{queue="mail",state="draining"} 1""");
        AwaitMetric(worker, """serf_jobs{queue="mail",state="waiting"} 2""");

        Assert.False((bool)Json(worker.Post("/v1/resume", ""))["draining"]!);
        AwaitMetric(port, """serf_jobs_succeeded_total{queue="mail"} 2""");
        JsonNode ended = Json(port.Get($"/v1/jobs/{ids[2]}"));
        Assert.Equal(("succeeded", "b"), ((string)ended["state"]!, (string)ended["node"]!));

        b.Run("leave");
        Eventually.True("the queue is deleted", _patience, () => port.Post("/v1/queues/mail/delete", "").Status == 200);
        Assert.Empty(Json(port.Get("/v1/queues"))["queues"]!.AsArray());
    }

    private static void AwaitMetric(HttpPort port, string line) => Eventually.True(
        line,
        _patience,
        () => port.Get("/metrics").Body.Contains(line + "\n", StringComparison.Ordinal),
        () => port.Get("/v1/queues").Body);

    private static JsonNode Json((int Status, string Body) answer)
    {
        Assert.True(answer.Status == 200, answer.Body);
        return JsonNode.Parse(answer.Body)!;
    }

    private Agent StartWithPort(string name, params string[] flags)
    {
        string address = NextAddress();
        string control = "-config-file=" + Write(name + ".json", """{"http_control": true}""");
        string[] all = [HttpPort.Flag(address), control, $"-event-store={PathOf(name)}", .. flags];
        return Keep(new Agent(Binaries.Ours, name, address, all)).Started();
    }
}
