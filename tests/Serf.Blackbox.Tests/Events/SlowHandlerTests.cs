using System;
using System.IO;
using System.Linq;
using System.Security.Cryptography;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>More events arrive than the store holds, while their handler hangs.</summary>
public sealed class SlowHandlerTests : BlackboxTest
{
    private const int Count = 5000;

    [Theory]
    [InlineData("")]
    [InlineData("-node=worker")]
    public void A_sender_of_lines_waits_for_the_handler_of_its_own_agent(string target)
    {
        Agent worker = StartWorker();

        SerfProcess sender = Keep(new SerfProcess("sh", ["-c", SendLines(worker, "item", target)]));

        Eventually.True(
            "the sender waits",
            Eventually.Patience,
            () => sender.Error.Contains("the handler for user:item is too far behind", StringComparison.Ordinal),
            sender.Describe);
        Write("go", "");
        Assert.Equal(0, sender.WaitForExit());
        Assert.Equal(Count, AwaitRecorded("runs", Count).Length);
        Assert.DoesNotContain("loss:", worker.Run("info"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_handler_that_sends_lines_of_another_name_does_not_wait_for_itself()
    {
        Agent worker = StartWorker("-event-handler=user:import=sh " + PathOf("import.sh"));
        Write("import.sh", $"{SendLines(worker, "item")} && echo sent >{PathOf("imported")}");
        Write("go", "");

        worker.Run("event", "-coalesce=false", "import");

        AwaitRecorded("imported", 1);
        Assert.Equal(Count, AwaitRecorded("runs", Count).Length);
    }

    [Fact]
    public void Events_of_another_node_that_the_store_drops_are_counted_once_and_raise_the_alarm_at_once()
    {
        Agent worker = StartWorker();
        Agent sender = Start("sender", "-join=" + worker.Gossip);

        Assert.Equal(0, CliResult.Of("sh", "-c", SendLines(sender, "item")).ExitCode);

        Eventually.True(
            "the alarm",
            Eventually.Patience,
            () => sender.Cli("top").Output.Contains("Events were lost on worker", StringComparison.Ordinal),
            () => sender.Cli("top").Output);
        Assert.Empty(Recorded("runs"));
        Write("go", "");
        Eventually.True(
            "each event has run, or is counted",
            Eventually.Patience,
            () => worker.Run("info").Contains($"handler_events = {Count - Recorded("runs").Length}\n", StringComparison.Ordinal),
            () => $"{Recorded("runs").Length} runs\n{worker.Run("info")}");
    }

    private Agent StartWorker(params string[] flags)
    {
        string script = Write("worker.sh", $"""
            while [ ! -e {PathOf("go")} ] && [ -d {Folder} ]; do sleep 0.1; done
            while read -r line; do echo run >>{PathOf("runs")}; echo ok; done
            """);
        string config = Write("small.json", """{"event_store_size": "1MiB"}""");
        return Start("worker", ["-config-file=" + config, "-event-worker=user:item=sh " + script, .. flags]);
    }

    // Random payloads do not shrink when the store packs them.
    private string SendLines(Agent agent, string name, string flags = "")
    {
        File.WriteAllLines(
            PathOf("lines"), Enumerable.Range(0, Count).Select(static _ => Convert.ToBase64String(RandomNumberGenerator.GetBytes(300))));
        return $"{Binaries.Ours} event -rpc-addr={agent.Rpc} {flags} -stdin {name} <{PathOf("lines")}";
    }
}
