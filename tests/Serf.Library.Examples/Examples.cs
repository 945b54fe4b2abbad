using System.Diagnostics;
using Serf.Native;

namespace Serf.Library.Examples;

internal static class Examples
{
    public static async Task OpenAsync(string key)
    {
        await using ISerfCluster node = await SerfCluster.StartAsync(new()
        {
            Join = { "10.0.0.1", "serf.internal" },
            EncryptionKey = key,
            Tags = { ["role"] = "web" },
        });
        await using ISerfCluster client = await SerfCluster.ConnectAsync(new());
    }

    public static async Task QueryAsync(ISerfCluster cluster)
    {
        await using IAsyncDisposable answers = await cluster.AnswerAsync("load", (_, _) => ValueTask.FromResult("0.25"));
        await foreach (QueryReply reply in cluster.QueryAsync("load", options: new() { Tags = { ["role"] = "^web$" } }))
        {
            Console.WriteLine($"{reply.Member}: {reply.Outcome} {reply.Text}");
        }
    }

    public static async Task WatchAsync(ISerfCluster cluster, CancellationToken stopping)
    {
        MemberList? known = null;
        await foreach (MemberList members in cluster.WatchMembersAsync(stopping))
        {
            foreach (MemberChange change in members.ChangesSince(known))
            {
                Console.WriteLine($"{change.Member.Name}: {change.Kind}");
            }

            known = members;
        }
    }

    public static async Task ClaimAsync(ISerfCluster cluster)
    {
        if (await cluster.TryClaimAsync($"report-{DateTime.UtcNow:yyyyMMdd}", voters: 3, keep: TimeSpan.FromDays(2)))
        {
            Console.WriteLine("This instance writes today's report.");
        }
    }

    public static void Host(WebApplicationBuilder builder)
    {
        builder.Services.AddSerf(builder.Configuration.GetSection("Serf"))
            .AddEventHandler<ConfigHandler>("config", new() { Name = "config", Retries = 2 })
            .Advertise("orders", "http", 8080);
        builder.Services.AddHealthChecks().AddSerf(aliveMin: 2);
    }

    public static async Task JobsAsync(ISerfCluster cluster)
    {
        await using IAsyncDisposable worker = await cluster.HandleJobsAsync(
            "resize",
            async (job, cancel) => job.Output = await ResizeAsync(job.Text, cancel),
            new() { Concurrency = 8, Retries = 3 });

        string id = await cluster.SendJobAsync("resize", "photo-17.jpg");
        JobResult result = await cluster.WaitForJobAsync(id);
        Console.WriteLine($"{result.Status} on {result.Node}: {result.Output ?? result.Failure}");

        static Task<string> ResizeAsync(string path, CancellationToken cancel) => File.ReadAllTextAsync(path, cancel);
    }

    public static void Discover(WebApplicationBuilder builder)
    {
        builder.Services.AddSerf(builder.Configuration.GetSection("Serf"));
        builder.Services.AddServiceDiscoveryCore().AddSerfServiceEndpointProvider();
        builder.Services.AddHttpClient("orders", client => client.BaseAddress = new("http://orders")).AddServiceDiscovery();
    }

    public static async Task TestAsync()
    {
        await using TestCluster test = new(seed: 1);
        ISerfCluster a = await test.AddAsync("a");
        await test.AddAsync("b");
        test.Kill("b");
        await test.AdvanceAsync(TimeSpan.FromSeconds(30));
        Debug.Assert(a.Members["b"].State == MemberState.Failed);
    }

    public static async Task TestDelayAsync(TestCluster test)
    {
        ISerfCluster app = await test.AddAsync("app");
        List<string> reminded = [];
        await app.HandleJobsAsync("remind", (job, _) =>
        {
            reminded.Add(job.Text);
            return ValueTask.CompletedTask;
        });
        await app.SendJobAsync("remind", "anna", new SendJobOptions { Delay = TimeSpan.FromDays(1) });
        await test.AdvanceAsync(TimeSpan.FromHours(23));
        Debug.Assert(reminded is []);
        await test.AdvanceAsync(TimeSpan.FromHours(2));
        Debug.Assert(reminded is ["anna"]);
    }
}

sealed class ConfigHandler : IClusterEventHandler
{
    public async ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel) =>
        await File.AppendAllTextAsync("configs", received.IsGap ? "unknown\n" : $"{received.Text}\n", cancel);
}
