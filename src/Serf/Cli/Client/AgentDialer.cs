using System;
using System.Net;
using System.Net.Sockets;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Net.Dns;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Setup.Formats;

namespace Serf.Cli.Client;

/// <summary>Connects to an agent's RPC address. Error messages match HashiCorp Serf's.</summary>
internal static class AgentDialer
{
    private const int TimeoutMilliseconds = 10_000;

    /// <param name="address"><c>HOST:PORT</c> or <c>unix://PATH</c>. All addresses of a host are
    /// tried.</param>
    /// <exception cref="RpcClientException">No address accepted the connection. The message describes the
    /// first failure.</exception>
    public static Socket Connect(string address, int timeoutMilliseconds = TimeoutMilliseconds)
    {
        // Taken for a port, the secret would be printed without the prefix by which it is recognized.
        if (MisplacedTokens.IsIn(address))
        {
            throw new RpcClientException("dial " + address + ": this is a token from 'serf invite', not an address");
        }

        // The flags for the address and for the token are easily confused.
        string place = UnixEndPoint.WithoutScheme(address);
        if (!place.Contains(':') && SecretMask.PathOrToken(place) == SecretMask.Hidden)
        {
            bool mayAppear = place != address;
            throw new RpcClientException($"dial {SecretMask.Hidden}: no such address or socket", mayAppear);
        }

        bool isFile = UnixEndPoint.HasScheme(address);
        string? firstError = null;
        bool isDenied = false;
        foreach (EndPoint endPoint in isFile ? [FileOf(address)] : Resolve(address))
        {
            ProtocolType protocol = isFile ? ProtocolType.Unspecified : ProtocolType.Tcp;
            Socket socket = new(endPoint.AddressFamily, SocketType.Stream, protocol)
            {
                // This also limits the connect call, which blocks while the agent's backlog is full.
                SendTimeout = timeoutMilliseconds,
            };
            try
            {
                if (!isFile)
                {
                    // Some commands wait for records indefinitely, so they must notice if the agent's machine
                    // dies.
                    TcpOptions.KeepAlive(socket);
                    TcpOptions.SendAtOnce(socket);
                }

                socket.Connect(endPoint);
                return socket;
            }
            catch (SocketException rejection)
            {
                socket.Dispose();
                isDenied = isFile && rejection.SocketErrorCode == SocketError.AccessDenied;
                firstError ??= $"dial {NameOf(endPoint, address)}: {Reason(rejection.SocketErrorCode, isFile)}";
            }
        }

        throw new RpcClientException(firstError!, isAway: true) { IsDenied = isDenied };
    }

    private static UnixEndPoint FileOf(string address) =>
        UnixEndPoint.Parse(address, out UnixEndPoint endPoint) is { } error
            ? throw new RpcClientException("dial " + error)
            : endPoint;

    private static string NameOf(EndPoint endPoint, string address) =>
        endPoint is UnixEndPoint file ? "unix " + file.Path
        : address.StartsWith(':') ? "tcp " + address
        : $"tcp {SocketText.Address(endPoint)}";

    private static string Reason(SocketError error, bool isFile) =>
        error is SocketError.WouldBlock or SocketError.TimedOut ? "i/o timeout"
        : "connect: " + (isFile ? SocketText.FileReason(error) : SocketText.Reason(error));

    private static EndPoint[] Resolve(string address)
    {
        ushort port = 0;
        string? error = HostPort.Split(address, out string host, out string portText) is { } badAddress
            ? address.Length == 0 ? "missing address" : $"address {address}: {badAddress}"
            : HostPort.ParsePort(portText, out port)?.Replace("lookup tcp/", "address tcp/");
        if (error is not null)
        {
            throw new RpcClientException("dial tcp: " + error);
        }

        // HashiCorp Serf does not look up the name, and tries both families.
        if (host.Length == 0 || JoinAddress.IsLocalhost(host))
        {
            return [new IPEndPoint(IPAddress.Loopback, port), new IPEndPoint(IPAddress.IPv6Loopback, port)];
        }

        IPAddress[] found = [];
        try
        {
            found = NodeAddress.TryParseIp(host, 0, out _) || host.Contains('%')
                ? [IPAddress.Parse(host)]
                : HostNames.Find(host);
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException or FormatException)
        {
            // Reported below.
        }

        return found.Length > 0
            ? Array.ConvertAll<IPAddress, EndPoint>(found, ip => new IPEndPoint(ip, port))
            : throw new RpcClientException($"dial tcp: lookup {host}: no such host", isAway: true);
    }
}
