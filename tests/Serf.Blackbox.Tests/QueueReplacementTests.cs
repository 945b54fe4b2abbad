using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox;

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
    public void Events_that_had_no_room_in_memory_come_from_the_store_when_a_worker_appears()
    {
        string small = $"-config-file={Write("small.json", """{"event_store_size": "1MiB"}""")}";
        Agent sender = Life("sender", null, small);
        Send(sender, "a", 1500);

        Agent worker = Life("worker", sender, $"-event-worker=one:queue=while read -r l; do echo x >> '{PathOf("all")}'; echo ok; done");

        AwaitRecorded("all", 1500, Patience);
        AwaitRest(worker);
        Assert.Equal(1500, Recorded("all").Length);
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
        string kept = Path.Combine(Binaries.RepositoryRoot(), "tests/Serf.Core.Tests/Cluster/Store/version1-queue");
        Directory.CreateDirectory(PathOf("web1-events"));
        Array.ForEach(Directory.GetFiles(kept), file => File.Copy(file, Path.Combine(PathOf("web1-events"), Path.GetFileName(file))));
        string forever = $"-config-file={Write("old.json", """{"event_store_age": "800000h"}""")}";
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
        Assert.Contains("of the jobs file are damaged", agent.Process.Describe(), StringComparison.Ordinal);
    }
}

/// <summary>A long backlog while all machines are replaced twice. Its agents would disturb other tests.</summary>
[Collection("measurements")]
public sealed class QueueEnduranceTests : QueueTest
{
    private const int JobCount = 10_000;
    private const int WorkerCount = 8;

    private readonly List<Agent> _agents = [];

    // The last worker of each generation is broken. A job takes no time once the file `hurry` exists.
    private string Work => field ??= "-event-handler=one:queue,retries:2=exec sh " + Write("job.sh", $"""
        cd '{Folder}'
        read -r job
        echo "begin $job $SERF_SELF_NAME" >> ledger
        case $SERF_SELF_NAME:$job in
          *-{WorkerCount}:*) echo "no space left"; exit 1 ;;
          *:bad*) exit 3 ;;
          *:poison*) kill -9 $PPID $$ ;;
        esac
        [ -e hurry ] || sleep 0.05
        echo "end $job $SERF_SELF_NAME" >> ledger
        """);

    [Fact]
    public void Only_the_bad_jobs_fail_and_no_other_job_runs_twice()
    {
        _agents.Add(Life("g0-0", null));
        for (int part = 0; part < 10; part++)
        {
            Send(_agents[0], $"j{part}-", JobCount / 10);
            Send(_agents[0], part < 5 ? $"bad{part}-" : "poison", part <= 5 ? 1 : 0);
        }

        for (int number = 1; number <= WorkerCount; number++)
        {
            Add($"g0-{number}");
        }

        for (int step = 0; step < 2 * (WorkerCount + 1); step++)
        {
            int ended = Ledger("end").Count;
            Eventually.True("the work goes on", Patience, () => Living() is not null && Ledger("end").Count > ended + 100, DescribeAll);
            Add($"g{1 + (step / (WorkerCount + 1))}-{step % (WorkerCount + 1)}");
            RemoveOldest(step % 2 == 0 ? Signal.Interrupt : Signal.Terminate);
        }

        Assert.InRange(Ledger("end").Count, 1, JobCount - 1);
        Write("hurry", "");
        Eventually.True("the queue is empty", TimeSpan.FromMinutes(4), IsEmpty, DescribeAll);

        JsonArray failed = JsonNode.Parse(_agents[0].Run("queue", "-list", "-state=failed", "-format=json"))!.AsArray();
        Assert.Equal(["bad0-0", "bad1-0", "bad2-0", "bad3-0", "bad4-0", "poison0"], failed.Select(job => (string)job!["payload"]!).Order());
        Assert.Equal((JobCount, JobCount), (Ledger("end").Count, Ledger("end").DistinctBy(run => run.Item).Count()));
        Assert.Equal(3, Ledger("begin").Count(run => run.Item == "poison0" && !run.Node.EndsWith($"-{WorkerCount}", StringComparison.Ordinal)));
    }

    private void Add(string name) =>
        _agents.Add(Life(name, Living(), name.EndsWith("-0", StringComparison.Ordinal) ? [] : [Work]));

    private void RemoveOldest(Signal signal)
    {
        Living();
        _ = SerfProcess.TrySend(_agents[0].Process.Id, signal);
        _agents[0].Process.WaitForExit(Patience);
        Directory.Delete(PathOf(_agents[0].Name + "-events"), recursive: true);
        _agents.RemoveAt(0);
    }

    // Restarts the agents that a job has killed, as a service manager would.
    private Agent Living()
    {
        Agent sender = _agents.FindLast(agent => agent.Name.EndsWith("-0", StringComparison.Ordinal))!;
        for (int index = 0; index < _agents.Count; index++)
        {
            _agents[index] = _agents[index].Process.HasExited ? Life(_agents[index].Name, sender, Work) : _agents[index];
        }

        return sender;
    }

    private bool IsEmpty()
    {
        JsonNode queue = JsonNode.Parse(Living().Run("queue", "-format=json"))!["queues"]![0]!;
        return (int)queue["waiting"]! + (int)queue["running"]! == 0;
    }
}
