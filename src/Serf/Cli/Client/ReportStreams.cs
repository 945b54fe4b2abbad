using System;
using System.Collections.Generic;
using Serf.Cluster.Results;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Client;

/// <summary>
/// Requests for reports that are open at the same time on one connection. Responses to other requests are skipped.
/// </summary>
internal sealed class ReportStreams(RpcClient client)
{
    // What has arrived for each request, and was not read yet.
    private readonly Dictionary<ulong, Queue<RpcResponse>> _responses = [];

    /// <summary>Sends the request, without waiting for the agent.</summary>
    /// <returns>The number for <see cref="Read"/>.</returns>
    public ulong Open(FollowRunsRequest request)
    {
        ulong sequence = client.Post(RpcCommands.Runs, request);
        _responses.Add(sequence, []);
        return sequence;
    }

    /// <summary>Passes on each report of a request, until the last one.</summary>
    /// <param name="timeout">How long the agent waits for the next report.</param>
    public void Read(ulong sequence, TimeSpan timeout, Action<string, EventReport> take)
    {
        // The reply comes before the records.
        _ = Take(sequence, TimeSpan.Zero);
        while (true)
        {
            RunsRecord record = RpcClient.Read<RunsRecord>(Take(sequence, timeout));
            if (record.ToReport() is not { } report)
            {
                return;
            }

            take(record.Node.ToString(), report);
        }
    }

    private RpcResponse Take(ulong sequence, TimeSpan delay)
    {
        Queue<RpcResponse> own = _responses[sequence];
        while (own.Count == 0)
        {
            RpcResponse response = client.AwaitReply(delay);
            _responses.GetValueOrDefault(response.Sequence)?.Enqueue(response);
        }

        return RpcClient.Accepted(own.Dequeue());
    }
}
