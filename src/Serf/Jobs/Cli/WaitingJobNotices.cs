using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cluster.Results;
using Serf.Jobs.Formats;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives.Text;

namespace Serf.Jobs.Cli;

/// <summary>Prints the <see cref="KeptNotice"/> for each event of a command that has failed.</summary>
internal static class WaitingJobNotices
{
    /// <returns>The error for a job that waits for something other than a free worker; otherwise null.</returns>
    public static string? ErrorOf(RpcClient client, string id) => Find(client, id) switch
    {
        { IsDelayed: true } => "the job is still delayed",
        { WaitsFor.Length: > 0 } => "the item is still waiting",
        _ => null,
    };

    /// <returns>Null if the agent knows no such job.</returns>
    public static RpcJob? Find(RpcClient client, string id)
    {
        try
        {
            return client.Jobs(new JobsRequest { Id = id }).Jobs is [{ } job] ? job : null;
        }
        catch (RpcClientException)
        {
            // The result is known by now, and a lost connection must not replace it.
            return null;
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
            // The failure is reported all the same.
        }
    }
}
