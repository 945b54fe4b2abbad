using System;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>Which address `init` and `join` choose, print and test.</summary>
public sealed class SetupAddressTests : InviteTest
{
    private const string StartAgent = """serf agent -config-dir="$HOME/.serf" > serf.log 2>&1 & echo $! > pid""";
    private const string StopAgent = "kill $(cat pid); while [ -e .serf/serf.sock ]; do sleep 0.1; done";

    // As in VirtualBox, the default route has the same address on every machine.
    private const string Nat = """
        ip link add nat type veth peer name outside; ip link set outside up; ip link set nat up
        ip address add 10.0.2.15/24 dev nat; ip route add default via 10.0.2.2
        """;

    [Fact]
    public void The_address_is_printed_and_a_loopback_one_gets_a_warning()
    {
        (Machine web1, Machine web2) = (Blank("web1"), Blank("web2"));

        CliResult init = web1.Init();
        CliResult join = web2.Join(web1.Start().Invite());

        Assert.Contains($"Its address is {web1.Gossip}.", init.Output, StringComparison.Ordinal);
        Assert.StartsWith($"Admitted as web2. Its address is {web2.Gossip}.", join.Output, StringComparison.Ordinal);
        Assert.All([init, join, web1.Cli("invite")], one => Assert.Contains("loopback", one.Error, StringComparison.Ordinal));
    }

    [Fact]
    public void A_taken_port_is_named()
    {
        Machine web1 = First();

        Fail(Blank("web2").Init($"-bind={web1.Gossip}"), $"port {Agent.GossipPort} on {web1.Address}: address already in use");
    }

    [Fact]
    public void A_wrong_address_of_the_inviter_is_refused_until_it_is_corrected()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 2));
        servers.On(1, $"{Nat}\nserf init\n{StartAgent}\nserf invite -address=10.0.0.1 > ../token");

        string refused = servers.On(2, $"{Nat}\nserf join - < ../token 2>&1 || echo \"exit $?\"");

        Assert.Matches(@"advertises 10\.0\.2\.15:7946.*\n(.*\n)?exit 1\n", refused);
        string cure = Regex.Match(refused, "'(serf init [^']*)'").Groups[1].Value;
        servers.On(1, $"{cure}\n{StopAgent}\nsleep 1\n{StartAgent}\nserf wait");
        servers.On(2, $"serf join - < ../token\n{StartAgent}\nserf wait -alive=2");
    }

    [Fact]
    public void A_host_with_two_interfaces_records_the_interface_and_follows_its_address()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 2));
        servers.On(1, $"serf init\n{StartAgent}\nserf invite > ../token");

        string file = servers.On(2, $"{Nat}\nserf join - < ../token > /dev/null\ncat .serf/00-cluster.json");
        servers.On(2, $"ip address flush dev eth0; ip address add 10.0.0.22/24 dev eth0\n{StartAgent}");

        Assert.Contains("\"interface\": \"eth0\"", file, StringComparison.Ordinal);
        Assert.DoesNotContain("10.0.0.2", file, StringComparison.Ordinal);
        Assert.Contains("10.0.0.22:7946", servers.On(1, "serf wait -alive=2"), StringComparison.Ordinal);
    }
}
