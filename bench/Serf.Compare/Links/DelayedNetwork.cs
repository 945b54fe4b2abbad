using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Threading;
using Microsoft.Win32.SafeHandles;
using Serf.Compare.Posix;

namespace Serf.Compare.Links;

/// <summary>
/// Hosts that are all equally far from each other, without netem, which many kernels lack. Each host binds an address
/// in one subnet and advertises the same in a second one. That leads to a TUN device, which returns each packet later
/// with the two subnets swapped. The swap keeps all checksums valid.
/// </summary>
internal sealed unsafe class DelayedNetwork : IDisposable
{
    private const string Bound = "10.79.0";
    private const string Advertised = "10.79.1";

    private readonly SafeFileHandle _device;
    private readonly TimeSpan _delay;
    private readonly Thread _thread;
    private volatile bool _isEnding;

    public DelayedNetwork(int hostCount, TimeSpan roundTrip)
    {
        if (!Conditions.IsIsolated)
        {
            throw new InvalidOperationException("Delayed links need a network namespace of their own.");
        }

        _delay = roundTrip / 2;
        _device = OpenDevice();
        _thread = new Thread(Reflect) { IsBackground = true };
        _thread.Start();
        try
        {
            _ = LimitedNetwork.Run("sh", "-ec", $"""
                for host in {string.Join(' ', Enumerable.Range(1, hostCount))}; do ip addr add {Bound}.$host/32 dev far; done
                ip link set far up txqueuelen 20000
                ip route add {Advertised}.0/24 dev far
                """);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public static (IPAddress Bound, IPAddress Advertised) AddressesOf(int host) =>
        (IPAddress.Parse($"{Bound}.{host + 1}"), IPAddress.Parse($"{Advertised}.{host + 1}"));

    /// <summary>The device disappears with its addresses and its route.</summary>
    public void Dispose()
    {
        _isEnding = true;
        _thread.Join();
        _device.Dispose();
    }

    private static SafeFileHandle OpenDevice()
    {
        const uint SetInterface = 0x400454ca;
        const short BareIpPackets = 0x1001;
        const int RequestSize = 40;
        const int FlagsOffset = 16;
        SafeFileHandle device;
        try
        {
            device = File.OpenHandle("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        }
        catch (UnauthorizedAccessException exception)
        {
            throw new InvalidOperationException(exception.Message, exception);
        }

        byte* request = stackalloc byte[RequestSize];
        "far"u8.CopyTo(new Span<byte>(request, FlagsOffset));
        *(short*)(request + FlagsOffset) = BareIpPackets;
        if (Libc.Control((int)device.DangerousGetHandle(), SetInterface, request) != 0)
        {
            device.Dispose();
            throw new InvalidOperationException("A TUN device cannot be created here.");
        }

        return device;
    }

    private void Reflect()
    {
        const int SizeMax = 2000;
        const int SourceSubnet = 14;
        const int DestinationSubnet = 18;
        Queue<(long At, byte[] Packet)> held = new();
        PollEntry entry = new() { Descriptor = (int)_device.DangerousGetHandle(), Wanted = Libc.PollIn };
        byte* input = stackalloc byte[SizeMax];
        while (!_isEnding)
        {
            TimeSpan rest = held.Count > 0 ? _delay - Stopwatch.GetElapsedTime(held.Peek().At) : _delay;
            if (rest <= TimeSpan.Zero)
            {
                byte[] packet = held.Dequeue().Packet;
                fixed (byte* output = packet)
                {
                    _ = Libc.Write(entry.Descriptor, output, (nuint)packet.Length);
                }
            }
            else if (Libc.Poll(&entry, 1, (int)Math.Ceiling(rest.TotalMilliseconds)) > 0
                && (int)Libc.Read(entry.Descriptor, input, SizeMax) is > DestinationSubnet and int size
                && input[0] >> 4 == 4)
            {
                (input[SourceSubnet], input[DestinationSubnet]) = (input[DestinationSubnet], input[SourceSubnet]);
                held.Enqueue((Stopwatch.GetTimestamp(), new ReadOnlySpan<byte>(input, size).ToArray()));
            }
        }
    }
}
