using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Jobs.Copies;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Jobs.Rpc;

/// <summary>The commands for work queues (<c>docs/protocol/rpc.md#queues</c>).</summary>
internal sealed class QueueSession(RpcConnection connection, IJobsHost agent) : IRpcCommands
{
    /// <summary>Bytes of names and payloads after which a list of jobs is cut.</summary>
    private const int JobsSizeMax = Limits.RpcPendingSizeMax / 2;

    private static readonly RpcTable<QueueSession> _table = new()
    {
        { RpcJobCommands.Queues, static session => session.ListQueues() },
        { RpcJobCommands.Jobs, static (session, request) => session.ListJobs(request) },
        { RpcJobCommands.RetryJobs, static (session, request) => session.RetryJobs(request.Jobs) },
        {
            RpcJobCommands.CancelJob,
            static (session, request) => session.Queues.Cancel(request.Id, session.BeginChange())
        },
        {
            RpcJobCommands.CreateQueue,
            static (session, request) => session.Queues.Create(request.Name, session.BeginChange())
        },
        {
            RpcJobCommands.ClearQueue,
            static (session, request) => session.Queues.Clear(request.Name, request.State ?? "", session.BeginChange())
        },
        {
            RpcJobCommands.ClearFailedJobs,
            static (session, request) => session.Queues.ClearFailed(request.Name, session.BeginChange())
        },
        {
            RpcJobCommands.DeleteQueue,
            static (session, request) => session.Queues.Delete(request.Name, session.BeginChange())
        },
        { RpcJobCommands.Drain, static session => session.Queues.SetDraining(true, session.BeginChange()) },
        { RpcJobCommands.Resume, static session => session.Queues.SetDraining(false, session.BeginChange()) },
    };

    public RpcTable Table => _table;

    private QueueOperations Queues => field ??= new(agent, "by " + connection.ClientText);

    public string? ErrorOf(in EventRequest request) =>
        request.Trace.IsEmpty || (request.IsJob && TraceMark.IsTrace(request.Trace.Span))
            ? null
            : "only a job has a trace, which must be a W3C traceparent of version 00";

    public string? Prepare(in EventRequest request) =>
        request.IsJob ? Queues.Declare(new UserEvent(0, request.Name, null, coalesce: false).Name) : null;

    public bool TryPublish(in EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        if (request.Key.IsEmpty)
        {
            return false;
        }

        Queues.Publish(request, sent);
        return true;
    }

    private void ListQueues() => connection.Reply("", new QueueList(
        agent.Jobs.Summarize(connection.Now).ConvertAll(static queue => new RpcQueue(queue)),
        agent.Jobs.IsDraining,
        agent.Jobs.HeldCount,
        agent.Jobs.PauseOf(connection.Now),
        Queues.NotReadyReason)
    {
        IsCurrent = true,
        HasSuccessor = agent.Jobs.HasSuccessor,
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
            connection.Reject($"invalid job state: '{request.State}'");
            return;
        }

        EventId after = default;
        if (request.After is { Length: > 0 } last
            && (request.State == RpcJob.Delayed || !EventId.TryParse(last, out after)))
        {
            connection.Reject("'After' must be the ID of a job, and does not work with the state 'delayed'");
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
        connection.Reply("", new JobList(jobs, hasMore, Queues.NotReadyReason));
    }

    private void FindJob(JobsRequest request)
    {
        if (request is { WantsLarge: true, Wait: 0 } && Queues.FindJob(request.Id, out JobInfo? job, out _) is null
            && job is { HasLargePayload: true })
        {
            Queues.ReadPayload(job, connection.Begin<PayloadResult>(result => SendLargeJob(job, result)));
            return;
        }

        ulong sequence = connection.Sequence;
        TimeSpan limit = RpcConnection.Duration(request.Wait);
        bool isDeferred = request.Wait > 0 && agent.JobEnds is { } ends && EventId.TryParse(request.Id, out EventId id)
            && ends.TryBegin(id, limit, _ => SendJob(request, sequence), connection.Now);
        if (!isDeferred)
        {
            SendJob(request, sequence);
        }
    }

    private void SendLargeJob(JobInfo job, PayloadResult payload)
    {
        if (payload.Error is { } error)
        {
            connection.Reject(error);
            return;
        }

        RpcJob whole = RpcJob.Of(job) with { Payload = payload.Bytes };
        connection.Reply("", new JobList([whole], HasMore: false, Queues.NotReadyReason));
    }

    private void SendJob(JobsRequest request, ulong sequence)
    {
        // The client may have disconnected during its wait.
        if (connection.IsClosed)
        {
            return;
        }

        Refusal? refusal = Queues.FindJob(request.Id, out JobInfo? job, out JobEnd? end);
        if (refusal?.Kind == RefusalKind.InvalidId)
        {
            connection.Reject(refusal.Text);
            return;
        }

        List<RpcJob> jobs = refusal is null ? [job is null ? RpcJob.Of(end!) : RpcJob.Of(job)] : [];

        // Thousands of waits can end at once, whether or not the client reads.
        if (request.Wait > 0 && jobs is [{ } found])
        {
            jobs[0] = found with { Payload = null };
        }

        connection.Send("", sequence, new JobList(jobs, HasMore: false, Queues.NotReadyReason)
        {
            ReliesOnOtherStores = agent.Jobs.ReliesOnOtherStores,
        });
    }

    private void RetryJobs(IReadOnlyList<NamedJob> requests)
    {
        if (requests is not { Count: > 0 and <= Limits.RpcRetryCountMax })
        {
            connection.Reject($"a request must have 1 to {Limits.RpcRetryCountMax} jobs");
            return;
        }

        Queues.Retry(requests, BeginChange());
    }

    private Action<QueueResult> BeginChange() => connection.Begin<QueueResult>(result =>
    {
        if (result.IsRefused)
        {
            connection.Reject(result.Refusal!.Text);
        }
        else
        {
            connection.Reply(result.Refusal?.Text, result.Change);
        }
    });
}
