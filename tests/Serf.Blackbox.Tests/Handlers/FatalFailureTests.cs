using System;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

/// <summary>The option <c>fatal:CODE</c>.</summary>
public sealed class FatalFailureTests : BlackboxTest
{
    private const string Script = "echo $SERF_EVENT_ID >> runs; test -e mended || exit 65";
    private const string Loop = """while read -r line; do id=${line#*'"id":"'}; id=${id%%'"'*}; echo $id >> runs;""";
    private const string Worker = Loop + "test -e mended && echo ok || echo error 65 no address; done";

    [Theory]
    [InlineData("-event-handler=one:mail", Script, "queue")]
    [InlineData("-event-handler=user:mail", Script, "event")]
    [InlineData("-event-worker=one:mail", Worker, "queue")]
    [InlineData("-event-worker=user:mail", Worker, "event")]
    public void It_runs_once_and_can_be_retried_by_hand_after_a_restart(string handler, string script, string command)
    {
        Agent agent = StartWith(handler + ",retries:2,fatal:65", script);
        for (int count = 0; count < 4; count++)
        {
            SendAndFail(agent);
        }

        string[] ids = Recorded("runs");
        Assert.Equal(4, ids.Length);
        Assert.Contains("retries:2,fatal:65", agent.Run("handlers"), StringComparison.Ordinal);
        agent.Process.Send(Signal.Terminate);
        agent.Process.WaitForExit(Eventually.Patience);
        Assert.DoesNotContain("backing off", agent.Process.Output, StringComparison.Ordinal);

        Write("mended", "");
        agent = StartWith(handler + ",retries:2,fatal:65", script);
        if (command == "queue")
        {
            string listed = agent.Run("queue", "-list", "-state=failed", "mail");
            Assert.All(ids, id => Assert.Contains(id, listed, StringComparison.Ordinal));
        }

        agent.Run(command, $"-retry={ids[1]}");

        Assert.Equal(ids.Append(ids[1]), AwaitRecorded("runs", 5));
    }

    [Theory]
    [InlineData("-event-handler=one:mail", Script, 2)]
    [InlineData("-event-handler=one:mail,fatal:6", Script, 2)]
    [InlineData("-event-handler=one:mail,fatal:65,timeout:2s", "trap 'exit 65' TERM; echo run >> runs; sleep 60", 2)]
    [InlineData("-event-worker=one:mail", Worker, 2)]
    [InlineData("-event-worker=one:mail,fatal:6", Worker, 2)]
    [InlineData("-event-worker=one:mail,fatal:65", Loop + "exit 65; done", 1)]
    [InlineData("-event-worker=one:mail,fatal:65,prefetch:8", Loop + "echo $id error 65; done", 1)]
    public void Only_the_named_code_is_fatal(string handler, string script, int runCount)
    {
        SendAndFail(StartWith(handler + ",retries:1", script));

        Assert.Equal(runCount, Recorded("runs").Length);
    }

    [Fact]
    public void A_job_that_a_stopping_agent_terminates_runs_again()
    {
        const string Handler = "-event-handler=one:mail,fatal:65";
        Agent agent = StartWith(Handler, "trap 'exit 65' TERM; echo first >> runs; sleep 120");
        agent.Run("event", "mail");
        AwaitRecorded("runs", 1);

        agent.Process.Send(Signal.Terminate);
        agent.Process.WaitForExit(Eventually.Patience);
        StartWith(Handler, "echo second >> runs");

        Assert.Equal(["first", "second"], AwaitRecorded("runs", 2, Eventually.Patience));
    }

    [Theory]
    [InlineData("fatal", "option 'fatal' needs an exit code from 1 to 255")]
    [InlineData("fatal:0", "option 'fatal:0' needs an exit code from 1 to 255")]
    [InlineData("fatal:256", "option 'fatal:256' needs an exit code from 1 to 255")]
    [InlineData("fatal:64-78", "option 'fatal:64-78' needs an exit code from 1 to 255")]
    [InlineData("fatal:64,fatal:65", "only one exit code can be fatal")]
    public void A_bad_value_is_refused(string option, string expected)
    {
        CliResult check = CliResult.Of(Binaries.Ours, "agent", "-check", $"-event-handler=user:mail,{option}=true");

        Assert.Equal(1, check.ExitCode);
        Assert.Contains(expected, check.Output + check.Error, StringComparison.Ordinal);
    }

    private static void SendAndFail(Agent agent) =>
        Assert.Equal(1, agent.Cli("event", "-coalesce=false", "-wait=50s", "mail").ExitCode);

    private Agent StartWith(string handler, string script) => Start(
        "n1", $"-event-store={PathOf("store")}", $"{handler}=cd '{Folder}' && exec sh {Write("handler.sh", script)}");
}
