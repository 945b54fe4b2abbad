using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Asks the live nodes for their records, outside a rollout.</summary>
internal static class NodeRecords
{
    /// <returns>The answers of the nodes that keep records.</returns>
    public static Dictionary<string, RecordAnswer> Read(RpcClient client, ByteString name)
    {
        Dictionary<string, RecordAnswer> answers = [];
        FollowRunsRequest probe = new() { Id = RecordProbe.For(name).ToString(), OutputSize = Limits.RunOutputSizeMax };
        client.ReadReports(probe, (node, report) =>
        {
            if (RecordAnswer.In(report.Results) is { } answer)
            {
                answers[node] = answer;
            }
        });
        return answers;
    }
}
