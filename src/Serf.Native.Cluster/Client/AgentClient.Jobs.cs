using System;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Front;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

// Sending jobs, and waiting for their ends.
internal sealed partial class AgentClient : IJobBackend
{
    // A sender waits this long for an agent that restarts, and a job is looked for this long.
    private static readonly TimeSpan _jobPatience = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _declarations = new(1);
    private readonly SemaphoreSlim _jobReads = new(16);
    private readonly SemaphoreSlim _outputReads = new(32);

    // The session in which each name was last seen to be a queue.
    private readonly ConcurrentDictionary<ByteString, AgentSession> _queues = new(ByteString.Comparer);
    private readonly ConcurrentDictionary<JobWorker, string> _refusals = new();

    public string? HandlerRefusal => _refusals.Values.FirstOrDefault();

    public async ValueTask<IJobWorker> HandleJobsAsync(
        WorkRequest work, Func<ClusterJob, CancellationToken, ValueTask> handler, ClusterFeed feed,
        CancellationToken cancel)
    {
        JobWorker worker = new(_link, work, handler, feed, _refusals);
        await worker.StartAsync(cancel).ConfigureAwait(false);
        return worker;
    }

    public async ValueTask<string> SendJobAsync(OutgoingEvent job, CancellationToken cancel)
    {
        RpcResponse reply = await RetryOverloadAsync(_publishes, PublishAsync, cancel).ConfigureAwait(false);
        return AgentErrors.IsTooLarge(reply)
            ? throw ClusterErrors.Invalid(job, reply.Error)
            : AgentConnection.Read<PublishReply>(AgentErrors.Check(reply).Body).Id;

        async Task<RpcResponse> PublishAsync()
        {
            AgentSession session = await WhenConnectedAsync(
                current => DeclareAsync(current, job.Name, cancel), _jobPatience, cancel).ConfigureAwait(false);
            return await session.Connection.Call(RpcCommands.Publish, new(job.Name, job.Payload, Coalesce: false))
                .ConfigureAwait(false);
        }
    }

    public async ValueTask<JobResult> WaitForJobAsync(string id, CancellationToken cancel)
    {
        RpcJob job = await WhenConnectedAsync(
            session => AwaitEndAsync(session, id, cancel), TimeSpan.MaxValue, cancel).ConfigureAwait(false);
        JobStatus status = job.State switch
        {
            "succeeded" => JobStatus.Succeeded,
            "failed" => JobStatus.Failed,
            "cancelled" => JobStatus.Canceled,
            "expired" => JobStatus.Expired,
            _ => JobStatus.Unknown,
        };

        // After a restart, the table may have only a tombstone. The worker's event store still has the run.
        JobResult? run = status is JobStatus.Succeeded or JobStatus.Unknown
            ? await FindSuccessAsync(job, cancel).ConfigureAwait(false)
            : null;
        return run ?? new JobResult
        {
            Status = status,
            Node = string.IsNullOrEmpty(job.Node) ? null : job.Node,
            Failure = status == JobStatus.Failed ? job.Reason.ToString() : null,
        };
    }

    // The agent keeps the last bytes of an output, which can begin with up to three of a character's four.
    private static string DecodeTail(ReadOnlySpan<byte> output)
    {
        for (int skipped = 0; skipped < 3 && output is [>= 0x80 and < 0xC0, ..]; skipped++)
        {
            output = output[1..];
        }

        return Encoding.UTF8.GetString(output);
    }

    /// <summary>Makes a call that may be repeated, and repeats it if the agent is lost.</summary>
    private async Task<T> WhenConnectedAsync<T>(
        Func<AgentSession, Task<T>> call, TimeSpan patience, CancellationToken cancel)
    {
        for (long start = Stopwatch.GetTimestamp(); ;)
        {
            try
            {
                return await call(NativeSession("work queues")).ConfigureAwait(false);
            }
            catch (ClusterException exception)
                when (exception.Error == ClusterError.AgentUnreachable && Stopwatch.GetElapsedTime(start) < patience)
            {
                await Task.Delay(PauseMillisecondsMax, cancel).ConfigureAwait(false);
            }
        }
    }

    // Before its first worker, a name is no queue, and a handler for all events would consume the job.
    private async Task<AgentSession> DeclareAsync(AgentSession session, ByteString name, CancellationToken cancel)
    {
        if (IsDeclared())
        {
            return session;
        }

        await _declarations.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            if (!IsDeclared())
            {
                QueueList list = await ListQueuesAsync(session, cancel).ConfigureAwait(false);
                if (!list.Summaries.Exists(queue => queue.IsQueue && queue.Name == name))
                {
                    AgentErrors.Check(await RetryOverloadAsync(
                        _changes, () => CallApartAsync(session, RpcCommands.CreateQueue, new(name), cancel), cancel)
                        .ConfigureAwait(false));
                }

                _queues[name] = session;
            }

            return session;
        }
        finally
        {
            _declarations.Release();
        }

        bool IsDeclared() => _queues.TryGetValue(name, out AgentSession? known) && known == session;
    }

    // On a connection of its own, which an agent without queues closes.
    private async Task<QueueList> ListQueuesAsync(AgentSession session, CancellationToken cancel)
    {
        RpcResponse reply = await CallApartAsync(
            session, static connection => connection.Call(RpcCommands.Queues), cancel).ConfigureAwait(false);
        session.HasQueues = reply.Error.Length == 0;
        return AgentConnection.Read<QueueList>(AgentErrors.Check(reply).Body);
    }

    // Each agent has the whole job table, so asking it costs the cluster nothing.
    private async Task<RpcJob> AwaitEndAsync(AgentSession session, string id, CancellationToken cancel)
    {
        _ = session.HasQueues ? default : await ListQueuesAsync(session, cancel).ConfigureAwait(false);
        JobsRequest request = new(default, "", 0, id, IsBrief: true);
        long knownAt = Stopwatch.GetTimestamp();
        for (int pause = 2; ; pause = Math.Min(2 * pause, PauseMillisecondsMax))
        {
            RpcResponse reply = await RetryOverloadAsync(
                _jobReads, () => session.Connection.Call(RpcCommands.Jobs, request), cancel).ConfigureAwait(false);
            JobList list = AgentConnection.Read<JobList>(AgentErrors.Check(reply).Body);
            if (list.Jobs is [{ State: not ("waiting" or "running") } ended])
            {
                return ended;
            }

            knownAt = list.Jobs is [_] || list.NotReadyReason is { Length: > 0 } ? Stopwatch.GetTimestamp() : knownAt;
            if (Stopwatch.GetElapsedTime(knownAt) > _jobPatience)
            {
                throw new ClusterException(ClusterError.Rejected, $"The agent does not know the job {id}.");
            }

            await Task.Delay(pause, cancel).ConfigureAwait(false);
        }
    }

    /// <returns>Null if no node reports a successful run in time.</returns>
    private async Task<JobResult?> FindSuccessAsync(RpcJob job, CancellationToken cancel)
    {
        TaskCompletionSource<JobResult?> output = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await _outputReads.WaitAsync(cancel).ConfigureAwait(false);
        _ = FollowAsync(_link.Current);
        return await output.Task.WaitAsync(cancel).ConfigureAwait(false);

        // The command counts against the agent's limit until its last record, which a silent member delays.
        async Task FollowAsync(AgentSession? session)
        {
            TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
            FollowRunsRequest request = new(job.Id, Follow: true, Retry: false, Timeout: 0, Limits.RunOutputSizeMax);
            try
            {
                if (session is not null && await session.Connection
                    .Call(RpcCommands.Runs, request, body => Take(body, ended)).ConfigureAwait(false) is { Error: "" })
                {
                    await ended.Task.WaitAsync(session.Ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
            catch (ClusterException)
            {
                // The end of the job is known without its output.
            }
            finally
            {
                output.TrySetResult(null);
                _outputReads.Release();
            }
        }

        bool Take(byte[] body, TaskCompletionSource ended)
        {
            RunsRecord record = AgentConnection.Read<RunsRecord>(body);
            string node = record.Node.ToString();

            // A client that has disconnected no longer counts as a handler for jobs.
            if ((string.IsNullOrEmpty(job.Node) || job.Node == node)
                && record.Results?.LastOrDefault(run => run.Result.IsSuccess && (record.IsJob || record.HasRunJob
                    || run.Result.Command.Split(' ')[0] == "client")).Result is { } success)
            {
                string text = DecodeTail(success.Output);
                output.TrySetResult(new() { Status = JobStatus.Succeeded, Node = node, Output = text });
            }

            return !(string.IsNullOrEmpty(record.State) && ended.TrySetResult());
        }
    }
}
