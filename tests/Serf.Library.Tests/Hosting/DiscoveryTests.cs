using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.ServiceDiscovery;
using Serf.Library.Tests.Client;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Hosting;

public sealed class DiscoveryTests
{
    [Fact]
    public async Task A_service_is_advertised_only_while_the_server_runs()
    {
        await using TestHost host = await TestHost.StartAsync(
            "a", serf => serf.Advertise("Orders", "http", 80).Advertise("orders", "https", 443)
                .Services.AddHostedService<Server>());
        await TestHost.UntilAsync(() => host.Tags.ContainsKey("service.orders"), "the tag");
        Assert.Equal("http:80,https:443", host.Tags["service.orders"]);

        await host.Host.StopAsync();

        Assert.Equal([0, 0], host.Get<IEnumerable<IHostedService>>().OfType<Server>().Single().TagCounts);
    }

    [Fact]
    public async Task Applications_share_an_agent_and_advertise_again_after_its_restart()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await agent.StartAsync();
        string setting = $"Agent={agent.RpcAddress}";
        await using TestHost a = await TestHost.StartAsync("a", serf => serf.Advertise("web", "http", 1), setting);
        await using TestHost b = await TestHost.StartAsync("b", serf => serf.Advertise("web", "http", 2), setting);
        await UntilAsync("http:1", "http:2");

        agent.Kill();
        await TestHost.UntilAsync(async () => await a.HealthAsync() == HealthStatus.Unhealthy, "the lost agent");
        await agent.StartAsync("-tag=run=2");
        await TestHost.UntilAsync(() => a.Tags.ContainsKey("run"), "the new agent");
        await UntilAsync("http:1", "http:2");

        await b.Host.StopAsync();
        await UntilAsync("http:1");

        Task UntilAsync(params string[] parts) => TestHost.UntilAsync(
            () => a.Tags.GetValueOrDefault("service.web", "").Split(',').Order().SequenceEqual(parts),
            string.Join(',', parts));
    }

    [Fact]
    public async Task An_agent_removes_the_ports_of_a_lost_application_and_never_saves_them()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        string file = Path.Combine(agent.Folder, "tags");
        await agent.StartAsync($"-tags-file={file}");
        string setting = $"Agent={agent.RpcAddress}";
        await using ISerfCluster admin = await SerfCluster.ConnectAsync(new() { Address = agent.RpcAddress });
        await using TestHost a = await TestHost.StartAsync("a", serf => serf.Advertise("web", "http", 1), setting);
        await UntilAsync("http:1");
        await using TestHost b = await TestHost.StartAsync(
            "b", serf => serf.Advertise("web", "http", 1).Advertise("web", "http", 2), setting);
        await UntilAsync("http:1,http:2");

        await Assert.ThrowsAsync<ArgumentException>(
            async () => await admin.UpdateTagsAsync(new Dictionary<string, string?> { ["large"] = new('x', 490) }));
        await admin.UpdateTagsAsync(new Dictionary<string, string?> { ["role"] = "web" });
        Assert.DoesNotContain("service", await File.ReadAllTextAsync(file), StringComparison.Ordinal);

        // As after a kill, the connections close without a withdrawal.
        await b.Cluster.DisposeAsync();
        await UntilAsync("http:1");
        await a.Cluster.DisposeAsync();
        await UntilAsync(null);
        Assert.Equal(["role"], admin.Members["agent"].Tags.Keys);

        Task UntilAsync(string? value) => TestHost.UntilAsync(
            () => admin.Members["agent"].Tags.GetValueOrDefault("service.web") == value, value ?? "no tag");
    }

    [Fact]
    public async Task Tags_that_do_not_fit_are_logged()
    {
        await using TestHost host = await TestHost.StartAsync(
            "a", serf => serf.Advertise("orders", "http", 80), $"Tags:large={new string('x', 490)}");

        await TestHost.UntilAsync(
            () => host.Lines.Any(line => line.Text.StartsWith("Cannot advertise", StringComparison.Ordinal)), "the error");
    }

    [Theory]
    [InlineData("a b", "http", 80)]
    [InlineData("a", "h,t", 80)]
    [InlineData("a", "http", 0)]
    [InlineData("a", "http", 65536)]
    public void A_wrong_service_is_refused(string service, string scheme, int port) =>
        Assert.ThrowsAny<ArgumentException>(() => new ServiceCollection().AddSerf(_ => { }).Advertise(service, scheme, port));

    [Fact]
    public async Task Names_resolve_to_alive_members_and_malformed_tags_are_skipped()
    {
        await using TestHost caller = await TestHost.StartAsync(
            "caller", serf => serf.Services.AddServiceDiscovery().AddSerfServiceEndpointProvider(),
            "Tags:service.orders=http:1,http:0,http:99999,:2,http://other:3,,x");
        await using TestHost server = await TestHost.StartAsync(
            "server", serf => serf.Advertise("orders", "http", 2).Advertise("orders", "https", 3), $"Join={caller.Address}");

        await TestHost.UntilAsync(async () => await ResolveAsync("http://ORDERS") == "1 2", "both members");
        Assert.Equal("3", await ResolveAsync("https+http://orders"));
        Assert.Equal("3", await ResolveAsync("_https.orders"));

        await server.Cluster.DisposeAsync();
        await TestHost.UntilAsync(async () => await ResolveAsync("https+http://orders") == "1", "the leave");

        async Task<string> ResolveAsync(string name) => string.Join(
            ' ', (await caller.Get<ServiceEndpointResolver>().GetEndpointsAsync(name, default)).Endpoints
                .Select(endpoint => ((UriEndPoint)endpoint.EndPoint).Uri.Port).Order());
    }

    [Theory]
    [InlineData("https", true, "orders")]
    [InlineData("https", false, null)]
    [InlineData("http", true, null)]
    public async Task An_https_endpoint_has_the_name_of_its_service(string scheme, bool isOn, string? expected)
    {
        await using TestHost host = await TestHost.StartAsync(
            "a", serf => serf.Services.AddServiceDiscoveryCore().AddSerfServiceEndpointProvider(),
            "Tags:service.orders=http:1,https:2", $"UseServiceHostName={isOn}");

        ServiceEndpointSource found =
            await host.Get<ServiceEndpointResolver>().GetEndpointsAsync($"{scheme}://orders", default);

        Assert.Equal(expected, found.Endpoints.Single().Features.Get<IHostNameFeature>()?.HostName);
    }

    [Fact]
    public async Task A_service_keeps_its_last_endpoints_for_a_while()
    {
        await using TestCluster test = new(seed: 1);
        ISerfCluster node = await test.AddAsync("caller");
        ISerfCluster last = await test.AddAsync(
            "last", new Dictionary<string, string> { ["service.orders"] = "http:1", ["service.mail"] = "http:2" });
        await test.AddAsync("other", new Dictionary<string, string> { ["service.mail"] = "http:3" });
        await using TestHost caller = await TestHost.StartAsync(
            "caller", serf => serf.Services.AddSingleton(node).AddServiceDiscovery().AddSerfServiceEndpointProvider());

        await last.DisposeAsync();
        await TestHost.UntilAsync(async () => await CountAsync("http://mail") == 1, "the leave");
        Assert.Equal(1, await CountAsync("http://orders"));

        await test.AdvanceAsync(TimeSpan.FromMinutes(1));
        await TestHost.UntilAsync(async () => await CountAsync("http://orders") == 0, "the expiry");

        async Task<int> CountAsync(string name) =>
            (await caller.Get<ServiceEndpointResolver>().GetEndpointsAsync(name, default)).Endpoints
                .Count(endpoint => endpoint.EndPoint is UriEndPoint { Uri.HostNameType: not UriHostNameType.Dns });
    }

    [Fact]
    public async Task The_server_runs_on_after_the_withdrawal()
    {
        await using TestHost caller = await TestHost.StartAsync("caller");
        await using TestHost host = await TestHost.StartAsync(
            "a", serf => serf.Advertise("orders", "http", 80).Services.AddHostedService<Server>(),
            $"Join={caller.Address}", "WithdrawalDelay=01:00:00");
        await TestHost.UntilAsync(
            () => caller.Cluster.Members.TryGet("a", out Member? a) && a.Tags.Count == 1, "the tag");
        using CancellationTokenSource timeout = new();

        Task stopping = host.Host.StopAsync(timeout.Token);
        await TestHost.UntilAsync(() => caller.Cluster.Members["a"].Tags.Count == 0, "the withdrawal");
        await host.Cluster.UpdateTagsAsync(new Dictionary<string, string?> { ["still"] = "running" });
        Assert.Single(host.Get<IEnumerable<IHostedService>>().OfType<Server>().Single().TagCounts);

        await timeout.CancelAsync();
        await stopping;
    }

    /// <summary>Counts the node's tags at the moments when a web server would open and close its port.</summary>
    private sealed class Server(ISerfCluster cluster) : IHostedService
    {
        public List<int> TagCounts { get; } = [];

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            // A call passes through the node, after any update that was begun before.
            await cluster.PublishAsync("starting", "", cancel: cancellationToken);
            await StopAsync(cancellationToken);
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            TagCounts.Add(cluster.Members[cluster.Name].Tags.Count);
            return Task.CompletedTask;
        }
    }
}
