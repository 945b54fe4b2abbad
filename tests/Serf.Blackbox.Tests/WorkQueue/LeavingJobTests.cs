using System;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>The result of a job that calls <c>serf leave</c>, as the remaining member sees it.</summary>
public sealed class LeavingJobTests : BlackboxTest
{
    [Theory]
    [InlineData("-event-handler=one:retire=LEAVE && sleep 1", "succeeded")]
    [InlineData("-event-handler=one:retire=LEAVE && exit 3", "failed.*exit status 3")]
    [InlineData("-event-handler=one:retire,retries:1=LEAVE && exit 3", "waiting.*exit status 3")]
    [InlineData("-event-handler=one:retire,retries:1=LEAVE && sleep 3 && kill $$", "failed.*ended during the run")]
    [InlineData("-event-handler=one:retire,retries:1=LEAVE && exit 143", "failed.*exit status 143")]
    [InlineData("-event-handler=one:retire,retries:1=LEAVE && kill -SEGV $$", "failed")]
    [InlineData("-event-worker=one:retire=while read -r _; do LEAVE; echo error no GPU; done", "failed.*no GPU")]
    public void The_result_is_that_of_the_handler(string flag, string state) =>
        Assert.Matches("(?s)State: +" + state, RunJob(flag));

    [Theory]
    [InlineData(30, "n1: failed: it has called serf leave, and has no result")]
    [InlineData(2, "n1: failed.*exit status 1")]
    public void A_sender_that_waits_never_takes_a_failure_for_a_success(int seconds, string line)
    {
        Agent worker = Start(
            "n1", $"-event-store={PathOf("store")}", $"-event-handler=one:retire=sleep 3; '{Binaries.Ours}' leave; sleep {seconds}; exit 1");
        Agent other = Start("n2", $"-event-store={PathOf("other")}", $"-join={worker.Gossip}");

        CliResult result = other.Cli("event", "-wait", "retire");

        Assert.Matches(line, result.Output + result.Error);
        Assert.Equal(1, result.ExitCode);
    }

    [Fact]
    public void A_job_that_waits_for_the_end_of_its_agent_continues_and_is_failed()
    {
        string job = RunJob(
            "-event-handler=one:retire,retries:3=LEAVE; while kill -0 $PPID 2>/dev/null; "
            + $"do sleep 1; done; echo yes >>{PathOf("continued")}");
        Assert.Matches("(?s)State: +failed.*has no result", job);
        AwaitRecorded("continued", 1);
    }

    [Fact]
    public void A_job_that_switches_its_machine_off_spares_other_jobs_and_workers()
    {
        Agent worker = Start(
            "n1",
            $"-event-store={PathOf("store")}",
            $"-event-handler=one:retire='{Binaries.Ours}' leave; echo left >>{PathOf("runs")}; sleep 15",
            $"-event-handler=one:video=echo begun >>{PathOf("runs")}; sleep 5; echo done >>{PathOf("runs")}");
        Agent other = Start(
            "n2", $"-event-store={PathOf("other")}", $"-join={worker.Gossip}", "-event-handler=one:retire=false");
        other.Run("queue", "-drain");
        worker.Run("event", "video");
        AwaitRecorded("runs", 1);
        string id = worker.Run("event", "-print-id", "retire").TrimEnd();

        Assert.Equal(["begun", "done", "left"], AwaitRecorded("runs", 3));
        worker.Process.Send(Signal.Kill);
        other.Run("queue", "-resume");

        Eventually.True(
            "the job is failed",
            TimeSpan.FromMinutes(3),
            () => other.Run("queue", $"-id={id}").Contains("has no result", StringComparison.Ordinal),
            pause: TimeSpan.FromSeconds(1));
        Assert.Contains("n1", other.Run("members", "-status=left"), StringComparison.Ordinal);
    }

    private string RunJob(string flag)
    {
        string handler = flag.Replace("LEAVE", $"'{Binaries.Ours}' leave >/dev/null", StringComparison.Ordinal);
        Agent worker = Start("n1", $"-event-store={PathOf("store")}", handler);
        Agent other = Start("n2", $"-event-store={PathOf("other")}", $"-join={worker.Gossip}");

        string id = worker.Run("event", "-print-id", "retire").TrimEnd();

        Eventually.True(
            "the worker has left",
            TimeSpan.FromMinutes(2),
            () => worker.Process.Output.Contains("requesting graceful leave", StringComparison.Ordinal));
        Assert.Equal(0, worker.Process.WaitForExit());
        Eventually.True(
            "the result has arrived",
            TimeSpan.FromSeconds(30),
            () => !other.Run("queue", $"-id={id}").Contains("running", StringComparison.Ordinal));
        return other.Run("queue", $"-id={id}");
    }
}
