using System;
using System.Collections.Generic;
using System.Net;
using System.Net.Sockets;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Tests.Host;
using Xunit;

namespace Serf.Tests.Net.Sockets;

[Collection(nameof(Alone))]
public sealed class GossipSocketsTests
{
    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("0.0.0.0")]
    [InlineData("::1")]
    [InlineData("::")]
    public void Both_sockets_get_the_same_free_port(string ip)
    {
        Assert.True(NodeAddress.TryParseIp(ip, 0, out NodeAddress bind));

        using GossipSockets sockets = GossipSockets.Open(bind);

        Assert.NotEqual(0, sockets.Address.Port);
        Assert.Equal(sockets.Address.Port, ((IPEndPoint)sockets.Packets.LocalEndPoint!).Port);
        Assert.Equal(sockets.Address.Port, ((IPEndPoint)sockets.Listener.LocalEndPoint!).Port);
        Assert.True(sockets.Address.HasSameIp(bind));
        Assert.True(sockets.Packets.ReceiveBufferSize > 0);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(3, 4)]
    [InlineData(9, 10)]
    public void A_free_port_whose_UDP_port_is_taken_is_given_up_for_another(int takenCount, int attempts)
    {
        List<IDisposable> blockers = [];
        int count = 0;

        using GossipSockets sockets = GossipSockets.Open(
            NodeAddress.FromIPv4(0x7F000051, 0), (in NodeAddress address) => Open(address, count++ < takenCount, blockers));

        Assert.Equal(attempts, count);
        Assert.Equal(sockets.Address.Port, ((IPEndPoint)sockets.Packets.LocalEndPoint!).Port);
        blockers.ForEach(blocker => blocker.Dispose());
    }

    [Theory]
    [InlineData(true, 10)]
    [InlineData(false, 1)]
    public void Ten_attempts_are_made_for_a_free_port_and_one_for_a_given_one(bool free, int attempts)
    {
        List<IDisposable> blockers = [];
        int count = 0;
        NodeAddress bind = NodeAddress.FromIPv4(0x7F000052, 0);
        if (!free)
        {
            using Socket probe = GossipSockets.Listen(bind);
            bind = SocketText.Address(probe.LocalEndPoint);
        }

        SerfException exception = Assert.Throws<SerfException>(() => GossipSockets.Open(
            bind, (in NodeAddress address) => Open(address, count++ < 100, blockers)));

        Assert.Equal(attempts, count);
        Assert.Contains("failed to start UDP listener on", exception.Message, StringComparison.Ordinal);
        blockers.ForEach(blocker => blocker.Dispose());
    }

    [Fact]
    public void A_listener_on_the_port_is_an_error()
    {
        using Socket other = GossipSockets.Listen(NodeAddress.FromIPv4(0x7F00004E, 0));
        NodeAddress taken = SocketText.Address(other.LocalEndPoint);

        AssertTaken(taken, "TCP listener");
    }

    [Fact]
    public void A_UDP_socket_on_the_port_is_an_error_and_the_listener_is_closed_again()
    {
        using Socket other = GossipSockets.Bind(NodeAddress.FromIPv4(0x7F00004F, 0));
        NodeAddress taken = SocketText.Address(other.LocalEndPoint);

        AssertTaken(taken, "UDP listener");
        using Socket again = GossipSockets.Listen(taken);
    }

    [Fact]
    public void An_address_of_another_machine_is_an_error()
    {
        SerfException exception = Assert.Throws<SerfException>(
            () => GossipSockets.Open(NodeAddress.FromIPv4(0x01020304, 7946)));

        Assert.EndsWith(
            "listen tcp 1.2.3.4:7946: bind: cannot assign requested address", exception.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_port_that_lingers_from_an_earlier_run_is_taken_again()
    {
        NodeAddress address;
        using (Socket listener = GossipSockets.Listen(NodeAddress.FromIPv4(0x7F000050, 0)))
        {
            address = SocketText.Address(listener.LocalEndPoint);
            using Socket client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            client.Connect(SocketText.EndPoint(address));

            // The port of the side that closes first stays in TIME-WAIT.
            listener.Accept().Close();
            Assert.Equal(0, client.Receive(new byte[1]));
        }

        using Socket again = GossipSockets.Listen(address);
    }

    private static void AssertTaken(NodeAddress taken, string socket)
    {
        SerfException exception = Assert.Throws<SerfException>(() => GossipSockets.Open(taken));

        Assert.Equal(
            $"could not set up network transport: failed to obtain an address: failed to start {socket} on "
            + $"\"{taken.IpText()}\" port {taken.Port}: "
            + $"listen {socket[..3].ToLowerInvariant()} {taken}: bind: address already in use",
            exception.Message);
    }

    private static Socket Open(in NodeAddress address, bool taken, List<IDisposable> blockers)
    {
        while (true)
        {
            Socket listener = GossipSockets.Listen(address);
            try
            {
                Socket packets = GossipSockets.Bind(SocketText.Address(listener.LocalEndPoint));
                blockers.Add(packets);
                if (!taken)
                {
                    packets.Dispose();
                }

                return listener;
            }
            catch (SocketException) when (address.Port == 0)
            {
                // Another test has the UDP port by chance.
                listener.Dispose();
            }
        }
    }
}
