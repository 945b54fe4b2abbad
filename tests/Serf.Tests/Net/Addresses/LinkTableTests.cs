using System;
using System.Collections.Generic;
using Serf.Hosts;
using Serf.Net.Addresses;
using Xunit;

namespace Serf.Tests.Net.Addresses;

public sealed class LinkTableTests
{
    // Answers of the kernel about a bridge docker0 and its port veth7, without the attributes that are not read.
    private const string Bridge =
        "3c00000010000200000000000000000000000100020000000310000000000000"
        + "0c000300646f636b65723000100012000a0001006272696467650000";

    private const string Port =
        "4000000010000200000000000000000000000100070000000310000000000000"
        + "0a000300766574683700000008000a00020000000c0012000800010076657468";

    private const string Done = "1400000003000200 0000000000000000 00000000";

    private static readonly List<Link> Host =
    [
        new(1, "eth0", "", 0), new(2, "docker0", "bridge", 0), new(3, "veth1", "veth", 2),
        new(4, "br0", "bridge", 0), new(5, "eth1", "", 4), new(6, "tap1", "tun", 4),
        new(7, "br7", "bridge", 0), new(8, "vlan7", "vlan", 7), new(9, "virbr0", "bridge", 0),
        new(10, "docker1", "veth", 0), new(11, "br-7f3a", "bridge", 0),
    ];

    [Theory]
    [InlineData("docker0", true)]
    [InlineData("virbr0", true)]
    [InlineData("br-7f3a", true)]
    [InlineData("docker1", true)]
    [InlineData("cni0", true)]
    [InlineData("eth0", false)]
    [InlineData("veth1", false)]
    [InlineData("br0", false)]
    [InlineData("br7", false)]
    [InlineData("none", false)]
    public void A_bridge_leads_out_where_a_port_of_it_does(string name, bool expected) =>
        Assert.Equal(expected, LinkTable.IsHostOnly(Host, name));

    [Fact]
    public void Names_kinds_and_bridges_are_read_from_the_answer_of_the_kernel()
    {
        List<byte[]> answers = [];

        Assert.True(NetlinkMessages.Split(Bytes(Bridge + Port), answers));
        Assert.Equal(
            [
                new Link(2, "docker0", "bridge", 0) { Flags = 0x1003 },
                new Link(7, "veth7", "veth", 2) { Flags = 0x1003 },
            ],
            answers.ConvertAll(LinkTable.ReadLink));
        Assert.False(NetlinkMessages.Split(Bytes(Done), answers));
    }

    [Fact]
    public void An_answer_that_is_cut_off_anywhere_ends_the_list()
    {
        byte[] whole = Bytes(Bridge);
        for (int size = 0; size < whole.Length; size++)
        {
            List<byte[]> answers = [];
            _ = NetlinkMessages.Split(whole.AsSpan(0, size), answers);
            Assert.Empty(answers);
        }
    }

    [Theory]
    [InlineData("0a408000 02000000 1400 0100 fd000000000000000000000000000001", "eth0 fd00::1/64 lasts")]
    [InlineData("0a400100 02000000 1400 0100 fd000000000000000000000000000001", "eth0 fd00::1/64 passes")]
    [InlineData("0a404000 02000000 1400 0100 fd000000000000000000000000000001", null)]
    [InlineData("02180100 02000000 0800 0100 0a000009 0800 0200 0a000001 0b00 0300 657468303a3100 00", "eth0:1 10.0.0.1/24 lasts")]
    public void The_kernel_tells_which_addresses_pass_and_which_are_not_ready(string answer, string? expected)
    {
        InterfaceAddress? found = LinkTable.ReadAddress(Bytes(answer), new Link(2, "eth0", "", 0));

        Assert.Equal(
            expected,
            found is { } own
                ? $"{own.Name} {own.Address.IpText()}/{own.PrefixLength} {(own.IsTemporary ? "passes" : "lasts")}"
                : null);
    }

    [Fact]
    public void The_interfaces_of_this_host_are_listed() =>
        Assert.Contains(LinkTable.List(), link => link.Name == "lo" && link.Index == 1);

    private static byte[] Bytes(string digits) =>
        Convert.FromHexString(digits.Replace(" ", "", StringComparison.Ordinal));
}
