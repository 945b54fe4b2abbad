using System;
using System.Collections.Generic;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary><c>serf event -stdin -wait</c> exits with 0 only if all its jobs have succeeded.</summary>
public sealed class BatchTests : QueueTest
{
    [Fact]
    public void Failed_and_cancelled_jobs_are_listed()
    {
        Agent agent = Life("n0", null, Handler);
        SerfProcess batch = Begin(agent, "hold", "dropped");
        Await("begin", 1);
        string waiting = "";
        Eventually.True(
            "a job waits", Patience, () => (waiting = agent.Run("queue", "-state=waiting")).Length > 0, DescribeAll);

        agent.Run("queue", $"-cancel={waiting.Split('\n')[1].Split(' ')[0]}");
        Write("go", "");
        SerfProcess other = Begin(agent, "bad", "a");
        SerfProcess good = Begin(agent, "b", new string('x', 9000));

        Assert.Equal((1, 1, 0), (batch.WaitForExit(Patience), other.WaitForExit(Patience), good.WaitForExit(Patience)));
        Assert.Matches(@"^line 2: job \S+: cancelled on n0\n.*\n1 of 2 jobs succeeded, 1 failed\n$", batch.Output);
        Assert.Matches(@"^line 1 \(bad\): job \S+: failed on n0: exit status 3.*\n.*\n1 of 2 jobs succeeded", other.Output);
    }

    [Fact]
    public void Jobs_that_end_while_the_agent_is_dead_count()
    {
        Agent worker = Life("n0", null, $"-event-handler=one:queue,concurrency:2=sh {Script}");
        Agent sender = Life("n1", worker);
        AwaitOutput(sender, "queue", "queue");
        SerfProcess batch = Begin(sender, "a", "hold", "bad");

        // The last line has failed, so all are sent.
        batch.WaitForOutput("line 3 (bad)", Patience);

        sender.Process.Send(Signal.Kill);
        sender.Process.WaitForExit();
        Write("go", "");
        Await("end", 2);
        Life("n1", worker);

        Assert.Equal(1, batch.WaitForExit(Patience));
        Assert.EndsWith("2 of 3 jobs succeeded, 1 failed\n", batch.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void An_interrupt_is_no_success()
    {
        Agent agent = Life("n0", null, $"-event-handler=one:queue,concurrency:2=sh {Script}");
        SerfProcess batch = Begin(agent, "hold", "bad");
        batch.WaitForOutput("line 2 (bad)", Patience);

        batch.Send(Signal.Interrupt);

        Assert.Equal(1, batch.WaitForExit(Patience));
        Assert.EndsWith("0 of 2 jobs succeeded, 1 failed, 1 unfinished\n", batch.Output, StringComparison.Ordinal);
        Write("go", "");
    }

    private SerfProcess Begin(Agent agent, params string[] lines) => Keep(new SerfProcess(
        "sh",
        ["-c", "exec \"$0\" event -stdin -wait queue <\"$1\"", Binaries.Ours, Write(lines[0] + ".txt", string.Join('\n', lines))],
        new Dictionary<string, string> { ["SERF_RPC_ADDR"] = agent.Rpc }));
}
