using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>
/// Follows the procedures of docs/security.md and docs/setup.md that change the key of a cluster.
/// </summary>
public sealed class SecurityPageTests : BlackboxTest
{
    private readonly Runbook _page = new(Path.Combine(Binaries.RepositoryRoot(), "docs", "security.md"));
    private readonly Runbook _setup = new(Path.Combine(Binaries.RepositoryRoot(), "docs", "setup.md"));

    // The gossip address that all nodes join.
    private string? _contact;

    [Fact]
    public void The_key_is_changed_while_a_node_is_down_and_the_node_comes_back()
    {
        (Node web1, Node web2, Node web3) = StartThree();
        Node[] nodes = [web1, web2, web3];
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

    [Fact]
    public void A_removed_machine_is_switched_on_again_and_stays_out()
    {
        (Node web1, Node web2, Node web3) = StartThree();
        string old = File.ReadAllText(web3.Keyring);

        Succeed(web3, _setup["retire"]);
        AwaitStatuses(web1, "alive alive left");
        AwaitStatuses(web2, "alive alive left");
        Succeed(web1, _setup["remove"]);
        web3.Service.Start();

        web3.Service.Process.WaitForOutput("no installed keys could decrypt the message");
        Assert.Equal(old, File.ReadAllText(web3.Keyring));
        Assert.Equal("alive", Statuses(web3));
        foreach (Node node in new[] { web1, web2 })
        {
            AwaitStatuses(node, "alive alive");
            Assert.DoesNotContain(
                JsonSerializer.Deserialize<string[]>(old)![0], File.ReadAllText(node.Keyring), StringComparison.Ordinal);
        }

        // The store has the records, so a restart keeps them.
        web2.Service.Process.WaitForOutput("agent: Audit: force-leave web3: requested by web1, with prune\n");
        web2.Service.Stop();
        web2.Service.Start();
        string history = Succeed(web2, "serf history");
        Assert.Matches(@"force-leave +web3: requested by web1, with prune\n", history);
        Assert.All(
            ["install-key", "use-key", "remove-key"],
            kind => Assert.Matches($@"{kind} +web1: requested from {_contact}\n", history));
    }

    [Fact]
    public void A_member_that_was_forced_out_but_runs_gets_no_new_key_until_it_is_allowed()
    {
        (Node web1, Node web2, Node web3) = StartThree();
        string old = File.ReadAllText(web3.Keyring);
        Succeed(web1, "serf force-leave -prune web3");

        // A restart makes web2 forget the forced leave.
        web2.Service.Stop();
        web2.Service.Start();
        Node[] nodes = [web1, web2, web3];
        Array.ForEach(nodes, node => AwaitStatuses(node, "alive alive alive"));
        foreach (Node node in nodes)
        {
            CliResult refused = Shell(node, "serf keys -rotate -force -allow=web2");
            Assert.Contains("are running and would get the new key: web3.", refused.Output, StringComparison.Ordinal);
            Assert.Equal(1, refused.ExitCode);
        }

        Assert.All(nodes, node => Assert.Equal(old, File.ReadAllText(node.Keyring)));
        Succeed(web2, "serf keys -rotate -allow=web3");
        Assert.NotEqual(old, File.ReadAllText(web3.Keyring));
    }

    private (Node, Node, Node) StartThree()
    {
        WriteTools();
        Node[] nodes = [Create("web1"), Create("web2"), Create("web3")];
        Write("keyring.json", $"[\"{Keys.First}\"]\n");
        foreach (Node node in nodes)
        {
            File.Copy(PathOf("keyring.json"), node.Keyring);
            node.Service.Start();
        }

        Array.ForEach(nodes, node => AwaitStatuses(node, "alive alive alive"));
        return (nodes[0], nodes[1], nodes[2]);
    }

    private string Succeed(Node node, string script)
    {
        CliResult result = Shell(node, script);
        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        return result.Output;
    }

    private void WriteTools()
    {
        Directory.CreateDirectory(PathOf("bin"));
        File.CreateSymbolicLink(PathOf("bin/serf"), Binaries.Ours);
        WriteTool("sudo", "exec \"$@\"");
        WriteTool("systemctl", "[ \"$1 $2\" != 'disable --now' ] || set -- stop\nexec sh \"$FILES/service/$1\"");
        WriteTool("scp", $"cp '{Folder}'/\"${{1%%:*}}/${{1##*/}}\" \"$FILES/${{2##*/}}\"");
    }

    private void WriteTool(string name, string command) => WriteProgram($"bin/{name}", $"#!/bin/sh\n{command}\n");

    private Node Create(string name)
    {
        Directory.CreateDirectory(PathOf(name));
        string address = NextAddress();
        string[] arguments =
        [
            "agent", $"-node={name}", $"-bind={address}:{Agent.GossipPort}", $"-rpc-addr={address}:{Agent.RpcPort}",
            "-profile=local", $"-keyring-file={PathOf(name)}/keyring.json", $"-snapshot={PathOf(name)}/snapshot",
            $"-event-store={PathOf(name)}/events",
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
