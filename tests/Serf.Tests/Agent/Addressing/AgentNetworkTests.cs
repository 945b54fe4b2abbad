using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Hosts;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Addressing;

public sealed class AgentNetworkTests
{
    private static readonly AgentMachine _machine = new(() => "here", name => name == "lo");

    // Form: the bytes of the address that is advertised to peers.
    [Theory]
    [InlineData("127.0.0.5:7000", "", 7000, "127.0.0.5:7000", 4)]
    [InlineData("127.0.0.5:0", "", 41000, "127.0.0.5:41000", 4)]
    [InlineData("[::ffff:127.0.0.5]:7000", "", 7000, "127.0.0.5:7000", 4)]
    [InlineData("[::1]:7000", "", 7000, "[::1]:7000", 16)]
    [InlineData("127.0.0.5:7000", "10.9.9.9:8000", 7000, "10.9.9.9:8000", 4)]
    [InlineData("127.0.0.5:7000", "10.9.9.9", 7000, "10.9.9.9:7946", 4)]
    [InlineData("0.0.0.0:7000", "10.9.9.9", 7000, "10.9.9.9:7946", 4)]
    [InlineData("[::]:7000", "10.9.9.9:1", 7000, "10.9.9.9:1", 4)]
    [InlineData("127.0.0.5", "[fd00::9]:8000", 7946, "[fd00::9]:8000", 16)]
    [InlineData("127.0.0.5", "[::ffff:10.9.9.9]:8000", 7946, "10.9.9.9:8000", 4)]
    [InlineData("127.0.0.5:0", "10.9.9.9:8000", 41000, "10.9.9.9:41000", 4)]
    [InlineData("127.0.0.5:0", "10.9.9.9", 41000, "10.9.9.9:41000", 4)]
    [InlineData("127.0.0.5:7000", "10.9.9.9:0", 7000, "10.9.9.9:7000", 4)]
    public void The_advertised_address_is_the_configured_one_or_the_bound_one(
        string bind, string advertise, int boundPort, string expected, int form)
    {
        AgentNetwork network = Resolve(Load($"-bind={bind}", $"-advertise={advertise}"));

        NodeAddress advertised = network.Advertised(network.Bind.WithPort((ushort)boundPort));

        Assert.Equal(expected, advertised.ToString());
        Assert.Equal(form, advertised.IpSize);
    }

    [Theory]
    [InlineData("10.0.0.1", "10.0.0.1:7000")]
    [InlineData("fd00::1", "[fd00::1]:7000")]
    [InlineData("8.8.8.8", "8.8.8.8:7000")]
    public void A_node_bound_to_every_address_tells_one_of_the_host_in_the_long_form(string ip, string expected)
    {
        OwnAddress own = OwnAddress.Choose([new("eth0", Ip(ip, 0), 24, IsUp: true)], "eth0", _ => false);

        NodeAddress told = AgentNetwork.AddressOf(own, 7000);

        Assert.Equal(expected, told.ToString());
        Assert.Equal(16, told.IpSize);
    }

    [Fact]
    public void Without_an_address_for_others_a_node_bound_to_every_address_does_not_start()
    {
        OwnAddress own = OwnAddress.Choose([new("lo", Ip("127.0.0.1", 0), 8, IsUp: true)], "", _ => false);

        Assert.Equal(
            "no private IP address found, and explicit IP not provided",
            Assert.Throws<SerfException>(() => AgentNetwork.AddressOf(own, 7000)).Message);
    }

    [Theory]
    [InlineData("Invalid advertise address: 0.0.0.0: it is a wildcard address", "-advertise=0.0.0.0")]
    [InlineData("Invalid advertise address: 0.0.0.0: it is a wildcard address", "-advertise=0.0.0.0:7946")]
    [InlineData("Invalid advertise address: ::: it is a wildcard address", "-advertise=[::]:7946")]
    [InlineData("Invalid advertise address: 239.1.1.1: it is a multicast address", "-advertise=239.1.1.1")]
    [InlineData("Invalid advertise address: ff02::1: it is a multicast address", "-advertise=[ff02::1]")]
    [InlineData("Invalid advertise address: 255.255.255.255: it is a broadcast address", "-advertise=255.255.255.255")]
    [InlineData("Invalid advertise address: 127.255.255.255: it is the broadcast address", "-advertise=127.255.255.255")]
    [InlineData("Invalid bind address: 224.0.0.1: it is a multicast address", "-bind=224.0.0.1")]
    public void An_address_that_nobody_can_dial_is_refused(string expected, string flag)
    {
        string[] flags = flag.StartsWith("-bind", System.StringComparison.Ordinal) ? [flag] : ["-bind=127.0.0.1", flag];

        Assert.StartsWith(
            expected,
            Assert.Throws<SerfException>(() => Resolve(Load(flags))).Message,
            System.StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "-bind=0.0.0.0", "-advertise=127.0.0.1")]
    [InlineData(true, "-bind=0.0.0.0", "-advertise=[::1]")]
    [InlineData(false, "-bind=127.0.0.5", "-advertise=127.0.0.1")]
    [InlineData(false, "-bind=127.0.0.5", "-advertise=10.0.0.1")]
    [InlineData(false, "-bind=127.0.0.5")]
    public void A_loopback_address_for_others_is_noticed(bool expected, params string[] flags) =>
        Assert.Equal(expected, Resolve(Load(flags)).IsLocalOnly);

    // A configured address stays as it is.
    [Theory]
    [InlineData(true, "-iface=lo")]
    [InlineData(false, "-iface=lo", "-bind=127.0.0.1")]
    [InlineData(false, "-bind=127.0.0.1")]
    [InlineData(false, "-bind=0.0.0.0", "-advertise=10.0.0.1")]
    public void Only_an_address_that_the_host_gives_may_be_followed_by_another(bool expected, params string[] flags) =>
        Assert.Equal(expected, Resolve(Load(flags)).FollowsHost);

    [Theory]
    [InlineData("8.8.8.8", false, true)]
    [InlineData("2600::1", false, true)]
    [InlineData("2001:4860::1", false, true)]
    [InlineData("2001:db8::7", false, true)]
    [InlineData("100.64.0.3", false, false)]
    [InlineData("8.8.8.8", true, false)]
    [InlineData("10.0.0.1", false, false)]
    [InlineData("127.0.0.1", false, false)]
    [InlineData("fd00::1", false, false)]
    [InlineData("::", false, false)]
    [InlineData("::ffff:8.8.8.8", false, true)]
    [InlineData("::ffff:10.0.0.1", false, false)]
    public void A_public_address_without_a_key_is_exposed(string ip, bool hasKey, bool expected) =>
        Assert.Equal(expected, AgentNetwork.IsExposed(Ip(ip, 7946), hasKey));

    [Theory]
    [InlineData("0.0.0.0", "127.0.0.1:7946", "Using interface 'lo' address '127.0.0.1'")]
    [InlineData("0.0.0.0:0", "127.0.0.1:0", "Using interface 'lo' address '127.0.0.1'")]
    [InlineData(":7000", "127.0.0.1:7000", "Using interface 'lo' address '127.0.0.1'")]
    [InlineData("127.0.0.1:7000", "127.0.0.1:7000", null)]
    public void An_interface_gives_its_address_or_is_asked_for_the_one_given(string bind, string expected, string? notice)
    {
        AgentNetwork network = Resolve(Load("-iface=lo", $"-bind={bind}"));

        Assert.Equal(expected, network.Bind.ToString());
        Assert.Equal(notice, network.Notice);
        Assert.Equal(4, network.Advertised(network.Bind).IpSize);
    }

    [Theory]
    [InlineData("Interface 'lo' has no '10.77.77.77' address", "-iface=lo", "-bind=10.77.77.77")]
    [InlineData("Interface 'lo' has no '::' address", "-iface=lo", "-bind=[::]")]
    [InlineData("Invalid bind address: address ::1: too many colons in address", "-bind=::1")]
    [InlineData("Invalid bind address: lookup 300.1.1.1: no such host", "-bind=300.1.1.1")]
    [InlineData("Invalid advertise address: address 99999: invalid port", "-bind=127.0.0.1", "-advertise=10.0.0.1:99999")]
    public void An_address_that_cannot_be_used_is_an_error_and_never_every_address(string expected, params string[] flags) =>
        Assert.Equal(expected, Assert.Throws<SerfException>(() => Resolve(Load(flags))).Message);

    private static NodeAddress Ip(string ip, ushort port)
    {
        Assert.True(NodeAddress.TryParseIp(ip, port, out NodeAddress address));
        return address;
    }

    private static AgentNetwork Resolve(AgentOptions options) =>
        AgentNetwork.Resolve(options, new AddressWait(System.TimeSpan.Zero, Assert.Fail));

    private static AgentOptions Load(params string[] arguments)
    {
        return AgentOptions.Load(Arguments.Of(arguments), _machine);
    }
}
