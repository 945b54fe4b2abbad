using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>What operators see of delayed jobs, and what their commands do with them.</summary>
public sealed class DelayViewTests : QueueTest
{
    private const string Time = @"\d{4}-\d\d-\d\dT[\d:.]+Z";

    [Fact]
    public void The_queue_and_top_show_them_apart_from_waiting_jobs()
    {
        Agent agent = Drained();
        string late = Delay(agent, "3d", "late");
        string soon = Delay(agent, "2h", "soon");
        agent.Run("event", "queue", "now");

        Assert.Matches(@"WORKERS +DELAYED\nqueue +1 +0 +0 .* 2 \(next in [12]h\d+m\)\n", agent.Run("queue"));
        Assert.Matches("jobs: 1 waiting, 0 running, 0 failed, 2 delayed\n(?s:.*)DELAYED\n", agent.Run("top"));
        Assert.Matches($@"\n{soon} +queue +delayed +0 +- +- +due {Time} \(in [12]h\d+m\) +soon\n", agent.Run("queue", "-list"));
        Assert.Matches($@"State: +delayed\n(?s:.*)Due: +{Time} \(in [23]d\d+h\)\n", agent.Run("queue", $"-id={late}"));
        Assert.Equal(["soon", "late"], Payloads(agent, "delayed"));
        Assert.Equal(["now"], Payloads(agent, "waiting"));

        JsonNode queue = Json(agent, "queue")["queues"]![0]!;
        JsonNode job = Json(agent, "queue", $"-id={soon}");
        Assert.Equal((1, 2), ((int)queue["waiting"]!, (int)queue["delayed"]!));
        Assert.Equal(("delayed", (string)queue["next_due"]!), ((string)job["state"]!, (string)job["due"]!));
        Assert.InRange(((DateTimeOffset)job["due"]! - (DateTimeOffset)job["time"]!).TotalMinutes, 110, 130);
    }

    [Fact]
    public void The_ports_count_them_in_no_released_figure()
    {
        Agent agent = WithPort();
        using HttpPort port = new(agent.Address);
        string[] before = Series(port);
        string id = Delay(agent, "2h", "soon");

        JsonNode job = JsonNode.Parse(port.Get($"/v1/jobs/{id}").Body)!;
        long due = ((DateTimeOffset)job["due"]!).ToUnixTimeMilliseconds();
        Eventually.True("the page is renewed", Eventually.Patience, () => Series(port).Except(before).Any());
        string[] changed = [.. Series(port).Except(before)];
        Assert.Equal(2, changed.Length);
        Assert.Equal("""serf_jobs_delayed{queue="queue"} 1""", changed[0]);
        Assert.StartsWith($$"""serf_jobs_next_due_timestamp_seconds{queue="queue"} {{due / 1000}}""", changed[1], StringComparison.Ordinal);
        Assert.Equal("delayed", (string)job["state"]!);
        Assert.Matches("\"waiting\":0,.*\"oldest\":null,.*\"delayed\":1,", port.Get("/v1/queues").Body);
        Assert.Contains(id, port.Get("/v1/queues/queue/jobs?state=delayed").Body, StringComparison.Ordinal);
        Assert.DoesNotContain(id, port.Get("/v1/queues/queue/jobs?state=waiting").Body, StringComparison.Ordinal);

        // A released client counts the waiting jobs of a list, and takes a new state of its own job for an end.
        using RpcConnection client = agent.Connect();
        Assert.Equal("delayed", StateIn(client.Call("jobs", new() { ["Name"] = "queue" }, hasReplyBody: true)));
        Assert.Equal("waiting", StateIn(client.Call("jobs", new() { ["ID"] = id }, hasReplyBody: true)));

        Assert.Equal(400, port.Post("/v1/queues/queue/clear?state=failed", "").Status);
        Assert.Contains("\"kept_delayed\":1", port.Post("/v1/queues/queue/clear?state=waiting", "").Body, StringComparison.Ordinal);
        Assert.StartsWith("{\"jobs\":1,\"delayed\":1,", port.Post("/v1/queues/queue/clear", "").Body, StringComparison.Ordinal);

        static string[] Series(HttpPort port) =>
            [.. port.Get("/metrics").Body.Split('\n').Where(line => line.StartsWith("serf_jobs", StringComparison.Ordinal))];
    }

    [Theory]
    [InlineData("-clear", "Cancelled 1 job waiting and 2 delayed in 'queue'\n", 0, 0)]
    [InlineData("-clear -state=delayed", "Cancelled 2 jobs delayed in 'queue'\n", 1, 0)]
    [InlineData("-clear -state=waiting", "Cancelled 1 job waiting in 'queue'; kept 2 delayed, 0 running and 0 failed\n", 0, 2)]
    [InlineData("-clear -state=failed", "Discarded 0 jobs that had failed in 'queue'\n", 1, 2)]
    public void Clearing_cancels_the_jobs_that_it_names(string flags, string text, int waiting, int delayed)
    {
        Agent agent = Drained();
        Delay(agent, "1h", "a");
        Delay(agent, "2h", "b");
        agent.Run("event", "queue", "now");

        Assert.Equal(text, agent.Run(["queue", .. flags.Split(' '), "queue"]));
        Assert.Equal((waiting, delayed), (Payloads(agent, "waiting").Length, Payloads(agent, "delayed").Length));
    }

    [Fact]
    public void Deleting_a_queue_counts_and_cancels_them()
    {
        Agent agent = Life("n0", null);
        Eventually.True("the queue is created", Patience, () => agent.Cli("queue", "-create", "queue").Output.Contains("exists", StringComparison.Ordinal));
        string id = Delay(agent, "1h", "a");
        agent.Run("event", "queue", "now");

        Assert.Equal("Queue 'queue' is deleted, with 2 jobs (1 delayed)\n", agent.Run("queue", "-delete", "queue"));
        Assert.Equal("cancelled", (string)Json(agent, "queue", $"-id={id}")["state"]!);
    }

    [Fact]
    public void Neither_a_drain_nor_a_skip_nor_a_retry_touches_them()
    {
        Agent agent = Life("n0", null, Handler);
        string id = Delay(agent, "1h", "a");

        Assert.Equal("This node is draining, and is idle\n", agent.Run("queue", "-drain", "-wait"));
        Assert.Equal(1, agent.Cli("handlers", $"-skip=sh {Script}").ExitCode);
        Assert.Contains("has not failed: it is delayed", agent.Cli("queue", $"-retry={id}").Output, StringComparison.Ordinal);
        Assert.Contains("'serf queue -clear -state=waiting'", agent.Cli("queue", "-delete", "queue").Output, StringComparison.Ordinal);
        Assert.Equal(["a"], Payloads(agent, "delayed"));
    }

    [Fact]
    public void A_wait_that_ends_too_early_says_when_the_job_runs()
    {
        Agent sender = BesideWorker();

        CliResult result = sender.Cli("event", "-delay=1h", "-wait=1s", "queue", "a");

        Assert.Equal(1, result.ExitCode);
        Assert.Matches($"Error: the job is still delayed\nThe job stays .* no earlier than {Time}. To drop it: ", result.Error);
        Assert.Equal(["a"], Payloads(sender, "delayed"));
    }

    [Theory]
    [InlineData("-wait")]
    [InlineData("-follow")]
    public void A_wait_lasts_until_the_job_has_run_and_not_for_other_handlers(string flag)
    {
        Agent sender = BesideWorker("-event-handler=user:queue=true");

        CliResult result = sender.Cli("event", "-delay=2s", flag, "queue", "bad");

        Assert.Equal(1, result.ExitCode);
        Assert.Matches("n1: failed: exit status 3(?s:.*)0 of 1 nodes succeeded", result.Output + result.Error);
        Assert.Contains("broken", result.Output, StringComparison.Ordinal);
        Assert.Equal(0, sender.Cli("event", "-delay=1s", flag, "queue", "good").ExitCode);
        Assert.Equal([("good", "n1")], Ledger("end"));
    }

    [Fact]
    public void The_history_has_the_time_and_a_cancellation_ends_a_wait()
    {
        Agent sender = BesideWorker();
        string id = Delay(sender, "1h", "a");

        Assert.Matches($@"queue a, from n0, delayed until [\d-]+ [\d:]+Z \({id}\)\n", sender.Run("history"));
        Assert.Contains($"\"due\":\"{Json(sender, "queue", $"-id={id}")["due"]}\"", sender.Run("history", "-format=json"), StringComparison.Ordinal);
        Assert.Matches($"^The job is delayed until {Time} ", sender.Cli("history", $"-id={id}").Error);

        SerfProcess follower = Keep(new SerfProcess(Binaries.Ours, ["history", $"-rpc-addr={sender.Rpc}", "-follow", $"-id={id}"]));
        Eventually.True("the follower waits", Patience, () => follower.Error.Contains("delayed until", StringComparison.Ordinal), follower.Describe);
        Assert.Equal($"Job {id} is cancelled\n", sender.Run("queue", $"-cancel={id}"));

        Assert.Equal(1, follower.WaitForExit());
        Assert.Contains("the job was cancelled", follower.Error, StringComparison.Ordinal);
        Assert.Empty(Payloads(sender, "delayed"));
    }

    [Fact]
    public void The_dashboard_shows_their_time_and_cancels_one()
    {
        Require.Browser();
        Agent agent = WithPort();
        Delay(agent, "3d", "late");
        Delay(agent, "2h", "soon");
        Browser browser = Keep(new Browser(PathOf("browser")));

        browser.Open($"http://{agent.Address}:{HttpPort.Port}/#queue=queue");
        browser.AwaitText("#queue-list", "2 delayed, next in 2 h");
        browser.AwaitText("#queue-list", "0 waiting");
        browser.AwaitText("header:not(.alarm)", "No failed rollout");
        browser.AwaitText("#jobs", "Due in 3 days");
        browser.Click("#jobs .cut");
        browser.AwaitText("#event-facts", "with a delay until");
        browser.AwaitText("#timeline", "queue soon\ndelayed");
        browser.Click("#jobs .action");
        browser.Click("#yes");
        browser.AwaitText("#queue-list", "1 delayed, next in 3 days");
        Assert.Empty(browser.Surprises);
    }

    private static string Delay(Agent agent, string delay, string payload) =>
        agent.Run("event", "-print-id", $"-delay={delay}", "queue", payload).Trim();

    private static JsonNode Json(Agent agent, params string[] command) => JsonNode.Parse(agent.Run([.. command, "-format=json"]))!;

    private static string[] Payloads(Agent agent, string state) =>
        [.. Json(agent, "queue", $"-state={state}")["jobs"]!.AsArray().Select(job => (string)job!["payload"]!)];

    private static string StateIn(RpcReply reply) =>
        (string)((Dictionary<string, object?>)((List<object?>)reply.Body!["Jobs"]!).Single()!)["State"]!;

    private Agent Drained()
    {
        Agent agent = Life("n0", null, Handler);
        agent.Run("queue", "-drain");
        return agent;
    }

    private Agent WithPort()
    {
        string address = NextAddress();
        string config = Write("port.json", $$"""{"http_addr": "{{address}}:{{HttpPort.Port}}", "http_control": true}""");
        return Keep(new Agent(Binaries.Ours, "n0", address, [$"-event-store={PathOf("events")}", $"-config-file={config}", Handler])).Started();
    }

    private Agent BesideWorker(params string[] flags)
    {
        Agent sender = Life("n0", null, flags);
        AwaitWhole(sender, Life("n1", sender, [Handler, .. flags]));
        AwaitOutput(sender, "\"node\": \"n1\"", "queue", "-format=json");
        return sender;
    }
}
