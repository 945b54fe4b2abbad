using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Endurance;

/// <summary>
/// A network namespace for each node, all on one bridge. The way from a node to another one can be cut: the sender
/// then has a hardware address for it that nobody uses, so that no program gets an error.
/// </summary>
public sealed class EnduranceNetwork : IDisposable
{
    private const string Nobody = "02:00:00:00:00:99";

    private readonly Bridge _bridge;

    // How many cuts there are from one node to another.
    private readonly int[,] _cuts;

    /// <param name="count">The number of nodes in a cluster.</param>
    /// <param name="clusterCount">The number of clusters. Their nodes are numbered one cluster after another.</param>
    public EnduranceNetwork(int count, int clusterCount = 1)
    {
        int all = count * clusterCount;
        _bridge = new Bridge(all);
        _cuts = new int[all, all];
        try
        {
            for (int from = 0; from < all; from++)
            {
                IEnumerable<int> others = Enumerable.Range(from - (from % count), count).Except([from]);
                _bridge.Hosts[from].Ip([.. others.Select(to => Neighbour(to, Bridge.Hardware(to)))]);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public static string Address(int node) => Bridge.Address(node);

    /// <summary>A command prefix that runs a program in the namespace of a node.</summary>
    public string[] Inside(int node) => _bridge.Hosts[node].Inside;

    /// <summary>Loses what the first node sends to the second, until as many calls of <see cref="Heal"/>.</summary>
    public void Cut(int from, int to)
    {
        if (_cuts[from, to]++ == 0)
        {
            Connect(from, to, Nobody);
        }
    }

    public void Heal(int from, int to)
    {
        if (--_cuts[from, to] == 0)
        {
            Connect(from, to, Bridge.Hardware(to));
        }
    }

    /// <summary>Runs a command for each group of arguments. It must succeed.</summary>
    public static void Run(string program, params string[] commands)
    {
        foreach (string command in commands)
        {
            NetworkHost.RunOutside([program, .. command.Split(' ')]);
        }
    }

    public void Dispose() => _bridge.Dispose();

    private static string Neighbour(int to, string hardware) =>
        $"neighbour replace {Address(to)} lladdr {hardware} dev {NetworkHost.Link} nud permanent";

    private void Connect(int from, int to, string hardware) => _bridge.Hosts[from].Ip(Neighbour(to, hardware));
}
