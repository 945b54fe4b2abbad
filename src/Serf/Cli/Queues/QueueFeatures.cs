using Serf.Cli.Client;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Queues;

/// <summary>Asks an agent which options of a job it knows, before one is sent.</summary>
internal static class QueueFeatures
{
    /// <returns>A list with no feature if the agent has no queues. It has closed the connection then.</returns>
    public static QueueList Of(RpcClient client)
    {
        try
        {
            return client.Queues();
        }
        catch (RpcClientException exception) when (exception.Message == RpcNames.UnsupportedCommand)
        {
            return default;
        }
    }
}
