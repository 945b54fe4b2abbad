using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Serf.Cluster.Rpc;
using Serf.Jobs.Rpc;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Serf.Native.Client;
using Serf.Native.Front;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>Handlers for jobs, with real agents.</summary>
[Trait("Category", "Long")]
public sealed class JobTests : IAsyncDisposable
{
    private static readonly TimeSpan _long = TimeSpan.FromMinutes(2);

    private readonly AgentFixture _fixture = new(AgentProcess.Ours);
    private readonly HeldJobs _held = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_backoff_delays_the_failed_job_and_not_its_handler()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        JobOptions options = new() { Retries = 5, Backoff = (TimeSpan.FromHours(2), TimeSpan.FromHours(6)) };
        await client.HandleJobsAsync("q", static (job, _) => job.Payload.IsEmpty ? default : throw new TimeoutException(), options);
        for (int number = 0; number < 20; number++)
        {
            await client.SendJobAsync("q", $"{number}");
        }

        Assert.Equal(JobStatus.Succeeded, (await ResultAsync(client, await client.SendJobAsync("q", ""))).Status);

        // Jobs start in no particular order, so the last one can overtake others.
        await TestHost.UntilAsync(
            async () => (await agent.SucceedAsync("queue")).Contains("20 (next in", StringComparison.Ordinal),
            "the first run of each job");
        Assert.Matches(@"20 \(next in (2h0m|1h59m)\)", await agent.SucceedAsync("queue"));
        options.Backoff = (TimeSpan.FromHours(6), TimeSpan.FromHours(2));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await client.HandleJobsAsync("r", _held.HandleAsync, options));
    }

    [Fact]
    public async Task A_backoff_needs_retries_of_the_handler_or_of_its_agent()
    {
        (_, ISerfCluster plain) = await StartAsync("a");
        string config = Path.GetTempFileName();
        await File.WriteAllTextAsync(config, """{"handler_retries": 3}""", TestContext.Current.CancellationToken);
        (_, ISerfCluster retrying) = await StartAsync("b", "-config-file=" + config);
        File.Delete(config);
        JobOptions options = new() { Backoff = (TimeSpan.FromHours(2), TimeSpan.FromHours(6)) };

        ClusterException refusal = await Assert.ThrowsAsync<ClusterException>(async () => await plain.HandleJobsAsync("q", _held.HandleAsync, options));

        Assert.Contains("Set its retries", refusal.Message, StringComparison.Ordinal);
        await retrying.HandleJobsAsync("q", _held.HandleAsync, options);
        options.Retries = 0;
        await Assert.ThrowsAsync<ArgumentException>(async () => await retrying.HandleJobsAsync("r", _held.HandleAsync, options));
    }

    [Fact]
    public async Task Each_job_runs_once_on_one_instance_within_its_concurrency()
    {
        (AgentProcess agent, ISerfCluster first) = await StartAsync("a");
        (_, ISerfCluster second) = await StartAsync("b", "-join=" + agent.GossipAddress);
        string[] ids = await Task.WhenAll(Enumerable.Range(0, 200).Select(n => first.SendJobAsync("q", $"{n}").AsTask()));
        await first.HandleJobsAsync("q", _held.HandleAsync, new() { Concurrency = 2 });
        await second.HandleJobsAsync("q", _held.HandleAsync, new() { Concurrency = 3 });
        await _held.UntilBegunAsync(5);
        Assert.Contains("one:q", await agent.SucceedAsync("handlers"), StringComparison.Ordinal);
        Assert.Equal(5, _held.Begun.Count);

        _held.Release();
        JobResult[] results = await Task.WhenAll(ids.Select(id => ResultAsync(second, id)));

        Assert.Equal(ids.Order(), _held.Begun.Select(static job => job.Id).Order());
        Assert.All(results, static result => Assert.Equal(JobStatus.Succeeded, result.Status));
        Assert.Equal(Enumerable.Range(0, 200).Select(static n => $"did {n}"), results.Select(static one => one.Output));
        Assert.Equal(["a", "b"], results.Select(static result => result.Node).Distinct().Order());
    }

    [Fact]
    public async Task A_script_gets_the_trace_of_its_sender_and_a_malformed_trace_is_refused()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a", "-event-handler=one:q=echo $TRACEPARENT $(cat)");
        using Activity request = new Activity("request").Start();

        JobResult result = await ResultAsync(client, await client.SendJobAsync("q", "x"));

        Assert.Matches($"^00-{request.TraceId}-[0-9a-f]{{16}}-0[0-9] x\n$", result.Output);
        EventRequest job = new(ByteString.FromText("q"), [], false) { IsJob = true, Trace = ByteString.FromText("00-1") };
        RpcResponse reply = await (await OpenAsync(agent)).Call(RpcCommands.Publish, job);
        Assert.Contains("traceparent", reply.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_job_creates_its_queue_again_after_a_deletion()
    {
        AgentProcess agent = _fixture.NewAgent("a");
        await agent.StartAsync(StoreOf(agent), "-event-handler=true");
        ISerfCluster client = await _fixture.ConnectAsync(new() { Address = agent.RpcAddress });
        await client.SendJobAsync("q", "1");
        await agent.SucceedAsync("queue", "-delete", "q");

        string id = await client.SendJobAsync("q", "2");

        Assert.Equal("waiting", await StateAsync(await OpenAsync(agent), id));
        _held.Release();
        await client.HandleJobsAsync("q", _held.HandleAsync);
        Assert.Equal("did 2", (await ResultAsync(client, id)).Output);
    }

    [Fact]
    public async Task A_job_with_a_key_is_requested_again_if_its_answer_is_lost()
    {
        (AgentProcess agent, _) = await StartAsync("a");
        using RpcRelay relay = new(agent.RpcAddress);
        ISerfCluster client = await _fixture.ConnectAsync(new() { Address = relay.Address });
        await client.SendJobAsync("q", "creates the queue");

        // The key ID of the reply to publish.
        relay.LostReply = "\u00a2ID";
        JobReceipt receipt = await client.SendJobAsync("q", "x", new SendJobOptions { Key = "k" });

        Assert.True(receipt.IsRepeat);
        Assert.Equal("waiting", await StateAsync(await OpenAsync(agent), receipt.Id));
    }

    [Fact]
    public async Task An_agent_that_would_ignore_the_key_gets_no_job()
    {
        (AgentProcess agent, _) = await StartAsync("a");
        using RpcRelay relay = new(agent.RpcAddress) { HiddenKey = "Large" };
        ISerfCluster client = await _fixture.ConnectAsync(new() { Address = relay.Address });

        ClusterException error = await Assert.ThrowsAsync<ClusterException>(
            () => client.SendJobAsync("q", "x", new SendJobOptions { Key = "k" }).AsTask());

        Assert.Equal(ClusterError.Unsupported, error.Error);
        Assert.DoesNotContain("publish", relay.Requests, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Waits_share_one_further_connection_and_ask_only_the_node_of_the_job()
    {
        (AgentProcess agent, ISerfCluster worker) = await StartAsync("a");
        (AgentProcess other, _) = await StartAsync("b", "-join=" + agent.GossipAddress);
        _held.Release();
        await worker.HandleJobsAsync("q", _held.HandleAsync);
        string id = await worker.SendJobAsync("q", "x");
        using RpcRelay relay = new(other.RpcAddress);
        ISerfCluster client = await _fixture.ConnectAsync(new() { Address = relay.Address });

        JobResult[] results = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => ResultAsync(client, id)));

        Assert.All(results, static result => Assert.Equal("did x", result.Output));
        Assert.Equal(2, relay.ConnectionCount);
        Assert.Contains("\u00a4Node\u00a1a", relay.Requests, StringComparison.Ordinal);

        List<string> nodes = [];
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await (await OpenAsync(other)).Call(RpcCommands.Runs, new(id, true, false, 0, 0) { Node = "a" }, body =>
        {
            RunsRecord record = AgentConnection.Read<RunsRecord>(body);
            nodes.Add(record.Node.ToString());
            return !(string.IsNullOrEmpty(record.State) && ended.TrySetResult());
        });
        await ended.Task.WaitAsync(_long);
        Assert.Equal(["a", ""], nodes.Distinct());
    }

    [Fact]
    public async Task A_wait_does_not_poll()
    {
        (AgentProcess agent, ISerfCluster worker) = await StartAsync("a");
        await worker.HandleJobsAsync("q", _held.HandleAsync);
        using RpcRelay relay = new(agent.RpcAddress);
        ISerfCluster client = await _fixture.ConnectAsync(new() { Address = relay.Address });
        string id = await client.SendJobAsync("q", "x");
        await _held.UntilBegunAsync(1);
        int RequestCount() => relay.Requests.Split("\u00a4jobs").Length - 1;

        Task<JobResult> result = ResultAsync(client, id);
        await TestHost.UntilAsync(() => RequestCount() >= 1, "the request");

        // The connection serves other calls meanwhile.
        string second = await client.SendJobAsync("q", "y");
        Assert.True(await client.CancelJobAsync(second));
        _held.Release();

        Assert.Equal("did x", (await result).Output);
        Assert.Equal(1, RequestCount());
    }

    [Fact]
    public async Task The_output_is_asked_for_again_while_its_node_is_silent()
    {
        (AgentProcess agent, ISerfCluster worker) = await StartAsync("a", "-profile=wan");
        (AgentProcess other, _) = await StartAsync("b", "-profile=wan", "-join=" + agent.GossipAddress);
        _held.Release();
        await worker.HandleJobsAsync("q", _held.HandleAsync);
        string id = await worker.SendJobAsync("q", "x");
        await ResultAsync(await _fixture.ConnectAsync(new() { Address = other.RpcAddress }), id);
        using RpcRelay relay = new(other.RpcAddress);
        ISerfCluster client = await _fixture.ConnectAsync(new() { Address = relay.Address });
        agent.Signal("STOP");
        await TestHost.UntilAsync(() => agent.IsStopped, "the stop");

        Task<JobResult> result = ResultAsync(client, id);
        await TestHost.UntilAsync(
            () => result.IsCompleted || relay.Requests.Split("\u00a4runs").Length > 2, "the second request");
        await Task.WhenAny(result, Task.Delay(FollowRunsRequest.PollTimeout * 1.5));
        agent.Signal("CONT");

        Assert.Equal("did x", (await result).Output);
        Assert.Equal(3, relay.Requests.Split("\u00a4runs").Length);
    }

    [Fact]
    public async Task A_job_does_not_turn_an_event_with_handlers_into_a_queue()
    {
        (AgentProcess agent, ISerfCluster near) = await StartAsync("a", "-event-handler=user:deploy=true");
        await near.HandleJobsAsync("q", _held.HandleAsync);
        (AgentProcess other, ISerfCluster far) = await StartAsync("b", "-join=" + agent.GossipAddress);

        // One message announces the worker and the handler.
        AgentConnection connection = await OpenAsync(other);
        await TestHost.UntilAsync(
            async () => AgentConnection.Read<QueueList>((await connection.Call(RpcJobCommands.Queues)).Body).Summaries
                .Exists(static queue => queue.Workers.Count > 0),
            "the handlers");

        foreach (ISerfCluster client in new[] { near, far })
        {
            ClusterException error =
                await Assert.ThrowsAsync<ClusterException>(() => client.SendJobAsync("deploy", "x").AsTask());
            Assert.Equal(ClusterError.Rejected, error.Error);
            Assert.Contains("\"deploy\" is an event with user: handlers", error.Message, StringComparison.Ordinal);
        }

        Assert.DoesNotContain("deploy", await other.SucceedAsync("queue"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_agent_warns_of_a_new_queue_without_a_worker()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        _held.Release();
        await client.HandleJobsAsync("resize", _held.HandleAsync);

        await client.SendJobAsync("resize", "x");
        await client.SendJobAsync("resise", "x");

        await TestHost.UntilAsync(() => agent.Warnings.Any(IsAboutQueue), "the warning");
        Assert.EndsWith(
            "\"resise\", which has no worker yet; did you mean \"resize\"?",
            Assert.Single(agent.Warnings, IsAboutQueue),
            StringComparison.Ordinal);

        static bool IsAboutQueue(string line) => line.Contains("created the queue", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sends_that_wait_for_a_lost_agent_give_up_together()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");

        // In turns of 256, the sends would take longer than the test waits.
        ((AgentClient)((ClusterFront)client).Backend!).JobPatience = _long / 30;
        agent.Kill();
        await TestHost.UntilAsync(() => client.State == ClusterState.Reconnecting, "the loss");

        ClusterException[] errors = await Task.WhenAll(Enumerable.Range(0, 40 * 256).Select(
            _ => Assert.ThrowsAsync<ClusterException>(() => client.SendJobAsync("q", "x").AsTask()))).WaitAsync(_long);

        Assert.All(errors, static error => Assert.Equal(ClusterError.AgentUnreachable, error.Error));
    }

    [Fact]
    public async Task A_disposed_client_has_given_its_jobs_back()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        AgentConnection observer = await OpenAsync(agent);
        _held.IgnoresToken = true;
        await client.HandleJobsAsync("q", _held.HandleAsync);
        string id = await client.SendJobAsync("q", "x");
        await _held.UntilBegunAsync(1);

        await client.DisposeAsync();

        Assert.Equal("waiting", await StateAsync(observer, id));
        _held.Release();
    }

    [Fact]
    public async Task A_handler_ends_before_the_services_are_stopped()
    {
        (AgentProcess agent, _) = await StartAsync("a");
        await using TestHost host = await StartHostAsync("Agent=" + agent.RpcAddress);
        await TestHost.UntilAsync(HasHandlerAsync, "the handler");

        host.Get<IHostApplicationLifetime>().StopApplication();

        await TestHost.UntilAsync(async () => !await HasHandlerAsync(), "the stop");

        async Task<bool> HasHandlerAsync() =>
            (await agent.SucceedAsync("handlers")).Contains("one:q", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_job_has_its_file_from_another_node()
    {
        (AgentProcess sender, _) = await StartAsync("a");
        (AgentProcess agent, ISerfCluster client) = await StartAsync("b");
        await agent.JoinAsync(sender.GossipAddress);
        byte[] content = new byte[300_000];
        Random.Shared.NextBytes(content);
        await File.WriteAllBytesAsync(sender.Folder + "/photo.jpg", content);
        ConcurrentQueue<(string? Path, byte[] Content)> runs = [];
        await client.HandleJobsAsync(
            "q",
            async (job, cancel) => runs.Enqueue(
                (job.FilePath, job.FilePath is null ? [] : await File.ReadAllBytesAsync(job.FilePath, cancel))));
        await ResultAsync(client, await client.SendJobAsync("q", "no file"));

        await sender.SucceedAsync("event", "-wait=100s", $"-file={sender.Folder}/photo.jpg", "q", "x");

        Assert.Equal(2, runs.Count);
        Assert.Null(runs.First().Path);
        Assert.StartsWith(agent.Folder, runs.Last().Path, StringComparison.Ordinal);
        Assert.Equal(content, runs.Last().Content);
    }

    [Fact]
    public async Task An_exception_is_retried_and_then_fails_the_job()
    {
        (_, ISerfCluster client) = await StartAsync("a");
        ConcurrentQueue<int> attempts = [];
        await client.HandleJobsAsync(
            "q",
            (job, _) =>
            {
                attempts.Enqueue(job.Attempt);
                throw new IOException("no paper");
            },
            new() { Retries = 1 });

        JobResult result = await ResultAsync(client, await client.SendJobAsync("q", "x"));

        Assert.Equal((JobStatus.Failed, "IOException: no paper"), (result.Status, result.Failure));
        Assert.Equal([1, 2], attempts);
    }

    [Fact]
    public async Task A_run_that_ignores_its_timeout_fails_and_keeps_its_slot()
    {
        (_, ISerfCluster client) = await StartAsync("a");
        await client.HandleJobsAsync(
            "q", (job, _) => _held.HandleAsync(job, default), new() { Timeout = TimeSpan.FromMilliseconds(100) });
        string late = await client.SendJobAsync("q", "late");
        await _held.UntilBegunAsync(1);
        await client.SendJobAsync("q", "next");

        Assert.Contains("100ms", (await ResultAsync(client, late)).Failure, StringComparison.Ordinal);
        Assert.Single(_held.Begun);
        _held.Release();
        await _held.UntilBegunAsync(2);
    }

    [Fact]
    public async Task A_job_outlives_two_lost_clients_and_fails_with_the_third()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        string id = await client.SendJobAsync("q", "x");
        for (int attempt = 1; attempt <= 3; attempt++)
        {
            TaskCompletionSource<byte[]> record = new(TaskCreationOptions.RunContinuationsAsynchronously);
            AgentConnection connection = await OpenAsync(agent);
            await connection.Call(RpcJobCommands.Work, new() { Name = ByteString.FromText("q"), Handler = "" }, record.TrySetResult);
            WorkRecord job = AgentConnection.Read<WorkRecord>(await record.Task.WaitAsync(_long));
            Assert.Equal((id, attempt), (job.Id, job.Attempt));
            connection.Close();
        }

        JobResult result = await ResultAsync(client, id);
        Assert.Equal((JobStatus.Failed, "the client disconnected during the run"), (result.Status, result.Failure));
    }

    [Fact]
    public async Task A_stopping_agent_waits_for_the_run_and_the_handler_registers_again()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        await client.HandleJobsAsync("q", _held.HandleAsync);
        await agent.SucceedAsync("reload");
        string first = await client.SendJobAsync("q", "1");
        await _held.UntilBegunAsync(1);
        string second = await client.SendJobAsync("q", "2");

        agent.Signal("TERM");
        await TestHost.UntilAsync(
            async () => (await agent.SucceedAsync("queue")).Contains("draining", StringComparison.Ordinal), "the drain");
        _held.Release();
        await agent.WaitForExitAsync();
        Assert.Single(_held.Begun);
        await agent.StartAsync(StoreOf(agent));

        Assert.Equal(JobStatus.Succeeded, (await ResultAsync(client, second)).Status);
        JobResult before = await ResultAsync(client, first);
        Assert.Equal((JobStatus.Succeeded, "a", "did 1"), (before.Status, before.Node, before.Output));
        Assert.Equal([first, second], _held.Begun.Select(static job => job.Id));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_stopping_host_takes_no_job_and_finishes_or_gives_back_its_own(bool isInTime)
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        await using TestHost host = await StartHostAsync("Agent=" + agent.RpcAddress);
        string id = await client.SendJobAsync("q", "1");
        await _held.UntilBegunAsync(1);
        string other = await client.SendJobAsync("q", "2");
        using CancellationTokenSource timeout = new();

        Task stopping = host.Host.StopAsync(timeout.Token);
        await TestHost.UntilAsync(
            async () => (await agent.SucceedAsync("queue", "-format=json")).Replace(" ", "", StringComparison.Ordinal)
                .Contains("\"workers\":[]", StringComparison.Ordinal),
            "the stop");
        (isInTime ? _held.Release : (Action)timeout.Cancel)();
        await stopping.WaitAsync(_long).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        Assert.Single(_held.Begun);
        _held.Release();
        await client.HandleJobsAsync("q", _held.HandleAsync);
        Assert.Equal(JobStatus.Succeeded, (await ResultAsync(client, id)).Status);
        Assert.Equal(JobStatus.Succeeded, (await ResultAsync(client, other)).Status);
        Assert.Equal(isInTime ? [1] : [1, 1], _held.Begun.Where(job => job.Id == id).Select(static job => job.Attempt));
    }

    [Fact]
    public async Task Stops_do_not_count_against_a_job_that_ignores_its_token()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        _held.IgnoresToken = true;
        string id = await client.SendJobAsync("q", "x");
        for (int stop = 1; stop <= 3; stop++)
        {
            await using TestHost host = await StartHostAsync("Agent=" + agent.RpcAddress);
            await _held.UntilBegunAsync(stop);
            await host.Host.StopAsync(new CancellationToken(canceled: true)).WaitAsync(_long).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        _held.Release();
        await client.HandleJobsAsync("q", _held.HandleAsync);
        Assert.Equal(JobStatus.Succeeded, (await ResultAsync(client, id)).Status);
        Assert.Equal([1, 1, 1, 1], _held.Begun.Select(static job => job.Attempt));
    }

    [Fact]
    public async Task A_timeout_is_logged_and_so_is_a_handler_that_ignores_it()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        await using TestHost host = await TestHost.StartAsync("app", null, "Agent=" + agent.RpcAddress);
        await host.Cluster.HandleJobsAsync(
            "q", (job, _) => _held.HandleAsync(job, default), new() { Timeout = TimeSpan.FromMilliseconds(100) });

        string id = await client.SendJobAsync("q", "x");

        foreach (string text in (string[])[$"{id} of 'q' is canceled", $"{id} of 'q' ignores its cancellation"])
        {
            await TestHost.UntilAsync(
                () => host.Lines.Any(
                    line => line.Level == LogLevel.Warning && line.Text.Contains(text, StringComparison.Ordinal)),
                text);
        }

        _held.Release();
    }

    [Fact]
    public async Task A_host_is_unhealthy_while_its_agent_refuses_the_handler()
    {
        (AgentProcess agent, _) = await StartAsync("a");
        await using TestHost host = await StartHostAsync("Agent=" + agent.RpcAddress);

        agent.Kill();
        await agent.StartAsync("-event-store=off");
        await TestHost.UntilAsync(
            async () => (await host.Get<HealthCheckService>().CheckHealthAsync()).Entries["serf"]
                is { Status: HealthStatus.Unhealthy, Description: { } text }
                && text.StartsWith("Cannot take jobs of 'q'", StringComparison.Ordinal),
            "the refusal");

        agent.Kill();
        await agent.StartAsync(StoreOf(agent));
        await TestHost.UntilAsync(async () => await host.HealthAsync() != HealthStatus.Unhealthy, "the handler");
    }

    [Fact]
    public async Task An_output_that_is_cut_begins_with_a_whole_character()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        AgentConnection worker = await OpenAsync(agent);
        await worker.Call(RpcJobCommands.Work, new() { Name = ByteString.FromText("long"), Handler = "" }, body =>
        {
            WorkRecord job = AgentConnection.Read<WorkRecord>(body);
            byte[] output = [.. Encoding.UTF8.GetBytes(Faces(2000)), .. job.Payload!];
            _ = worker.Call(RpcJobCommands.FinishJob, new() { Run = job.Run, Failure = "", Output = output });
            return true;
        });

        foreach (string end in (string[])["a", "ab", "abc", "abcd"])
        {
            JobResult result = await ResultAsync(client, await client.SendJobAsync("long", end));

            // Escaped, because the test runner cannot show a message that has half a surrogate pair.
            Assert.Equal(Uri.EscapeDataString(Faces(1023) + end), Uri.EscapeDataString(result.Output!));
        }

        await TestHost.UntilAsync(
            () => agent.Warnings.Any(static line => line.Contains("the last 4096 bytes", StringComparison.Ordinal)),
            "the warning");

        static string Faces(int count) => string.Concat(Enumerable.Repeat("\U0001F600", count));
    }

    [Fact]
    public async Task An_unsigned_job_of_a_protected_queue_never_reaches_the_handler()
    {
        AgentProcess agent = _fixture.NewAgent("a");
        string key = "11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=";
        await File.WriteAllTextAsync(agent.Folder + "/serf.json", $$$"""{"signers": {"q": ["anna:{{{key}}}"]}}""");
        await agent.StartAsync(StoreOf(agent), $"-config-file={agent.Folder}/serf.json");
        ISerfCluster client = await _fixture.ConnectAsync(new() { Address = agent.RpcAddress });
        await client.HandleJobsAsync("q", _held.HandleAsync);

        // The library would not send it.
        RpcResponse reply = await (await OpenAsync(agent)).Call(RpcCommands.Publish, new(ByteString.FromText("q"), [], false));
        JobResult result = await ResultAsync(client, AgentConnection.Read<PublishReply>(reply.Body).Id);

        Assert.StartsWith("refused: ", result.Failure, StringComparison.Ordinal);
        Assert.Empty(_held.Begun);
    }

    [Fact]
    public async Task Bad_requests_are_refused_and_leave_no_handler()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        AgentConnection connection = await OpenAsync(agent);
        WorkRequest good = new() { Name = ByteString.FromText("q"), Handler = "" };
        WorkRequest[] bad =
        [
            good with { Name = default }, good with { Concurrency = 65 }, good with { Concurrency = -1 },
            good with { AttemptCount = -1 }, good with { Handler = "a\u001b[2J" }, good with { Handler = new('x', 129) },
        ];
        foreach (WorkRequest request in bad)
        {
            Assert.NotEmpty((await connection.Call(RpcJobCommands.Work, request)).Error);
        }

        Assert.DoesNotContain("one:", await agent.SucceedAsync("handlers"), StringComparison.Ordinal);
        Assert.Empty((await connection.Call(RpcJobCommands.Work, good)).Error);
        Assert.NotEmpty((await connection.Call(RpcJobCommands.Work, good)).Error);
        Assert.NotEmpty((await connection.Call(RpcJobCommands.FinishJob, new() { Run = 1, Failure = "" })).Error);
        await Assert.ThrowsAsync<ArgumentException>(() => client.WaitForJobAsync("17").AsTask());
        connection.Close();
    }

    [Fact]
    public async Task A_read_only_token_neither_sends_nor_takes_jobs()
    {
        AgentProcess agent = _fixture.NewAgent("a");
        await File.WriteAllTextAsync(agent.Folder + "/serf.json", """{"rpc_auth": "write", "rpc_read_auth": "read"}""");
        await agent.StartAsync(StoreOf(agent), $"-config-file={agent.Folder}/serf.json");
        ISerfCluster reader = await _fixture.ConnectAsync(new() { Address = agent.RpcAddress, Token = "read" });
        await AssertRefusedAsync(ClusterError.WrongToken, reader);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_agent_without_a_store_and_HashiCorp_Serf_refuse(bool isOurs)
    {
        await using AgentFixture fixture = new(isOurs ? AgentProcess.Ours : AgentProcess.Peer);
        await AssertRefusedAsync(
            ClusterError.Unsupported, await fixture.AddAsync("a", new Dictionary<string, string>(), votes: false));
    }

    [Fact]
    public async Task An_embedded_node_refuses()
    {
        await using ISerfCluster node = await SerfCluster.StartAsync(new() { Name = "a", Bind = "127.0.0.1:0" });
        await AssertRefusedAsync(ClusterError.Unsupported, node);
        StartWitness witness = new();
        await using TestHost host = new(
            "app", serf => serf.AddJobHandler<HeldJobs>("q").Services.AddHostedService(_ => witness));
        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => host.Host.StartAsync());
        Assert.Contains("embedded node", error.Message, StringComparison.Ordinal);
        Assert.False(witness.HasStarted);
    }

    private static string StoreOf(AgentProcess agent) => $"-event-store={agent.Folder}/store";

    private static Task<JobResult> ResultAsync(ISerfCluster client, string id) =>
        client.WaitForJobAsync(id).AsTask().WaitAsync(_long);

    private static Task<AgentConnection> OpenAsync(AgentProcess agent) =>
        AgentConnection.OpenAsync(AgentAddress.Parse(agent.RpcAddress), "", _long, default);

    private static async Task<string> StateAsync(AgentConnection connection, string id) => Assert.Single(
        AgentConnection.Read<JobList>((await connection.Call(RpcJobCommands.Jobs, new(default, "", 0, id, true))).Body).Jobs)
        .State;

    private async Task AssertRefusedAsync(ClusterError error, ISerfCluster client)
    {
        Task[] calls = [client.HandleJobsAsync("q", _held.HandleAsync).AsTask(), client.SendJobAsync("q", "x").AsTask()];
        foreach (Task call in calls)
        {
            Assert.Equal(error, (await Assert.ThrowsAsync<ClusterException>(() => call.WaitAsync(_long))).Error);
        }
    }

    private async Task<(AgentProcess, ISerfCluster)> StartAsync(string name, params string[] flags)
    {
        AgentProcess agent = _fixture.NewAgent(name);
        await agent.StartAsync([StoreOf(agent), .. flags]);
        return (agent, await _fixture.ConnectAsync(new() { Address = agent.RpcAddress }));
    }

    private TestHost NewHost(params string[] settings) => new(
        "app",
        serf =>
        {
            serf.Services.AddSingleton(_held);
            serf.AddJobHandler<HeldJobs>("q");
        },
        settings);

    private async Task<TestHost> StartHostAsync(params string[] settings)
    {
        TestHost host = NewHost(settings);
        await host.Host.StartAsync();
        return host;
    }

    private sealed class StartWitness : IHostedService
    {
        public bool HasStarted { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken)
        {
            HasStarted = true;
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    /// <summary>Its runs last until the test releases them.</summary>
    private sealed class HeldJobs : IClusterJobHandler
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ConcurrentQueue<ClusterJob> Begun { get; } = [];

        public bool IgnoresToken { get; set; }

        public void Release() => _released.TrySetResult();

        public Task UntilBegunAsync(int count) => TestHost.UntilAsync(() => Begun.Count >= count, $"{count} runs");

        public async ValueTask HandleAsync(ClusterJob job, CancellationToken cancel)
        {
            Begun.Enqueue(job);
            await _released.Task.WaitAsync(IgnoresToken ? default : cancel);
            job.Output = "did " + job.Text;
        }
    }
}
