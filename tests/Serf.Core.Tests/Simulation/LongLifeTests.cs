using System;
using System.Collections.Generic;
using System.Linq;
using System.Reflection;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>Three servers outlive a thousand others. Five minutes stand for each of the timeouts of days.</summary>
public sealed class LongLifeTests(ITestOutputHelper output)
{
    private const int ServerCount = 3;
    private const int ReplacedCount = 1000;

    private static readonly TimeSpan _memory = TimeSpan.FromMinutes(5);

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, ServerCount + ReplacedCount));

    [Fact]
    [Trait("Category", "Long")]
    public void State_and_idle_traffic_stop_growing()
    {
        while (_cluster.Machines.Count < ServerCount)
        {
            Add();
        }

        _cluster.Form(ServerCount);
        Dictionary<string, long> young = Measure();
        Replace(300);
        Dictionary<string, long> grown = Measure();
        Replace(ReplacedCount - 300);
        Dictionary<string, long> old = Measure();

        // The file of members is refreshed every half hour.
        _cluster.Run(9 * _memory.TotalSeconds);
        Dictionary<string, long> calm = Measure();

        foreach (string key in old.Keys.Where(key => old[key] > young.GetValueOrDefault(key) + 10).Order())
        {
            output.WriteLine($"{key}: {young.GetValueOrDefault(key)}, {grown.GetValueOrDefault(key)}, {old[key]}, "
                + $"{calm.GetValueOrDefault(key)}");
        }

        Assert.Empty(old.Keys.Where(key => old[key] > (grown.GetValueOrDefault(key) * 1.3) + 20).ToList());
        Assert.All(["packets", "file of members"], key => Assert.InRange(calm[key], 1, young[key] * 1.2));
    }

    // Counts the objects that the node reaches without passing through the simulator, by the field that holds them.
    private static Dictionary<string, long> CountObjects(SerfNode node)
    {
        const BindingFlags Own =
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        Assembly[] core = [.. CoreProjects.Names.Select(Assembly.Load)];
        Dictionary<string, long> counts = [];
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance);
        Queue<(object? Item, string Holder)> open = new([(node, "")]);
        while (open.TryDequeue(out (object? Item, string Holder) next))
        {
            // Forced leaves are kept for a day that no option shortens.
            (object? item, string holder) = next;
            if (item is null or Delegate or Pointer or Type or ForcedLeaves || item.GetType().IsPrimitive
                || item.GetType().Assembly == typeof(SimHost).Assembly || !seen.Add(item))
            {
                continue;
            }

            Type type = item.GetType();
            counts[holder] = counts.GetValueOrDefault(holder) + (type.IsValueType ? 0 : 1);
            if (item is Array array && !type.GetElementType()!.IsPrimitive)
            {
                array.Cast<object?>().ToList().ForEach(element => open.Enqueue((element, holder)));
            }

            bool isOurs = core.Contains(type.Assembly) && !type.IsValueType;
            for (Type? level = type; level is not null; level = level.BaseType)
            {
                foreach (FieldInfo member in level.GetFields(Own))
                {
                    open.Enqueue((member.GetValue(item), isOurs ? $"{type.Name}.{member.Name}" : holder));
                }
            }
        }

        return counts;
    }

    private Machine Add()
    {
        Machine machine = _cluster.Add();
        (machine.ReapTime, machine.MemoryTime) = (_memory, _memory);
        return machine;
    }

    // They crash, stop for ever, retire, are pruned, or are short-lived. Now and then a server reboots.
    private void Replace(int count)
    {
        for (int number = 0; number < count; number++)
        {
            Machine machine = Add();
            machine.Lifetime = number % 5 == 4 ? NodeLifetime.Ephemeral : NodeLifetime.Lasting;
            _cluster.Start(machine);
            _cluster.Run(3);
            if (number % 5 is 1 or 2)
            {
                machine.Agent!.Terminate(leaves: true, static () => { }, retires: number % 5 == 2);
            }
            else
            {
                machine.Agent!.Kill(isPowerLost: true);
            }

            machine.IsRetired = true;
            _cluster.Run(7);
            if (number % 5 == 3)
            {
                _cluster.Machines[0].Agent!.Host.ForceLeave(SimHost.NameOf(machine.Slot), prune: true);
            }

            if (number % 20 == 0)
            {
                Machine server = _cluster.Machines[1];
                server.Agent!.Terminate(leaves: true, () => _cluster.Start(server));
            }
        }
    }

    // The first server never restarts, and the second one often does.
    private Dictionary<string, long> Measure()
    {
        _cluster.Run(30);
        long before = _cluster.PacketCount;
        _cluster.Run(60);
        Dictionary<string, long> sizes = CountObjects(_cluster.Machines[0].Agent!.Host.Serf);
        sizes["packets"] = _cluster.PacketCount - before;
        sizes["file of members"] = _cluster.Machines.Take(ServerCount).Sum(static one => one.Members!.Length);
        sizes["file of votes"] = _cluster.Machines.Take(ServerCount).Sum(static one => one.Votes.Content.Length) / 100;
        sizes["lost peers"] = _cluster.Agents.Sum(static agent => agent.Host.Serf.LostPeers().Count);
        return sizes;
    }
}
