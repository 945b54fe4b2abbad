using System;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>Removing a backlog where several names share one command.</summary>
public sealed class ClearQueueTests : BlackboxTest
{
    private string Store => $"-event-store={PathOf("store")}";

    private string Command => field ??= "sh " + Write("work.sh", $"""
        read -r item
        echo "$item" >>{PathOf("begun")}
        [ "$item" != bad ] || exit 1
        while [ -d {Folder} ] && [ ! -e {PathOf("go")} ]; do sleep 0.05; done
        """);

    [Fact]
    public void Clearing_keeps_the_worker_its_other_queue_and_the_running_and_failed_jobs()
    {
        Agent agent = Start("n1", Store, $"-event-handler=one:mail,one:invoice={Command}");
        Send(agent, "mail", "bad", "held");
        AwaitRecorded("begun", 2);
        agent.Run("queue", "-drain");
        Send(agent, "mail", "a", "b");
        Send(agent, "invoice", "bill");
        Assert.Contains("serf queue -clear", agent.Cli("queue", "-delete", "mail").Output, StringComparison.Ordinal);

        string text = agent.Run("queue", "-clear", "mail");
        JsonNode again = JsonNode.Parse(agent.Run("queue", "-format=json", "-clear", "mail"))!;

        Assert.Equal("Cancelled 2 jobs waiting in 'mail'; kept 1 running and 1 failed\n", text);
        Assert.Equal((0, 1, 1), ((int)again["jobs"]!, (int)again["kept_running"]!, (int)again["kept_failed"]!));
        Write("go", "");
        agent.Run("queue", "-resume");
        AwaitRecorded("begun", 3);
        agent.Run("event", "-wait", "mail", "later");
        Assert.Equal(["bad", "held", "bill", "later"], Recorded("begun"));
    }

    [Fact]
    public void Clearing_the_failed_jobs_keeps_all_others()
    {
        Agent agent = Start("n1", Store, $"-event-handler=one:mail,one:invoice={Command}");
        agent.Cli("event", "-wait", "invoice", "bad");
        Send(agent, "mail", "bad", "bad", "held", "next");
        AwaitRecorded("begun", 4);

        string text = agent.Run("queue", "-clear", "-state=failed", "mail");

        Assert.Equal("Discarded 2 jobs that had failed in 'mail'\n", text);
        Assert.Matches("invoice +0 +0 +1 .*\nmail +1 +1 +0 ", agent.Run("queue"));
        Write("go", "");
    }

    [Fact]
    public void Skipping_cancels_no_job_of_the_same_command()
    {
        Agent agent = Start("n1", Store, $"-event-handler=one:mail,user:purge={Command}", "-event-handler=one:invoice=cat");
        agent.Run("queue", "-drain");
        Send(agent, "invoice", "bill");
        Send(agent, "mail", "a", "b");
        Send(agent, "purge", "held", "c");
        AwaitRecorded("begun", 1);

        CliResult mixed = agent.Cli("handlers", $"-skip={Command}");
        CliResult onlyJobs = agent.Cli("handlers", "-skip=cat");

        Assert.Equal(("Events passed over: 1\n", "  user:purge: 1\n"), (mixed.Output, mixed.Error));
        Assert.Equal(1, onlyJobs.ExitCode);
        Assert.Contains("serf queue -clear invoice", onlyJobs.Output, StringComparison.Ordinal);
        Write("go", "");
        agent.Run("queue", "-resume");
        Assert.Equal(["a", "b", "held"], AwaitRecorded("begun", 3).Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Skipping_counts_the_events_of_each_name(bool hasStore)
    {
        string handler = $"-event-handler=user={Command}";
        Agent agent = hasStore ? Start("n1", Store, handler) : Start("n1", "-event-store=off", handler);
        Send(agent, "purge", "held");
        AwaitRecorded("begun", 1);
        Send(agent, "purge", "a");
        Send(agent, "warm", "b", "c");

        JsonNode result = JsonNode.Parse(agent.Run("handlers", "-format=json", $"-skip={Command}"))!;

        Assert.Equal(
            """{"skipped":3,"names":[{"name":"user:warm","count":2},{"name":"user:purge","count":1}]}""",
            result.ToJsonString());
        Write("go", "");
    }

    private static void Send(Agent agent, string name, params string[] items) =>
        Array.ForEach(items, item => agent.Run("event", "-coalesce=false", name, item));
}
