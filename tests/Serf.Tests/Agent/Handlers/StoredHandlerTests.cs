using System;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Cluster.Handlers;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Handlers whose events come from an event store.</summary>
public sealed class StoredHandlerTests : StoredHandlerFixture
{
    [Fact]
    public void A_busy_handler_that_is_edited_runs_once_for_each_event()
    {
        Configure("user=" + Record("old") + "; sleep 0.2");
        Send(5);
        Await(1);
        Configure("user=" + Record("new"));
        Await(5);
        Restart("user=" + Record("new"));
        Send(1);
        Await(6);
        Assert.Equal(["0", "1", "2", "3", "4", "5"], Lines().Select(line => line.Split(' ')[1]));
        Assert.Equal("new", Lines()[^2].Split(' ')[0]);
    }

    [Fact]
    public void A_handler_that_was_removed_goes_on_where_it_was_and_no_other_takes_its_place()
    {
        string first = "user=" + Record("first");
        Configure(first);
        Send(2);
        Await(2);
        Restart("query=true");
        Send(2);
        Restart("user=" + Record("other"));
        Send(1);
        Await(3);
        Assert.Equal("other 4 1", Lines()[^1]);
        Restart("user=" + Record("other"), first);
        Await(6);
        Assert.Equal(["first 2 1", "first 3 1", "first 4 1"], Lines()[^3..]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Events_wait_for_a_removed_handler_also_while_its_last_run_goes_on(bool returnsSoon)
    {
        string go = Path.Combine(Folder, "go");
        string busy = $"user={Record("busy")}; while [ ! -e {Quote(go)} ]; do sleep 0.02; done";
        Configure(busy);
        Send(1);
        Await(1);
        Configure("query=true");
        Send(2);
        if (returnsSoon)
        {
            Configure(busy);
            File.WriteAllText(go, "");
        }
        else
        {
            File.WriteAllText(go, "");
            Until(() => Runner.Ask().Count == 1 && !Runner.IsRunning, "the run has ended");
            Configure(busy);
        }

        Send(1);
        Await(4);
        Assert.Equal(["busy 0 1", "busy 1 1", "busy 2 1", "busy 3 1"], Lines());
    }

    [Fact]
    public void Events_of_other_names_stay_passed_over_when_the_filter_is_widened()
    {
        Configure("user:rare=" + Record("a"));
        Send(20);
        Until(() => Runner.Ask() is [{ Position: 20 }], "the events are passed over");
        Restart("user=" + Record("a"));
        Send(1);
        Await(1);
        Assert.Equal(["a 20 1"], Lines());
    }

    [Fact]
    public void A_run_that_the_end_of_the_agent_cuts_short_is_repeated()
    {
        string worker = Write("worker.sh", """
            while read -r line; do
                pause=60
                [ -e "$0.go" ] && pause=0
                echo taken >> "$0.taken"
                sleep $pause
                echo ok
            done
            """);
        Configure([], "user=sh " + worker);
        Send(1);
        AwaitFile(worker + ".taken");
        Until(() => File.ReadAllLines(worker + ".taken").Length == 1, "the worker has written its line");
        File.WriteAllText(worker + ".go", "");
        Restart([], "user=sh " + worker);
        Until(() => Runner.Ask() is [{ LastStatus: "ok", Waiting: 0 }], "the event is handled");
        Assert.Equal(2, File.ReadAllLines(worker + ".taken").Length);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void An_event_stays_until_a_program_can_be_started_for_it()
    {
        string worker = Path.Combine(Folder, "worker");
        Configure([], "user=" + worker);
        Send(3);
        Observer.WaitForLineStarting($"Err agent: Error starting worker '{worker}'");
        File.WriteAllText(worker, $"#!/bin/sh\nwhile read -r line; do {Record("worker", "echo")}; echo ok; done\n");
        File.SetUnixFileMode(worker, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Await(3);
        Assert.DoesNotContain(Observer.Lines, line => line.Contains("skipping the event", StringComparison.Ordinal));
    }

    [Fact]
    public void A_worker_that_ends_between_two_events_misses_none()
    {
        string worker = Write("worker.sh", $"read -r line; {Record("worker", "echo")}; echo ok");
        Configure([], "user=sh " + worker);
        for (int count = 1; count <= 3; count++)
        {
            Send(1);
            Await(count);
            Until(() => Runner.Ask() is [{ IsRunning: false }], "the worker is idle");
            Thread.Sleep(50);
        }

        Assert.DoesNotContain(Observer.Lines, line => line.Contains("did not answer", StringComparison.Ordinal));
    }

    [Fact]
    public void An_event_that_a_worker_has_not_read_before_its_end_goes_to_the_next_one()
    {
        string worker = Write("worker.sh", $"read -r line; {Record("worker", "echo")}; echo ok");
        Configure([], "user=sh " + worker);
        Send(40);
        Until(() => Runner.Ask() is [{ Waiting: 0, IsRunning: false }], "the worker is idle");
        Assert.Equal(Enumerable.Range(0, 40).Select(number => $"worker {number} 1"), Lines());
    }

    [Fact]
    public void A_program_that_reads_no_event_and_succeeds_does_not_run_again_and_again()
    {
        string program = $"echo run >> {Path.Combine(Folder, "log")}";
        Configure([], "user=" + program);
        Send(1);
        Until(() => Runner.Ask() is [{ Waiting: 0, LastStatus: "exit status 0" }], "the event is over");
        Assert.Equal(["run"], Lines());
    }

    [Fact]
    public void A_worker_that_does_not_flush_its_output_is_named_in_the_log()
    {
        string worker = Write("worker.sh", "read -r line; read -r line");
        Configure([], "user=sh " + worker);
        Send(1);
        Observer.WaitFor(
            lines => lines.Any(line =>
                line.StartsWith($"Warn agent: Worker 'sh {worker}' has not answered in 100ms", StringComparison.Ordinal)
                && line.EndsWith("does it flush its output after each line?", StringComparison.Ordinal)),
            "the hint");
    }

    [Theory]
    [InlineData("printf 'ok\\ndebug\\n'", "skipping it: \"debug\"")]
    [InlineData("printf 'ok\\nok twice\\n'", "wrote a line while idle")]
    [InlineData("printf 'ok\\nunfinished'", "wrote a line while idle")]
    [InlineData("echo; echo ok", "skipping it: \"\"")]
    [InlineData("head -c 100000 /dev/zero; echo; echo ok", "8192 bytes or more")]
    [InlineData("seq 5000; echo ok", "\"10\"; not logging the next ones")]
    public void A_worker_that_writes_too_much_gets_each_event_once(string answer, string logged)
    {
        string worker = Write("worker.sh", $"while read -r line; do {Record("worker", "echo")}; {answer}; done");
        Configure([], "user=sh " + worker);
        Send(3);
        Await(3);
        Until(() => Runner.Ask() is [{ Waiting: 0, IsRunning: false, LastStatus: "ok" }], "the worker is idle");
        Assert.Equal(3, Lines().Length);
        Assert.Contains(Observer.Lines, line => line.Contains(logged, StringComparison.Ordinal));
    }

    // The second program answers only when its input has ended.
    [Theory]
    [InlineData("echo done", "done")]
    [InlineData("echo working; cat; echo ok", "ok")]
    public void A_skipped_line_fails_its_event_only_if_no_answer_follows(string answer, string status)
    {
        string worker = Write("worker.sh", $"while read -r line; do {Record("worker", "echo")}; {answer}; done");
        Configure([], "user=sh " + worker);
        Send(2);
        Await(2);
        Until(() => Runner.Ask() is [{ Waiting: 0, IsRunning: false }], "the worker is idle");
        Assert.Equal(["worker 0 1", "worker 1 1"], Lines());
        Assert.Equal(status, Runner.Ask()[0].LastStatus);
    }

    [Fact]
    public void A_worker_that_was_removed_and_comes_back_works()
    {
        string worker = Write("worker.sh", $"while read -r line; do sleep 0.3; {Record("worker", "echo")}; echo ok; done");
        Configure([], "user=sh " + worker);
        Send(1);
        Until(() => Runner.Ask() is [{ IsRunning: true }], "the worker runs");
        Configure("query=true");
        Configure([], "user=sh " + worker);
        Send(1);
        Await(2);
        Configure("query=true");
        Until(() => Runner.Ask().Count == 1, "the worker is gone");
        Configure([], "user=sh " + worker);
        Send(1);
        Await(3);
    }

    [Fact]
    public void The_list_of_handlers_shows_their_options()
    {
        Configure("user:a,user:b,retries:2,timeout:5s=true", "user:c,timeout:0=true", "user:d,query=false");

        Assert.Equal(
            ["user:a,user:b,timeout:5s,retries:2 user:c,timeout:0s", "user:d,query"],
            Runner.Ask().Select(static state => state.Events));
    }

    [Fact]
    public void A_backlog_can_be_passed_over_while_a_handler_runs()
    {
        string handler = Record("a") + "; sleep 0.3; exit 3";
        Runner.SetRetries(new HandlerRetryPolicy(5, KeepsOrder: true, TimeSpan.Zero));
        Configure("user=" + handler);
        Send(10);
        Await(1);
        Assert.Equal(9, Runner.Skip(handler));
        Assert.Null(Runner.Skip("other"));
        Until(() => Runner.Ask() is [{ IsRunning: false }], "the run has ended");
        Send(1);
        Await(2);
        Assert.Equal(["a 0 1", "a 10 1"], Lines());
        HandlerState state = Assert.Single(Runner.Ask());
        Assert.Equal((11, "user", handler), (state.Position, state.Events, state.Command));
    }
}
