using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;

namespace Serf.Cli.Client;

/// <summary>
/// Keeps a request from an agent that would misread it. One before 2.0 may skip a job's key or a limit, or run a batch
/// without its check. A new program beside an old agent is usual during an upgrade.
/// </summary>
internal static class AgentCheck
{
    /// <param name="subject">The flag or the command that needs a current agent.</param>
    /// <exception cref="CommandException">The agent is HashiCorp Serf, or has a release before 2.0.</exception>
    public static void Require(RpcClient client, string subject)
    {
        if (!IsCurrent(client))
        {
            throw new CommandException(
                $"Error: {subject} needs an agent of Serf.Native 2.0 or later. Upgrade the agent and restart it");
        }
    }

    /// <summary>Saves the request if all members show a supported release.</summary>
    /// <inheritdoc cref="Require(RpcClient, string)"/>
    public static void Require(RpcClient client, string subject, List<RpcMember> members)
    {
        if (members.Exists(static member => !ProgramRelease.Parse(member.Release ?? "").IsSupported))
        {
            Require(client, subject);
        }
    }

    // The release in the member list would not do, because full tags leave no room for it.
    private static bool IsCurrent(RpcClient client)
    {
        try
        {
            return client.Queues().IsCurrent;
        }
        catch (RpcClientException exception) when (exception.Message == RpcNames.UnsupportedCommand)
        {
            return false;
        }
    }
}
