using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>A persistent handler with <c>prefetch:N</c> has several jobs on its stdin at once.</summary>
public sealed class PrefetchTests : QueueTest
{
    // It reads without a buffer, and notes whether another line is waiting.
    private string Worker => Write("worker.pl", $$"""
        chdir '{{Folder}}';
        sub note { open(my $file, '>>', 'ledger'); print $file "@_\n"; close $file }
        while (1) {
            my ($line, $byte) = ('', '');
            while ($byte ne "\n") { sysread(STDIN, $byte, 1) or exit; $line .= $byte }
            my ($item) = $line =~ /"payload":"([^"]*)"/;
            my ($id) = $line =~ /"id":"([^"]*)"/;
            note('begin', $item, $ENV{SERF_SELF_NAME});
            note('ahead', $item, '-') if select(my $ready = "\1", undef, undef, 0) > 0;
            if ($item eq 'a20' && $ARGV[0] eq 'dies') { exit 3 }
            select(undef, undef, undef, 0.05) while $item eq 'a20' && $ARGV[0] eq 'holds' && !-e 'go' && -e 'worker.pl';
            note('end', $item, $ENV{SERF_SELF_NAME});
            syswrite STDOUT, "a notice\n\nok\n$id begins\n" if $ARGV[0] eq 'prints';
            next if $item eq 'a20' && $ARGV[0] eq 'skips';
            syswrite STDOUT, $item eq 'a20' && $ARGV[0] eq 'fails' ? "$id error no\n" : "$id ok\n";
        }
        """);

    [Theory]
    [InlineData("succeeds", 0)]
    [InlineData("fails", 1)]
    [InlineData("prints", 0)]
    public void Each_answer_belongs_to_its_job(string behaviour, int failedCount)
    {
        Agent sender = Backlog();

        Agent worker = Life("n1", sender, Flag(behaviour));

        AssertEachRanOnce(60, worker);
        Assert.NotEmpty(Ledger("ahead"));
        AwaitFailed(sender, failedCount);
    }

    [Fact]
    public void A_job_without_an_answer_does_not_get_that_of_the_next()
    {
        Agent sender = Backlog();

        Life("n1", sender, $"-event-worker=one:queue,prefetch:8,retries:0,timeout:5s=perl {Worker} skips");

        AwaitFailed(sender, 1);
        Assert.Contains("a20", sender.Run("queue", "-list", "-state=failed", "queue"), StringComparison.Ordinal);
        Assert.Equal(60, Ledger("begin").Count);
    }

    [Fact]
    public void An_empty_answer_fails_with_a_reason()
    {
        Agent agent = Life("n0", null, "-event-worker=one:queue,prefetch:8=while read -r line; do echo; done");

        Send(agent, "a", 1);

        AwaitOutput(agent, "the answer is empty", "queue", "-state=failed");
    }

    [Fact]
    public void A_program_that_dies_fails_one_job_and_the_later_ones_run_once()
    {
        Agent sender = Backlog();

        Agent worker = Life("n1", sender, Flag("dies"));

        Await("end", 59);
        AwaitFailed(sender, 1);
        AwaitRest(worker);
        Assert.Equal(60, Ledger("begin").Count);
    }

    [Fact]
    public void An_agent_that_leaves_waits_for_the_jobs_that_its_program_has()
    {
        Agent sender = Backlog();
        Agent first = Life("n1", sender, Flag("holds"));
        Await("begin", 21);

        first.Process.Send(Signal.Interrupt);
        first.Process.WaitForOutput("for running jobs", Patience);
        File.WriteAllText(PathOf("go"), "");
        first.Process.WaitForExit();

        AssertEachRanOnce(60, Life("n2", sender, Flag("succeeds")));
    }

    [Fact]
    public void A_program_that_exits_with_0_fails_no_job_in_its_buffer()
    {
        Agent sender = Backlog();

        Agent worker = Life("n1", sender, BufferedFlag("", "exit if $. == 7"));

        AssertEachRanOnce(60, worker);
        AwaitFailed(sender, 0);
    }

    // The last program calls it between two jobs, and then does not go on.
    [Theory]
    [InlineData("LEAVE", "")]
    [InlineData("LEAVE", "exit if $item eq 'a20'")]
    [InlineData("", "LEAVE; exit if $item eq 'a20'")]
    public void A_program_that_calls_leave_repeats_none_of_its_batch(string beforeAnswer, string afterAnswer)
    {
        string leave = $"system(q('{Binaries.Ours}' leave >/dev/null)) if $item eq 'a20'";
        Agent sender = Backlog();
        Agent first = Life(
            "n1",
            sender,
            BufferedFlag(
                beforeAnswer.Replace("LEAVE", leave, StringComparison.Ordinal),
                afterAnswer.Replace("LEAVE", leave, StringComparison.Ordinal)));
        Await("begin", 21);

        Agent second = Life("n2", sender, Flag("succeeds"));

        Assert.Equal(0, first.Process.WaitForExit(Patience));
        AssertEachRanOnce(60, second);
        AwaitFailed(sender, 0);
    }

    [Theory]
    [InlineData("-event-handler=one:queue,prefetch:8=true")]
    [InlineData("-event-worker=query:queue,prefetch:8=true")]
    public void Other_handlers_cannot_have_the_option(string flag)
    {
        CliResult check = Life("n0", null).Cli("agent", "-check", flag);

        Assert.Equal(1, check.ExitCode);
        Assert.Contains("cannot have prefetch", check.Output + check.Error, StringComparison.Ordinal);
    }

    private string Flag(string behaviour) => $"-event-worker=one:queue,prefetch:8,retries:0=perl {Worker} {behaviour}";

    // As most programs do, it reads all lines that are waiting into a buffer.
    private string BufferedFlag(string beforeAnswer, string afterAnswer)
    {
        string program = Write("buffered.pl", $$"""
            chdir '{{Folder}}';
            sub note { open(my $file, '>>', 'ledger'); print $file "@_\n"; close $file }
            while (my $line = <STDIN>) {
                my ($item) = $line =~ /"payload":"([^"]*)"/;
                my ($id) = $line =~ /"id":"([^"]*)"/;
                note('begin', $item, $ENV{SERF_SELF_NAME});
                {{beforeAnswer}};
                note('end', $item, $ENV{SERF_SELF_NAME});
                syswrite STDOUT, "$id ok\n";
                {{afterAnswer}};
            }
            """);
        return $"-event-worker=one:queue,prefetch:8,retries:0=perl {program}";
    }

    private static void AwaitFailed(Agent agent, int count) => Eventually.True(
        $"no job is open, and {count} have failed",
        Patience,
        () => agent.Run("queue").Split('\n').Any(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            is ["queue", "0", "0", { } failed, ..] && failed == $"{count}"),
        () => agent.Run("queue"));

    private Agent Backlog()
    {
        Agent sender = Life("n0", null);
        Send(sender, "a", 60);
        return sender;
    }
}
