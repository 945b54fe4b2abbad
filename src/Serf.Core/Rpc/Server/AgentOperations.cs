using Serf.Cluster;
using Serf.Cluster.Queries;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>The checks and log lines that both ports put around calls of an <see cref="IClientAgent"/>.</summary>
internal static class AgentOperations
{
    /// <inheritdoc cref="IClientAgent.Query"/>
    /// <param name="mayPing">Allows the one query of the cluster itself that nodes just acknowledge.</param>
    public static EventRejection? Query(IClientAgent agent, QueryParameters query, IQuerySink sink, bool mayPing) =>
        query.IsInternal && !(mayPing && query.Name.Equals("_serf_ping"u8) && query.Payload is null or [])
            ? EventRejection.Invalid(RpcNames.ReservedQueryName)
            : agent.Query(query, sink);

    /// <param name="port">Names the port in the log.</param>
    public static void Leave(IClientAgent agent, string port, CallCompleted onCompleted)
    {
        agent.Log.Write(LogLevel.Info, $"{port}: Graceful leave triggered");
        agent.Leave((error, count, now) =>
        {
            if (error is not null)
            {
                agent.Log.Write(LogLevel.Err, $"{port}: leave failed: {error}");
            }

            onCompleted(error, count, now);
        });
    }
}
