using System;
using System.Collections.Generic;
using System.IO;
using System.Text.Json;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Invites;

/// <summary>A loopback address and a directory, which `init` or `join` turns into a node.</summary>
public sealed class Machine(string name, string folder, string address) : IDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private SerfProcess? _agent;

    public string Name => name;

    public string Folder => folder;

    public string Address => address;

    public string Gossip => $"{address}:{Agent.GossipPort}";

    public string Configuration => Path.Combine(folder, "00-cluster.json");

    public string Keyring => Path.Combine(folder, "keyring");

    public string Socket => Path.Combine(folder, "serf.sock");

    public string[] Keys => JsonSerializer.Deserialize<string[]>(File.ReadAllText(Keyring))!;

    public string[] Flags => [$"-dir={folder}", $"-node={name}", $"-bind={Gossip}"];

    /// <summary>The agent that was started last.</summary>
    public SerfProcess Process => _agent ?? throw new InvalidOperationException($"{name} was never started.");

    public static string Succeed(CliResult result)
    {
        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        return result.Output;
    }

    public static void Fail(CliResult result, params string[] texts)
    {
        Assert.True(result.ExitCode == 1, $"{result.ExitCode}: {result.Output}{result.Error}");
        Assert.All(texts, text => Assert.True(
            (result.Output + result.Error).Contains(text, StringComparison.Ordinal),
            $"'{text}' is not in: {result.Output}{result.Error}"));
    }

    public CliResult Init(params string[] flags) => Cli(["init", .. Flags, .. flags]);

    public CliResult Join(string token, params string[] flags) => Cli(["join", .. Flags, .. flags, token]);

    /// <summary>Must succeed.</summary>
    public CliResult Reset()
    {
        CliResult result = Cli("reset", "-yes", $"-dir={folder}");
        Succeed(result);
        return result;
    }

    /// <returns>The token.</returns>
    public string Invite(params string[] flags) => Run(["invite", .. flags]).TrimEnd('\n');

    /// <summary>A client of the HTTP port that has its token.</summary>
    public HttpPort SignIn() => new(address, Run("dashboard").Trim().Split("#token=")[1]);

    public CliResult Cli(params string[] arguments) => CliResult.Of(
        Binaries.Ours, new Dictionary<string, string> { ["SERF_RPC_ADDR"] = $"unix://{Socket}" }, arguments, Patience);

    public string Run(params string[] arguments) => Succeed(Cli(arguments));

    /// <summary>Starts the agent, after killing the previous one.</summary>
    /// <param name="prefix">A command that runs the program, such as a tracer.</param>
    public Machine Start(params string[] prefix)
    {
        Kill();
        string[] words = [.. prefix, Binaries.Ours, "agent", $"-config-dir={folder}"];
        _agent = new SerfProcess(words[0], words[1..]);
        _agent.WaitForOutput("Log data will now stream", Patience);
        return this;
    }

    public void Kill()
    {
        _agent?.Dispose();
        _agent = null;
    }

    public void AwaitAlive(int count) => Run("wait", $"-alive={count}");

    /// <summary>Checks that a failed join has written no more than its own key.</summary>
    public void AssertUntouched() => Assert.All(
        Directory.Exists(folder) ? Directory.GetFileSystemEntries(folder) : [],
        path => Assert.Equal("join.key", Path.GetFileName(path)));

    public void Dispose() => Kill();
}
