// A web service whose instances cache items in memory. A write through any instance evicts the item from all of them.
// Start it with N = 1, 2 and so on:
//
//   dotnet run --project docs/samples/Cache -- --Database=/tmp/items \
//     --urls=http://127.0.0.1:808$N --Serf:Bind=127.0.0.1:795$N --Serf:Join:0=127.0.0.1:7951
//   curl -X PUT -d red http://127.0.0.1:8081/items/color
//   curl http://127.0.0.1:8082/items/color

using Cache;
using Serf.Native;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
Uri url = new(builder.Configuration["urls"] ?? throw new InvalidOperationException("Set --urls."));
string database = builder.Configuration["Database"] ?? throw new InvalidOperationException("Set --Database.");

// Evictions cannot cross a network partition. Until it ends, only the lifetime limits the age of an entry.
TimeSpan lifetime = builder.Configuration.GetValue("Lifetime", TimeSpan.FromMinutes(5));
builder.Services.AddHybridCache(
    options => options.DefaultEntryOptions = new() { Expiration = lifetime, LocalCacheExpiration = lifetime });

builder.Services.AddSingleton(new Database(database)).AddSingleton<ItemCache>().AddHostedService<MemberWatcher>();
builder.Services.AddSerf(builder.Configuration.GetSection("Serf"))
    .AddEventHandler<EvictHandler>(ItemCache.EventName)
    .Advertise("items", url.Scheme, url.Port);
builder.Services.AddHealthChecks().AddSerf(aliveMin: 2);

WebApplication app = builder.Build();
app.MapHealthChecks("/ready");
app.MapGet("/name", (ISerfCluster cluster) => cluster.Name);
app.MapGet("/items/{key}", async (string key, ItemCache cache, CancellationToken cancel) =>
    Database.IsKey(key) && await cache.GetAsync(key, cancel) is string value ? Results.Text(value) : Results.NotFound());
app.MapPut("/items/{key}", async (string key, HttpRequest request, Database items, ItemCache cache) =>
{
    if (!Database.IsKey(key))
    {
        return Results.BadRequest();
    }

    await items.WriteAsync(key, request.Body);
    await cache.EvictEverywhereAsync(key);
    return Results.NoContent();
});
await app.RunAsync();
