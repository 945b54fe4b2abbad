using System.Net.Sockets;
using Serf.Net.Connections;
using Xunit;

namespace Serf.Tests.Net.Connections;

public sealed class SocketTextTests
{
    [Fact]
    public void Errors_have_the_texts_of_the_original() => Assert.Equal(
        [
            "permission denied", "address already in use", "cannot assign requested address",
            "address family not supported by protocol", "software caused connection abort", "connection refused",
            "connection reset by peer", "host is down", "no route to host", "invalid argument", "message too long",
            "network is down", "network is unreachable", "no buffer space available",
            "transport endpoint is not connected", "protocol not supported", "broken pipe", "connection timed out",
            "too many open files",
        ],
        new[]
        {
            SocketError.AccessDenied, SocketError.AddressAlreadyInUse, SocketError.AddressNotAvailable,
            SocketError.AddressFamilyNotSupported, SocketError.ConnectionAborted, SocketError.ConnectionRefused,
            SocketError.ConnectionReset, SocketError.HostDown, SocketError.HostUnreachable, SocketError.InvalidArgument,
            SocketError.MessageSize, SocketError.NetworkDown, SocketError.NetworkUnreachable,
            SocketError.NoBufferSpaceAvailable, SocketError.NotConnected, SocketError.ProtocolNotSupported,
            SocketError.Shutdown, SocketError.TimedOut, SocketError.TooManyOpenSockets,
        }.Select(SocketText.Reason));
}
