using System;
using System.Collections.Generic;
using Microsoft.Win32.SafeHandles;
using Serf.Agent.Configuration;
using Serf.Cli.Client;
using Serf.Cluster.Members;
using Serf.Linux.Interop;

namespace Serf.Setup.Node;

/// <summary>The agent that a node's own files name. No variable or flag redirects the setup to another.</summary>
internal static class LocalAgent
{
    private const int PeerCredentials = 17;

    /// <returns>Null if no agent runs.</returns>
    public static RpcClient? TryConnect(AgentOptions options) =>
        TryConnect(options.Get(Settings.RpcAddress), options.Get(Settings.RpcAuth));

    /// <summary>For the result of <see cref="ConfigUpdate.Check"/>, which lacks the address in the files.</summary>
    public static RpcClient? TryConnect(AgentConfig files, AgentOptions options) =>
        TryConnect(files.Get(Settings.RpcAddress), options.Get(Settings.RpcAuth));

    /// <inheritdoc cref="TryConnect(AgentOptions)"/>
    public static RpcClient? TryConnect(string address, string token)
    {
        try
        {
            return RpcClient.Connect(address, token);
        }
        catch (RpcClientException exception) when (exception.IsAway)
        {
            return null;
        }
    }

    public static bool IsEncrypted(RpcClient agent) =>
        agent.Stats().Exists(static section => section.Value["encrypted"u8].ToString() == "true");

    public static List<RpcMember> LiveMembers(RpcClient agent) =>
        agent.Members().FindAll(static member => member.Status == "alive");

    /// <returns>0 if the connection does not tell, as over TCP or from another container.</returns>
    public static int ProcessOf(RpcClient agent)
    {
        // The process ID is the first field of struct ucred.
        using SafeFileHandle socket = new(agent.Descriptor, ownsHandle: false);
        return Math.Max(Libc.GetSocketOption(socket, Libc.SocketLevel, PeerCredentials) ?? 0, 0);
    }
}
