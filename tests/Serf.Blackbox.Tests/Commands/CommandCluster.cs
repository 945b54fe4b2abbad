using System;
using System.IO;
using Serf.Blackbox.Files;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Commands;

/// <summary>Agents that allow anna to run commands.</summary>
public abstract class CommandCluster : FileCluster
{
    protected CommandCluster()
    {
        AnnasKey = NewKey("anna");
        AllowsAnna = Setting($"\"run_signers\": [\"anna:{AnnasKey}\"]");
    }

    protected string AnnasKey { get; }

    /// <summary>A flag for an agent.</summary>
    protected string AllowsAnna { get; }

    /// <summary>A command that appends the node's name to the file <c>runs</c>.</summary>
    protected string Mark => $"echo $SERF_SELF_NAME >> {PathOf("runs")}";

    /// <summary>A command that records the ID of a child process in the file <c>children</c>, and waits for it.</summary>
    protected string Sleep => $"sleep 600 & echo $! >> {PathOf("children")}; wait";

    /// <returns>The public key.</returns>
    protected string NewKey(string name) => CliResult.Of(Binaries.Ours, "keygen", $"-sign={PathOf(name)}").Output.Trim();

    /// <summary>Starts web1, web2 and so on.</summary>
    protected Agent[] Webs(int count, params string[] flags)
    {
        Agent[] agents = new Agent[count];
        for (int index = 0; index < count; index++)
        {
            agents[index] = Node($"web{index + 1}", index == 0 ? null : agents[0], [AllowsAnna, .. flags]);
        }

        return agents;
    }

    protected CliResult RunAsAnna(Agent agent, params string[] arguments) =>
        agent.Cli(["run", $"-sign={PathOf("anna")}", .. arguments]);

    protected SerfProcess BeginAsAnna(Agent agent, params string[] arguments) =>
        Begin(agent, "run", [$"-sign={PathOf("anna")}", .. arguments]);

    protected SerfProcess Begin(Agent agent, string command, params string[] arguments) =>
        Keep(new SerfProcess(Binaries.Ours, [command, $"-rpc-addr={agent.Rpc}", .. arguments]));

    /// <summary>A command that ends when the test writes the file.</summary>
    protected string Await(string file) => $"until [ -e {PathOf(file)} ] || [ ! -d {Folder} ]; do sleep 0.05; done";

    protected static CliResult ResultOf(SerfProcess process)
    {
        int exitCode = process.WaitForExit(Patience);
        return new CliResult(process.Output, process.Error, exitCode);
    }

    /// <summary>Waits until the processes of <see cref="Sleep"/> have ended.</summary>
    protected void AwaitNoChildren() => Eventually.True(
        "the children end", Patience, () => Array.TrueForAll(Recorded("children"), process => !IsRunning(process)));

    protected static void AwaitText(Func<string> read, string text) =>
        Eventually.True(text, Patience, () => read().Contains(text, StringComparison.Ordinal));

    protected static bool IsRunning(string process) => HasProgram(process, "sleep");

    protected static bool HasProgram(string process, string program)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/cmdline").StartsWith(program, StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }
}
