using System;
using System.Collections.Generic;
using Serf.Agent.Addressing;
using Serf.Hosts;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Addressing;

public sealed class AddressWatchTests : AddressWatch.IHost
{
    private readonly List<string> _told = [];
    private List<InterfaceAddress> _addresses = [];
    private string _route = "eth0";
    private bool _refuses;
    private Instant _now = new(1);

    [Fact]
    public void Another_address_of_the_same_interface_follows_soon()
    {
        AddressWatch watch = Start("eth0 10.0.0.5");
        Run(watch, 60);
        Set("eth0 10.0.0.6");
        Run(watch, 3);

        Assert.Equal(["10.0.0.5:7946 -> 10.0.0.6:7946"], _told);
        Set("eth0 10.0.0.7");
        Run(watch, 3);
        Assert.Equal("10.0.0.6:7946 -> 10.0.0.7:7946", _told[^1]);
    }

    [Fact]
    public void An_address_that_is_gone_for_a_moment_changes_nothing()
    {
        AddressWatch watch = Start("eth0 10.0.0.5", "eth1 10.1.0.5", "eth0 fd00::5");
        for (int time = 0; time < 5; time++)
        {
            Set("eth1 10.1.0.5", "eth0 fd00::5", "lo 127.0.0.1");
            Run(watch, 8);
            Set("eth0 10.0.0.5", "eth1 10.1.0.5", "eth0 fd00::5");
            Run(watch, 8);
        }

        Assert.Empty(_told);
    }

    [Fact]
    public void An_address_elsewhere_follows_where_the_default_route_is_by_then()
    {
        AddressWatch watch = Start("eth0 10.0.0.5", "docker0 172.17.0.1");
        Set("docker0 172.17.0.1", "lo 127.0.0.1", "eth0 169.254.1.1");
        _route = "";
        Run(watch, 100);
        Assert.Equal(["10.0.0.5:7946 is gone"], _told);

        Set("docker0 172.17.0.1", "wlan0 192.168.1.5");
        _route = "wlan0";
        Run(watch, 2);
        Assert.Equal("10.0.0.5:7946 -> 192.168.1.5:7946", _told[^1]);
    }

    [Fact]
    public void An_address_that_others_cannot_reach_gives_way_to_that_of_the_network()
    {
        Set("docker0 172.17.0.1");
        AddressWatch watch = new(this, _addresses[0].Address.WithPort(7946), "", isHostOnly: true);
        _route = "";
        Run(watch, 60);
        Assert.Empty(_told);

        Set("docker0 172.17.0.1", "eth0 10.0.0.5");
        _route = "eth0";
        Run(watch, 60);
        Assert.Equal(["172.17.0.1:7946 -> 10.0.0.5:7946"], _told);
    }

    [Fact]
    public void Of_a_named_interface_only_its_own_addresses_count()
    {
        AddressWatch watch = Start("eth0", "eth0 10.0.0.5", "eth1 10.1.0.5");
        Set("eth1 10.1.0.5");
        _route = "eth1";
        Run(watch, 100);
        Assert.Equal(["10.0.0.5:7946 is gone"], _told);

        Set("eth1 10.1.0.5", "eth0 fd00::5");
        Run(watch, 2);
        Assert.Equal("10.0.0.5:7946 -> [fd00::5]:7946", _told[^1]);
    }

    [Fact]
    public void A_lasting_address_is_taken_rather_than_a_temporary_one()
    {
        AddressWatch watch = Start("eth0 fd00::5");
        _addresses =
        [
            Parse("eth0 fd00::6") with { IsTemporary = true }, Parse("eth0 fd00::7"), Parse("eth0 fd00::8") with { IsTemporary = true },
        ];
        Run(watch, 3);
        Assert.Equal(["[fd00::5]:7946 -> [fd00::7]:7946"], _told);

        _addresses.RemoveAt(0);
        _addresses.RemoveAt(1);
        Run(watch, 60);
        Assert.Single(_told);
    }

    [Fact]
    public void An_address_that_cannot_be_had_yet_is_offered_again()
    {
        AddressWatch watch = Start("eth0 10.0.0.5");
        Set("eth0 10.0.0.6");
        _refuses = true;
        Run(watch, 5);
        Assert.True(_told.Count > 1);

        _refuses = false;
        _told.Clear();
        Run(watch, 5);
        Assert.Equal(["10.0.0.5:7946 -> 10.0.0.6:7946"], _told);
    }

    bool AddressWatch.IHost.IsHere(in NodeAddress address)
    {
        NodeAddress wanted = address;
        return _addresses.Exists(own => own.Address.HasSameIp(wanted));
    }

    List<InterfaceAddress> AddressWatch.IHost.List() => _addresses;

    string AddressWatch.IHost.DefaultRouteInterface() => _route;

    void AddressWatch.IHost.AddressGone(in NodeAddress old) => _told.Add($"{old} is gone");

    bool AddressWatch.IHost.TryChangeAddress(in NodeAddress old, in NodeAddress next, Instant now)
    {
        _told.Add($"{old} -> {next}");
        return !_refuses;
    }

    private static InterfaceAddress Parse(string text)
    {
        string[] words = text.Split(' ');
        Assert.True(NodeAddress.TryParseIp(words[1], 0, out NodeAddress address));
        return new InterfaceAddress(words[0], address, address.IsIPv4 ? 24 : 64, IsUp: true);
    }

    private AddressWatch Start(params string[] addresses)
    {
        string only = addresses[0].Contains(' ', StringComparison.Ordinal) ? "" : addresses[0];
        Set(only.Length > 0 ? addresses[1..] : addresses);
        return new AddressWatch(this, _addresses[0].Address.WithPort(7946), only, isHostOnly: false);
    }

    private void Set(params string[] addresses) => _addresses = [.. Array.ConvertAll(addresses, Parse)];

    private void Run(AddressWatch watch, int seconds)
    {
        for (int tick = 0; tick < 10 * seconds; tick++)
        {
            _now += TimeSpan.FromMilliseconds(100);
            watch.Advance(_now);
            Assert.True(watch.NextDeadline > _now);
        }
    }
}
