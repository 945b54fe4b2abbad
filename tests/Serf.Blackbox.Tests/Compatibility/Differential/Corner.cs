using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>
/// A command line and the agents that it talks to. The four corners of the matrix run at the same time.
/// </summary>
public sealed class Corner(bool hasOurCli, bool hasOurAgent, string folder)
{
    private readonly Dictionary<string, string> _names = [];

    public string Name =>
        $"{(hasOurCli ? "our" : "their")} command line, {(hasOurAgent ? "our" : "their")} agent";

    public Side Ours => (hasOurCli ? Side.Cli : Side.None) | (hasOurAgent ? Side.Agent : Side.None);

    public string Cli => hasOurCli ? Binaries.Ours : Binaries.Peer;

    public string AgentBinary => hasOurAgent ? Binaries.Ours : Binaries.Peer;

    /// <summary>The directory for the files of this corner.</summary>
    public string Folder => folder;

    /// <summary>The agents in the order of their start. Commands go to the first one by default.</summary>
    public List<Agent> Agents { get; } = [];

    public Agent First => Agents[0];

    /// <summary>Replaces an address by a name in all output.</summary>
    public void Names(string address, string name) => _names[address] = name;

    /// <summary>Runs a command against the first agent.</summary>
    public CliResult Run(params string[] arguments) => First.CliOf(Cli, arguments);

    /// <summary>Runs a command with these variables instead of the agent's address.</summary>
    public CliResult RunWith(IReadOnlyDictionary<string, string> environment, params string[] arguments) =>
        CliResult.Of(Cli, environment, arguments);

    /// <summary>Starts a command that runs until it is ended.</summary>
    public SerfProcess Open(params string[] arguments) =>
        new(Cli, arguments, new Dictionary<string, string> { ["SERF_RPC_ADDR"] = First.Rpc });

    public string Masked(string text)
    {
        // Longer addresses come first, because one may begin with another.
        foreach ((string address, string name) in _names.OrderByDescending(pair => pair.Key.Length))
        {
            text = text.Replace(address, $"@{name}", StringComparison.Ordinal);
        }

        return Masks.Moment(text.Replace(folder, "FOLDER", StringComparison.Ordinal));
    }
}
