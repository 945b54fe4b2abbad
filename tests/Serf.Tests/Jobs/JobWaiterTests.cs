using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using System.Text;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Jobs.Cli;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Tests.Cli;
using Xunit;

namespace Serf.Tests.Jobs;

/// <summary>Each line is a number, which is also the Lamport time of its job.</summary>
public sealed class JobWaiterTests : IDisposable
{
    private static readonly ByteString _queue = ByteString.FromText("compress");

    private readonly CliServer _server = new();

    public JobWaiterTests()
    {
        _server.AddMember("n1", 1, MemberStatus.Alive);
        _server.MemberList[0] = _server.MemberList[0] with { Release = ProgramRelease.Current };
        _server.Queues.Queues.Add(new(_queue, true, 0, 0, 0, 0, 0, 0, [new(_server.MemberList[0].Name, 0, false, false)]));
        _server.IdOf = static request => new(ulong.Parse(request.Payload, provider: null), 1);
    }

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("waiting running succeeded", 0, "", "3 of 3 jobs succeeded")]
    [InlineData("running failed", 1, "line 2 (2): job ID: failed on n1: broken\n", "2 of 3 jobs succeeded, 1 failed")]
    [InlineData("running cancelled", 1, "line 2: job ID: cancelled on n1\n", "2 of 3 jobs succeeded, 1 failed")]
    [InlineData("expired", 1, "line 2: job ID: expired on n1\n", "2 of 3 jobs succeeded, 1 failed")]
    [InlineData("running ended", 1, "line 2: job ID: unknown\n", "2 of 3 jobs succeeded, 1 unknown")]
    [InlineData("ended succeeded", 0, "", "3 of 3 jobs succeeded")]
    [InlineData("missing running succeeded", 0, "", "3 of 3 jobs succeeded")]
    [InlineData(
        "failed running succeeded", 0, "line 2 (2): job ID: failed on n1: broken\nline 2: job ID: succeeded on n1\n",
        "3 of 3 jobs succeeded")]
    [Trait("Category", "Long")]
    public void The_last_state_of_each_job_decides(string states, int status, string listed, string total)
    {
        Script(2, states);

        CliRun run = Send("1\n2\n3\n");

        listed = listed.Replace("ID", $"{new EventId(2, 1)}", StringComparison.Ordinal);
        Assert.Equal((status, $"{listed}Event 'compress': 3 confirmed\n{total}\n"), run.Result);
    }

    [Theory]
    [InlineData(true, "", 0)]
    [InlineData(true, "broken", 1)]
    [InlineData(false, "", 1)]
    public void Only_a_workers_success_replaces_a_forgotten_outcome(bool isWorker, string failure, int status)
    {
        Script(1, "ended");
        HandlerResult result = new("work", 1, failure, default, 0, [], IsOver: true);
        _server.Reports.Add(("n1", new EventReport(RunState.Ended, [result]) { IsJob = isWorker }));

        Assert.Equal(status, Send("1\n").Status);
    }

    [Fact]
    public void A_broken_connection_is_opened_again_and_sends_no_job_twice()
    {
        Script(2, "running running breaks succeeded");

        CliRun run = Send("1\n2\n");

        Assert.Equal((0, "Event 'compress': 2 confirmed\n2 of 2 jobs succeeded\n"), run.Result);
        Assert.StartsWith("Hint: waiting for the agent to return", run.Error, StringComparison.Ordinal);
        Assert.Equal(2, _server.Calls.Count(static call => call == "publish compress"));
    }

    [Fact]
    public void A_job_that_the_agent_has_lost_is_unknown()
    {
        Script(1, "missing");
        CliContext context = new() { Output = TextWriter.Null, Error = TextWriter.Null, Environment = static _ => null };
        using RpcClient client = RpcClient.Connect(_server.Address, "");
        JobWaiter waiter = new(client, () => client, new(context, false), null) { MissingMillisecondsMax = 1 };
        waiter.Add(1, $"{new EventId(1, 1)}");

        waiter.Wait();

        Assert.Equal("0 of 1 jobs succeeded, 1 unknown", waiter.Conclude().ToString());
    }

    [Fact]
    public void A_time_limit_ends_the_wait()
    {
        Script(1, "running");

        CliRun run = Send("1\n", "-wait=300ms");

        Assert.Equal(1, run.Status);
        Assert.StartsWith("Error: timed out after 300ms\n", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_line_that_is_not_sent_fails_the_batch()
    {
        Script(1, "succeeded");

        Assert.Equal(
            (1, "Event 'compress': 1 confirmed, 1 too long\n1 of 1 jobs succeeded\n"),
            Send($"1\n{new string('2', 1_100_000)}\n").Result);
    }

    [Fact]
    public void Outcomes_are_fetched_during_the_sending_and_each_only_once()
    {
        List<int> sentCounts = [];
        _server.Queues.OnFind = id =>
        {
            sentCounts.Add(_server.Calls.Count);
            Become(id, "succeeded");
        };

        CliRun run = Send(string.Join('\n', Enumerable.Range(1, 1000)));

        Assert.Equal((0, 1000), (run.Status, sentCounts.Count));
        Assert.InRange(sentCounts[0], 1, 999);
    }

    [Fact]
    public void Json_has_an_object_for_each_failure_and_one_with_the_counts()
    {
        Script(2, "failed");

        string[] lines = Send("1\n2\n", "-format=json").Output.TrimEnd().Split('\n');

        Assert.Matches("""^\{"line":2,"job":\{"id":"2-0+1",.*"state":"failed",.*"payload":"2"\}\}$""", lines[0]);
        Assert.Equal(
            ["""{"event":"compress","confirmed":2,"too_long":0,"succeeded":1,"failed":1,"unknown":0,"unfinished":0}"""],
            lines[1..]);
    }

    [Fact]
    public void A_terminal_shows_the_progress_and_erases_it()
    {
        Script(1, "running succeeded");

        CliRun run = CliRun.Of(_server, [], "1\n", isTerminal: true, ["event", "-stdin", "-wait", "compress"]);

        Assert.Contains("\x1b[K0 of 1 jobs succeeded, 1 unfinished\r", run.Output, StringComparison.Ordinal);
        Assert.EndsWith("\x1b[K\rEvent 'compress': 1 confirmed\n1 of 1 jobs succeeded\n", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Nothing_is_sent_to_a_name_that_is_no_queue()
    {
        CliRun run = CliRun.Of(_server, [], "1\n", "event", "-stdin", "-wait", "compres");

        Assert.Equal(1, run.Status);
        Assert.Contains("no queue named 'compres'; did you mean \"compress\"?", run.Output, StringComparison.Ordinal);
        Assert.Empty(_server.Calls);
    }

    [Theory]
    [InlineData("compres", "NoHandler", "Warning: no live node has a handler or a queue named 'compres'; did you mean \"compress\"?\n")]
    [InlineData("compres", "NotRun", "")]
    [InlineData("compres", "Silent", "")]
    [InlineData("compress", "NoHandler", "")]
    public void Without_a_wait_a_name_that_nothing_handles_gets_a_warning(string name, string state, string warning)
    {
        _server.Reports.Add(("n1", new EventReport(Enum.Parse<RunState>(state), [])));

        Assert.Equal(
            new CliRun(0, $"Event '{name}': 1 confirmed\n", warning), CliRun.Of(_server, [], "1\n", "event", "-stdin", name));
    }

    [Fact]
    public void A_queue_without_a_worker_gets_a_warning()
    {
        _server.Queues.Queues[0].Workers.Clear();

        CliRun run = CliRun.Of(_server, [], "1\n", "event", "-stdin", "compress");

        Assert.EndsWith("so its jobs wait for a worker\n", run.Error, StringComparison.Ordinal);
    }

    private CliRun Send(string input, params string[] flags) =>
        CliRun.Of(_server, [], input, ["event", "-stdin", "-wait", .. flags, "compress"]);

    // One job takes the next state at each question, and keeps the last. All others have succeeded.
    private void Script(ulong time, string states)
    {
        Queue<string> next = new(states.Split(' '));
        _server.Queues.OnFind = id =>
        {
            if (id.Time != time)
            {
                Become(id, "succeeded");
            }
            else if (next.TryDequeue(out string? state))
            {
                Become(id, state);
            }
        };
    }

    private void Become(EventId id, string state)
    {
        _server.Queues.Open.RemoveAll(job => job.Id == id);
        _server.Queues.Ends.Remove(id);
        uint node = EventOrigin.HashOf("n1"u8);
        UserEvent sent = new(id.Time, _queue, Encoding.UTF8.GetBytes($"{id.Time}"), coalesce: false);
        switch (state)
        {
            case "breaks":
                throw new SocketException();
            case "succeeded":
                _server.Queues.Ends[id] = new(id, JobOutcome.Ok, node, 1);
                break;
            case "cancelled":
                _server.Queues.Ends[id] = new(id, JobOutcome.Skipped, node, 1);
                break;
            case "expired":
                _server.Queues.Ends[id] = new(id, JobOutcome.Expired, node, 1);
                break;
            case "ended":
                _server.Queues.Ends[id] = new(id, JobOutcome.Skipped, 0, 0);
                break;
            case not "missing":
                JobState last = JobState.New with { Reason = ByteString.FromText("broken") };
                _server.Queues.Open.Add(new(id, sent, 1, Enum.Parse<JobPhase>(state, ignoreCase: true), "n1", last));
                break;
        }
    }
}
