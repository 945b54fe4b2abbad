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
    [InlineData("-event-worker=one:retire=while read -r _; do LEAVE; echo error no GPU; done", "failed.*no GPU")]
    public void The_result_is_that_of_the_handler(string flag, string state) =>
        Assert.Matches("(?s)State: +" + state, RunJob(flag));

    [Fact]
    public void A_job_that_outlasts_the_wait_continues_and_is_kept_as_failed()
    {
        string job = RunJob(
            $"-event-handler=one:retire,retries:3=LEAVE; while '{Binaries.Ours}' members >/dev/null 2>&1; "
            + $"do sleep 2; done; echo yes >>{PathOf("continued")}");

        Assert.Matches("(?s)State: +failed.*result unknown: it called serf leave", job);
        AwaitRecorded("continued", 1);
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
        return other.Run("queue", $"-id={id}");
    }
}
