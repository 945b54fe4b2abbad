using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>After the fix of a handler, one command runs what it has missed.</summary>
public sealed class FailedEventTests : BlackboxTest
{
    private string Script => $"test ! -e {PathOf("broken")} && cat >>{PathOf("done")}";

    [Fact]
    public void The_advised_command_runs_a_corrected_handler_for_all_failed_events_and_names_a_node_that_is_down()
    {
        Configure("user:item=./missing");
        (Agent a, Agent b) = Pair();
        Send(a, "1", "2", "3");
        AwaitTop(a, "failed_events", """[{"name":"item","node":"b","count":3}]""");
        Assert.Contains("run: serf event -retry-failed item\n", a.Cli("top").Error, StringComparison.Ordinal);
        Assert.Equal(3, a.Run("event", "-retry-failed", "-dry-run", "item").Split("exit status 127").Length - 1);
        Assert.Equal(1, a.Cli("event", "-retry-failed", "item").ExitCode);

        Configure($"user:item={Script}");
        b.Run("reload");

        Assert.Equal("a: nothing to retry\nb: 3 of 3 events succeeded\n", a.Run("event", "-retry-failed", "item"));
        Assert.Equal(["1", "2", "3"], Done());
        AwaitTop(a, "alarms", "[]");
        b.Process.Send(Signal.Kill);
        b.Process.WaitForExit();
        CliResult result = a.Cli("event", "-retry-failed", "item");
        Assert.Equal(1, result.ExitCode);
        Assert.Matches("b: (down|no answer)\n", result.Output);
    }

    [Fact]
    public void Events_that_met_a_mistyped_filter_or_have_succeeded_run_again_since_a_time()
    {
        Configure($"user:itme={Script}");
        (Agent a, Agent b) = Pair();
        string id = a.Cli("event", "-wait", "-coalesce=false", "item", "1").Output.Split('\n')[0]["Event ".Length..];
        a.Cli("event", "-wait", "-coalesce=false", "item", "2");
        Configure($"user:item={Script}");
        b.Run("reload");

        a.Run("event", $"-retry={id}");
        a.Run("event", $"-retry={id}");
        Assert.EndsWith("b: 2 events would run\n", a.Run("event", "-retry-failed", "-since=1h", "-dry-run", "item"), StringComparison.Ordinal);
        Assert.Equal(["1"], Done());
        Assert.Equal("b: 2 of 2 events succeeded\n", a.Run("event", "-retry-failed", "-since=1h", "-node=b", "item"));
        Assert.Equal(["1", "1", "2"], Done());
    }

    [Fact]
    public void A_backlog_shows_on_the_sender_and_goes_on_when_its_bad_event_is_given_up()
    {
        Configure($"user:item,retries:20=read p && test $p != bad && echo $p >>{PathOf("done")}");
        (Agent a, _) = Pair();
        string bad = a.Run("event", "-coalesce=false", "-print-id", "item", "bad").Trim();
        Send(a, "1");
        Eventually.True("the backlog shows", Eventually.Patience, () => a.Run("top").Contains("2 waiting for handlers on b\n", StringComparison.Ordinal));
        CliResult waited = a.Cli("event", "-wait=2s", "-coalesce=false", "item", "2");
        Assert.Contains("b: not finished (waiting in line)\n", waited.Output, StringComparison.Ordinal);
        using HttpPort port = new(a.Address);
        Assert.Equal(424, port.Post($"/v1/events/{bad}/cancel", "").Status);

        a.Run("event", $"-cancel={bad}");

        Eventually.True("the others have run", Eventually.Patience, () => Done() is ["1", "2"]);
        Assert.Equal("a: 0 events failed\nb: 0 events failed\n", a.Run("event", "-retry-failed", "-dry-run", "item"));
    }

    [Fact]
    public void Http_lists_discards_and_retries_and_a_metric_has_the_count()
    {
        Write("broken", "");
        Configure($"user:item={Script}");
        (Agent a, _) = Pair();
        Send(a, "1", "2");
        using HttpPort port = new(a.Address);
        Eventually.True("the metric has both", Eventually.Patience, () =>
            port.Get("/metrics").Body.Contains("serf_failed_events{name=\"item\",member=\"b\"} 2", StringComparison.Ordinal));
        JsonNode first = NodeB(port.Get("/v1/failed-events/item?limit=1").Body)["events"]!.AsArray().Single()!;
        Assert.Equal(("1", "exit status 1"), ((string)first["payload"]!, (string)first["reason"]!));

        Assert.Equal(1, (int)NodeB(port.Post($"/v1/events/{first["id"]}/cancel", "").Body)["discarded"]!);
        File.Delete(PathOf("broken"));
        Assert.Equal(200, port.Post("/v1/failed-events/item/retry?node=b", "").Status);

        Eventually.True("the retry has ended", Eventually.Patience, () =>
            !(bool)NodeB(port.Get("/v1/failed-events/item?limit=0").Body)["retry"]!["running"]!);
        Assert.Equal(["2"], Done());
        Write("broken", "");
        a.Cli("event", "-wait", "-coalesce=false", "item", "3");
        Assert.Equal(1, (int)NodeB(port.Post("/v1/failed-events/item/clear", "").Body)["discarded"]!);
        Assert.Equal(400, port.Post("/v1/failed-events/item/retry?node=nobody", "").Status);
    }

    [Fact]
    public void A_protected_name_needs_a_signed_retry_which_runs_no_unsigned_event()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("anna")).Output.Trim();
        string sign = "-sign=" + PathOf("anna");
        Write("broken", "");
        Configure($"user:item={Script}");
        (Agent a, _) = Pair("-config-file=" + Write("signers.json", $$"""{"signers": {"item": ["anna:{{key}}"]} }"""));
        a.Cli("event", "-wait", "-coalesce=false", sign, "item", "signed");
        a.Cli("event", "-wait", "-coalesce=false", "item", "forged");
        File.Delete(PathOf("broken"));

        Assert.Contains("b: refused: the retry is not signed\n", a.Cli("event", "-retry-failed", "item").Output, StringComparison.Ordinal);
        Assert.Empty(Done());
        Assert.Contains(
            "b: 1 of 2 events succeeded, 1 failed (refused: it is not signed)\n",
            a.Cli("event", "-retry-failed", sign, "item").Output,
            StringComparison.Ordinal);
        Assert.Equal(["signed"], Done());
    }

    private static JsonNode NodeB(string body) => JsonNode.Parse(body)!["nodes"]!.AsArray()[^1]!;

    private static void Send(Agent agent, params string[] payloads) =>
        Array.ForEach(payloads, payload => agent.Run("event", "-coalesce=false", "item", payload));

    private static void AwaitTop(Agent agent, string key, string json) => Eventually.True(
        $"top has {json}", Eventually.Patience, () => JsonNode.Parse(agent.Run("top", "-format=json"))![key]?.ToJsonString() == json);

    private string[] Done() => File.Exists(PathOf("done")) ? File.ReadAllLines(PathOf("done")) : [];

    private void Configure(string handler) =>
        Write("b.json", new JsonObject { ["event_handlers"] = new JsonArray(handler) }.ToJsonString());

    // Only the second has a handler.
    private (Agent Sender, Agent Handler) Pair(params string[] flags)
    {
        string address = NextAddress();
        Agent a = Keep(new Agent(Binaries.Ours, "a", address, [HttpPort.Flag(address)])).Started();
        Agent b = Start("b", [$"-join={a.Gossip}", $"-config-file={PathOf("b.json")}", .. flags]);
        a.AwaitStatuses("a=alive b=alive", Eventually.Patience);
        return (a, b);
    }
}
