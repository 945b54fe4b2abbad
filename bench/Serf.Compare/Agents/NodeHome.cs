using System;
using System.IO;
using System.Net;
using System.Net.Sockets;

namespace Serf.Compare.Agents;

/// <summary>The directory of one agent, as <c>serf init</c> fills it.</summary>
internal sealed class NodeHome
{
    public NodeHome(Binary binary, string directory, int number, (IPAddress Bound, IPAddress Advertised) addresses)
    {
        Directory = directory;
        Address = addresses.Advertised;
        CommandResult result = Command.Run(
            TimeSpan.FromSeconds(10), binary.Path, "init", $"-dir={directory}", $"-node=n{number}",
            $"-bind={addresses.Bound}:{Node.GossipPort}", $"-advertise={Address}:{Node.GossipPort}");
        if (result.ExitCode != 0)
        {
            throw new InvalidOperationException($"serf init: {result.Output.Trim()}");
        }
    }

    public string Directory { get; }

    /// <summary>The address at which the other agents reach this one.</summary>
    public IPAddress Address { get; }

    /// <summary>What a service would add to the environment of the agent, as <c>NAME=value</c>.</summary>
    public string[] Variables { get; init; } = [];

    public string SocketPath => Path.Combine(Directory, "serf.sock");

    private string KeyringPath => Path.Combine(Directory, "keyring");

    /// <summary>Takes the key of a cluster, as an invitation would bring it.</summary>
    public void TakeKeyOf(NodeHome first) => File.Copy(first.KeyringPath, KeyringPath, overwrite: true);

    /// <returns>Null if the agent does not listen yet.</returns>
    public Socket? TryConnect()
    {
        Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(SocketPath));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
