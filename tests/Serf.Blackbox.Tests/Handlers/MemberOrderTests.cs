using System;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

/// <summary>Scripts that handle only member events wait for each other.</summary>
public sealed class MemberOrderTests : BlackboxTest
{
    [Fact]
    public void A_script_waits_for_an_earlier_member_event_and_other_handlers_do_not()
    {
        Agent agent = StartWithOpenJoin("-handler-concurrency=64", $"-event-handler=member-update,user={Recorder("mixed")}");

        agent.Run("tags", "-set", "role=web");
        AwaitRecorded("mixed", 1);
        Eventually.True(
            "the reason for the wait",
            Eventually.Patience,
            () => agent.Run("handlers").Contains($"waits for script 'sh {PathOf("join.sh")}'", StringComparison.Ordinal),
            DescribeAll);
        Write("open", "");

        Assert.Equal(["join begins", "join ends", "update"], AwaitRecorded("runs", 3));
    }

    [Fact]
    public void A_script_that_hangs_is_passed_until_it_has_caught_up()
    {
        Agent agent = StartWithOpenJoin();

        agent.Run("tags", "-set", "role=web");

        Assert.Equal(["join begins", "update"], AwaitRecorded("runs", 2, Eventually.Patience));
        agent.Process.WaitForOutput($"[WARN] agent: Script 'sh {PathOf("join.sh")}' has been running for over 30 seconds");
        Write("open", "");
        agent.Process.WaitForOutput($"[INFO] agent: Script 'sh {PathOf("join.sh")}' has caught up");
    }

    [Fact]
    public void A_script_that_still_waits_runs_before_the_agent_exits()
    {
        Agent agent = StartWithOpenJoin();
        agent.Run("tags", "-set", "role=web");
        agent.Process.WaitForOutput("Received event: member-update");

        agent.Run("leave");

        Assert.Equal(["join begins", "update"], AwaitRecorded("runs", 2));
        agent.Process.WaitForOutput("the agent is stopping");
    }

    // The script for the agent's own join runs until the file `open` exists.
    private Agent StartWithOpenJoin(params string[] flags)
    {
        string join = Write("join.sh", $"""
            cd '{Folder}' || exit
            echo join begins >> runs
            while [ ! -e open ] && [ -e join.sh ]; do sleep 0.1; done
            echo join ends >> runs
            """);
        Agent agent = Start(
            "n1",
            [$"-event-handler=member-update=echo update >> '{PathOf("runs")}'", $"-event-handler=member-join=sh {join}", .. flags]);
        AwaitRecorded("runs", 1);
        return agent;
    }
}
