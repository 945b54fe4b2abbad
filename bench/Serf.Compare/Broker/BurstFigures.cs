using System.Linq;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>The rate of a burst, and the CPU time for a message at the server that accepts it and at each other.</summary>
internal sealed class BurstFigures
{
    private readonly Figure _rate;
    private readonly Figure _first;
    private readonly Figure _other;

    private BurstFigures(string name, string first, string other, bool isContext)
    {
        _rate = BrokerFigures.Detail(name, "1/s") with { IsContext = isContext };
        _first = BrokerFigures.Detail($"{name}: CPU time for each, {first}", "µs") with { IsContext = isContext };
        _other = BrokerFigures.Detail($"{name}: CPU time for each, {other}", "µs") with { IsContext = isContext };
    }

    public Figure[] All => [_rate, _first, _other];

    public static BurstFigures OfAgents(string name) => new(name, "sender", "a receiver", isContext: false);

    public static BurstFigures OfRelease(string name) =>
        new($"{EarlierRelease.Version}: {name}", "sender", "a receiver", isContext: true);

    public static BurstFigures OfJetStream(string name) => new($"JetStream: {name}", "leader", "a follower", isContext: true);

    public static BurstFigures OfRedis(string name) => new($"Valkey/Redis: {name}", "primary", "a replica", isContext: true);

    /// <returns>Messages a second.</returns>
    public double Add(Round round, Burst burst)
    {
        round.Add(_rate, burst.PerSecond);
        round.Add(_first, burst.Costs[0]);
        round.Add(_other, burst.Costs.Skip(1).Average());
        return burst.PerSecond;
    }
}
