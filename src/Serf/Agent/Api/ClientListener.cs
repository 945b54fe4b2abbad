using System;
using System.Buffers.Binary;
using System.Net.Sockets;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Linux.Interop;
using Serf.Net.Addresses;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;

namespace Serf.Agent.Api;

/// <summary>The listening socket for clients: a TCP port or a Unix socket.</summary>
internal sealed class ClientListener
{
    // SOL_SOCKET and SO_PEERCRED: process, user and group of the client, four bytes each.
    private const int PeerOption = 17;
    private const int PeerSize = 12;

    private readonly UnixListener? _file;

    private ClientListener(Socket socket, UnixListener? file)
    {
        Socket = socket;
        _file = file;
    }

    public Socket Socket { get; }

    /// <summary>Opens the socket. May look up a host name.</summary>
    /// <param name="address">
    /// <c>host:port</c>, where an empty host is every address, or <c>unix://PATH</c>.
    /// </param>
    /// <param name="mode">The mode of a socket file.</param>
    /// <param name="group">The group of a socket file.</param>
    /// <exception cref="SerfException">The original's text, from <c>listen tcp</c> on.</exception>
    public static ClientListener Open(string address, uint mode = UnixListener.OwnerOnly, uint group = Libc.KeepOwner)
    {
        Check(address, out UnixEndPoint? endPoint, out NodeAddress bind);
        if (endPoint is not null)
        {
            UnixListener file = UnixListener.Open(endPoint, mode, group);
            return new ClientListener(file.Socket, file);
        }

        try
        {
            return new ClientListener(GossipSockets.Listen(bind), null);
        }
        catch (SocketException exception)
        {
            string text = address.StartsWith(':') ? $":{bind.Port}" : bind.ToString();
            throw new SerfException(SocketText.Listen("tcp", text, exception.SocketErrorCode));
        }
    }

    /// <summary>Checks the address without opening it. May look up a host name.</summary>
    /// <exception cref="SerfException">The address is wrong, or the file cannot be created.</exception>
    public static void Check(string address)
    {
        Check(address, out UnixEndPoint? endPoint, out _);
        if (endPoint is not null)
        {
            UnixListener.Check(endPoint);
        }
    }

    /// <summary>Removes the socket file. The socket itself stays open.</summary>
    public void RemoveFile() => _file?.RemoveFile();

    /// <inheritdoc cref="UnixListener.SetAccess"/>
    public void SetAccess(uint mode, uint group) => _file?.SetAccess(mode, group);

    /// <summary>
    /// Describes a client for the log: <c>127.0.0.1:40112</c>, or <c>unix:pid=12,uid=0</c> on a socket file.
    /// </summary>
    public static string Describe(Socket client)
    {
        if (client.AddressFamily != AddressFamily.Unix)
        {
            return SocketText.Address(client.RemoteEndPoint).ToString();
        }

        Span<byte> peer = stackalloc byte[PeerSize];
        if (!Libc.TryGetSocketOption(client.SafeHandle, Libc.SocketLevel, PeerOption, peer))
        {
            return "unix";
        }

        int process = BinaryPrimitives.ReadInt32LittleEndian(peer);
        uint user = BinaryPrimitives.ReadUInt32LittleEndian(peer[4..]);
        return $"unix:pid={process},uid={user}";
    }

    /// <summary>Whether the client has come through a socket file, or both ends are loopback addresses.</summary>
    /// <remarks>The proxy of a service mesh passes remote clients from 127.0.0.6 to the host's own address.</remarks>
    public static bool IsLocal(Socket client) => client.AddressFamily == AddressFamily.Unix
        || (AgentNetwork.IsLoopback(SocketText.Address(client.RemoteEndPoint).Canonical())
            && AgentNetwork.IsLoopback(SocketText.Address(client.LocalEndPoint).Canonical()));

    private static void Check(string address, out UnixEndPoint? endPoint, out NodeAddress bind)
    {
        endPoint = null;
        bind = default;
        if (UnixEndPoint.HasScheme(address))
        {
            if (UnixEndPoint.Parse(address, out endPoint) is { } rejection)
            {
                throw new SerfException("listen " + rejection);
            }
        }
        else if (BindAddress.ParseWithPort(address, out bind) is { } error)
        {
            throw new SerfException("listen tcp: " + error);
        }
    }
}

/// <summary>Finds client ports that other hosts can use without a token.</summary>
internal static class OpenPort
{
    /// <param name="bound">None for a socket file.</param>
    /// <param name="rights">The rights of a client, such as <c>control this agent</c>.</param>
    /// <returns>The warning, or null.</returns>
    public static string? WarningOf(AgentOptions options, in NodeAddress bound, string rights) =>
        bound.IsNone || AgentNetwork.IsLoopback(bound) || options.Config.Has(Settings.RpcAuth) ? null
        : $"Anyone who can reach {bound} can {rights}: set a token (rpc_auth) or use a loopback address";

    /// <summary>The same for an address from the settings, which is not bound yet.</summary>
    public static string? WarningOf(AgentOptions options, string address, string rights) =>
        UnixEndPoint.HasScheme(address)
            || BindAddress.ParseWithPort(address, out NodeAddress bind) is not null
            ? null
            : WarningOf(options, bind, rights);
}
