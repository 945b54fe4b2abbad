using Serf.Native;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Services.AddSerf(builder.Configuration.GetSection("Serf"))
    .AddJobHandler<OrderHandler>("orders", new() { Concurrency = 4 })
    .AddJobHandler<ReportHandler>("reports", new() { Concurrency = 6 })
    .Advertise("web", "http", 8080);
builder.Services.AddSingleton(new Ledger(builder.Configuration["Ledger"]!));
builder.Services.AddHealthChecks().AddSerf(aliveMin: 3);
builder.Services.AddServiceDiscoveryCore().AddSerfServiceEndpointProvider();
builder.Services.AddHttpClient("web", client => client.BaseAddress = new("http://web")).AddServiceDiscovery();

WebApplication app = builder.Build();
app.MapHealthChecks("/ready");
app.MapGet("/name", (ISerfCluster cluster) => cluster.Name);
app.MapGet("/call", (IHttpClientFactory clients) => clients.CreateClient("web").GetStringAsync("/name"));
app.MapPost("/orders", async (int first, int count, ISerfCluster cluster) => string.Join(
    ' ', await Task.WhenAll(Enumerable.Range(first, count).Select(n => cluster.SendJobAsync("orders", $"{n}").AsTask()))));
app.MapPost("/reports", async (string text, ISerfCluster cluster) => await cluster.SendJobAsync("reports", text));
app.MapGet("/result", async (string id, ISerfCluster cluster) => (await cluster.WaitForJobAsync(id)).Status.ToString());
app.Run();

sealed class OrderHandler(Ledger ledger) : IClusterJobHandler
{
    public async ValueTask HandleAsync(ClusterJob job, CancellationToken cancel)
    {
        ledger.Add($"begun {job.Text}");
        await Task.Delay(50, cancel);
        ledger.Add($"done {job.Text}");
    }
}

/// <summary>Gets a number and its seconds of work. Like the template of a BackgroundService, it returns if canceled.</summary>
sealed class ReportHandler(Ledger ledger, IConfiguration settings, IHostApplicationLifetime lifetime) : IClusterJobHandler
{
    public async ValueTask HandleAsync(ClusterJob job, CancellationToken cancel)
    {
        string[] words = job.Text.Split('-');
        CancellationToken stopping = settings.GetValue<bool>("EndsAtStop") ? lifetime.ApplicationStopping : default;
        ledger.Add($"begun {words[0]}");
        for (int second = 0; second < int.Parse(words[1]); second++)
        {
            await Task.Delay(1000, stopping);
            if (cancel.IsCancellationRequested)
            {
                return;
            }
        }

        ledger.Add($"done {words[0]}");
    }
}

/// <summary>A file of lines that survive a kill.</summary>
sealed class Ledger(string path)
{
    private readonly Lock _lock = new();

    public void Add(string line)
    {
        lock (_lock)
        {
            File.AppendAllText(path, line + "\n");
        }
    }
}
