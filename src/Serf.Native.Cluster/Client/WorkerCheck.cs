using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

/// <summary>Logs a queue that gets jobs and has had no worker, because its name may be misspelt. Any thread.</summary>
internal sealed class WorkerCheck(ILog log)
{
    // An application that makes up a name for each job must not fill the memory.
    private const int QueueCountMax = 4096;

    private readonly ConcurrentDictionary<ByteString, bool> _checked = new(ByteString.Comparer);

    /// <summary>Asks the agent after the first job of each queue. It never fails, as the job is accepted.</summary>
    public Task OnJobSentAsync(ByteString queue, AgentConnection connection, CancellationToken cancel) =>
        !_checked.ContainsKey(queue) && _checked.Count < QueueCountMax && _checked.TryAdd(queue, true)
            ? WaitAsync(CheckAsync(queue, connection), cancel)
            : Task.CompletedTask;

    private static async Task WaitAsync(Task check, CancellationToken cancel) =>
        await check.WaitAsync(cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task CheckAsync(ByteString name, AgentConnection connection)
    {
        List<QueueSummary> queues;
        try
        {
            RpcResponse reply = AgentErrors.Check(await connection.Call(RpcJobCommands.Queues).ConfigureAwait(false));
            queues = AgentConnection.Read<QueueList>(reply.Body).Summaries;
        }
        catch (ClusterException)
        {
            _checked.TryRemove(name, out _);
            return;
        }

        if (queues.Find(queue => queue.Name == name)
            is { Workers.Count: 0, RunningCount: 0, SucceededCount: 0, FailedCount: 0 })
        {
            List<string> served = queues.FindAll(static queue => queue.Workers.Count > 0)
                .ConvertAll(static queue => queue.Name.ToString());
            log.Write(
                LogLevel.Warn,
                $"serf: The queue {GoText.Quote(name.ToString())} has no worker yet, so its jobs wait"
                + (NearestName.Of(name.ToString(), served) is { } near ? $"; did you mean {GoText.Quote(near)}?" : ""));
        }
    }
}
