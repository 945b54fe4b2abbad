using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Compare.Agents;

namespace Serf.Compare.Commands;

/// <summary>An encrypted cluster with event stores, whose nodes accept the commands and events of one signer.</summary>
internal sealed class CommandCluster : IDisposable
{
    /// <summary>The number of nodes for measurements that do not use all.</summary>
    public const int FewCount = 8;

    /// <summary>In a larger cluster, slow measurements are made once or left out.</summary>
    public const int SmallCountMax = 100;

    /// <summary>The name of a signed event whose handler is <c>true</c>.</summary>
    public const string TrueEvent = "true";

    /// <summary>The name of a signed event whose handler is the bash script <see cref="Script"/>.</summary>
    public const string ScriptEvent = "script";

    // Such an agent was measured with less than half of this.
    private const long MemoryPerNode = 12 << 20;

    private readonly ProductionSetup _setup = new();
    private readonly Binary _binary;

    public CommandCluster(Binary binary, int count)
    {
        _binary = binary;
        try
        {
            if (!Conditions.IsIsolated || Memory.Available < count * MemoryPerNode)
            {
                throw new InvalidOperationException(
                    $"needs the namespaces of build/isolated.sh, and {(count * MemoryPerNode) >> 20} MiB of free memory");
            }

            string key = Command.Run(Limit, binary.Path, "keygen", $"-sign={PathOf("key")}").Output
                .Split('\n').Single(static line => line.Length > 0 && !line.Contains(' ', StringComparison.Ordinal));
            File.WriteAllText(PathOf("settings.json"), $$"""
                {
                  "run_signers": ["bench:{{key}}"],
                  "signers": { "*": ["bench:{{key}}"] },
                  "event_handlers": ["user:{{TrueEvent}}=true", "user:{{ScriptEvent}}=bash {{Script}}"]
                }
                """);
            Agents = _setup.Start(
                binary, count, _ => [Alarms.Flag, "-retry-interval=2s", $"-config-file={PathOf("settings.json")}"],
                join: "-retry-join", limitSeconds: 600);
            Agents.Settled(seconds: 3 + (count / 50.0));
        }
        catch
        {
            _setup.Dispose();
            throw;
        }
    }

    /// <summary>No client takes this long.</summary>
    public static TimeSpan Limit { get; } = TimeSpan.FromMinutes(5);

    public AgentCluster Agents { get; }

    public IReadOnlyList<Node> Nodes => Agents.Nodes;

    public bool IsSmall => Nodes.Count <= SmallCountMax;

    /// <summary>The agent to which the clients connect.</summary>
    public Node Asking => Nodes[0];

    /// <summary>The last nodes. Only the smallest cluster has the asking one among them.</summary>
    public IReadOnlyList<Node> Few => [.. Nodes.TakeLast(FewCount)];

    /// <summary>The flags that select them.</summary>
    public string[] FewFlags => [.. Few.Select(static node => $"-node={node.Name}")];

    public string Script => PathOf("script");

    public string PathOf(string name) => _setup.PathOf(name);

    /// <summary>The words of a client command that signs.</summary>
    public string[] Client(string command, params string[] words) =>
        [_binary.Path, command, $"-rpc-addr={Asking.Rpc}", $"-sign={PathOf("key")}", .. words];

    /// <summary>Waits until the gossip about the last event has ended, and the cores are free.</summary>
    public void Rest()
    {
        Thread.Sleep(TimeSpan.FromMilliseconds(300 + (2 * Nodes.Count)));
        AgentCluster.AwaitFreeCores();
    }

    /// <summary>The log lines about refused commands, each after the name of its node.</summary>
    public IEnumerable<string> Refusals() => Nodes.SelectMany(static node => File.ReadLines(node.OutputPath)
        .Where(static line => line.Contains("refused: ", StringComparison.Ordinal))
        .Select(line => $"{node.Name}: {line.Trim()}"));

    /// <summary>Throws unless a client has reported success on that many nodes.</summary>
    public static void Require(int count, int exitCode, string output)
    {
        if (exitCode != 0 || !output.Contains($"{count} of {count} nodes succeeded", StringComparison.Ordinal))
        {
            throw new InvalidOperationException($"exit code {exitCode} on {count} nodes: {EndOf(output)}");
        }
    }

    public static IEnumerable<int> ThreadsOf(Node node) => Directory.GetDirectories($"/proc/{node.Process.Id}/task")
        .Select(static thread => int.Parse(Path.GetFileName(thread), CultureInfo.InvariantCulture));

    public static string EndOf(string output) => output[^Math.Min(output.Length, 300)..].Trim().ReplaceLineEndings("; ");

    public void Dispose()
    {
        Agents.Dispose();
        _setup.Dispose();
    }
}
