using System;
using System.Collections.Generic;
using System.Text.Json.Nodes;
using Serf.Blackbox.Docs;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>Jobs with keys, through the command, the HTTP port and the Python client.</summary>
public sealed class JobKeyTests : BlackboxTest
{
    private const string Sender = """
        from serf import Serf
        print(*Serf().send_job("mail", b"anna", key="order-17"))
        """;

    [Fact]
    public void A_repeat_gets_the_first_ID_and_result_on_each_way_in()
    {
        Require.Tool("python3");
        Examples.CopyTo(Folder);
        Agent agent = StartWorker();
        using HttpPort port = new(agent.Address);

        JsonNode first = Post(port, "mail", "order-17");
        string id = (string)first["id"]!;
        Assert.False((bool)first["repeat"]!);
        Assert.Contains("sent to anna", agent.Run("event", "-key=order-17", "-wait", "mail", "anna"), StringComparison.Ordinal);

        Assert.Equal($$"""{"id":"{{id}}","repeat":true}""", Post(port, "mail", "order-17").ToJsonString());
        Assert.Contains("sent to anna", port.Post("/v1/event/mail?wait=30s", "anna", "order-17").Body, StringComparison.Ordinal);
        Assert.Equal($"Event 'mail' is a repeat of {id}\n", agent.Cli("event", "-key=order-17", "mail", "anna").Output);
        Assert.Equal(
            $$"""{"event":"mail","id":"{{id}}","coalesce":true,"repeat":true}""" + "\n",
            agent.Cli("event", "-key=order-17", "-format=json", "mail", "anna").Output);
        Dictionary<string, string> variables = new() { ["SERF_RPC_ADDR"] = agent.Rpc, ["PYTHONDONTWRITEBYTECODE"] = "1" };
        Assert.Equal($"{id} True\n", CliResult.Of("python3", variables, [Write("sender.py", Sender)]).Output);
        Assert.False((bool)Post(port, "mail", "order-18")["repeat"]!);
    }

    [Fact]
    public void A_key_that_cannot_be_used_is_an_error()
    {
        Agent agent = StartWorker();
        using HttpPort port = new(agent.Address);

        AssertFails("knows no queue \"news\"", agent.Cli("event", "-key=k", "news"));
        AssertFails("-key must not be empty", agent.Cli("event", "-key=", "mail"));
        AssertFails("-key is for one job", agent.Cli("event", "-key=k", "-stdin", "mail"));
        Assert.Equal(409, port.Post("/v1/event/news", "anna", "k").Status);
        Assert.Equal(409, port.Post("/v1/event/mail", "anna", "").Status);

        agent.Run("event", "-wait", "news", "last");
        Assert.Equal(["last"], Recorded("news"));
    }

    [Fact]
    public void A_key_creates_the_queue_of_a_name_without_a_handler()
    {
        Agent agent = StartWorker();
        using HttpPort port = new(agent.Address);

        JsonNode[] answers = [Post(port, "mial", "k"), Post(port, "mial", "k")];
        string delayed = agent.Run("event", "-print-id", "-key=k", "-delay=1h", "remind");

        Assert.Equal((string)answers[0]["id"]!, (string)answers[1]["id"]!);
        Assert.Contains("did you mean \"mail\"", (string)answers[0]["warning"]!, StringComparison.Ordinal);
        Assert.Contains(delayed.Trim(), agent.Run("queue", "-list", "remind"), StringComparison.Ordinal);
    }

    [Fact]
    public void The_repeat_of_a_failed_job_is_an_error_and_that_of_a_discarded_one_a_new_job()
    {
        Agent agent = StartWorker();
        using HttpPort port = new(agent.Address);
        (int status, string body) = port.Post("/v1/event/broken?wait=30s", "anna", "k");
        string id = (string)JsonNode.Parse(body.Split('\n')[0])!["id"]!;
        Assert.Equal(424, status);

        (status, body) = port.Post("/v1/event/broken", "anna", "k");
        Assert.Equal(409, status);
        Assert.Contains($"/v1/jobs/{id}/retry", body, StringComparison.Ordinal);
        AssertFails($"serf queue -retry={id}", agent.Cli("event", "-key=k", "broken", "anna"));

        agent.Run("queue", $"-cancel={id}");
        JsonNode again = Post(port, "broken", "k");
        Assert.False((bool)again["repeat"]!);
        Assert.NotEqual(id, (string)again["id"]!);
    }

    private static void AssertFails(string reason, CliResult result)
    {
        Assert.Equal(1, result.ExitCode);
        Assert.Contains(reason, result.Output + result.Error, StringComparison.Ordinal);
    }

    private static JsonNode Post(HttpPort port, string name, string key)
    {
        (int status, string body) = port.Post("/v1/event/" + name, "anna", key);
        Assert.Equal(200, status);
        return JsonNode.Parse(body)!;
    }

    private Agent StartWorker()
    {
        string address = NextAddress();
        string[] flags =
        [
            HttpPort.Flag(address), $"-event-store={PathOf("store")}", "-event-handler=one:mail=echo sent to $(cat)",
            "-event-handler=one:broken=exit 3", $"-event-handler=user:news=cat >>{PathOf("news")}",
        ];
        return Keep(new Agent(Binaries.Ours, "n1", address, flags)).Started();
    }
}
