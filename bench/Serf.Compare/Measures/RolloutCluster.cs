using System;
using System.Collections.Generic;
using System.IO;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Commands;

namespace Serf.Compare.Measures;

/// <summary>A few encrypted agents with event stores, for timing <c>serf run -batch=1 -- true</c>.</summary>
internal sealed class RolloutCluster : IDisposable
{
    public const int NodeCount = 3;

    /// <summary>The number of timed runs for one median.</summary>
    public const int TrialCount = 11;

    private readonly ProductionSetup _setup = new();
    private readonly Binary _binary;
    private readonly AgentCluster _agents;

    public RolloutCluster(Binary binary)
    {
        _binary = binary;
        try
        {
            _ = Command.Run(CommandCluster.Limit, binary.Path, "keygen", $"-sign={PathOf("key")}");
            string key = Command.Run(CommandCluster.Limit, binary.Path, "keygen", $"-public={PathOf("key")}").Output.Trim();
            File.WriteAllText(PathOf("settings.json"), $$"""{ "run_signers": ["bench:{{key}}"] }""");
            _agents = _setup.Start(binary, NodeCount, _ => [$"-config-file={PathOf("settings.json")}"]).Settled();
        }
        catch
        {
            _setup.Dispose();
            throw;
        }
    }

    public IReadOnlyList<Node> Nodes => _agents.Nodes;

    public string PathOf(string name) => _setup.PathOf(name);

    /// <summary>Lets the gossip about the last command end.</summary>
    public static void Rest() => Thread.Sleep(300);

    /// <param name="address">Of the agent.</param>
    /// <param name="prefix">The words before the program.</param>
    /// <returns>Milliseconds from the start of the client to its end.</returns>
    public double TimeRollout(string address, params string[] prefix)
    {
        Rest();
        CommandResult result = Command.Run(
            CommandCluster.Limit,
            [.. prefix, _binary.Path, "run", $"-rpc-addr={address}", $"-sign={PathOf("key")}", "-batch=1", "--", "true"]);
        CommandCluster.Require(NodeCount, result.ExitCode, result.Output);
        return result.Taken.TotalMilliseconds;
    }

    public void Dispose()
    {
        _agents.Dispose();
        _setup.Dispose();
    }
}
