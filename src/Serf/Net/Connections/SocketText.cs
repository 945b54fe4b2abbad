using System.Net;
using System.Net.Sockets;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Net.Connections;

/// <summary>Describes socket errors and addresses with the texts of the original.</summary>
internal static class SocketText
{
    /// <summary>The text of the C library: <c>connection refused</c>.</summary>
    public static string Reason(SocketError error) => error == SocketError.TooManyOpenSockets
        ? "too many open files" // The runtime returns the number for the whole system, not for the process.
        : Errno.Text(new SocketException((int)error).NativeErrorCode);

    /// <summary><c>listen tcp 10.0.0.1:7946: bind: address already in use</c></summary>
    /// <param name="network"><c>tcp</c>, <c>udp</c> or <c>unix</c>.</param>
    public static string Listen(string network, string address, SocketError error) =>
        $"listen {network} {address}: bind: {(network == "unix" ? FileReason(error) : Reason(error))}";

    /// <summary>Describes an error of a socket file. The runtime has no value for some of them.</summary>
    public static string FileReason(SocketError error) => error switch
    {
        SocketError.AddressNotAvailable => "no such file or directory",
        SocketError.SocketError => "not a directory, or not writable",
        _ => Reason(error),
    };

    /// <summary>The address of an IP end point, with four bytes for IPv4. None for other kinds.</summary>
    public static NodeAddress Address(EndPoint? endPoint) => endPoint is IPEndPoint ip
        ? NodeAddress.FromIp(ip.Address, (ushort)ip.Port).Canonical()
        : default;

    public static IPEndPoint EndPoint(in NodeAddress address)
    {
        System.Span<byte> ip = stackalloc byte[16];
        int size = address.Canonical().WriteIp(ip);
        return new IPEndPoint(new IPAddress(ip[..size]), address.Port);
    }
}
