using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>What a view costs the agent does not depend on the jobs that it does not show.</summary>
public sealed class ViewCostTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(120);

    [Fact]
    public void Right_after_a_restart_no_view_reads_the_earlier_jobs()
    {
        string address = NextAddress();
        string[] flags = [HttpPort.Flag(address), $"-event-store={PathOf("a")}", "-event-handler=user:purge=true"];
        Agent agent = Keep(new Agent(Binaries.Ours, "a", address, flags)).Started();
        agent.Run("event", "-wait", "purge", "/prices");
        agent.Run("queue", "-create", "mail");
        Random random = new(1);
        string jobs = Write("jobs", string.Concat(Enumerable.Range(0, 12_000).Select(_ => random.GetHexString(1000) + "\n")));
        using (SerfProcess sender = new("/bin/sh", ["-c", $"'{Binaries.Ours}' event -rpc-addr={agent.Rpc} -stdin mail <'{jobs}'"]))
        {
            Assert.Equal(0, sender.WaitForExit(_patience));
        }

        Eventually.True("the files are packed", _patience, () => Directory.GetFiles(PathOf("a"), "*.log").Length == 1);
        agent.Run("queue", "-clear", "mail");
        SerfProcess.Send(agent.Process.Id, Signal.Terminate);
        agent.Process.WaitForExit(_patience);
        agent = Keep(new Agent(Binaries.Ours, "a", address, flags)).Started();
        Agent other = Start("b", $"-join={agent.Gossip}");
        agent.AwaitStatuses("a=alive b=alive", _patience);
        using HttpPort port = new(address);

        // The work queue reads the store once after the start.
        long read = -1;
        Eventually.True("the agent is idle", _patience, IsIdle, pause: TimeSpan.FromSeconds(2));

        Assert.Contains("purge", Cheap(() => agent.Cli("top", "-format=json").Output), StringComparison.Ordinal);
        Assert.Contains("/prices", Cheap(() => agent.Run("history", "-name=purge")), StringComparison.Ordinal);
        Assert.Contains("member-join", Cheap(() => agent.Run("history", "-node=" + other.Name)), StringComparison.Ordinal);
        string[] lines = Cheap(() => port.Get("/v1/history?name=mail&last=5").Body).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(5, lines.Length);
        Assert.All(lines, line => Assert.NotNull(JsonNode.Parse(line)!["id"]));

        bool IsIdle()
        {
            long before = read;
            read = BytesReadBy(agent);
            return before >= 0 && read - before < 100_000;
        }

        string Cheap(Func<string> view)
        {
            long before = BytesReadBy(agent);
            string text = view();
            Assert.InRange(BytesReadBy(agent) - before, 0, 2_000_000);
            return text;
        }
    }

    [Fact]
    public void The_history_of_a_worker_names_its_jobs_and_can_be_limited_to_the_newest_entries()
    {
        Agent sender = Start("a", $"-event-store={PathOf("a")}");
        Start("b", $"-event-store={PathOf("b")}", "-event-handler=one:mail=true", $"-join={sender.Gossip}");
        Eventually.True("the queue is known", _patience, () => sender.Run("queue").Contains("mail", StringComparison.Ordinal));
        Array.ForEach(["anna", "ben", "cleo"], name => sender.Run("event", "-wait", "mail", name));
        Eventually.True(
            "the last job has ended", _patience,
            () => sender.Run("history", "-node=b").Contains("mail cleo, by b: ok", StringComparison.Ordinal));

        string[] all = sender.Run("history", "-node=b").Split('\n');

        Assert.DoesNotContain(all, line => line.Contains("from a", StringComparison.Ordinal));
        Assert.Equal(all[^3..], sender.Run("history", "-node=b", "-last=2").Split('\n'));
        Assert.Equal(1, sender.Cli("history", "-last=1001").ExitCode);
    }

    private static long BytesReadBy(Agent agent) => long.Parse(
        File.ReadLines($"/proc/{agent.Process.Id}/io").First()["rchar: ".Length..], CultureInfo.InvariantCulture);
}
