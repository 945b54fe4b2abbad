using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Security;

/// <summary>Runs alone, because a flood may drop the datagrams of other tests.</summary>
[Collection("measurements")]
public sealed class FloodTests : BlackboxTest
{
    private const byte UserMessage = 8;
    private const byte UserEvent = 3;

    // Columns of /proc/net/softnet_stat, about packets that the kernel has not yet assigned to a socket.
    private const int Dropped = 1;
    private const int Waiting = 11;

    [Fact]
    public void Every_event_of_a_flood_of_datagrams_comes_out_of_the_stream_in_order_and_once()
    {
        const int Count = 20_000;
        const int Burst = 400;
        Agent agent = Start("n1");
        using RpcConnection client = agent.Connect();
        Assert.Equal(string.Empty, client.Call("stream", new() { ["Type"] = "user" }).Error);
        using Socket socket = Dial(agent);

        for (int first = 1; first <= Count; first += Burst)
        {
            for (int time = first; time < first + Burst; time++)
            {
                socket.Send(Event(time));
            }

            // This many fit into the smallest receive buffer that a system may impose.
            for (int time = first; time < first + Burst; time++)
            {
                Assert.Equal($"{time}", Encoding.UTF8.GetString((byte[])client.Receive(true).Body!["Payload"]!));
            }
        }

        Assert.Equal(0, Loss(agent, "packets") + Loss(agent, "rpc_records"));
    }

    [Fact]
    public void Info_counts_every_event_that_a_flood_loses()
    {
        const int Count = 300_000;
        Agent agent = Start("n1", "-log-level=err");
        using RpcConnection client = agent.Connect();
        Assert.Equal(string.Empty, client.Call("stream", new() { ["Type"] = "user" }).Error);
        using Socket socket = Dial(agent);
        int droppedBefore = BeforeSockets(Dropped);
        for (int time = 1; time <= Count; time++)
        {
            socket.Send(Event(time));
        }

        Eventually.True(
            "all is read",
            TimeSpan.FromSeconds(30),
            () => BeforeSockets(Waiting) == 0 && agent.WaitingDatagramSize == 0);
        int most = Count - Loss(agent, "packets") - Loss(agent, "rpc_records");

        // The agent cannot count datagrams that never reached its socket.
        int least = most - (BeforeSockets(Dropped) - droppedBefore);
        for (int received = 0; received < least; received++)
        {
            Assert.Equal("flood", client.Receive(true).Body!["Name"]);
        }

        agent.Run("event", "-coalesce=false", "last");
        int more = 0;
        string name = Name();
        for (; name == "flood"; name = Name())
        {
            more++;
        }

        Assert.Equal("last", name);
        Assert.InRange(least + more, least, most);

        string Name() => (string)client.Receive(true).Body!["Name"]!;
    }

    /// <summary>The sum over all processors. Old kernels have no column for waiting packets.</summary>
    private static int BeforeSockets(int column) => File.ReadLines("/proc/net/softnet_stat")
        .Select(line => line.Split(' ').ElementAtOrDefault(column) ?? "0")
        .Sum(count => int.Parse(count, NumberStyles.HexNumber, CultureInfo.InvariantCulture));

    private static int Loss(Agent agent, string key)
    {
        string? line = agent.Run("info").Split('\n')
            .FirstOrDefault(line => line.TrimStart().StartsWith(key + " = ", StringComparison.Ordinal));
        return line is null ? 0 : int.Parse(line.Split(" = ")[1]);
    }

    private static Socket Dial(Agent agent)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.Connect(IPAddress.Parse(agent.Address), Agent.GossipPort);
        return socket;
    }

    private static byte[] Event(int time)
    {
        using MemoryStream datagram = new();
        datagram.WriteByte(UserMessage);
        datagram.WriteByte(UserEvent);
        Msgpack.Write(datagram, new Dictionary<string, object?>
        {
            ["LTime"] = time,
            ["Name"] = "flood",
            ["Payload"] = Encoding.UTF8.GetBytes($"{time}"),
            ["CC"] = false,
        });
        return datagram.ToArray();
    }
}
