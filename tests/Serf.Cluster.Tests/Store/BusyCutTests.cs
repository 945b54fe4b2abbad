using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;
using Serf.Fixtures;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>
/// A network failure while all nodes send many events. Afterwards each node has got each event once, and those of one
/// sender in their order.
/// </summary>
public class BusyCutTests
{
    private static readonly SerfOptions _options = ClusterWorld.Plain;

    private ClusterWorld _world = null!;
    private int _sent;

    [Theory]
    [InlineData(0.1, 1000, false, 0)]
    [InlineData(3, 300, true, 0)]
    [InlineData(0.1, 2000, false, 2.5)]
    [Trait("Category", "Long")]
    public void Nothing_is_lost_doubled_or_disordered(double seconds, int rate, bool isOneWay, double streamDelay)
    {
        _world = new ClusterWorld((ulong)((seconds * 100) + rate));
        for (int number = 0; number < 3; number++)
        {
            SerfHost host = _world.Add($"n{number}", _options, store: new MemoryDirectory());
            if (number > 0)
            {
                host.Join([_world.Hosts[0]]);
            }

            _world.Run(0.1);
        }

        _world.Run(6);
        Send(0.1, rate);
        _world.Net.PacketPasses = (from, to) =>
            IsFirst(from) == IsFirst(to) || (isOneWay && IsFirst(from));
        _world.Net.StreamPasses = (from, to) => IsFirst(from) == IsFirst(to);
        Send(seconds, rate);

        // Until connections pass as well, more events wait than memory holds.
        _world.Net.PacketPasses = (_, _) => true;
        Send(streamDelay, rate);
        _world.Net.StreamPasses = (_, _) => true;
        Send(0.5, rate);
        _world.Run(60);
        Check();
    }

    private bool IsFirst(WorldHost host) => host == _world.Hosts[0];

    private void Send(double seconds, int rate)
    {
        int end = _sent + (int)(seconds * rate);
        for (; _sent < end; _sent++)
        {
            foreach (SerfHost host in _world.Hosts)
            {
                host.BeginEvent($"from-{host.Serf.Name}", _sent.ToString(CultureInfo.InvariantCulture));
            }

            _world.Run(1.0 / rate);
        }
    }

    private void Check()
    {
        List<string> faults = [];
        foreach (SerfHost host in _world.Hosts)
        {
            foreach (IGrouping<string, int> got in host.Delivered.OfType<UserEvent>().GroupBy(
                one => one.Name.ToString(),
                one => int.Parse(Encoding.UTF8.GetString(one.Payload!), CultureInfo.InvariantCulture)))
            {
                int[] numbers = [.. got];
                int twice = numbers.Length - numbers.Distinct().Count();
                int lost = _sent - numbers.Distinct().Count();
                int disorder = numbers.Zip(numbers.Skip(1)).Count(pair => pair.First > pair.Second);
                if (twice + lost + disorder > 0)
                {
                    faults.Add($"{host.Serf.Name} {got.Key}: {twice} twice, {lost} lost, {disorder} times in disorder");
                }
            }
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults));
    }
}
