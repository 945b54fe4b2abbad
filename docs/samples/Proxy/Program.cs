// A reverse proxy whose backends are the live instances of the cache sample.
//
//   dotnet run --project docs/samples/Proxy -- \
//     --urls=http://127.0.0.1:8080 --Serf:Bind=127.0.0.1:7950 --Serf:Join:0=127.0.0.1:7951
//   curl http://127.0.0.1:8080/name

using Serf.Native;
using Yarp.ReverseProxy.Configuration;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
builder.Services.AddSerf(builder.Configuration.GetSection("Serf"));
builder.Services.AddSerfServiceEndpointProvider();

RouteConfig route = new() { RouteId = "all", ClusterId = "items", Match = new() { Path = "{**path}" } };
ClusterConfig backends = new()
{
    ClusterId = "items",
    LoadBalancingPolicy = "RoundRobin",
    Destinations = new Dictionary<string, DestinationConfig> { ["serf"] = new() { Address = "http://items" } },
};
builder.Services.AddReverseProxy().LoadFromMemory([route], [backends]).AddServiceDiscoveryDestinationResolver();

WebApplication app = builder.Build();
app.MapReverseProxy();
await app.RunAsync();
