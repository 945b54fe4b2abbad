using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox;

/// <summary>
/// Changes the key of a cluster as docs/encryption.md says, while one of three nodes is down. Then the node comes back.
/// </summary>
public sealed class SecurityPageTests : BlackboxTest
{
    private readonly Runbook _page = new(Path.Combine(Binaries.RepositoryRoot(), "docs", "encryption.md"));

    // The gossip address that all nodes join.
    private string? _contact;

    [Fact]
    public void The_key_is_changed_while_a_node_is_down_and_the_node_comes_back()
    {
        WriteTools();
        Node web1 = Create("web1");
        Shell(web1, _page["keyring"]);
        Node web2 = Create("web2");
        Node web3 = Create("web3");
        Node[] nodes = [web1, web2, web3];
        foreach (Node node in nodes)
        {
            File.Copy(PathOf("keyring.json"), node.Keyring);
            node.Service.Start();
        }

        AwaitStatuses(web1, "alive alive alive");
        web3.Service.Process.Send(Signal.Kill);
        AwaitStatuses(web1, "alive alive failed");
        string old = File.ReadAllText(PathOf("keyring.json"));

        // Nobody is locked out unasked.
        CliResult first = Shell(web2, _page["change"]);
        Assert.Equal(1, first.ExitCode);
        Assert.Contains("members are away: web3", first.Output, StringComparison.Ordinal);
        string key = JsonSerializer.Deserialize<string[]>(old)!.Single();
        Assert.Equal(key, JsonSerializer.Deserialize<string[]>(File.ReadAllText(web1.Keyring))![0]);
        CliResult forced = Shell(web2, "serf keys -rotate -force");
        Assert.True(forced.ExitCode == 0, forced.Output + forced.Error);
        Assert.DoesNotContain(key, File.ReadAllText(web1.Keyring), StringComparison.Ordinal);

        // As at the start of its machine: the agent has the old key only.
        web3.Service.Start();
        web3.Service.Process.WaitForOutput("no installed keys could decrypt the message");
        Assert.Equal(old, File.ReadAllText(web3.Keyring));
        Assert.Equal("alive alive failed", Statuses(web1));

        Shell(web3, _page["return"]);
        AwaitStatuses(web1, "alive alive alive");
        AwaitStatuses(web3, "alive alive alive");
        Assert.All(nodes, node => Assert.Equal(File.ReadAllText(web1.Keyring), File.ReadAllText(node.Keyring)));
        AssertHeard(true, () => Shell(web3, "serf keys -list").Output.EndsWith("=  [3/3]\n", StringComparison.Ordinal));
    }

    private void WriteTools()
    {
        Directory.CreateDirectory(PathOf("bin"));
        File.CreateSymbolicLink(PathOf("bin/serf"), Binaries.Ours);
        WriteTool("systemctl", "exec sh \"$FILES/service/$1\"");
        WriteTool("scp", $"cp '{Folder}'/\"${{1%%:*}}/${{1##*/}}\" \"$FILES/${{2##*/}}\"");
    }

    private void WriteTool(string name, string command) => File.SetUnixFileMode(
        Write($"bin/{name}", $"#!/bin/sh\n{command}\n"), UnixFileMode.UserRead | UnixFileMode.UserExecute);

    private Node Create(string name)
    {
        Directory.CreateDirectory(PathOf(name));
        string address = NextAddress();
        string[] arguments =
        [
            "agent", $"-node={name}", $"-bind={address}:{Agent.GossipPort}", $"-rpc-addr={address}:{Agent.RpcPort}",
            "-profile=local", $"-keyring-file={PathOf(name)}/keyring.json", $"-snapshot={PathOf(name)}/snapshot",
        ];
        _contact ??= $"{address}:{Agent.GossipPort}";
        Service service = Keep(new Service(
            Path.Combine(PathOf(name), "service"), Binaries.Ours, [.. arguments, $"-retry-join={_contact}"]));
        return new Node(PathOf(name), $"{address}:{Agent.RpcPort}", service);
    }

    private CliResult Shell(Node node, string script) => CliResult.Of(
        "/bin/sh",
        new Dictionary<string, string>
        {
            ["SERF_RPC_ADDR"] = node.Rpc,
            ["FILES"] = node.Folder,
            ["PATH"] = $"{PathOf("bin")}:{Environment.GetEnvironmentVariable("PATH")}",
        },
        ["-eu", "-c", $"cd '{Folder}'\n{script}"],
        TimeSpan.FromSeconds(90));

    /// <summary>Statuses of all members, ordered by name.</summary>
    private string Statuses(Node node) => string.Join(' ', Shell(node, "serf members").Output
        .Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[2]));

    private void AwaitStatuses(Node node, string expected)
    {
        string last = string.Empty;
        Eventually.True(
            $"{node.Folder} sees {expected}",
            TimeSpan.FromSeconds(60),
            () => (last = Statuses(node)) == expected,
            () => $"It sees {last}\n{node.Service.Process.Describe()}");
    }

    private sealed record Node(string Folder, string Rpc, Service Service)
    {
        public string Keyring => Path.Combine(Folder, "keyring.json");
    }
}
