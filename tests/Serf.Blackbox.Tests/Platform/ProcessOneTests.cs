using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>The agent as process 1 of a container, which the kernel treats in a special way.</summary>
public sealed class ProcessOneTests : BlackboxTest
{
    private static readonly string[] _space = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];

    [Fact]
    public void Orphans_are_taken_away_and_handlers_keep_their_status()
    {
        Require.ProcessNamespaces();
        const int RunCount = 20;
        string orphan = $"(sleep 0.1; echo gone >> {PathOf("orphans")}) >/dev/null 2>&1 </dev/null &";
        Agent agent = StartFirst($"-event-handler=user={orphan} exit 3", "-log-level=debug");

        for (int number = 0; number < RunCount; number++)
        {
            agent.Run("event", "-coalesce=false", "x");
        }

        AwaitRecorded("orphans", RunCount);
        Eventually.True(
            "no orphan is left", TimeSpan.FromSeconds(10), () => ChildrenOf(First(agent)).Length == 0);
        Eventually.True(
            "each handler's status",
            TimeSpan.FromSeconds(10),
            () => agent.Process.Lines.Count(line => line.Text.EndsWith("': exit status 3", StringComparison.Ordinal))
                == RunCount,
            agent.Process.Describe);
        Assert.DoesNotContain("wait: ", agent.Process.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Handlers_are_ended_at_their_limit_there_too()
    {
        Require.ProcessNamespaces();
        Agent agent = StartFirst(
            "-handler-timeout=300ms", $"-event-handler=user=(trap '' TERM; sleep 1000) & sleep 1000");

        agent.Run("event", "-coalesce=false", "x");

        agent.Process.WaitForOutput("': not finished within 300ms\n");
        Eventually.True("nobody is left", TimeSpan.FromSeconds(10), () => ChildrenOf(First(agent)).Length == 0);
    }

    [Theory]
    [InlineData(Signal.Interrupt, 0)]
    [InlineData(Signal.Terminate, 1)]
    [InlineData(Signal.Quit, 2)]
    public void Signals_end_it_as_they_do_elsewhere(Signal signal, int status)
    {
        Require.ProcessNamespaces();
        Agent agent = StartFirst();
        agent.Process.WaitForOutput("Received event: member-join");

        SendToFirst(agent, signal);

        Assert.Equal(status, agent.Process.WaitForExit());
    }

    [Fact]
    public void A_hangup_reloads_and_signals_without_a_meaning_do_nothing()
    {
        Require.ProcessNamespaces();
        Agent agent = StartFirst();
        agent.Process.WaitForOutput("Received event: member-join");

        SendToFirst(agent, Signal.User2);
        SendToFirst(agent, Signal.Alarm);
        SendToFirst(agent, Signal.Hangup);

        agent.Process.WaitForOutput("==> Caught signal: hangup\n==> Reloading configuration...\n");
        Assert.Equal("Graceful leave complete\n", agent.Run("leave"));
        Assert.Equal(0, agent.Process.WaitForExit());
    }

    [Theory]
    [InlineData(Signal.Hangup, 129)]
    [InlineData(Signal.Interrupt, 130)]
    [InlineData(Signal.Terminate, 143)]
    [InlineData(Signal.Quit, 2)]
    public void Before_it_is_up_they_end_it_too(Signal signal, int status)
    {
        Require.ProcessNamespaces();
        // Accepts connections and never answers.
        using TcpListener silent = new(IPAddress.Parse(NextAddress()), 0);
        silent.Start();
        Agent agent = Keep(Make($"-join={silent.LocalEndpoint}"));
        agent.Process.WaitForOutput("==> Joining cluster...");

        SendToFirst(agent, signal);

        Assert.Equal(status, agent.Process.WaitForExit());
        Assert.DoesNotContain("Caught signal", agent.Process.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Handlers_that_run_are_given_time_to_end_with_it(bool hasStore)
    {
        Require.ProcessNamespaces();
        // They have two seconds after the second that the leave takes.
        Eventually.InTime(TimeSpan.FromSeconds(2.9), watch => EndWithHandlers(watch, hasStore));
    }

    private void EndWithHandlers(Stopwatch watch, bool hasStore)
    {
        string store = hasStore ? PathOf(Path.GetRandomFileName()) : "off";
        Array.ForEach(["begun", "slow", "asked"], file => File.Delete(PathOf(file)));
        Agent agent = StartFirst($"-event-handler=user:slow=echo >> {PathOf("begun")}; sleep 1.3; {Recorder("slow")}",
            $"-event-handler=user:asked=trap 'echo >> {PathOf("asked")}; exit' TERM; echo >> {PathOf("begun")}; "
            + "sleep 1000 & wait",
            $"-event-store={store}");
        agent.Run("event", "-coalesce=false", "slow");
        agent.Run("event", "-coalesce=false", "asked");
        AwaitRecorded("begun", 2);

        watch.Start();
        agent.Run("leave");

        // One process ends by itself. The other one gets a signal before the kernel kills it.
        Assert.Equal(0, agent.Process.WaitForExit());
        Assert.Single(Recorded("slow"));
        Assert.Single(Recorded("asked"));
    }

    [Theory]
    [InlineData("echo told")]

    // More than a pipe holds, so the output must be read.
    [InlineData("head -c 300000 /dev/zero")]
    public void Handlers_that_print_when_they_are_told_to_end_clean_up(string print)
    {
        Require.ProcessNamespaces();
        Agent agent = StartFirst(
            $"-event-handler=user=trap '{print} && echo >> {PathOf("cleaned")}; exit' TERM; echo >> {PathOf("begun")}; "
            + "sleep 1000 & wait");
        agent.Run("event", "-coalesce=false", "x");
        AwaitRecorded("begun", 1);

        SendToFirst(agent, Signal.Terminate);

        Assert.Equal(1, agent.Process.WaitForExit());
        Assert.Single(Recorded("cleaned"));
    }

    [Theory]
    [InlineData("user")]
    [InlineData("one")]
    public void With_a_grace_period_it_waits_for_a_long_run_and_leaves(string kind)
    {
        Require.ProcessNamespaces();
        Agent friend = Start("friend");
        Agent agent = StopDuringRun(kind, "10m", $"sleep 4; echo >> {PathOf("done")}", $"-join={friend.Gossip}");

        Assert.Equal(0, agent.Process.WaitForExit());
        Assert.Single(Recorded("done"));
        friend.AwaitStatuses("first=left friend=alive");
    }

    [Theory]
    [InlineData("user")]
    [InlineData("one")]
    public void A_run_that_never_ends_does_not_outlast_the_grace_period(string kind)
    {
        Require.ProcessNamespaces();
        Agent friend = Start("friend");
        Agent agent = StopDuringRun(
            kind, "10s", "trap '' TERM; sleep 1000", $"-join={friend.Gossip}", "-handler-timeout=1h");

        agent.Process.WaitForExit(TimeSpan.FromSeconds(20));
        friend.AwaitStatuses("first=left friend=alive");
    }

    [Fact]
    public void A_blocked_main_thread_does_not_outlast_the_grace_period()
    {
        Require.ProcessNamespaces();
        // A reload blocks on the pipe that replaces this file.
        string file = Write("grace.json", """{"grace_period": "2s"}""");
        Agent agent = StartFirst($"-config-file={file}");
        agent.Process.WaitForOutput("Received event: member-join");
        File.Delete(file);
        Assert.Equal(0, CliResult.Of("mkfifo", file).ExitCode);
        using FileStream writer = new(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        SendToFirst(agent, Signal.Hangup);
        agent.Process.WaitForOutput("Reloading configuration");

        SendToFirst(agent, Signal.Terminate);

        Assert.Equal(1, agent.Process.WaitForExit());
    }

    private Agent StopDuringRun(string kind, string period, string command, params string[] flags)
    {
        Agent agent = StartFirst(
        [
            "-profile=lan", "-config-file=" + Write("grace.json", $$"""{"grace_period": "{{period}}"}"""),
            $"-event-handler={kind}:x=echo >> {PathOf("begun")}; {command}",
            $"-event-store={(kind == "one" ? PathOf("events") : "")}", .. flags,
        ]);
        agent.Run("event", "-coalesce=false", "x");
        AwaitRecorded("begun", 1);
        SendToFirst(agent, Signal.Terminate);
        return agent;
    }

    private static int First(Agent agent)
    {
        string[] children = [];
        Eventually.True(
            "process 1", TimeSpan.FromSeconds(10), () => (children = ChildrenOf(agent.Process.Id)).Length == 1);
        return int.Parse(children[0]);
    }

    // The children of the first thread, which gets the orphans. Zombies are among them.
    private static string[] ChildrenOf(int process) => File.ReadAllText($"/proc/{process}/task/{process}/children")
        .Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static void SendToFirst(Agent agent, Signal signal) => SerfProcess.Send(First(agent), signal);

    private Agent StartFirst(params string[] flags) => Keep(Make(flags)).Started();

    private static Agent Make(params string[] flags) =>
        new(Binaries.Ours, "first", NextAddress(), ["-profile=local", .. flags], inside: _space);
}
