using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Report;
using Serf.Native;

namespace Serf.Compare.Measures;

/// <summary>
/// The CPU time of an agent and an application for a burst of events: in a subscription, and in a handler of the host.
/// This process is the application. Another one sends, and its time does not count.
/// </summary>
internal sealed class HostedHandler : Measure
{
    private const int WarmUpCount = 1000;
    private const int EventCount = 10_000;
    private const string EventName = "evict";

    // The agent stores progress and results after the last arrival.
    private static readonly TimeSpan _aftermath = TimeSpan.FromSeconds(0.5);

    private static readonly Figure _subscription = new("CPU time of an event in a subscription", "µs");
    private static readonly Figure _handler = new("CPU time of an event in a C# handler", "µs");

    private static readonly Figure _ratio =
        new("CPU time of a burst in a C# handler / in a subscription", "", new Goal(GoalKind.AtMost, 3));

    public override string Name => "library-handler";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [_ratio, _handler, _subscription];

    public override void Run(Binary binary, Round round)
    {
        double subscription = MeasureAsync(binary, hasHandler: false).GetAwaiter().GetResult();
        double handler = MeasureAsync(binary, hasHandler: true).GetAwaiter().GetResult();
        round.Add(_subscription, subscription);
        round.Add(_handler, handler);
        round.Add(_ratio, handler / subscription);
    }

    private static async Task<double> MeasureAsync(Binary binary, bool hasHandler)
    {
        using ProductionSetup setup = new();
        using AgentCluster cluster = setup.Init(binary, count: 1);
        Node agent = cluster.Nodes[0];
        Arrivals arrivals = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        SerfBuilder serf = builder.Services.AddSingleton(arrivals).AddSerf(options => options.Agent = agent.Rpc);
        if (hasHandler)
        {
            serf.AddEventHandler<Handler>(EventName);
        }
        else
        {
            serf.Services.AddHostedService<Subscriber>();
        }

        using IHost host = builder.Build();
        await host.StartAsync();

        // Both begin in the background, and would miss earlier events.
        await Task.Delay(TimeSpan.FromSeconds(1));
        _ = await CostAsync(agent, arrivals, WarmUpCount);
        double cost = await CostAsync(agent, arrivals, EventCount);
        await host.StopAsync();
        return cost;
    }

    /// <returns>Microseconds for each event.</returns>
    private static async Task<double> CostAsync(Node agent, Arrivals arrivals, int count)
    {
        int expected = arrivals.Count + count;
        TimeSpan before = Spent();

        // These calls block their thread, which the application must not need.
        await Task.Factory.StartNew(Send, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await Task.Delay(_aftermath);
        return arrivals.Count == expected
            ? (Spent() - before).TotalMicroseconds / count
            : throw new InvalidOperationException($"{arrivals.Count} arrivals for {expected} events.");

        TimeSpan Spent() => agent.Process.ProcessorTime + Environment.CpuUsage.TotalTime;

        void Send()
        {
            _ = LimitedNetwork.Run(
                "sh", "-c", $"seq {count} | \"$0\" event -rpc-addr=\"$1\" -stdin {EventName} >/dev/null", agent.Binary.Path, agent.Rpc);
            LimitedNetwork.Await("the application has all events", () => arrivals.Count >= expected);
        }
    }

    private sealed class Arrivals
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public void Add(ClusterEvent received) => Interlocked.Add(ref _count, received.IsGap ? 0 : 1);
    }

    private sealed class Handler(Arrivals arrivals) : IClusterEventHandler
    {
        public ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel)
        {
            arrivals.Add(received);
            return default;
        }
    }

    private sealed class Subscriber(ISerfCluster cluster, Arrivals arrivals) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using IEventSubscription events = await cluster.SubscribeAsync(EventName, cancel: stoppingToken);
            await foreach (ClusterEvent received in events.WithCancellation(stoppingToken))
            {
                arrivals.Add(received);
            }
        }
    }
}
