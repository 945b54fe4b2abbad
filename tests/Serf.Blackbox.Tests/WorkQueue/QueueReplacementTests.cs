using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>Which events are jobs, and what happens to jobs while handlers and machines change.</summary>
public sealed class QueueReplacementTests : QueueTest
{
    [Fact]
    public void Jobs_sent_before_any_worker_existed_outlive_their_sender()
    {
        Agent sender = Life("sender", null);
        Send(sender, "a", 50);
        Agent heir = Life("heir", sender);
        AwaitWhole(sender, heir);
        sender.Run("leave");

        Agent worker = Life("worker", heir, Handler, $"-event-handler=user={Recorder("ordinary")}");

        AssertEachRanOnce(50, worker);
        Assert.Empty(Recorded("ordinary"));
    }

    [Fact]
    public void Thousands_of_events_without_a_worker_are_counted_after_a_restart_and_on_a_new_machine()
    {
        const string Row = @"\nqueue +3000 +0 +0 ";
        Agent sender = Life("sender", null);
        Send(sender, "a", 3000);
        sender.Process.Send(Signal.Kill);
        sender.Process.WaitForExit();
        sender = Life("sender", null);
        AwaitOutput(sender, " 3000 ", "queue");
        Assert.Matches(Row, sender.Run("queue"));

        Agent heir = Life("heir", sender);
        AwaitWhole(sender, heir);
        sender.Run("leave");
        AwaitOutput(heir, " 3000 ", "queue");
        Assert.Matches(Row, heir.Run("queue"));

        Agent worker = Life("worker", heir, $"-event-worker=one:queue=while read -r l; do echo \"$l\" >> '{PathOf("all")}'; echo ok; done");
        AwaitRecorded("all", 3000, Patience);
        AwaitRest(worker);
        string[] payloads = [.. Recorded("all").Select(line => (string)JsonNode.Parse(line)!["payload"]!)];
        Assert.Equal((3000, 3000), (payloads.Length, payloads.Distinct().Count()));
    }

    [Fact]
    public void Events_that_had_no_room_in_memory_come_from_the_store_when_a_worker_appears()
    {
        string small = $"-config-file={Write("small.json", """{"event_store_size": "1MiB"}""")}";
        Agent sender = Life("sender", null, small);
        Send(sender, "a", 2500);

        Agent worker = Life("worker", sender, $"-event-worker=one:queue=while read -r l; do echo x >> '{PathOf("all")}'; echo ok; done");

        AwaitRecorded("all", 2500, Patience);
        AwaitRest(worker);
        Assert.Equal(2500, Recorded("all").Length);
    }

    [Fact]
    public void Deleting_a_name_also_deletes_the_events_that_wait_in_the_store()
    {
        string small = $"-config-file={Write("small.json", """{"event_store_size": "1MiB"}""")}";
        Agent sender = Life("sender", null, small);
        Agent other = Life("other", sender, small);
        AwaitWhole(sender, other);
        Send(sender, "old", 2500);
        AwaitOutput(sender, " 2500 ", "queue");

        Eventually.True("the name is deleted", Patience, () => sender.Cli("queue", "-delete", "queue").ExitCode == 0, DescribeAll);
        Agent worker = Life("worker", other, Handler);
        AwaitWhole(sender, other, worker);
        Send(sender, "new", 20);

        AssertEachRanOnce(20, worker);
        Assert.All(Ledger("end"), static run => Assert.StartsWith("new", run.Item, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("user:queue")]
    [InlineData("*")]
    public void An_event_that_a_handler_has_received_never_becomes_a_job(string filter)
    {
        Agent sender = Life("sender", null);
        Agent absent = Life("absent", sender);
        string settings = Write("settings.json", $$"""{"event_handlers": ["{{filter}}=cat >> '{{PathOf("handled")}}'"]}""");
        Agent web = Life("web", sender, $"-config-file={settings}");
        AwaitWhole(sender, absent, web);
        absent.Run("leave");
        absent.Process.WaitForExit();
        sender.Run("event", "-wait", "-coalesce=false", "queue", "old");
        web.Run("leave");
        Eventually.True("web has left", Patience, () => sender.Statuses().Contains("web=left", StringComparison.Ordinal));
        Send(sender, "unhandled", 1);

        Agent worker = Life("worker", sender, Handler);
        Await("end", 1);
        absent = Life("absent", sender, Handler);
        AwaitOutput(absent, "queue old", "history");
        Send(sender, "new", 1);

        AssertEachRanOnce(2, worker, absent);
        Assert.Equal(["new0", "unhandled0"], Ledger("begin").Select(run => run.Item).Order());
    }

    [Fact]
    public void An_event_on_which_a_handler_has_caught_up_never_becomes_a_job()
    {
        Agent other = Life("other", null);
        Agent web = Life("web", other, Handlers($"user:queue={Recorder("handled")}"));
        AwaitWhole(other, web);
        Reload(web);
        Eventually.True("an event is unhandled", Patience, () => other.Run("event", "-coalesce=false", "queue", "old") is not null && other.Run("queue").Contains("not a queue yet", StringComparison.Ordinal));
        AwaitOutput(web, "not a queue yet", "queue");

        Reload(web, $"user:queue={Recorder("handled")}");

        Eventually.True("it is handled", Patience, () => !other.Run("queue").Contains("not a queue yet", StringComparison.Ordinal));
        Agent worker = Life("worker", other, Handler);
        Send(worker, "new", 1);
        AssertEachRanOnce(1, worker);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_queue_ends_when_its_last_handler_becomes_a_user_handler(bool restarts)
    {
        Agent agent = Life("n0", null, Handlers($"one:queue=sh {Script}"));
        agent.Run("event", "-wait", "queue", "first");
        if (restarts)
        {
            agent.Run("leave");
            agent.Process.WaitForExit();
            agent = Life("n0", null, Handlers("user:queue=true"));
        }
        else
        {
            Reload(agent, "user:queue=true");
        }

        Eventually.True("the queue is gone", Patience, () => !agent.Run("queue").Contains("WAITING", StringComparison.Ordinal));
        agent.Run("event", "-wait", "-coalesce=false", "queue", "deploy");
        Reload(agent, $"one:queue=sh {Script}");
        Send(agent, "new", 1);

        AssertEachRanOnce(2, agent);
    }

    [Fact]
    public void A_sender_without_a_store_is_refused_when_the_stores_are_full()
    {
        Agent store = Life("store", null, $"-config-file={Write("small.json", """{"event_store_size": "1MiB"}""")}");
        Agent sender = Start("sender", "-event-store=off", $"-join={store.Gossip}");
        AwaitWhole(store, sender);
        Eventually.True("the queue exists", Patience, () => store.Cli("queue", "-create", "queue").ExitCode == 0);
        using RpcConnection client = sender.Connect();

        int count = Enumerable.Range(0, 2000)
            .TakeWhile(number => client.Call("event", new() { ["Name"] = "queue", ["Payload"] = $"{number,400}" }).Error.Length == 0)
            .Count();

        Assert.InRange(count, 900, 1100);
        AwaitOutput(store, $"\"waiting\": {count},", "queue", "-format=json");
    }

    [Fact]
    public void Good_jobs_between_many_bad_ones_run_soon()
    {
        Agent sender = Life("sender", null);
        Send(sender, "bad", 20);
        Send(sender, "good", 20);
        Send(sender, "bad-again", 20);

        Life("worker", sender, Handler);

        Await("end", 20);
    }

    [Theory]
    [InlineData("one:mail")]
    [InlineData("one:mail,concurrency:2")]
    public void A_queue_with_the_same_command_has_its_own_slots(string other)
    {
        Agent agent = Life("n0", null, $"-event-handler=one:queue,concurrency:2=sh {Script}", $"-event-handler={other}=sh {Script}");
        Send(agent, "hold", 3);
        Await("begin", 2);

        agent.Run("event", "-wait", "mail", "letter");

        Assert.Equal(3, Ledger("begin").Count);
    }

    // The store has marks of finished jobs, and the node has no handler that could tell which jobs are open.
    [Fact]
    public void An_upgraded_node_that_is_no_worker_finds_the_open_jobs_by_their_marks()
    {
        Agent upgraded = Life("other", null, KeptStore("other"));

        Agent worker = Life("new", upgraded, Handler);

        AssertEachRanOnce(3, worker);
        Assert.Equal(["last", "next", "slow"], Ledger("end").Select(run => run.Item).Order());
    }

    [Fact]
    public void A_full_queue_refuses_its_sender_and_leaves_room_for_other_queues_and_events()
    {
        string settings = Write("small.json", """{"event_store_size": "1MiB", "event_handlers": ["one:queue,one:mail=sleep 600"]}""");
        Agent agent = Life("n0", null, $"-config-file={settings}");
        using RpcConnection client = agent.Connect();
        string error = "";
        int count = 0;
        for (; error.Length == 0 && count < 2000; count++)
        {
            error = client.Call("event", new() { ["Name"] = "queue", ["Payload"] = $"{count,400}" }).Error;
        }

        Assert.StartsWith($"no room in work queue 'queue': {count - 1} jobs are open", error, StringComparison.Ordinal);
        Assert.Equal(1, agent.Cli("event", "queue", "more").ExitCode);
        Assert.Equal((0, 0), (agent.Cli("event", "mail", "letter").ExitCode, agent.Cli("event", "deploy").ExitCode));
    }

    [Fact]
    public void Each_attempt_goes_to_another_worker_and_they_are_counted_together()
    {
        string handler = $"-event-handler=one:queue,retries:2=sh {Script}";
        Agent first = Life("n0", null, handler);
        Agent[] agents = [first, Life("n1", first, handler), Life("n2", first, handler)];
        AwaitWhole(agents);

        CliResult result = first.Cli("event", "-wait", "queue", "bad");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(", run 3 ", result.Output, StringComparison.Ordinal);
        Assert.Equal(["n0", "n1", "n2"], Ledger("begin").Select(run => run.Node).Order());
    }

    [Fact]
    public void A_requested_retry_succeeds_on_another_worker_although_the_first_still_has_its_failure()
    {
        Agent broken = Life("broken", null, "-event-handler=one:queue=exit 1");
        string id = broken.Cli("event", "-wait", "queue", "a").Output.Split(' ', '\n')[1];
        Agent sound = Life("sound", broken, Handler);
        AwaitWhole(broken, sound);
        AwaitOutput(sound, id, "history");

        CliResult result = broken.Cli("event", $"-retry={id}");

        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        Assert.Equal([("a", "sound")], Ledger("end"));
    }

    [Fact]
    public void A_retry_does_not_wait_for_a_new_node_that_has_only_fetched_the_job()
    {
        Agent worker = Life("worker", null, $"-event-handler=one:queue=test -e '{PathOf("fixed")}'");
        string id = worker.Cli("event", "-wait", "queue", "a").Output.Split(' ', '\n')[1];
        AwaitOutput(Life("new", worker), id, "queue", "-list");
        Write("fixed", "");

        CliResult result = worker.Cli("event", "-wait=20s", $"-retry={id}");

        Assert.True(result.ExitCode == 0, result.Output + result.Error);
    }

    [Fact]
    public void A_sender_without_a_store_and_handlers_does_not_wait_for_itself()
    {
        Agent worker = Life("worker", null, "-event-handler=one:queue=sleep 0.3");
        Agent sender = Start("sender", "-event-store=off", $"-join={worker.Gossip}");
        AwaitOutput(sender, "WAITING", "queue");

        CliResult result = sender.Cli("event", "-wait=10s", "-coalesce=false", "queue", "a");

        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        Assert.Contains("sender: no handler for it", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_wait_follows_a_job_to_a_worker_that_joins_later()
    {
        Agent sender = Life("sender", null);
        Agent first = Life("first", sender, Handler);
        AwaitWhole(sender, first);
        sender.Run("event", "-wait", "queue", "a");
        first.Run("leave");
        sender.AwaitStatuses("first=left sender=alive", Patience);
        using SerfProcess waiting = new(Binaries.Ours, ["event", $"-rpc-addr={sender.Rpc}", "-wait=1m", "queue", "b"]);
        waiting.WaitForOutput("Event ", Patience);

        Life("second", sender, Handler);

        Assert.True(waiting.WaitForExit(Patience) == 0, waiting.Describe());
        Assert.Contains("second: ok", waiting.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_queue_is_reported_as_unconfirmed_while_a_member_is_frozen()
    {
        Agent first = Life("n0", null);
        Agent frozen = Life("n1", first);
        AwaitWhole(first, frozen);
        Eventually.True("a queue can be created", Patience, () => first.Cli("queue", "-create", "mail").ExitCode == 0);
        Assert.Contains("mail", frozen.Run("queue"), StringComparison.Ordinal);
        frozen.Process.Send(Signal.Stop);

        CliResult result = first.Cli("queue", "-create", "video");

        frozen.Process.Send(Signal.Continue);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("n1 did not confirm", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Options_set_the_concurrency_and_the_timeout_of_one_handler()
    {
        Agent agent = Life(
            "n0", null, $"-event-handler=one:queue,concurrency:3=sh {Script}", "-event-handler=user:slow,timeout:100ms,retries:1=sleep 600");
        Send(agent, "hold", 4);
        Await("begin", 3);

        CliResult slow = agent.Cli("event", "-wait", "-coalesce=false", "slow");

        Assert.Matches("failed: .*100ms.*, run 2 ", slow.Output);
        Assert.Equal(3, Ledger("begin").Count);
        JsonArray handlers = JsonNode.Parse(agent.Run("handlers", "-format=json"))!.AsArray();
        Assert.Equal((3, 1L), (handlers.Count(one => (bool)one!["running"]!), handlers.Sum(one => (long)one!["waiting"]!)));
        Write("go", "");
        AssertEachRanOnce(4, agent);
    }

    [Theory]
    [InlineData("needs a duration", "one:queue,timeout:soon=true")]
    [InlineData("needs a number from 1 to 64", "one:queue,concurrency:0=true")]
    [InlineData("only one: handlers", "user:deploy,concurrency:2=true")]
    [InlineData("both no-repeat and retries", "user:deploy,no-repeat,retries:1=true")]
    [InlineData("Did you mean \"retries:2\"", "one:queue,retrys:2=true")]
    public void A_wrong_option_is_refused(string reason, string handler)
    {
        CliResult result = CliResult.Of(Binaries.Ours, ["agent", "-check", "-event-store=events", $"-event-handler={handler}"]);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(reason, result.Output + result.Error, StringComparison.Ordinal);
    }

    // Release 1.12.33 wrote this store, and was killed while it ran the job "slow".
    [Fact]
    public void The_open_jobs_of_an_earlier_release_move_to_a_new_worker()
    {
        string forever = KeptStore("web1");
        Agent upgraded = Life("web1", null, forever, "-event-handler=one:queue=exit 1");
        AwaitOutput(upgraded, "\"waiting\": 3", "handlers", "-format=json");
        upgraded.Process.Send(Signal.Terminate);
        upgraded.Process.WaitForExit();
        upgraded = Life("web1", null, forever);

        Agent worker = Life("new", upgraded, Handler);

        AssertEachRanOnce(3, worker);
        Assert.Equal(["last", "next", "slow"], Ledger("end").Select(run => run.Item).Order());
    }

    [Fact]
    public void A_damaged_journal_loses_no_job_and_repeats_none()
    {
        Agent agent = Life("n0", null, Handler);
        Send(agent, "a", 5);
        Await("end", 5);
        agent.Process.Send(Signal.Terminate);
        agent.Process.WaitForExit();
        agent = Life("n0", null);
        Send(agent, "b", 5);
        agent.Process.Send(Signal.Terminate);
        agent.Process.WaitForExit();
        string journal = Path.Combine(PathOf("n0-events"), "jobs");
        byte[] bytes = File.ReadAllBytes(journal);
        bytes.AsSpan(bytes.Length / 2, (bytes.Length / 2) - 40).Fill(0xFF);
        File.WriteAllBytes(journal, bytes);

        agent = Life("n0", null, Handler);

        AssertEachRanOnce(10, agent);
        agent.Process.WaitForOutput("of the jobs file are damaged", Patience);
    }

    /// <returns>The flag that keeps its old events.</returns>
    private string KeptStore(string node)
    {
        string kept = Path.Combine(Binaries.RepositoryRoot(), "tests/Serf.Cluster.Tests/Store/version1-queue");
        string store = Directory.CreateDirectory(PathOf(node + "-events")).FullName;
        Array.ForEach(Directory.GetFiles(kept), file => File.Copy(file, Path.Combine(store, Path.GetFileName(file))));
        return $"-config-file={Write("old.json", """{"event_store_age": "800000h"}""")}";
    }

    private string Handlers(params string[] handlers) => "-config-file=" + Write(
        "handlers.json", new JsonObject { ["event_handlers"] = new JsonArray([.. handlers.Select(one => JsonValue.Create(one))]) }.ToJsonString());

    private void Reload(Agent agent, params string[] handlers)
    {
        Handlers(handlers);
        agent.Run("reload");
    }
}
