using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>The commands for work queues (<c>docs/protocol/rpc.md#queues</c>).</summary>
internal sealed partial class RpcSession
{
    /// <summary>Bytes of names and payloads after which a list of jobs is cut.</summary>
    private const int JobsSizeMax = Limits.RpcPendingSizeMax / 2;

    private QueueOperations Queues => field ??= new(_agent, "by " + _output.ClientText);

    private void ListQueues() => Reply("", new QueueList(
        _agent.Jobs.Summarize(_now).ConvertAll(static queue => new RpcQueue(queue)),
        _agent.Jobs.IsDraining,
        _agent.Jobs.HeldCount,
        _agent.Jobs.PauseOf(_now),
        Queues.NotReadyReason)
    {
        IsCurrent = true,
        HasSuccessor = _agent.Jobs.HasSuccessor,
    });

    private void ListJobs(JobsRequest request)
    {
        if (request.Id is { Length: > 0 })
        {
            FindJob(request);
            return;
        }

        if (RpcJob.PhaseOf(request.State) is null && request.State is { Length: > 0 })
        {
            Reject($"invalid job state: '{request.State}'");
            return;
        }

        EventId after = default;
        if (request.After is { Length: > 0 } last
            && (request.State == RpcJob.Delayed || !EventId.TryParse(last, out after)))
        {
            Reject("'After' must be the ID of a job, and does not work with the state 'delayed'");
            return;
        }

        int limit = request.Limit is > 0 and < Limits.RpcJobCountMax ? request.Limit : Limits.RpcJobCountMax;
        List<JobInfo> found = Queues.ListJobs(request.Name, request.State, limit + 1, after);
        List<RpcJob> jobs = [];
        for (int size = 0; jobs.Count < Math.Min(found.Count, limit) && size < JobsSizeMax;)
        {
            RpcJob job = RpcJob.Of(found[jobs.Count]);
            job.State = job.ShownState;
            job.Payload = request.IsBrief ? null : job.Payload;
            size += job.Name.Length + (job.Payload?.Length ?? 0);
            jobs.Add(job);
        }

        bool hasMore = found.Count > jobs.Count || Queues.HasUnlisted(request.Name, request.State, jobs.Count);
        Reply("", new JobList(jobs, hasMore, Queues.NotReadyReason));
    }

    private void FindJob(JobsRequest request)
    {
        ulong sequence = _header.Sequence;
        bool isDeferred = request.Wait > 0 && _agent.JobEnds is { } ends && EventId.TryParse(request.Id, out EventId id)
            && ends.TryBegin(id, Duration(request.Wait), _ => SendJob(request, sequence), _now);
        if (!isDeferred)
        {
            SendJob(request, sequence);
        }
    }

    private void SendJob(JobsRequest request, ulong sequence)
    {
        // The client may have disconnected during its wait.
        if (_isClosed)
        {
            return;
        }

        Refusal? refusal = Queues.FindJob(request.Id, out JobInfo? job, out JobEnd? end);
        if (refusal?.Kind == RefusalKind.InvalidId)
        {
            Reject(refusal.Text);
            return;
        }

        List<RpcJob> jobs = refusal is null ? [job is null ? RpcJob.Of(end!) : RpcJob.Of(job)] : [];

        // Thousands of waits can end at once, whether or not the client reads.
        if (request.Wait > 0 && jobs is [{ } found])
        {
            jobs[0] = found with { Payload = null };
        }

        Send("", sequence, new JobList(jobs, HasMore: false, Queues.NotReadyReason)
        {
            ReliesOnOtherStores = _agent.Jobs.ReliesOnOtherStores,
        });
    }

    private void RetryJobs(IReadOnlyList<NamedJob> requests)
    {
        if (requests is not { Count: > 0 and <= Limits.RpcRetryCountMax })
        {
            Reject($"a request must have 1 to {Limits.RpcRetryCountMax} jobs");
            return;
        }

        Queues.Retry(requests, BeginChange());
    }

    private Action<QueueResult> BeginChange() => Begin<QueueResult>(result =>
    {
        if (result.IsRefused)
        {
            Reject(result.Refusal!.Text);
        }
        else
        {
            Reply(result.Refusal?.Text, result.Change);
        }
    });
}
