using System;
using System.IO;
using System.Text.Json.Nodes;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>A job that was accepted is not dropped, and a stop that would lose it fails.</summary>
public sealed class AcceptedJobTests : BlackboxTest
{
    [Fact]
    public void More_failed_jobs_than_one_list_has_are_all_kept_and_retried()
    {
        const int Count = 10_050;
        string worker = Write("worker.sh", "while read -r line; do echo 'error 65 bad input'; done");
        Agent agent = StartStoring("n1", $"-event-worker=one:mail,fatal:65=sh {worker}");
        string send = $"seq {Count} | '{agent.Binary}' event -rpc-addr={agent.Rpc} -stdin mail";
        Assert.Equal(0, CliResult.Of("sh", "-c", send).ExitCode);

        // The time depends on the machine's load, so only a standstill is a failure. Each look starts a process.
        for (int failed = 0; failed < Count;)
        {
            int before = failed;
            Eventually.True(
                $"more than {before} have failed", Eventually.Patience, () => (failed = FailedCount(agent)) > before);
            Thread.Sleep(500);
        }

        Assert.Equal(Count, FailedCount(agent));

        Assert.StartsWith($"Retried {Count} jobs", agent.Run("queue", "-retry-failed", "mail"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1GiB", true)]
    [InlineData("64KiB", false)]
    public void A_leave_succeeds_only_if_a_member_has_the_files_of_the_waiting_jobs(string room, bool fits)
    {
        Agent heir = StartStoring("heir", "-config-file=" + Write("room.json", $$"""{"file_store_size": "{{room}}"}"""));
        Agent sender = StartStoring("sender", $"-join={heir.Gossip}");
        sender.Run("queue", "-create", "resize");
        sender.Run("event", $"-file={Write("photo", new string('x', 1_000_000))}", "resize");

        CliResult leave = sender.Cli("leave");

        Assert.Equal(fits ? (0, 0) : (1, 1), (leave.ExitCode, sender.Process.WaitForExit()));
        Assert.Equal(!fits, (leave.Output + leave.Error).Contains("the files of 1 job", StringComparison.Ordinal));
        Assert.Equal(fits ? 1 : 0, Directory.GetFiles(PathOf("heir"), "photo", SearchOption.AllDirectories).Length);
    }

    [Fact]
    public void An_ephemeral_agent_with_the_only_copy_refuses_jobs_and_exits_with_1()
    {
        Agent server = StartStoring("server");
        Agent app = StartStoring("app", "-ephemeral", $"-join={server.Gossip}");
        using HttpPort http = new(app.Address);
        app.Run("queue", "-create", "mail");
        Assert.Equal(200, http.Post("/v1/event/mail", "first").Status);

        server.Process.Send(Signal.Kill);
        app.AwaitStatuses("app=alive server=failed");
        Assert.Equal(503, http.Post("/v1/event/mail", "second").Status);
        Assert.Equal(200, http.Post("/v1/event/news", "").Status);
        app.Process.Send(Signal.Terminate);

        Assert.Equal(1, app.Process.WaitForExit());
        Assert.Contains("stores 1 job of this ephemeral node", app.Process.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void An_agent_without_a_store_confirms_a_job_only_when_a_member_has_it()
    {
        Agent server = StartStoring("server");
        string address = NextAddress();
        string[] flags = [HttpPort.Flag(address), "-event-store=off", $"-join={server.Gossip}"];
        Agent app = Keep(new Agent(Binaries.Ours, "app", address, flags)).Started();
        using HttpPort http = new(address);
        server.Run("queue", "-create", "mail");
        Eventually.True("the queue is known", Eventually.Patience, () => app.Cli("queue", "mail").ExitCode == 0);
        Assert.Equal(200, http.Post("/v1/event/mail", "stored").Status);

        server.Process.Send(Signal.Stop);
        Assert.Equal(424, http.Post("/v1/event/mail", "unknown").Status);
        server.Process.Send(Signal.Kill);
        app.AwaitStatuses("app=alive server=failed");

        Assert.Equal(503, http.Post("/v1/event/mail", "refused").Status);
        Assert.Equal(1, app.Cli("event", "mail", "refused").ExitCode);
        Assert.Equal(200, http.Post("/v1/event/news", "").Status);
    }

    private static int FailedCount(Agent agent) =>
        (int)JsonNode.Parse(agent.Run("queue", "-format=json"))!["queues"]![0]!["failed"]!;

    private Agent StartStoring(string name, params string[] flags)
    {
        string address = NextAddress();
        string[] all = [HttpPort.Flag(address), $"-event-store={PathOf(name)}", .. flags];
        return Keep(new Agent(Binaries.Ours, name, address, all)).Started();
    }
}
