using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Docs;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>Delayed jobs, through the command, the HTTP port and the Python client.</summary>
public sealed class DelaySenderTests : BlackboxTest
{
    private const string Sender = """
        import sys
        from serf import Serf
        Serf().send_job("mail", b"python", delay=float(sys.argv[1]))
        """;

    [Fact]
    public void No_way_in_runs_the_job_before_its_time()
    {
        Require.Tool("python3");
        Agent worker = StartWorker();
        Agent sender = StartStoring("n2", $"-join={worker.Gossip}");
        AwaitQueue(sender);
        using HttpPort port = new(sender.Address);
        string file = Write("attachment", "text");
        long earliest = DateTimeOffset.UtcNow.AddSeconds(3).ToUnixTimeMilliseconds();

        JsonNode command = JsonNode.Parse(sender.Run("event", "-delay=3s", "-format=json", "mail", "command"))!;
        JsonNode http = JsonNode.Parse(port.Post("/v1/event/mail?delay=3s", "http").Body)!;
        sender.Run("event", "-delay=3s", "-node=n1", "-expires=1m", $"-file={file}", "mail", "options");
        Assert.Equal(0, Shell(sender, "printf 'one\\ntwo\\n' | $serf event -stdin -delay=3s mail").ExitCode);
        Assert.Equal("", SendWithPython(sender, "3").Error);
        sender.Run("event", "-delay=3s", "-wait", "mail", "awaited");

        Assert.Contains(Recorded("runs"), static line => line.StartsWith("awaited ", StringComparison.Ordinal));
        Dictionary<string, long> starts = AwaitStarts(7);
        Assert.Equal(["awaited", "command", "http", "one", "options", "python", "two"], starts.Keys.Order());
        Assert.All(starts.Values, start => Assert.InRange(start, earliest, long.MaxValue));
        Assert.InRange(DueOf(command), earliest, long.MaxValue);
        Assert.InRange(DueOf(http), DueOf(command), long.MaxValue);
    }

    [Fact]
    public void Python_waits_until_the_members_have_confirmed_a_new_queue()
    {
        Require.Tool("python3");
        Agent first = StartStoring("n1");
        Agent second = StartStoring("n2", $"-join={first.Gossip}");
        second.Run("wait", "-alive=2");

        CliResult result = SendWithPython(second, "86400");

        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        AwaitQueue(first);
    }

    [Fact]
    public void A_repeat_keeps_the_first_time_and_a_delay_of_zero_is_none()
    {
        Agent agent = StartWorker();
        using HttpPort port = new(agent.Address);

        JsonNode first = JsonNode.Parse(port.Post("/v1/event/mail?delay=90d", "later", "k").Body)!;
        JsonNode repeat =
            JsonNode.Parse(agent.Run("event", "-delay=90d", "-key=k", "-format=json", "mail", "later"))!;
        string text = agent.Run("event", "-delay=100d", "mail", "last");
        agent.Run("event", "-delay=0", "-wait", "mail", "now");

        Assert.Equal(((string)first["id"]!, DueOf(first), true), ((string)repeat["id"]!, DueOf(repeat), (bool)repeat["repeat"]!));
        Assert.Matches(@"^Event 'mail' is delayed until \d{4}-\S+Z\n$", text);
        Assert.Equal(["now"], AwaitStarts(1).Keys);
        Assert.Contains("Delay: 2h0m0s\n", agent.Run("event", "-delay=2h", "-dry-run", "mail"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_delay_that_cannot_be_used_sends_nothing()
    {
        Require.Tool("python3");
        Agent agent = StartWorker("-event-handler=user:news=" + Recorder("events"));
        using HttpPort port = new(agent.Address);

        AssertFails("knows no queue \"news\"", agent.Cli("event", "-delay=1s", "news"));
        AssertFails("knows no queue \"news\"", Shell(agent, "echo x | $serf event -stdin -delay=1s news"));
        AssertFails("no queue named 'news'", agent.Cli("event", "-delay=1s", "-dry-run", "news"));
        AssertFails("at most 100 days", agent.Cli("event", "-delay=2401h", "mail"));
        AssertFails("negative", agent.Cli("event", "-delay=-1s", "mail"));
        AssertFails("invalid value", agent.Cli("event", "-delay=", "mail"));
        AssertFails("-delay is for jobs", agent.Cli("event", "-delay=1s", "-batch=1", "mail"));
        AssertFails("-delay is for jobs", agent.Cli("event", "-delay=1s", "-keep", "mail"));
        AssertFails("-delay is for jobs", agent.Cli("event", "-delay=1s", "-retry=1-0000000000000001"));
        AssertFails("0 to 100 days", SendWithPython(agent, "-1"));
        AssertFails("has no event store", Start("bare", "-event-store=off").Cli("event", "-delay=1s", "mail"));
        Assert.All(
            ["news?delay=1s", "mail?delay=", "mail?delay=5", "mail?delay=-1s", "mail?delay=2401h", "mail?delay=1s&delay=2s"],
            (string path) => Assert.Equal(400, port.Post("/v1/event/" + path, "x").Status));

        Assert.Equal(409, port.Post("/v1/event/news?delay=1s", "x", "k").Status);
        agent.Run("event", "-wait", "news", "last");
        agent.Run("event", "-wait", "mail", "last");
        Assert.EndsWith("|last", Assert.Single(Recorded("events")), StringComparison.Ordinal);
        Assert.Equal(["last"], AwaitStarts(1).Keys);
    }

    [Fact]
    public void An_agent_of_HashiCorp_Serf_gets_no_delayed_job()
    {
        Require.Peer();
        Require.Tool("python3");
        Agent peer = StartPeer("peer");

        AssertFails("Serf.Native 2.0 or later", peer.CliOf(Binaries.Ours, "event", "-delay=1s", "mail"));
        AssertFails("Serf.Native 2.0 or later", SendWithPython(peer, "1"));
    }

    [Fact]
    public void Handlers_of_events_and_streams_get_no_delayed_job_and_its_sender_is_warned()
    {
        const string Warning = "only one: handlers get a delayed job";
        Agent agent = StartWorker("-event-handler=user:mail=" + Recorder("events"));
        using HttpPort port = new HttpPort(agent.Address).Follow("/v1/events?type=user");

        CliResult lines = Shell(agent, "printf 'later1\\nlater2\\n' | $serf event -stdin -wait -delay=1s mail");
        Assert.Equal((0, 2), (lines.ExitCode, lines.Error.Split(Warning).Length));
        Assert.Contains(Warning, agent.Cli("event", "-delay=1s", "mail", "later3").Error, StringComparison.Ordinal);
        Assert.Contains(Warning, port.Post("/v1/event/mail?delay=1s", "later4").Body, StringComparison.Ordinal);
        Assert.Contains(Warning, agent.Cli("event", "-delay=1s", "-wait", "mail", "later5").Error, StringComparison.Ordinal);
        AwaitStarts(5);
        agent.Run("event", "-wait", "mail", "now");

        using HttpPort replay = new HttpPort(agent.Address).Follow("/v1/events?type=user&recent=10");
        Assert.Equal([port.Await("\"now\"")], port.Records);
        Assert.Equal([replay.Await("\"now\"")], replay.Records);
        Assert.EndsWith("|now", Assert.Single(Recorded("events")), StringComparison.Ordinal);
    }

    [Fact]
    public void A_signature_lasts_for_the_delay()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("anna")).Output.Trim();
        Agent agent = StartWorker("-config-file=" + Write("c.json", $$"""{"signers": {"*": ["anna:{{key}}"]} }"""));
        string sign = "-sign=" + PathOf("anna");
        long earliest = DateTimeOffset.UtcNow.AddSeconds(12).ToUnixTimeMilliseconds();

        agent.Run("event", sign, "-delay=100d", "mail", "default limit");
        Assert.Equal(0, Shell(agent, $"SERF_SIGN='{PathOf("anna")}' $serf event -delay=100d mail unasked").ExitCode);
        AssertFails("at most 194d", agent.Cli("event", sign, "-delay=100d", "-expires=100d", "mail"));
        AssertFails("it is not signed", agent.Cli("event", "-delay=1s", "mail"));
        agent.Run("event", sign, "-delay=12s", "-expires=10s", "-wait", "mail", "signed");

        Assert.InRange(AwaitStarts(1)["signed"], earliest, long.MaxValue);
    }

    private static long DueOf(JsonNode receipt) =>
        DateTimeOffset.Parse((string)receipt["due"]!, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    private static void AssertFails(string reason, CliResult result)
    {
        Assert.Contains(reason, result.Output + result.Error, StringComparison.Ordinal);
        Assert.Equal(1, result.ExitCode);
    }

    private static void AwaitQueue(Agent agent) => Eventually.True(
        $"{agent.Name} knows the queue",
        Eventually.Patience,
        () => agent.Run("queue").Contains("mail", StringComparison.Ordinal));

    private static CliResult Shell(Agent agent, string script) => CliResult.Of(
        "/bin/sh", new Dictionary<string, string> { ["SERF_RPC_ADDR"] = agent.Rpc, ["serf"] = Binaries.Ours }, ["-c", script]);

    private CliResult SendWithPython(Agent agent, string seconds)
    {
        File.Copy(Path.Combine(Examples.Folder, "serf.py"), PathOf("serf.py"), overwrite: true);
        return Shell(agent, $"python3 -B '{Write("sender.py", Sender)}' {seconds}");
    }

    /// <returns>When the job with each payload has started, in milliseconds since 1970.</returns>
    private Dictionary<string, long> AwaitStarts(int count) => AwaitRecorded("runs", count)
        .Select(static line => line.Split(' '))
        .ToDictionary(static words => words[0], static words => long.Parse(words[1], CultureInfo.InvariantCulture));

    private Agent StartWorker(params string[] flags) =>
        StartStoring("n1", [$"-event-handler=one:mail=echo $(cat) $(date +%s%3N) >> '{PathOf("runs")}'", .. flags]);

    private Agent StartStoring(string name, params string[] flags)
    {
        string address = NextAddress();
        string[] all = [HttpPort.Flag(address), $"-event-store={PathOf(name)}", .. flags];
        return Keep(new Agent(Binaries.Ours, name, address, all)).Started();
    }
}
