using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using Serf.Cli.Client;
using Serf.Cli.Top;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Fixtures;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Tests.Cli;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Jobs;

/// <summary>The command <c>queue</c>, and the jobs in other commands.</summary>
public sealed class QueueCommandTests : IDisposable
{
    private const string Id = "1-0000000000000006";

    private readonly CliServer _server = new();

    public QueueCommandTests()
    {
        List<WorkerSummary> workers =
            [new(Name("w1"), 1, true, false), new(Name("w2"), 0, false, true), new(Name("w3"), 1, false, false)];
        Queues.Queues.Add(new(Name("job"), true, 19, 2, 3, Now - 130_000, 900, 42, workers));
        Queues.Queues.Add(new(Name("mail"), false, 1, 0, 0, Now - 7_300_000, 0, 0, []));
    }

    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private CannedQueues Queues => _server.Queues;

    public void Dispose() => _server.Dispose();

    [Fact]
    public void The_table_names_the_workers_that_take_no_jobs()
    {
        Queues.Pause = "until most members answer";

        Assert.Equal(
            """
            QUEUE  WAITING  RUNNING  FAILED  OLDEST  RATE    WORKERS
            job    19       2        3       2m      42/min  3 (draining: w1; backing off: w2)
            mail   1        0        0       2h      0/min   none (not a queue yet)

            This node is paused until most members answer

            """,
            Run("queue").Output);
        Assert.Equal(new CliRun(1, "Error: there is no queue named 'jobs'; did you mean \"job\"?\n", ""), Run("queue jobs"));
    }

    [Fact]
    public void A_queue_and_its_jobs_say_what_they_wait_for()
    {
        const string Awaited = "its retry in 8s";
        WorkerSummary broken = new(Name("w1"), 0, false, false) { Trouble = HandlerTrouble.Restarting, Failure = Name("a\e[2J") };
        Queues.Queues[0] = Queues.Queues[0] with { Workers = [broken], RetryingCount = 4, WaitsFor = Awaited };
        AddFailed(1, []);
        Queues.Open[0] = Queues.Open[0] with { Phase = JobPhase.Waiting, WaitsFor = Awaited };

        CliRun table = Run("queue job");

        Assert.EndsWith("1 (handler restarts: w1)\n", table.Output, StringComparison.Ordinal);
        Assert.Equal(
            $"Hint: the oldest job of 'job' waits for {Awaited}\nHint: the handler of 'job' restarts on w1: a\\x1b[2J\n",
            table.Error);
        Assert.Contains($"waits for {Awaited}; before: exit status 3", Run("queue -list").Output, StringComparison.Ordinal);
        Assert.Contains($"Waits for:  {Awaited}\n", Run($"queue -id={Id}").Output, StringComparison.Ordinal);
        Assert.Matches($"\"retrying\": 4,\\s+\"waits_for\": \"{Awaited}\"", Run("queue -format=json job").Output);
        Assert.Contains($"\"waits_for\": \"{Awaited}\"", Run("queue -list -format=json").Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_list_is_visible_text_and_says_when_it_is_cut()
    {
        AddFailed(2, "a\e[2J\n"u8.ToArray());

        Assert.Equal(
            new CliRun(
                0,
                $"""
                ID                  QUEUE  STATE   ATTEMPTS  NODE  AGE  REASON         PAYLOAD
                {Id}  job    failed  3         w1    2m   exit status 3  a\x1b[2J\n

                """,
                "Hint: the list is cut after 1 job; raise -limit to see more\n"),
            Run("queue -limit=1"));
        Assert.Equal("", Run("queue -limit=2").Error);
    }

    [Fact]
    public void A_retry_of_all_includes_the_waiting_jobs_that_need_a_renewal()
    {
        AddFailed(3, []);
        JobState expired = JobState.New with { Reason = Name(JobObstacles.NeedsRenewal) };
        Queues.Open[0] = Queues.Open[0] with { Phase = JobPhase.Waiting, State = expired };
        Queues.Open[1] = Queues.Open[1] with { Phase = JobPhase.Waiting };

        Assert.Equal(new CliRun(0, "Retried 2 jobs of 'job'\n", ""), Run("queue -retry-failed job"));
        Assert.Equal([$"retry {Queues.Open[2].Id}", $"retry {Id}"], _server.Calls);
    }

    [Fact]
    public void Large_payloads_cut_a_list_but_not_a_retry_of_all()
    {
        AddFailed(1100, new byte[9000]);
        Queues.Refusals[Queues.Open[700].Id] = "it is running";

        Assert.EndsWith("one list cannot have more\n", Run("queue -limit=2000").Error, StringComparison.Ordinal);
        Assert.Equal(
            new CliRun(1, "Retried 1099 jobs of 'job'\n", "Error: 1 job not retried: it is running\n"),
            Run("queue -retry-failed job"));
        Assert.Equal((1099, 1099), (_server.Calls.Count, _server.Calls.Distinct().Count()));
    }

    [Theory]
    [InlineData($"-retry={Id}", $"Job {Id} is waiting again")]
    [InlineData("-retry-failed job", "Retried 1 job of 'job'")]
    [InlineData($"-cancel={Id}", $"Job {Id} is cancelled")]
    [InlineData("-create job", "Queue 'job' exists")]
    [InlineData("-clear job", "Cancelled 0 jobs waiting in 'job'; kept 2 running and 3 failed")]
    [InlineData("-clear -state=waiting job", "Cancelled 0 jobs waiting in 'job'; kept 2 running and 3 failed")]
    [InlineData("-clear -state=failed job", "Discarded 1 job that had failed in 'job'; kept 3 that failed meanwhile")]
    [InlineData("-delete job", "Queue 'job' is deleted, with 24 jobs")]
    [InlineData("-drain -wait", "This node is draining, and is idle")]
    [InlineData("-resume", "This node takes jobs")]
    public void A_change_succeeds_only_if_it_is_confirmed(string flags, string text)
    {
        AddFailed(1, []);
        Assert.Equal(new CliRun(0, text + "\n", ""), Run("queue " + flags));

        Queues.Missing = "w2 did not confirm it";
        Assert.Equal(
            new CliRun(1, text + "\n", "Error: done on this node, but unconfirmed: w2 did not confirm it\n"),
            Run("queue " + flags));
    }

    [Theory]
    [InlineData($"-cancel={Id}", true)]
    [InlineData("-clear job", true)]
    [InlineData("-delete job", true)]
    [InlineData("-create job", false)]
    [InlineData("-drain", false)]
    public void A_change_that_cancels_jobs_names_the_failed_members(string flags, bool cancels)
    {
        AddFailed(1, []);
        Queues.FailedMembers.AddRange([Name("w4"), Name("w\e5")]);

        CliRun run = Run("queue " + flags);

        Assert.Equal((0, cancels), (run.Status, run.Error.Contains(@"not heard of this: w4, w\x1b5.", StringComparison.Ordinal)));
        Assert.Equal(cancels, Run("queue -format=json " + flags).Output.Contains("\"w4\"", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData($"-cancel={Id}", "None")]
    [InlineData("-clear -state=failed job", "None")]
    [InlineData("-clear job", "Backlog")]
    [InlineData("-delete job", "Jobs")]
    public void Only_the_removal_of_jobs_that_could_run_needs_the_failed_members(string flags, string scope)
    {
        AddFailed(1, []);

        Assert.Equal(0, Run("queue " + flags).Status);

        Assert.Equal(scope, $"{Queues.LastScope}");
    }

    [Fact]
    public void A_deletion_names_a_stopped_server_that_the_queue_does_not_know()
    {
        AddFailed(1, []);
        _server.MemberList.Add(new(Name("w6"), default, Tags.Empty, MemberStatus.Left, default)
        {
            Lifetime = NodeLifetime.Lasting,
            IsExpected = true,
            Since = 1000,
        });

        Assert.Matches(@"not heard of this: w6\..*\nHint: w6 has been missing since 1970", Run("queue -delete job").Error);
    }

    [Theory]
    [InlineData("queue")]
    [InlineData("queue other")]
    [InlineData("queue -list -format=json")]
    [InlineData($"queue -id={Id}")]
    [InlineData($"queue -cancel={Id}")]
    [InlineData("queue -retry-failed job")]
    [InlineData("queue -create job")]
    public void A_node_that_has_not_joined_says_so(string line)
    {
        _server.NotReadyReason = "wrong key";
        CliRun run = Run(line);

        Assert.Equal(1, run.Status);
        Assert.Contains(RpcNames.NotJoined + "wrong key", run.Output + run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-drain -resume", "-drain cannot be used with -resume.")]
    [InlineData("-retry-failed -limit=5 job", "-limit cannot be used with -retry-failed.")]
    [InlineData("-drain job", "-drain cannot be used with the name of a queue.")]
    [InlineData("-clear", "The name of a queue must be specified.")]
    [InlineData("-clear -delete job", "-clear cannot be used with -delete.")]
    [InlineData("-clear -state=failed", "The name of a queue must be specified.")]
    [InlineData("-clear -state=faild job", "-state must be waiting, running or failed.")]
    [InlineData("-clear -state= job", "-state must be waiting, running or failed.")]
    [InlineData("-clear -state=running job", "-clear takes -state=waiting, delayed or failed.")]
    [InlineData("-clear -state=failed -limit=5 job", "-limit cannot be used with -clear.")]
    [InlineData("-clear -state=failed -list job", "-list cannot be used with -clear.")]
    [InlineData("-delete", "The name of a queue must be specified.")]
    [InlineData("-create one:q2", "has no 'one:' prefix. Run: serf queue -create q2")]
    [InlineData("job mail", "Only one queue can be named.")]
    [InlineData("-state=done", "-state must be waiting, running or failed.")]
    [InlineData("-limit=0", "-limit must be between 1 and 10000.")]
    [InlineData("-sign=key", "-sign needs -retry or -retry-failed.")]
    [InlineData("-cancel=7", "Invalid job ID: '7'.")]
    [InlineData("-wait", "this node is not draining")]
    public void Misuse_is_explained(string flags, string text)
    {
        CliRun run = Run("queue " + flags);

        Assert.Equal(1, run.Status);
        Assert.Contains(text, run.Output + run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_sender_gets_the_id_of_its_job()
    {
        Assert.Equal(
            new CliRun(
                0,
                "Event 'job' dispatched! Coalescing enabled: true\n",
                "Hint: to see the state of the job, run: serf queue -id=5-0000000000000006\n"),
            CliRun.Of(_server, [], "", isTerminal: true, ["event", "job", "7"]));
        Assert.Equal(new CliRun(0, "5-0000000000000006\n", ""), Run("event -print-id job 7"));
    }

    [Fact]
    public void Jobs_do_not_push_other_events_out_of_top()
    {
        using RpcClient client = RpcClient.Connect(_server.Address, "");
        TopEvents events = new(client);
        AddEvents("deploy", 1);
        AddEvents("job", 10);
        AddEvents("mail", 10);
        Assert.Equal(["mail 21", "deploy 1"], Look(0));

        _server.Entries.Clear();
        AddEvents("mail", 30);
        Assert.Equal(["mail 30", "deploy 1"], Look(0));
        Assert.Equal(["mail 30", "deploy 1"], Look(9000));

        IEnumerable<string> Look(double rate) => events
            .Poll(_server.Entries.Count, rate, 1, Queues.Queues)
            .Select(one => $"{one.Entry.Name} {one.Entry.Id.Time}");
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Top_shows_the_queues_without_a_handler_of_its_own()
    {
        string text = Run("top").Output;

        Assert.Contains("; jobs: 19 waiting, 2 running, 3 failed\n", text, StringComparison.Ordinal);
        Assert.Contains("\njob    19       2 ", text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_leave_times_out_only_after_the_agent_has_stopped_responding()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(listener.LocalEndpoint);
        using RpcClient client = new(socket, TimeSpan.FromMilliseconds(1));
        int count = 0;

        RpcClientException fault = Assert.Throws<RpcClientException>(() => client.Leave(() => ++count is > 5 and <= 100));

        Assert.Equal((120, true), (count, fault.Message.EndsWith("i/o timeout", StringComparison.Ordinal)));
    }

    private static ByteString Name(string text) => ByteString.FromText(text);

    private CliRun Run(string line) => CliRun.Of(_server, line.Split(' '));

    private void AddFailed(int count, byte[] payload) => Queues.Open.AddRange(Enumerable.Range(1, count).Select(
        number => new JobInfo(
            new EventId((ulong)number, 6), new UserEvent((ulong)number, Name("job"), payload, false), Now - 130_000,
            JobPhase.Failed, "w1", new JobState(3, JobPhase.Failed, 1, Now) { RunCount = 3, Reason = Name("exit status 3") })));

    private void AddEvents(string name, int count)
    {
        for (int index = 0; index < count; index++)
        {
            _server.Entries.Add(new(Now, HistoryEntry.Event, name, new EventId((ulong)_server.Entries.Count + 1, 6)));
        }
    }
}
