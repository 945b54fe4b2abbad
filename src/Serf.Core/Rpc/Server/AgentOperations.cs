using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Queries;
using Serf.Cluster.Rpc;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>The checks and log lines that both ports put around calls of an <see cref="IClientAgent"/>.</summary>
internal static class AgentOperations
{
    // A handler for all events can have any number of names in its backlog.
    private const int SkippedNameCountMax = 100;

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

    /// <summary>Skips the events that wait for a handler on this node. Jobs belong to the cluster, and stay.</summary>
    public static void SkipHandler(IClientAgent agent, string command, Action<SkipResult> onCompleted) =>
        agent.SkipHandler(command, (skipped, counts, queues) =>
        {
            if (skipped is not { } count)
            {
                Refusal refusal = queues is [{ } queue, ..]
                    ? new(
                        RefusalKind.Conflict,
                        $"this handler only runs jobs. To cancel those that wait, run: serf queue -clear {queue}")
                    : new(RefusalKind.Unknown, RpcNames.NoSuchHandler);
                onCompleted(new(refusal, default));
                return;
            }

            agent.Log.Write(LogLevel.Warn, $"agent: Script '{command}' skipped events on request: {count}");
            SkippedName[] names =
                [.. counts.List().Take(SkippedNameCountMax).Select(static one => new SkippedName(one.Name, one.Count))];
            onCompleted(new(null, new SkipHandlerReply(int.CreateSaturating(count), names)));
        });
}

/// <param name="Refusal">Null, or why nothing was skipped.</param>
internal sealed record SkipResult(Refusal? Refusal, SkipHandlerReply Reply);
