using System;
using System.Collections.Generic;
using Serf.Hosts;
using Serf.Net.Addresses;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Net.Addresses;

public sealed class OwnAddressTests
{
    // Rented servers: a plain one, and others with containers, a private network, or virtual machines in their own
    // network.
    [Theory]
    [InlineData("eth0", "lo 127.0.0.1/8,eth0 203.0.113.7/24", "Public 203.0.113.7")]
    [InlineData("eth0", "lo 127.0.0.1/8,docker0 172.17.0.1/16,eth0 8.8.8.8/24", "Public 8.8.8.8")]
    [InlineData("eth0", "docker0 172.17.0.1/16,eth0 8.8.8.8/24,eth1 10.0.0.1/24", "Private 10.0.0.1")]
    [InlineData("docker0", "docker0 172.17.0.1/16,eth0 8.8.8.8/24", "Private 172.17.0.1")]
    [InlineData("", "lo 127.0.0.1/8,docker0 172.17.0.1/16", "HostOnly 172.17.0.1")]
    [InlineData("eth1", "eth0 9.9.9.9/24,eth1 8.8.8.8/24", "Public 8.8.8.8")]
    [InlineData("eth0", "eth0 8.8.8.9/32,eth0 8.8.8.8/24", "Public 8.8.8.8")]
    [InlineData("eth0", "eth0 2600::1/64,eth0 fe80::1/64", "Public 2600::1")]
    [InlineData("eth0", "lo 127.0.0.1/8,lo ::1/128,eth0 169.254.3.4/16,eth0 fe80::1/64", "None ")]
    [InlineData("", "", "None ")]
    public void A_host_announces_the_address_at_which_others_reach_it(string route, string addresses, string expected)
    {
        OwnAddress own = OwnAddress.Choose(Parse(addresses), route, name => name == "docker0");

        Assert.Equal(expected, $"{own.Kind} {own.Interface.Address.IpText()}");
    }

    [Fact]
    public void Idle_interfaces_and_passing_addresses_come_last()
    {
        InterfaceAddress idle = Parse("eth0 10.0.0.1/8")[0] with { IsIdle = true };
        InterfaceAddress passing = Parse("eth1 fd00::1/64")[0] with { IsTemporary = true };
        InterfaceAddress lasting = Parse("eth1 fd00::2/64")[0];

        Assert.Equal(lasting, OwnAddress.Choose([idle, passing, lasting], "", _ => false).Interface);
        Assert.Equal(passing, OwnAddress.Choose([idle, passing], "", _ => false).Interface);
        Assert.Equal(idle, OwnAddress.Choose([idle], "", _ => false).Interface);
    }

    [Fact]
    public void The_default_route_of_IPv6_is_found_in_the_table_of_the_kernel()
    {
        const string Zero = "00000000000000000000000000000000";
        string[] lines =
        [
            $"fd000000000000000000000000000000 40 {Zero} 00 {Zero} 00000100 00000001 00000000 00000001     eth1",
            $"{Zero} 00 {Zero} 00 {Zero} ffffffff 00000001 00000000 00200200       lo",
            $"{Zero} 00 {Zero} 00 fe800000000000000000000000000001 00000400 00000001 00000000 00000003     eth0",
        ];

        Assert.Equal("eth0", Interfaces.DefaultRouteInterfaceOfIPv6(lines));
        Assert.Equal("", Interfaces.DefaultRouteInterfaceOfIPv6(lines[..2]));
        Assert.Equal("", Interfaces.DefaultRouteInterfaceOfIPv6(["", "x"]));
    }

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("::ffff:127.0.0.1", true)]
    [InlineData("240.0.0.1", false)]
    public void An_address_is_here_or_elsewhere(string ip, bool expected) =>
        Assert.Equal(expected, LocalAddresses.IsHere(Ip(ip)));

    private static List<InterfaceAddress> Parse(string addresses)
    {
        List<InterfaceAddress> list = [];
        foreach (string entry in addresses.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] fields = entry.Split(' ', '/');
            list.Add(new(fields[0], Ip(fields[1]), int.Parse(fields[2], null), IsUp: true));
        }

        return list;
    }

    private static NodeAddress Ip(string ip)
    {
        Assert.True(NodeAddress.TryParseIp(ip, 0, out NodeAddress address));
        return address;
    }
}
