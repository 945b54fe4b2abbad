using System;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>The command <c>queue</c> with real agents. The sender has no handler.</summary>
public sealed class QueueCommandTests : QueueTest
{
    [Fact]
    public void Jobs_are_shown_and_cancelled_from_a_node_without_a_handler()
    {
        Agent sender = Life("sender", null);
        string held = Submit(sender, "hold");
        Assert.Matches(@"\nqueue +1 +0 +0 +\d+s +0/min +none \(not a queue yet\)\n", sender.Run("queue"));

        Agent worker = Life("worker", sender, Handler);
        AwaitState(sender, held, "running");
        string[] ids = [Submit(sender, "a"), Submit(sender, "b")];
        Assert.Matches(@"\nqueue +2 +1 +0 +\d+s +0/min +1\n", sender.Run("queue"));
        Assert.Matches($@"\n{held} +queue +running +1 +worker +\d+s +- +hold\n$", sender.Run("queue", "-state=running"));

        Assert.Equal($"Job {ids[0]} is cancelled\n", sender.Run("queue", $"-cancel={ids[0]}"));
        Assert.Equal("cancelled", (string?)Job(worker, ids[0])["state"]);
        Assert.EndsWith("on worker continues\n", sender.Run("queue", $"-cancel={held}"), StringComparison.Ordinal);
        Write("go", "");
        AwaitState(sender, ids[1], "succeeded");
        Assert.Equal(["hold", "b"], Ledger("end").Select(run => run.Item));
        Assert.Contains("Node:   worker\n", sender.Run("queue", $"-id={ids[1]}"), StringComparison.Ordinal);
        AssertFails(sender, "has ended already", "queue", $"-cancel={ids[1]}");
        AwaitOutput(sender, $"cancel-job     queue: job {held}, requested by 127.", "history");
    }

    [Fact]
    public void A_job_expires_without_a_worker()
    {
        Agent first = Life("n0", null);
        Agent sender = Life("n1", first);
        AwaitWhole(first, sender);
        Eventually.True("the queue exists", Patience, () => sender.Cli("queue", "-create", "queue").ExitCode == 0, DescribeAll);
        sender.Run("event", "-expires=1s", "other");
        string[] ids = [Submit(sender, "a", "-expires=1s"), Submit(sender, "b", "-expires=1h")];

        AssertFails(sender, "expired", "event", "-wait=1m", "-expires=1s", "queue", "c");

        AwaitState(sender, ids[0], "expired");
        Assert.Matches(@"WORKERS\nqueue +1 +0 +0 [^\n]*\n$", sender.Run("queue"));
        Life("worker", first, Handler);
        AwaitState(sender, ids[1], "succeeded");
        Assert.Equal(["b"], Ledger("begin").Select(run => run.Item));
    }

    [Fact]
    public void An_expired_job_is_not_retried_and_a_job_says_that_no_worker_matches_it()
    {
        Agent sender = Life("sender", null);
        AwaitWhole(sender, Life("worker", sender, "-event-handler=one:queue=grep first"));

        // A new worker needs some time before it takes its first job.
        AwaitState(sender, Submit(sender, "first"), "succeeded");
        string failed = Submit(sender, "a", "-expires=5s");
        AwaitState(sender, failed, "failed");
        AwaitState(sender, Submit(sender, "b", "-node=sender", "-expires=5s"), "expired");

        AssertFails(sender, "has expired", "queue", $"-retry={failed}");
        Assert.Contains("no worker matches", sender.Run("queue", $"-id={Submit(sender, "c", "-node=sender")}"), StringComparison.Ordinal);
    }

    [Fact]
    public void The_last_node_with_a_store_warns_once_of_the_events_that_it_takes_along()
    {
        Agent store = Life("store", null);
        AwaitWhole(store, Start("other", "-event-store=off", $"-join={store.Gossip}"));
        store.Run("event", "other");
        AwaitState(store, Submit(store, "a"), "waiting");

        store.Run("leave");

        store.Process.WaitForExit();
        Assert.Single(store.Process.Output.Split('\n'), static line => line.Contains("keep this event store", StringComparison.Ordinal));
    }

    [Fact]
    public void A_second_signal_ends_the_running_jobs()
    {
        Agent worker = Life("worker", null, $"-event-handler=one:queue=cd '{Folder}'; trap 'echo x >> ended; exit' TERM; echo x >> begun; sleep 60 & wait");
        Submit(worker, "a");
        AwaitRecorded("begun", 1, Patience);
        worker.Process.Send(Signal.Terminate);
        worker.Process.WaitForOutput("for running jobs", Patience);

        worker.Process.Send(Signal.Terminate);

        AwaitRecorded("ended", 1);
    }

    [Fact]
    public void Deleting_events_that_had_no_handler_does_not_make_their_name_a_queue()
    {
        Agent first = Life("n0", null);
        Agent second = Life("n1", first);
        AwaitWhole(first, second);
        string id = Submit(first, "a");
        AwaitState(second, id, "waiting");

        first.Run("queue", "-delete", "queue");

        AwaitState(second, id, "cancelled");
        AwaitState(second, Submit(first, "b"), "waiting");
        Assert.Contains("not a queue yet", second.Run("queue"), StringComparison.Ordinal);
    }

    [Fact]
    public void Jobs_that_no_member_could_store_are_reported_when_a_worker_joins()
    {
        Agent sender = Start("sender", "-event-store=off");
        AwaitWhole(sender, Start("other", "-event-store=off", $"-join={sender.Gossip}"));
        Send(sender, "a", 3);

        Life("worker", sender, Handler);

        sender.Process.WaitForOutput("3 events of 'queue' that this node has sent may be lost", Patience);
        Assert.Matches(@"\bjobs = 3\n", sender.Run("info"));
    }

    [Fact]
    public void A_worker_that_stops_alone_warns_that_its_jobs_can_run_again()
    {
        Agent other = Life("other", null);
        Agent worker = Life("worker", other, Handler);
        AwaitWhole(other, worker);
        AwaitState(other, Submit(other, "hold"), "running");
        other.Process.Send(Signal.Kill);
        other.Process.WaitForExit();
        Write("go", "");
        Await("end", 1);

        worker.Process.Send(Signal.Terminate);

        worker.Process.WaitForOutput("no other member has confirmed the last results", Patience);
    }

    [Fact]
    public void Failed_jobs_of_a_protected_name_are_retried_with_a_signature()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("anna")).Output.Trim();
        string config = "-config-file=" + Write("signers.json", $$"""{"signers": {"queue": ["anna:{{key}}"]} }""");
        string sign = $"-sign={PathOf("anna")}";
        Agent sender = Life("sender", null, config);
        Life("worker", sender, config, $"-event-handler=one:queue=test -e {PathOf("repaired")}");
        AwaitOutput(sender, "\"node\": \"worker\"", "queue", "-format=json");
        string[] ids = [Submit(sender, "a", sign), Submit(sender, "b", sign), Submit(sender, "c", sign)];
        Array.ForEach(ids, id => AwaitState(sender, id, "failed"));
        Assert.Equal("exit status 1", (string?)Job(sender, ids[0])["reason"]);

        Write("repaired", "");
        AssertFails(sender, "3 jobs not retried: refused: the retry is not signed; use -sign", "queue", "-retry-failed", "queue");
        sender.Run("queue", sign, $"-retry={ids[0]}");
        Assert.Equal("Retried 2 jobs of 'queue'\n", sender.Run("queue", sign, "-retry-failed", "queue"));
        Array.ForEach(ids, id => AwaitState(sender, id, "succeeded"));
    }

    [Fact]
    public void A_draining_node_finishes_its_job_and_takes_no_other()
    {
        Agent sender = Life("sender", null);
        Agent worker = Life("worker", sender, Handler);
        AwaitWhole(sender, worker);
        AwaitState(sender, Submit(sender, "hold"), "running");

        AssertFails(worker, "still running 1 job\nError: not idle after 300ms", "queue", "-drain", "-wait=300ms");
        AwaitOutput(sender, "1 (draining: worker)", "queue");
        string next = Submit(sender, "next");
        Write("go", "");
        Assert.Equal("This node is draining, and is idle\n", worker.Run("queue", "-wait=1m"));
        Assert.Contains("This node is draining, and is idle\n", worker.Run("top"), StringComparison.Ordinal);
        Assert.Equal(["hold"], Ledger("begin").Select(run => run.Item));

        worker.Run("queue", "-resume");
        AwaitState(sender, next, "succeeded");
    }

    [Fact]
    public void A_change_that_a_member_misses_is_unconfirmed()
    {
        Agent first = Life("n0", null);
        Agent second = Life("n1", first);
        AwaitWhole(first, second);
        Eventually.True("the queue exists", Patience, () => first.Cli("queue", "-create", "queue").ExitCode == 0, DescribeAll);
        string id = Submit(first, "a");
        Submit(first, "b");
        AwaitState(second, id, "waiting");

        second.Process.Send(Signal.Stop);
        AssertFails(first, "is cancelled\nError: done on this node, but unconfirmed: n1 did not", "queue", $"-cancel={id}");
        second.Process.Send(Signal.Continue);
        AwaitState(second, id, "cancelled");
        Assert.Equal("Queue 'queue' is deleted, with 1 job\n", first.Run("queue", "-delete", "queue"));
        AwaitOutput(second, "\"queues\": []", "queue", "-format=json");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_unconfirmed_removal_succeeds_when_it_is_repeated_and_names_the_failed_member(bool deletes)
    {
        Agent first = Life("n0", null);
        Agent second = Life("n1", first);
        AwaitWhole(first, second);
        Eventually.True("the queue exists", Patience, () => first.Cli("queue", "-create", "queue").ExitCode == 0, DescribeAll);
        string id = Submit(first, "a");
        AwaitState(second, id, "waiting");
        string[] command = deletes ? ["queue", "-delete", "queue"] : ["queue", $"-cancel={id}"];

        second.Process.Send(Signal.Stop);
        AssertFails(first, "unconfirmed: n1 did not", command);
        second.Process.Send(Signal.Kill);
        Eventually.True("n1 has failed", Patience, () => first.Statuses().Contains("n1=failed", StringComparison.Ordinal), DescribeAll);

        CliResult repeated = first.Cli(command);
        Assert.Contains("missing members have not heard of this: n1.", repeated.Error, StringComparison.Ordinal);
        Assert.Equal(0, repeated.ExitCode);
        AssertFails(first, deletes ? "there is no queue" : "has ended already", command);
    }

    [Fact]
    public void The_read_only_token_changes_nothing()
    {
        Agent agent = Life("n0", null, Handler, $"-rpc-auth-file={Write("all", "all")}",
            $"-rpc-read-auth-file={Write("token", "read")}");
        string id = Submit(agent, "hold", "-rpc-auth=all");

        Assert.Contains(id, agent.Run("queue", "-rpc-auth=read", "-list", "queue"), StringComparison.Ordinal);
        foreach (string flags in new[] { $"-retry={id}", $"-cancel={id}", "-create x", "-delete queue", "-drain", "-resume" })
        {
            AssertFails(agent, "the token is read-only", ["queue", "-rpc-auth=read", .. flags.Split(' ')]);
        }
    }

    [Fact]
    public void An_agent_of_HashiCorp_Serf_has_no_queues_but_a_top()
    {
        Require.Peer();
        Agent agent = Keep(new Agent(Binaries.Peer, "old", NextAddress(), [])).Started();

        CliResult result = agent.CliOf(Binaries.Ours, "queue");
        Assert.Equal(1, result.ExitCode);
        Assert.StartsWith("Error: the agent does not support 'serf queue'", result.Output, StringComparison.Ordinal);
        Assert.StartsWith("old: 1 alive\n", agent.RunOf(Binaries.Ours, "top"), StringComparison.Ordinal);
    }

    private static string Submit(Agent agent, string payload, params string[] flags) =>
        agent.Run(["event", "-print-id", .. flags, "queue", payload]).TrimEnd();

    private static JsonNode Job(Agent agent, string id) => JsonNode.Parse(agent.Run("queue", "-format=json", $"-id={id}"))!;

    private static void AssertFails(Agent agent, string text, params string[] command)
    {
        CliResult result = agent.Cli(command);
        Assert.Contains(text, result.Output + result.Error, StringComparison.Ordinal);
        Assert.Equal(1, result.ExitCode);
    }

    private void AwaitState(Agent agent, string id, string state) => Eventually.True(
        $"job {id} is {state}",
        Patience,
        () => agent.Cli("queue", $"-id={id}").Output.Split('\n').Any(line =>
            line.StartsWith("State:", StringComparison.Ordinal) && line.Contains(state, StringComparison.Ordinal)),
        DescribeAll);
}
