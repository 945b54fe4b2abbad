using System;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

/// <summary>A persistent <c>user:</c> handler with <c>prefetch:4</c>. A payload tells the program what to do.</summary>
public sealed class EventPrefetchTests : MixedTest
{
    private string Address => field ??= NextAddress();

    // It reads without a buffer, and notes whether another line is waiting.
    private string Command => field ??= "perl " + Write("worker.pl", $$"""
        chdir '{{Folder}}';
        sub note { open(my $file, '>>', shift); print $file "@_\n"; close $file }
        while (1) {
            my ($line, $byte) = ('', '');
            while ($byte ne "\n") { sysread(STDIN, $byte, 1) or exit; $line .= $byte }
            my ($id) = $line =~ /"id":"([^"]*)"/;
            if (!$id) { syswrite STDOUT, "ok pong\n"; next }
            ($_) = $line =~ /"payload":"([^"]*)"/;
            my $first = $line =~ /"attempt":1/;
            note('ids', $_, $id);
            note('ahead', $_) if select(my $ready = "\1", undef, undef, 0) > 0;
            note('ran', $_ . $ARGV[0]);
            select(undef, undef, undef, 0.02) while /^(gate|hold)/ && !-e $_ && -e 'worker.pl';
            exit 3 if /exit/ && $first;
            syswrite STDOUT, /fatal/ ? "$id error 65\n" : /error/ && $first ? "$id error\n" : "$id ok\n";
            sysread(STDIN, $line, 65536) if /buffered/;
            exit if /quit/;
        }
        """);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Events_come_in_batches_and_in_order(bool hasStore)
    {
        Agent agent = Life(hasStore);
        Backlog(agent, "a b c d e f");

        AssertRan(agent, "a b c d e f");
        Assert.Equal(["a", "b", "c", "e"], Recorded("ahead"));
    }

    [Theory]
    [InlineData(true, "exit", 1)]
    [InlineData(false, "exit", 1)]
    [InlineData(true, "quit", 0)]
    [InlineData(false, "quit", 0)]
    [InlineData(true, "hold", 1)]
    public void An_exit_or_a_timeout_fails_only_the_event_in_progress(bool hasStore, string payload, int failedCount)
    {
        Agent agent = Life(hasStore, payload == "hold" ? ",timeout:20s" : "");
        Backlog(agent, $"a {payload} b c d");

        AssertRan(agent, $"a {payload} b c d");
        Assert.Equal(failedCount, agent.Process.Output.Split("did not answer").Length - 1);
    }

    [Fact]
    public void A_program_that_ends_by_itself_loses_no_event_in_its_buffer()
    {
        Agent agent = Life(hasStore: true);
        Backlog(agent, "a quit-buffered b c d");

        AssertRan(agent, "a quit-buffered b c d");
    }

    [Fact]
    public void Answers_count_if_the_program_exits_before_its_batch_fits_in_the_pipe()
    {
        string limit = Write("limit.json", """{"user_event_size_limit": 9000}""");
        Agent agent = Life(hasStore: true, ",prefetch:32", $"-config-file={limit}");
        string payloads = "a quit1 b quit2 c quit3 " + string.Join(' ', Enumerable.Repeat(new string('x', 8000), 10));
        Backlog(agent, payloads);

        AssertRan(agent, payloads);
        Assert.DoesNotContain("did not answer", agent.Process.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("error1 a error2 b c", "error1 a error2 b error1 error2 c")]
    [InlineData("a exit b c d", "a exit exit b c d")]
    [InlineData("error exit a b c", "error exit error exit a b c")]
    [InlineData("a fatal b c d", "a fatal b c d")]
    public void Retries_come_before_all_events_that_the_program_does_not_have(string sent, string expected)
    {
        Agent agent = Life(hasStore: true, ",retries:1,fatal:65");
        Backlog(agent, sent);

        AssertRan(agent, expected);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void After_a_failure_events_come_alone_until_one_succeeds(bool hasStore)
    {
        const string Payloads = "a b c error1 error2 d e f";
        Agent agent = Life(hasStore);

        Backlog(agent, Payloads);

        AssertRan(agent, Payloads);
        Assert.Equal(["a", "b", "c", "e"], Recorded("ahead"));
    }

    [Theory]
    [InlineData(true, "hold", "hold a b c")]
    [InlineData(false, "hold", "hold a b c")]
    [InlineData(true, "hold-exit", "hold-exit")]
    [InlineData(false, "hold-exit", "hold-exit")]
    public void A_skip_leaves_only_the_events_of_the_running_program(bool hasStore, string held, string expected)
    {
        Agent agent = Life(hasStore);
        Backlog(agent, $"{held} a b c d e");
        AwaitRun(held);

        agent.Run("handlers", $"-skip={Command}");
        Write(held, "");

        AssertRan(agent, expected);
    }

    [Theory]
    [InlineData(true, "hold a b c d2 e2")]
    [InlineData(false, "hold a b c d e")]
    public void A_command_that_a_reload_replaces_finishes_its_events(bool hasStore, string expected)
    {
        Agent agent = Life(hasStore);
        Backlog(agent, "hold a b c d e");
        AwaitRun("hold");

        Configure($"user:e,prefetch:4={Command} 2");
        agent.Run("reload");
        Write("hold", "");

        AssertRan(agent, expected);
        Assert.DoesNotContain("skipping it", agent.Process.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_stopping_agent_waits_for_the_answers_to_prefetched_events()
    {
        Agent agent = Life(hasStore: true);
        Backlog(agent, "hold a b c d e");
        AwaitRun("hold");

        agent.Process.Send(Signal.Terminate);
        agent.Process.WaitForOutput("Caught signal", Patience);
        Write("hold", "");
        agent.Process.WaitForExit();

        AssertRan(Life(hasStore: true), "hold a b c d e");
    }

    [Fact]
    public void A_crash_repeats_only_unanswered_events_with_their_IDs()
    {
        Agent agent = Life(hasStore: true);
        Backlog(agent, "a b c d hold e f g h");
        AwaitRun("hold");

        agent.Process.Send(Signal.Kill);
        agent.Process.WaitForExit();
        Write("hold", "");

        AssertRan(Life(hasStore: true), "a b c d hold hold e f g h");
        Assert.Equal(["a", "b", "c", "hold"], Recorded("ahead"));
        Assert.Single(Recorded("ids").Where(line => line.StartsWith("hold", StringComparison.Ordinal)).Distinct());
    }

    [Fact]
    public void Unsigned_and_expired_events_and_those_with_files_are_not_prefetched()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("anna")).Output.Trim();
        string signers = Write("signers.json", $$"""{"signers": {"signed": ["anna:{{key}}"]} }""");
        Agent agent = Life(hasStore: true, ",user:signed", $"-config-file={signers}");
        Agent forger = Start("n1", $"-join={agent.Gossip}");
        Send(agent, "gate");
        AwaitRun("gate");
        Send(agent, "a");
        agent.Run("event", "-coalesce=false", "-expires=1s", "e", "expired");
        Thread.Sleep(TimeSpan.FromSeconds(1.5));
        Send(agent, "b");
        agent.Run("event", "-coalesce=false", $"-file={signers}", "e", "file");
        agent.Run("event", "-coalesce=false", $"-sign={PathOf("anna")}", "signed", "c");
        agent.Run("event", "-coalesce=false", $"-sign={PathOf("anna")}", "signed", "d");
        Send(forger, "forged", name: "signed");
        Eventually.True("it arrives", Patience, () => agent.Run("history").Contains("forged", StringComparison.Ordinal), DescribeAll);
        Write("gate", "");

        AssertRan(agent, "a b file c d");
        Assert.Equal(["c"], Recorded("ahead"));
    }

    [Fact]
    public void The_program_also_answers_queries_and_member_events_and_a_wait_gets_its_failure()
    {
        Agent agent = Life(hasStore: false, ",query:ping,member-join");

        Assert.Contains("pong", agent.Run("query", "-timeout=5s", "ping"), StringComparison.Ordinal);
        Assert.Contains("error 65", agent.Cli("event", "-wait", "e", "fatal").Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("user:e,no-repeat,prefetch:4", "cannot have prefetch: it has no-repeat")]
    [InlineData("user:e,fatal:65,66", "'fatal:65,66': only one exit code can be fatal")]
    public void Options_that_cannot_work_are_refused(string filters, string reason)
    {
        CliResult check = CliResult.Of(Binaries.Ours, "agent", "-check", $"-event-worker={filters}=cat");

        Assert.Equal(1, check.ExitCode);
        Assert.Contains(reason, check.Output + check.Error, StringComparison.Ordinal);
    }

    private static void Send(Agent agent, string payloads, string name = "e")
    {
        using RpcConnection client = agent.Connect();
        foreach (string payload in payloads.Split(' '))
        {
            Assert.Equal("", client.Call("event", new() { ["Name"] = name, ["Payload"] = payload, ["Coalesce"] = false }).Error);
        }
    }

    private string Configure(string handler) => Write("handlers.json", $$"""{"event_workers": ["{{handler}}"]}""");

    private Agent Life(bool hasStore, string words = "", params string[] flags)
    {
        string[] store = hasStore ? [$"-event-store={PathOf("events")}"] : ["-event-store=off"];
        string config = Configure($"user:e,prefetch:4{words}={Command}");
        return Keep(new Agent(Binaries.Ours, "n0", Address, [$"-config-file={config}", .. store, .. flags])).Started();
    }

    // The events wait behind one that the program holds, so that the batches are always the same.
    private void Backlog(Agent agent, string payloads)
    {
        Send(agent, "gate");
        AwaitRun("gate");
        Send(agent, payloads);
        string waiting = $"\"waiting\": {payloads.Split(' ').Length}";
        Eventually.True(
            waiting, Patience, () => agent.Run("handlers", "-format=json").Contains(waiting, StringComparison.Ordinal), DescribeAll);
        Write("gate", "");
    }

    private void AwaitRun(string payload) =>
        Eventually.True($"{payload} runs", Patience, () => Recorded("ran").Contains(payload), DescribeAll);

    // One more event shows that nothing else has been waiting.
    private void AssertRan(Agent agent, string expected)
    {
        TimeSpan interruptedDelay = TimeSpan.FromSeconds(30);
        AwaitRecorded("ran", 1 + expected.Split(' ').Length, Patience + interruptedDelay);
        agent.Run("event", "-coalesce=false", "-wait", "-node=n0", "e", "last");
        Assert.Equal(expected, string.Join(' ', Recorded("ran")[1..^1]));
    }
}
