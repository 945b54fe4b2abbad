using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Serf.Tests.Net.Dns;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>The program in a root that contains only the program and a shell.</summary>
public sealed class ChrootTests : BlackboxTest
{
    [Fact]
    public void The_program_needs_no_file_of_the_system()
    {
        Require.Superuser();
        string root = PathOf("root");
        CopyInto(root, Binaries.Ours, "serf");
        CopyShellInto(root);
        Agent friend = Start("friend");
        string address = NextAddress();
        SerfProcess agent = Keep(new SerfProcess("/usr/sbin/chroot",
        [
            root, "/serf", "agent", "-node=alone", $"-bind={address}:17946", $"-rpc-addr={address}:17373",
            $"-join={friend.Gossip}",
            "-event-handler=user=read line; echo \"$SERF_USER_EVENT $line\" >> /out",
        ]));
        agent.WaitForOutput("Join completed. Synced with 1 initial agents");
        friend.AwaitStatuses("alone=alive friend=alive");

        friend.Run("event", "-coalesce=false", "deploy", "v1");
        Eventually.True(
            "the handler ran",
            TimeSpan.FromSeconds(10),
            () => File.Exists(Path.Combine(root, "out")),
            agent.Describe);
        CliResult members = CliResult.Of(
            "/usr/sbin/chroot", root, "/serf", "members", "-format=json", $"-rpc-addr={address}:17373");
        CliResult join = CliResult.Of(
            "/usr/sbin/chroot", root, "/serf", "join", $"-rpc-addr={address}:17373", "nosuch.invalid");
        CliResult named = CliResult.Of(
            "/usr/sbin/chroot", root, "/serf", "join", $"-rpc-addr={address}:17373", "localhost:1");
        CliResult leave = CliResult.Of("/usr/sbin/chroot", root, "/serf", "leave", $"-rpc-addr={address}:17373");

        Assert.Equal("deploy v1\n", File.ReadAllText(Path.Combine(root, "out")));
        Assert.Equal(0, members.ExitCode);
        Assert.Equal(1, join.ExitCode);
        Assert.Contains("failed to resolve nosuch.invalid", join.Output, StringComparison.Ordinal);
        Assert.Contains("connection refused", named.Output, StringComparison.Ordinal);
        Assert.Equal((0, "Graceful leave complete\n"), (leave.ExitCode, leave.Output));
        Assert.Equal(0, agent.WaitForExit());
        friend.AwaitStatuses("alone=left friend=alive");
    }

    [Fact]
    public void Names_are_found_by_the_name_server_over_TCP_in_the_file_of_hosts_and_without_either()
    {
        Require.Superuser();
        string root = PathOf("root");
        Agent friend = Start("friend");
        using TestNameServer server = new(question => TestReply.Of(question.Name == "friend.cluster.example."
            && question.Type == 1
                ? DnsBytes.Answer(question, friend.Address)
                : DnsBytes.Error(question, question.Type == 1 ? 3 : 4)));
        CopyInto(root, Binaries.Ours, "serf");
        Directory.CreateDirectory(Path.Combine(root, "etc"));
        File.Copy(server.Path, Path.Combine(root, "etc/resolv.conf"));
        File.WriteAllText(
            Path.Combine(root, "etc/hosts"), $"{friend.Address} plain\n{friend.Address} dotted.hosts.example\n");
        string address = NextAddress();
        string rpc = $"{address}:{Agent.RpcPort}";
        SerfProcess agent = Keep(new SerfProcess("/usr/sbin/chroot",
        [
            root, "/serf", "agent", "-node=alone", $"-bind={address}:{Agent.GossipPort}", $"-rpc-addr={rpc}",
            "-log-level=debug", "-join=friend.cluster.example",
        ]));
        agent.WaitForOutput("Join completed. Synced with 1 initial agents");
        friend.AwaitStatuses("alone=alive friend=alive");

        foreach (string name in new[] { "plain", "dotted.hosts.example", $"localhost:{Agent.GossipPort}" })
        {
            // The RPC port is open on the agent's own loopback address only, so localhost refuses the connection.
            CliResult join = CliResult.Of("/usr/sbin/chroot", root, "/serf", "join", $"-rpc-addr={rpc}", name);
            string expected = name.StartsWith("localhost", StringComparison.Ordinal)
                ? $"dial tcp 127.0.0.1:{Agent.GossipPort}: connect: connection refused"
                : "Successfully joined cluster by contacting 1 nodes.";
            Assert.Contains(expected, join.Output, StringComparison.Ordinal);
        }

        // The name in the hosts file was not asked for.
        Assert.All(server.Questions, question => Assert.Equal("friend.cluster.example.", question.Name));
        Assert.Equal(0, CliResult.Of("/usr/sbin/chroot", root, "/serf", "leave", $"-rpc-addr={rpc}").ExitCode);
        Assert.Equal(0, agent.WaitForExit());
    }

    [Fact]
    public void A_name_with_few_dots_is_one_of_the_search_list_and_not_a_stranger_outside()
    {
        Require.Superuser();
        string root = PathOf("root");
        Agent friend = Start("friend");
        Agent stranger = Start("stranger");
        using TestNameServer server = new(question => TestReply.Of(question.Name switch
        {
            "serf.prod.svc.cluster." => DnsBytes.Answer(question, friend.Address),
            "serf.prod." => DnsBytes.Answer(question, stranger.Address),
            _ => DnsBytes.Error(question, 3),
        }));
        CopyInto(root, Binaries.Ours, "serf");
        Directory.CreateDirectory(Path.Combine(root, "etc"));
        File.WriteAllText(
            Path.Combine(root, "etc/resolv.conf"),
            $"search here.svc.cluster svc.cluster cluster\nnameserver {server.EndPoint}\noptions ndots:5\n");
        string address = NextAddress();
        string rpc = $"{address}:{Agent.RpcPort}";
        SerfProcess agent = Keep(new SerfProcess("/usr/sbin/chroot",
        [
            root, "/serf", "agent", "-node=alone", $"-bind={address}:{Agent.GossipPort}", $"-rpc-addr={rpc}",
            "-join=serf.prod",
        ]));

        agent.WaitForOutput("Join completed. Synced with 1 initial agents");
        friend.AwaitStatuses("alone=alive friend=alive");
        stranger.AwaitStatuses("stranger=alive");
        Assert.Equal(0, CliResult.Of("/usr/sbin/chroot", root, "/serf", "leave", $"-rpc-addr={rpc}").ExitCode);
        Assert.Equal(0, agent.WaitForExit());
    }

    private static void CopyShellInto(string root)
    {
        string shell = File.Exists("/bin/dash") ? "/bin/dash" : "/bin/sh";
        CopyInto(root, shell, "bin/sh");
        IEnumerable<string> libraries = CliResult.Of("/usr/bin/ldd", shell).Output.Split('\n')
            .SelectMany(line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            .Where(word => word.StartsWith('/'));
        foreach (string library in libraries)
        {
            CopyInto(root, library, library.TrimStart('/'));
        }
    }

    private static void CopyInto(string root, string file, string path)
    {
        string target = Path.Combine(root, path);
        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        CopyProgram(file, target);
    }
}
