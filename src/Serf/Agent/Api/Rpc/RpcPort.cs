using System.IO;
using Serf.Agent.Configuration;
using Serf.Net.Connections;
using Serf.Primitives;

namespace Serf.Agent.Api.Rpc;

/// <summary>
/// The socket of the RPC port. It is opened before the first handler starts, because handlers get its
/// address, and the system may choose the port. A failure is reported later, where the original reports it.
/// Main thread only.
/// </summary>
internal sealed class RpcPort
{
    private readonly SerfException? _error;
    private readonly ClientListener? _listener;
    private (uint Mode, uint Group) _access;
    private bool _isTaken;

    public RpcPort(AgentOptions options)
    {
        string address = options.Get(Settings.RpcAddress);
        try
        {
            _access = (SocketAccess.RpcMode(options), SocketAccess.RpcGroup(options));
            _listener = ClientListener.Open(address, _access.Mode, _access.Group);
        }
        catch (SerfException exception)
        {
            _error = exception;
        }

        NodeAddress bound = SocketText.Address(_listener?.Socket.LocalEndPoint);
        Address = bound.IsNone ? WithFullPath(address)
            : bound.IsUnspecified ? $"127.0.0.1:{bound.Port}"
            : address.Contains('%') ? $"{address[..address.LastIndexOf(':')]}:{bound.Port}"
            : bound.ToString();
    }

    /// <summary>The address at which a process of this host reaches the agent, from any directory.</summary>
    public string Address { get; }

    /// <summary>Hands the socket over. Once.</summary>
    /// <exception cref="SerfException">It could not be opened.</exception>
    public ClientListener Take()
    {
        _isTaken = true;
        return _listener ?? throw _error!;
    }

    /// <summary>Applies <c>rpc_group</c> and <c>rpc_mode</c> of a reload.</summary>
    /// <returns>Whether they have changed.</returns>
    /// <exception cref="SerfException">A setting is wrong, or the file cannot be changed.</exception>
    public bool SetAccess(AgentOptions options)
    {
        (uint Mode, uint Group) access = (SocketAccess.RpcMode(options), SocketAccess.RpcGroup(options));
        if (access == _access)
        {
            return false;
        }

        _listener?.SetAccess(access.Mode, access.Group);
        _access = access;
        return true;
    }

    /// <summary>Closes the socket if the start has failed before <see cref="Take"/>.</summary>
    public void CloseUnused()
    {
        if (!_isTaken)
        {
            _listener?.RemoveFile();
            _listener?.Socket.Dispose();
        }
    }

    // A relative path stays if the absolute path is too long for a socket.
    private static string WithFullPath(string address)
    {
        if (!UnixEndPoint.HasScheme(address)
            || UnixEndPoint.Parse(address, out UnixEndPoint file) is not null
            || Path.IsPathRooted(file.Path))
        {
            return address;
        }

        try
        {
            string full = "unix://" + Path.Join(Directory.GetCurrentDirectory(), file.Path);
            return UnixEndPoint.Parse(full, out _) is null ? full : address;
        }
        catch (IOException)
        {
            // The directory was deleted.
            return address;
        }
    }
}
