using System;
using System.IO;
using Serf.Blackbox.Harness;
using Serf.Blackbox.WorkQueue;
using Xunit;

namespace Serf.Blackbox.Results;

/// <summary>Exit codes when a node has not done all that its last report suggests.</summary>
public sealed class ChangedNodeTests : QueueTest
{
    [Fact]
    public void A_retry_counts_a_machine_that_has_replaced_a_failed_one()
    {
        Agent first = Life("web1", null, "-event-handler=user:deploy=true");
        Agent broken = Life("web2", first, "-event-handler=user:deploy=false");
        AwaitWhole(first, broken);
        string id = first.Cli("event", "-wait", "-coalesce=false", "deploy").Output.Split('\n', ' ')[1];
        broken.Process.Send(Signal.Kill);
        broken.Process.WaitForExit();
        Directory.Delete(PathOf("web2-events"), recursive: true);
        Agent replacement = Life("web2", first, "-event-handler=user:deploy=true");
        Agent runner = Life("ci", first);
        AwaitWhole(first, replacement, runner);

        CliResult retry = runner.Cli("event", $"-retry={id}");

        Assert.Equal(1, retry.ExitCode);
        Assert.Contains("web2: does not know the event", retry.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_whose_handler_is_removed_while_the_event_waits_has_not_succeeded()
    {
        Agent first = Life("web1", null, "-event-handler=user:deploy=true");
        Agent busy = Life("web2", first, "-config-file=" + Write("c.json", """{"event_handlers": ["user:deploy=sleep 600"]}"""));
        AwaitWhole(first, busy);
        first.Run("event", "-coalesce=false", "deploy", "v1");
        SerfProcess waiting = Keep(new SerfProcess(Binaries.Ours, ["event", $"-rpc-addr={first.Rpc}", "-wait", "deploy", "v2"]));
        waiting.WaitForOutput("web1: ok", Patience);

        Write("c.json", "{}");
        busy.Run("reload");

        Assert.True(waiting.WaitForExit(Patience) == 1, waiting.Describe());
    }

    [Fact]
    public void A_rollout_of_a_query_fails_if_one_of_two_handlers_fails()
    {
        Agent agent = Start("web1", "-event-handler=query:q=echo done", "-event-handler=query:q=sleep 0.2; exit 3");

        CliResult rollout = agent.Cli("query", "-batch=1", "q");

        Assert.Equal(1, rollout.ExitCode);
        Assert.Contains("exit status 3", rollout.Output, StringComparison.Ordinal);
    }
}
