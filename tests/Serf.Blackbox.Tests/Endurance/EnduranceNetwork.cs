using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Endurance;

/// <summary>
/// A network namespace for each node, all on one bridge. The way from a node to another one can be cut: the sender
/// then has a hardware address for it that nobody uses, so that no program gets an error.
/// </summary>
/// <remarks>The network of the test itself holds the bridge, so it must be a namespace of its own: build/isolated.sh.
/// </remarks>
public sealed class EnduranceNetwork : IDisposable
{
    private const string Nobody = "02:00:00:00:00:99";
    private const string Port = "node";

    // `ip` is often in a directory that only the superuser's PATH names.
    private static readonly Dictionary<string, string> _environment = new()
    {
        ["PATH"] = $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin",
    };

    private readonly SerfProcess[] _holders;

    // How many cuts there are from one node to another.
    private readonly int[,] _cuts;

    public EnduranceNetwork(int count)
    {
        _holders = new SerfProcess[count];
        _cuts = new int[count, count];
        try
        {
            Run("ip", "link add hub type bridge", "addr add 10.77.0.254/24 dev hub", "link set hub up");
            for (int node = 0; node < count; node++)
            {
                Add(node);
            }

            foreach ((int from, int to) in Pairs(count))
            {
                Connect(from, to, Hardware(to));
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public static string Address(int node) => $"10.77.0.{node + 1}";

    /// <summary>A command prefix that runs a program in the namespace of a node.</summary>
    public string[] Inside(int node) => ["nsenter", "-t", $"{_holders[node].Id}", "-n"];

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
            Connect(from, to, Hardware(to));
        }
    }

    /// <summary>Runs a command for each group of arguments. It must succeed.</summary>
    public static void Run(string program, params string[] commands)
    {
        foreach (string command in commands)
        {
            Must([program, .. command.Split(' ')]);
        }
    }

    public void Dispose()
    {
        foreach (SerfProcess? holder in _holders)
        {
            holder?.Dispose();
        }
    }

    private static IEnumerable<(int From, int To)> Pairs(int count) =>
        from one in Enumerable.Range(0, count)
        from other in Enumerable.Range(0, count)
        where one != other
        select (one, other);

    private static string Hardware(int node) =>
        string.Create(CultureInfo.InvariantCulture, $"02:00:00:00:00:{node + 1:x2}");

    private static void Must(string[] words)
    {
        CliResult result = CliResult.Of(words[0], _environment, words[1..]);
        if (result.ExitCode != 0)
        {
            throw new InvalidOperationException(
                $"{string.Join(' ', words)}: {result.ExitCode} {result.Output}{result.Error}");
        }
    }

    private void Add(int node)
    {
        string script = $"echo ready; while kill -0 {Environment.ProcessId}; do sleep 1; done";
        _holders[node] = new SerfProcess("unshare", ["-n", "sh", "-c", script]);
        _holders[node].WaitForOutput("ready\n");
        Run(
            "ip",
            $"link add hub{node} type veth peer name {Port} address {Hardware(node)} netns {_holders[node].Id}",
            $"link set hub{node} master hub up");
        Enter(node, "link set lo up", $"addr add {Address(node)}/24 dev {Port}", $"link set {Port} up");
    }

    private void Enter(int node, params string[] commands)
    {
        foreach (string command in commands)
        {
            Must([.. Inside(node), "ip", .. command.Split(' ')]);
        }
    }

    private void Connect(int from, int to, string hardware) =>
        Enter(from, $"neighbour replace {Address(to)} lladdr {hardware} dev {Port} nud permanent");
}
