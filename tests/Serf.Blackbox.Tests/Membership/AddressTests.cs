using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Membership;

/// <summary>Agents on hosts that have no address yet, or get another one.</summary>
public sealed class AddressTests : BlackboxTest
{
    private const string Running = "==> Serf agent running!";
    private const string Cable = "cable";
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(40);

    [Fact]
    public void A_node_whose_host_gets_another_address_is_known_there()
    {
        Require.SplitNetwork();
        Follow(Binaries.Ours);
    }

    [Fact]
    public void A_node_bound_to_an_interface_goes_on_at_its_next_address()
    {
        Require.SplitNetwork();
        Follow(Binaries.Ours, $"-iface={Cable}");
    }

    [Fact]
    public void Originals_know_the_next_address_too()
    {
        Require.Peer();
        Require.SplitNetwork();
        Follow(Binaries.Peer);
    }

    [Fact]
    public void A_start_waits_for_an_address()
    {
        Require.SplitNetwork();
        foreach (string flag in (string[])["-bind=0.0.0.0", "-bind=10.9.8.7", $"-iface={Cable}"])
        {
            using SplitNetwork network = new();
            network.Ip(1, $"address flush dev {Cable}");
            CliResult check = network.TryRun(1, Binaries.Ours, "agent", "-check", flag);
            using SerfProcess agent = Start(network, "late", flag);
            agent.WaitForOutput("==> Waiting for the network: ");
            Assert.Equal(0, check.ExitCode);
            Assert.Contains("==> Warning: Waiting for the network: ", check.Error, StringComparison.Ordinal);
            Assert.DoesNotContain(Running, agent.Output, StringComparison.Ordinal);

            network.Ip(1, $"address add 10.9.8.7/24 dev {Cable}");

            agent.WaitForOutput(Running, _patience);
            Assert.Contains("late 10.9.8.7:7946 alive", Members(network), StringComparison.Ordinal);
        }
    }

    // A tunnel will create this interface. Without a service manager its name is a mistake.
    [Fact]
    public void A_service_waits_for_its_interface()
    {
        Require.SplitNetwork();
        using SplitNetwork network = new();
        string[] words =
        [
            .. network.Inside(1), "env", "NOTIFY_SOCKET=@serf-nobody", Binaries.Ours, "agent", "-node=late",
            "-iface=late0",
        ];
        using SerfProcess agent = new(words[0], words[1..]);
        agent.WaitForOutput("==> Waiting for the network: interface 'late0' does not exist yet");

        network.Ip(1, "link add late0 type veth peer name late1");
        network.Ip(1, "link set late1 up");
        network.Ip(1, "link set late0 up");
        agent.WaitForOutput("==> Waiting for the network: interface 'late0' does not have the required address yet");
        network.Ip(1, "address add 10.9.8.7/24 dev late0");

        agent.WaitForOutput(Running, _patience);
        Assert.Contains("late 10.9.8.7:7946 alive", Members(network), StringComparison.Ordinal);
        CliResult mistake = network.TryRun(1, Binaries.Ours, "agent", "-iface=late2");
        Assert.Equal((1, mistake.Output), (mistake.ExitCode, mistake.Error));
        Assert.Contains("==> Invalid network interface: ", mistake.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_signal_ends_a_start_that_waits()
    {
        Require.SplitNetwork();
        using SplitNetwork network = new();
        network.Ip(1, $"address flush dev {Cable}");
        using SerfProcess agent = Start(network, "late");
        agent.WaitForOutput("==> Waiting for the network: ");

        agent.Send(Signal.Terminate);

        Assert.Equal(128 + (int)Signal.Terminate, agent.WaitForExit());
    }

    [Fact]
    public void A_host_with_a_public_address_alone_starts_without_a_key_only_if_that_is_named()
    {
        Require.SplitNetwork();
        using SplitNetwork network = new();
        network.Ip(1, $"address flush dev {Cable}");
        network.Ip(1, $"address add 203.0.113.7/24 dev {Cable}");
        network.Ip(1, $"route add default dev {Cable}");
        foreach (string flag in (string[])["-check", "-node=rented"])
        {
            CliResult refusal = network.TryRun(1, Binaries.Ours, "agent", flag);
            Assert.Equal(1, refusal.ExitCode);
            Assert.Contains("add -bind=203.0.113.7", refusal.Error, StringComparison.Ordinal);
        }

        using SerfProcess agent = Start(network, "rented", "-bind=203.0.113.7");

        agent.WaitForOutput("[WARN] memberlist: Binding to public address without encryption!");

        Assert.Contains("rented 203.0.113.7:7946 alive", Members(network), StringComparison.Ordinal);
    }

    [Fact]
    public void An_agent_without_a_key_does_not_follow_its_host_to_a_public_address()
    {
        Require.SplitNetwork();
        using SplitNetwork network = new();
        network.Ip(1, $"address flush dev {Cable}");
        network.Ip(1, $"address add 10.9.8.7/24 dev {Cable}");
        using SerfProcess agent = Start(network, "mover");
        agent.WaitForOutput(Running);

        network.Ip(1, $"address add 203.0.113.7/24 dev {Cable}");
        network.Ip(1, $"address del 10.9.8.7/24 dev {Cable}");
        Thread.Sleep(TimeSpan.FromSeconds(3));
        network.Ip(1, $"address add 10.9.8.8/24 dev {Cable}");

        agent.WaitForOutput("lost the address 10.9.8.7. Now advertising 10.9.8.8", _patience);
    }

    // The bridge has the only private address, and the original announces that one.
    [Fact]
    public void A_host_with_containers_is_known_by_the_address_that_leads_out()
    {
        Require.SplitNetwork();
        using SplitNetwork network = new();
        network.Ip(1, $"address flush dev {Cable}");
        network.Ip(1, $"address add 203.0.113.7/24 dev {Cable}");
        network.Ip(1, $"route add default dev {Cable}");
        network.Ip(1, "link add inner type bridge");
        network.Ip(1, "link add port1 type veth peer name guest1");
        network.Ip(1, "link set port1 master inner up");
        network.Ip(1, "link set guest1 up");
        network.Ip(1, "address add 172.17.0.1/16 dev inner");
        network.Ip(1, "link set inner up");

        using SerfProcess agent = Start(network, "rented", $"-encrypt={Keys.First}");

        agent.WaitForOutput(Running);
        Assert.Contains("rented 203.0.113.7:7946 alive", Members(network), StringComparison.Ordinal);
    }

    private static SerfProcess Start(SplitNetwork network, string name, params string[] flags)
    {
        string[] words = [.. network.Inside(1), Binaries.Ours, "agent", $"-node={name}", .. flags];
        return new SerfProcess(words[0], words[1..]);
    }

    // The width of a column depends on its longest entry.
    private static string Members(SplitNetwork network) => string.Join(' ', network.TryRun(1, Binaries.Ours, "members")
        .Output.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));

    private void Follow(string watcherBinary, params string[] flags)
    {
        using SplitNetwork network = new();
        List<Agent> watchers = [];
        for (int number = 1; number <= 2; number++)
        {
            watchers.Add(Keep(new Agent(
                watcherBinary, $"watcher{number}", SplitNetwork.Address(0, number), [],
                inside: network.Inside(0))).Started());
        }

        watchers[1].Run("join", watchers[0].Gossip);
        using SerfProcess mover = Start(network, "mover", [$"-join={watchers[0].Gossip}", .. flags]);
        mover.WaitForOutput(Running);
        string first = SplitNetwork.Address(1, 1);
        string second = SplitNetwork.Address(1, 2);
        AwaitAt(watchers, first, mover);

        network.Ip(1, $"address del {first}/32 dev {Cable}");

        AwaitAt(watchers, second, mover);
        mover.WaitForOutput($"Now advertising {second}");
        Assert.Contains($"mover {second}:7946 alive", Members(network), StringComparison.Ordinal);

        // Gossip reaches the member at its new address.
        watchers[1].Run("event", "-coalesce=false", "hello");
        mover.WaitForOutput("agent: Received event: user-event: hello");
        Assert.DoesNotContain("Node name conflicts", mover.Output, StringComparison.Ordinal);
    }

    private void AwaitAt(IReadOnlyList<Agent> watchers, string address, SerfProcess mover)
    {
        foreach (Agent watcher in watchers)
        {
            Eventually.True(
                $"{watcher.Name} knows the mover at {address}",
                _patience,
                () => watcher.Run("members", "-status=alive").Split('\n').Any(line =>
                    line.StartsWith("mover ", StringComparison.Ordinal)
                    && line.Contains($" {address}:", StringComparison.Ordinal)),
                () => DescribeAll() + mover.Describe());
        }
    }
}
