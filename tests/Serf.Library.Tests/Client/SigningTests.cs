using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Logging;
using Serf.Library.Tests.Embedded;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>Applications among real agents that need signatures.</summary>
[Trait("Category", "Long")]
public sealed class SigningTests : IAsyncDisposable
{
    private static readonly TimeSpan _long = TimeSpan.FromMinutes(2);

    private readonly AgentFixture _agents = new(AgentProcess.Ours);
    private readonly NodeFixture _nodes = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("serf-").FullName;

    private string KeyFile => _folder + "/app.key";

    public async ValueTask DisposeAsync()
    {
        await _nodes.DisposeAsync();
        await _agents.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_client_signs_its_names_and_throws_for_the_others()
    {
        AgentProcess agent = await StartAsync("a", "-event-handler=query:app.load=echo $SERF_SIGNER");
        ISerfCluster signed = await ConnectAsync(agent, KeyFile);
        ISerfCluster unsigned = await ConnectAsync(agent, keyFile: null);
        await using IEventSubscription events = await unsigned.SubscribeAsync();

        await AssertRefusedAsync(unsigned, "app.evict", "it is not signed");
        await AssertRefusedAsync(signed, "reboot", "the key is not among the signers");
        await signed.PublishAsync("app.evict", "all");
        await signed.PublishAsync("app.evict", "some", new() { Nodes = { "a" } });

        Assert.Equal(["app.evict all", "app.evict some"], await TakeAsync(events, 2));
        QueryReply reply = await signed.QueryAsync("app.load", options: new() { Nodes = { "a" } }).SingleAsync();
        Assert.Equal("app\n", reply.Text);
        Assert.DoesNotContain("reboot", await agent.SucceedAsync("queue"), StringComparison.Ordinal);
        Assert.DoesNotContain("reboot", await agent.SucceedAsync("history"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(-25, "behind")]
    [InlineData(2, "ahead of")]
    public async Task A_client_with_a_wrong_clock_is_told_so(int hours, string direction)
    {
        AgentProcess agent = await StartAsync("a");
        ISerfCluster client = await _agents.ConnectAsync(
            new() { Address = agent.RpcAddress, SigningKeyFile = KeyFile, Time = new WrongTime(hours) });
        Func<Task>[] calls =
        [
            () => client.PublishAsync("app.evict", "x").AsTask(),
            () => client.SendJobAsync("app.mail", "x").AsTask(),
            () => client.QueryAsync("app.load").ToListAsync().AsTask(),
        ];

        await Assert.AllAsync(calls, async call =>
        {
            ClusterException error = await Assert.ThrowsAsync<ClusterException>(call);
            Assert.Equal(ClusterError.Rejected, error.Error);
            Assert.Matches($@"^Nothing was sent.*the signer's clock seems \w+ {direction} those of the nodes", error.Message);
        });
    }

    [Fact]
    public async Task A_burst_of_equal_jobs_from_instances_that_share_a_key_runs_whole()
    {
        AgentProcess first = await StartAsync("a");
        AgentProcess second = await StartAsync("b", "-join=" + first.GossipAddress);
        ISerfCluster[] clients = [await ConnectAsync(first, KeyFile), await ConnectAsync(second, KeyFile)];
        ConcurrentDictionary<string, string?> signers = [];
        await clients[1].HandleJobsAsync("app.mail", Record, new() { Concurrency = 16 });

        string[] ids = await Task.WhenAll(Enumerable.Range(0, 1000)
            .Select(number => Task.Run(() => clients[number % 2].SendJobAsync("app.mail", "same").AsTask())));

        await TestHost.UntilAsync(() => signers.Count == 1000, "all jobs");
        Assert.Equal(ids.Order(), signers.Keys.Order());
        Assert.Equal("app", Assert.Single(signers.Values.Distinct()));

        ValueTask Record(ClusterJob job, CancellationToken cancel)
        {
            signers[job.Id] = job.Signer;
            return default;
        }
    }

    [Fact]
    public async Task A_host_signs_a_job_with_its_trace_and_the_retry()
    {
        AgentProcess agent = await StartAsync("a", $"-event-handler=one:app.mail=test -e {_folder}/ok && echo $TRACEPARENT");
        await using TestHost host =
            await TestHost.StartAsync("", null, "Agent=" + agent.RpcAddress, "SigningKeyFile=" + KeyFile);
        using Activity request = new Activity("request").Start();

        string id = await host.Cluster.SendJobAsync("app.mail", "x");
        Assert.Equal("exit status 1", (await ResultAsync(host.Cluster, id)).Failure);
        await File.WriteAllTextAsync(_folder + "/ok", "");
        Assert.True(await host.Cluster.RetryJobAsync(id));

        Assert.StartsWith($"00-{request.TraceId}-", (await ResultAsync(host.Cluster, id)).Output, StringComparison.Ordinal);
        Assert.Contains("app.mail x, from a, signed by app", await agent.SucceedAsync("history"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_embedded_node_signs_and_without_a_key_sends_only_what_it_reads_itself()
    {
        AgentProcess agent = await StartAsync("a", "-event-handler=query:app.load=echo $SERF_SIGNER");
        await using IEventSubscription ofAgent = await (await ConnectAsync(agent, keyFile: null)).SubscribeAsync();
        ISerfCluster unsigned = await _nodes.StartAsync(NodeFixture.Options("unsigned"));
        await unsigned.JoinAsync([agent.GossipAddress]);

        await AssertNeedsKeyAsync(() => unsigned.PublishAsync("app.evict", "lost").AsTask(), "it is not signed");
        await AssertNeedsKeyAsync(() => unsigned.QueryAsync("app.load").ToListAsync().AsTask(), "it is not signed");
        await using IEventSubscription own = await unsigned.SubscribeAsync("app.evict");
        await unsigned.PublishAsync("app.evict", "own");
        Assert.Equal(["app.evict own"], await TakeAsync(own, 1));

        SerfNodeOptions options = NodeFixture.Options("signed");
        options.SigningKey = await File.ReadAllTextAsync(KeyFile);
        ISerfCluster signed = await _nodes.StartAsync(options);
        await signed.JoinAsync([agent.GossipAddress]);
        await signed.PublishAsync("app.evict", "all");

        // The other embedded node checks no signatures, and may read anything.
        await AssertNeedsKeyAsync(
            () => signed.PublishAsync("reboot", "lost", new() { Nodes = { "a" } }).AsTask(), "the key is not among");
        await using IEventSubscription reboots = await signed.SubscribeAsync("reboot");
        await signed.PublishAsync("reboot", "own", new() { Nodes = { "a", "signed" } });
        Assert.Equal(["reboot own"], await TakeAsync(reboots, 1));

        Assert.Equal(["app.evict all"], await TakeAsync(ofAgent, 1));
        Assert.Equal("app\n", (await signed.QueryAsync("app.load", options: new() { Nodes = { "a" } }).SingleAsync()).Text);
        Assert.Empty(signed.Members["a"].Tags);
    }

    [Fact]
    public async Task A_queue_without_a_worker_is_logged_once()
    {
        AgentProcess agent = await StartAsync("a", "-event-handler=one:app.mail=true");
        await using TestHost host =
            await TestHost.StartAsync("", null, "Agent=" + agent.RpcAddress, "SigningKeyFile=" + KeyFile);

        foreach (string queue in (string[])["app.mail", "app.mial", "app.mial", "app.mail", "app.last"])
        {
            await host.Cluster.SendJobAsync(queue, "x");
        }

        await TestHost.UntilAsync(() => Warnings().Length >= 2, "both warnings");
        Assert.Collection(
            Warnings(),
            static line => Assert.Matches("\"app.mial\" has no worker.*did you mean \"app.mail\"", line),
            static line => Assert.Matches("\"app.last\" has no worker", line));

        string[] Warnings() => [.. host.Lines.Where(static line => line.Level == LogLevel.Warning).Select(static line => line.Text)];
    }

    private static Task<JobResult> ResultAsync(ISerfCluster client, string id) =>
        client.WaitForJobAsync(id).AsTask().WaitAsync(_long);

    private static Task<List<string>> TakeAsync(IEventSubscription events, int count) =>
        events.Take(count).Select(static one => $"{one.Name} {one.Text}").ToListAsync().AsTask().WaitAsync(_long);

    private static async Task AssertRefusedAsync(ISerfCluster cluster, string name, string reason)
    {
        await AssertNeedsKeyAsync(() => cluster.PublishAsync(name, "x").AsTask(), reason);
        await AssertNeedsKeyAsync(() => cluster.PublishAsync(name, "x", new() { Nodes = { "a" } }).AsTask(), reason);
        await AssertNeedsKeyAsync(() => cluster.SendJobAsync(name, "x").AsTask(), reason);
        await AssertNeedsKeyAsync(() => cluster.QueryAsync(name).ToListAsync().AsTask(), reason);
    }

    private static async Task AssertNeedsKeyAsync(Func<Task> call, string reason)
    {
        ClusterException error = await Assert.ThrowsAsync<ClusterException>(call);
        Assert.Equal(ClusterError.SignatureNeeded, error.Error);
        Assert.Matches($"{reason}.*SigningKey", error.Message);
    }

    private Task<ISerfCluster> ConnectAsync(AgentProcess agent, string? keyFile) =>
        _agents.ConnectAsync(new() { Address = agent.RpcAddress, SigningKeyFile = keyFile });

    // As after "serf init -root" and the deploy of docs/library.md.
    private async Task<AgentProcess> StartAsync(string name, params string[] flags)
    {
        string config = _folder + "/signers.json";
        if (!File.Exists(config))
        {
            string app = await AgentProcess.KeygenAsync(KeyFile);
            string anna = await AgentProcess.KeygenAsync(_folder + "/anna.key");
            await File.WriteAllTextAsync(config, $$$"""{"signers": {"*": ["anna:{{{anna}}}"], "app.*": ["app:{{{app}}}", "*"]}}""");
        }

        AgentProcess agent = _agents.NewAgent(name);
        await agent.StartAsync([$"-event-store={agent.Folder}/store", "-config-file=" + config, .. flags]);
        return agent;
    }

    private sealed class WrongTime(int hours) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddHours(hours);
    }
}
