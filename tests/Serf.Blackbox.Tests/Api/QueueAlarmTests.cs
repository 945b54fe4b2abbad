using System;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>The alarms of a queue reach <c>serf top</c>, the HTTP port and the metrics of a node that is no worker.</summary>
public sealed class QueueAlarmTests : BlackboxTest
{
    private const string Series = """serf_jobs_alarm{queue="mail",kind="queue-failed"} 1""";

    [Fact]
    public void A_failed_job_is_red_everywhere_until_the_remedy_has_run()
    {
        string address = NextAddress();
        Agent a = Keep(new Agent(Binaries.Ours, "a", address, [HttpPort.Flag(address), $"-event-store={PathOf("a")}"]))
            .Started();
        Start(
            "b", $"-join={a.Gossip}", $"-event-store={PathOf("b")}",
            $"-event-handler=one:mail,retries:0=test -e {PathOf("mended")}");
        using HttpPort port = new(address);
        Eventually.True("the queue is known", Eventually.Patience, () => Has(port, "/v1/queues", "mail"));

        a.Run("event", "mail", "hello");
        Eventually.True("the metric is there", Eventually.Patience, () => Has(port, "/metrics", Series));
        JsonNode top = JsonNode.Parse(a.Run("top", "-format=json"))!;
        JsonNode alarm = Assert.Single(top["alarms"]!.AsArray())!;
        Assert.False((bool)top["ok"]!);
        Assert.Equal(("mail", "exit status 1"), ((string)alarm["name"]!, (string)alarm["reason"]!));
        Assert.True(JsonNode.DeepEquals(top["alarms"], JsonNode.Parse(port.Get("/v1/alarms").Body)!["alarms"]));
        Assert.Contains("serf queue -retry-failed mail ", (string)alarm["remedy"]!, StringComparison.Ordinal);

        Write("mended", "");
        a.Run("queue", "-retry-failed", "mail");
        Eventually.True("the metric is gone", Eventually.Patience, () => !Has(port, "/metrics", Series));
        Assert.True((bool)JsonNode.Parse(a.Run("top", "-format=json"))!["ok"]!);
    }

    private static bool Has(HttpPort port, string path, string text) =>
        port.Get(path).Body.Contains(text, StringComparison.Ordinal);
}
