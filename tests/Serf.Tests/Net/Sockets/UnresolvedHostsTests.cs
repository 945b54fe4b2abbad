using System;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Threading.Tasks;
using Serf.Linux.Interop;
using Serf.Net.Sockets;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Net.Sockets;

public sealed class UnresolvedHostsTests
{
    private const int NewNetworkNamespace = 0x40000000;
    private const uint OwnIp = 0x0A000001;

    // The kernel would hold 200 kB for each of them, together far more than the send buffer.
    private const uint DeadCount = 40;

    [Fact]
    public Task Packets_for_dead_hosts_leave_room_for_the_others()
    {
        Assert.SkipUnless(
            Configure("unshare --net ip link add near type veth peer name far"),
            "needs iproute2 and the right to create a network namespace");
        return InOwnNetwork(() =>
        {
            Assert.True(Configure("""
                ip link set lo up && ip link add near type veth peer name far && ip link set near up && ip link set far up &&
                ip address add 10.0.0.1/24 dev near && ip ntable change name arp_cache dev near retrans 60000
                """));
            using GossipSockets sockets = GossipSockets.Open(NodeAddress.FromIPv4(OwnIp, 0));
            UdpSender sender = new(sockets.Packets);

            byte[] packet = new byte[1400];
            for (uint count = 0; count < 200 * DeadCount; count++)
            {
                sender.Send(NodeAddress.FromIPv4(OwnIp + 1 + (count % DeadCount), 7946), packet);
            }

            sender.Send(sockets.Address, [42]);

            int size = sockets.Packets.SendBufferSize;
            Assert.InRange(Libc.CountUnsent((int)sockets.Packets.Handle), size / 4, size / 2);
            Assert.True(sockets.Packets.Poll(TimeSpan.FromSeconds(10), SelectMode.SelectRead));
            Assert.Equal(1, sockets.Packets.Receive(packet));
        });
    }

    // A namespace belongs to a thread, and ends with it.
    private static Task InOwnNetwork(Action work) => Task.Factory.StartNew(
        () =>
        {
            Assert.Equal(0, Unshare(NewNetworkNamespace));
            work();
        },
        default,
        TaskCreationOptions.LongRunning,
        TaskScheduler.Default);

    private static bool Configure(string script)
    {
        using Process shell = Process.Start("sh", ["-c", "PATH=$PATH:/usr/sbin:/sbin; exec 2>/dev/null; " + script]);
        shell.WaitForExit();
        return shell.ExitCode == 0;
    }

    [DllImport("libc", EntryPoint = "unshare")]
    private static extern int Unshare(int flags);
}
