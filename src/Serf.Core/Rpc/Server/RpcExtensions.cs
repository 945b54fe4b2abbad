using Serf.Cluster.Rpc;
using Serf.Deploys.Rpc;
using Serf.Jobs.Rpc;
using Serf.Once.Rpc;

namespace Serf.Rpc.Server;

/// <summary>The extensions that add commands to the RPC port.</summary>
internal static class RpcExtensions
{
    public static IRpcCommands[] Of(RpcConnection connection, IClientAgent agent) =>
    [
        new QueueSession(connection, agent),
        new WorkSession(connection, agent),
        new DeploySession(connection, agent.Deploys, agent.Kept),
        new OnceSession(connection, agent.Once),
    ];
}
