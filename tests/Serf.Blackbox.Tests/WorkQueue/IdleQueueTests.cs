using System;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>Idle and busy queues do not burden the rest of an agent.</summary>
public sealed class IdleQueueTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void An_idle_worker_is_still_heard_gets_jobs_and_is_replaced_by_a_reload()
    {
        string script = Write("worker.sh", $"""
            echo started >>'{PathOf("starts")}'
            (until [ -e '{PathOf("speak")}' ]; do sleep 0.1; done; echo idle words >&2) >/dev/null &
            while read -r line; do echo ok; done
            echo ended >>'{PathOf("starts")}'
            """);
        Agent agent = Start(
            "a", $"-event-store={PathOf("a")}", $"-event-worker=one:mail=sh {script}", "-event-handler=one:other=true");
        agent.Run("event", "-wait", "mail", "1");
        LetItRest();

        Write("speak", "");
        Eventually.True(
            "its stderr is passed on", _patience,
            () => agent.Process.Error.Contains("idle words", StringComparison.Ordinal));
        agent.Run("event", "-wait", "mail", "2");
        LetItRest();
        agent.Run("reload");

        Eventually.True("it has ended", _patience, () => File.ReadAllText(PathOf("starts")) == "started\nended\n");
        agent.Run("event", "-wait", "mail", "3");

        // A handler begins to rest in the first turn after a second without work.
        void LetItRest()
        {
            Thread.Sleep(1500);
            agent.Run("event", "-wait", "other", Guid.NewGuid().ToString());
        }
    }

    [Fact]
    public void No_node_logs_a_line_for_each_job_and_plain_events_keep_theirs()
    {
        Agent sender = Start("a", $"-event-store={PathOf("a")}");
        Agent worker = Start("b", $"-event-store={PathOf("b")}", "-event-handler=one:mail=true", $"-join={sender.Gossip}");
        Agent plain = Start("c", "-event-store=off", $"-join={sender.Gossip}");
        Agent[] agents = [sender, worker, plain];
        Eventually.True(
            "the queue is known", _patience,
            () => agents.All(agent => agent.Run("queue").Contains("mail", StringComparison.Ordinal)));

        for (int number = 0; number < 10; number++)
        {
            (number % 2 == 0 ? sender : plain).Run("event", "-wait", "mail", $"{number}");
        }

        sender.Run("event", "-coalesce=false", "hello");
        foreach (Agent agent in agents)
        {
            agent.Process.WaitForOutput("[INFO] agent: Received event: user-event: hello");
            Assert.DoesNotContain("user-event: mail", agent.Process.Output, StringComparison.Ordinal);
            Assert.InRange(agent.Process.Output.Split('\n').Count(line => line.Contains("mail", StringComparison.Ordinal)), 0, 4);
        }
    }
}
