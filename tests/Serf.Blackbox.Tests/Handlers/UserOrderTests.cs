using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

/// <summary>Without <c>handler_concurrency</c>, scripts for user events wait for each other.</summary>
public sealed class UserOrderTests : BlackboxTest
{
    private string Restart => $"-event-handler=user:restart=echo restart >> '{PathOf("runs")}'";

    [Theory]
    [InlineData("-log-level=info")]
    [InlineData("-event-store=off")]
    public void A_restart_waits_for_the_deploy_and_other_kinds_do_not(string flag)
    {
        string deploy = Write("deploy.sh", $"""
            cd '{Folder}' || exit
            while [ ! -e open ] && [ -e deploy.sh ]; do sleep 0.1; done
            echo deploy >> runs
            """);
        Agent agent = Start(
            "n1", flag, Restart, $"-event-handler=user:deploy=sh {deploy}", "-event-handler=query:load=echo fine",
            $"-event-handler=member-update={Recorder("updates")}");

        // The first one waits to be coalesced, and the second one does not.
        agent.Run("event", "deploy");
        agent.Run("event", "-coalesce=false", "restart");
        agent.Run("tags", "-set", "role=web");

        AwaitRecorded("updates", 1);
        Assert.Contains("fine", agent.Run("query", "load"), StringComparison.Ordinal);
        Assert.Contains($"waits for script 'sh {deploy}'", agent.Run("handlers"), StringComparison.Ordinal);
        Write("open", "");
        Assert.Equal(["deploy", "restart"], AwaitRecorded("runs", 2));
    }

    [Fact]
    public void A_removed_script_stays_listed_while_others_wait_for_its_run()
    {
        string deploy = Write("deploy.sh", $"while [ -e '{PathOf("deploy.sh")}' ]; do sleep 0.1; done");
        string config = Write("config.json", $$"""{ "event_handlers": ["user:deploy=sh {{deploy}}"] }""");
        Agent agent = Start("n1", Restart, $"-config-file={config}");
        agent.Run("event", "-coalesce=false", "deploy");
        agent.Run("event", "-coalesce=false", "restart");
        agent.Process.WaitForOutput("user-event: restart");

        Write("config.json", "{}");
        agent.Run("reload");

        Assert.Matches(@"user:deploy .*deploy\.sh", agent.Run("handlers"));
        File.Delete(deploy);
        Assert.Equal(["restart"], AwaitRecorded("runs", 1));
    }

    [Fact]
    public void A_restart_waits_for_the_files_and_the_retry_of_the_deploy()
    {
        Agent sender = Start("n1");
        Agent agent = Start(
            "n2", $"-join={sender.Gossip}", Restart,
            $"-event-handler=user:deploy,retries:1=test $SERF_EVENT_ATTEMPT = 2 && echo deploy >> '{PathOf("runs")}'");
        sender.AwaitStatuses(agent.Statuses());

        sender.Run("event", "-coalesce=false", $"-file={Write("app", new string('x', 8 << 20))}", "deploy");
        sender.Run("event", "-coalesce=false", "restart");

        Assert.Equal(["deploy", "restart"], AwaitRecorded("runs", 2));
    }

    [Fact]
    public void A_script_that_waits_for_a_later_event_is_told_why_that_does_not_run()
    {
        string deploy = Write("deploy.sh", $"""
            {Binaries.Ours} query load > '{PathOf("answer")}'
            {Binaries.Ours} event -wait=2s restart 2> '{PathOf("hint")}'
            echo "deploy $?" >> '{PathOf("runs")}'
            """);
        Agent agent = Start("n1", Restart, $"-event-handler=user:deploy=sh {deploy}", "-event-handler=query:load=echo fine");

        agent.Run("event", "-coalesce=false", "deploy");

        Assert.Equal(["deploy 1", "restart"], AwaitRecorded("runs", 2));
        Assert.Contains("Response from 'n1': fine", Recorded("answer"));
        Assert.Contains(Recorded("hint"), static line => line.Contains("set handler_concurrency", StringComparison.Ordinal));
    }
}
