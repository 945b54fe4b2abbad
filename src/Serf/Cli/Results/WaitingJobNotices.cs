using System.Collections.Generic;
using Serf.Agent.Results;
using Serf.Cli.Client;
using Serf.Cluster.Results;
using Serf.Cluster.WorkQueue;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Results;

/// <summary>Prints the <see cref="KeptNotice"/> for each event of a command that has failed.</summary>
internal static class WaitingJobNotices
{
    /// <summary>The job's notice will name something other than a free worker that it waits for.</summary>
    public static bool NamesWait(RpcClient client, string id)
    {
        try
        {
            return client.Jobs(new JobsRequest { Id = id }).Jobs is [{ WaitsFor.Length: > 0 }];
        }
        catch (RpcClientException)
        {
            // A release before 1.18 does not say.
            return false;
        }
    }

    public static void Report(CliContext context, RpcClient client, List<string> ids, OutcomeVerdict verdict)
    {
        try
        {
            string pause = ids.Count > 0 ? client.Queues().Pause : "";
            foreach (string id in ids)
            {
                JobList list = client.Jobs(new JobsRequest { Id = id });
                JobInfo? job = list.Jobs is [{ } found] ? found.ToInfo() : null;
                string? notice =
                    KeptNotice.Of(verdict, job, list.ReliesOnOtherStores, pause, $"serf queue -cancel={id}");
                context.Error.Write(notice is null ? "" : VisibleText.Of(notice) + "\n");
            }
        }
        catch (RpcClientException)
        {
            // A release before 1.18 does not say.
        }
    }
}
