using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>The commands for work queues (<c>docs/protocol/rpc.md#queues</c>).</summary>
internal sealed partial class RpcSession
{
    /// <summary>Bytes of names and payloads after which a list of jobs is cut.</summary>
    private const int JobsSizeMax = Limits.RpcPendingSizeMax / 2;

    private IJobQueues Jobs => _agent.Jobs;

    // Why this node's replica may differ from the cluster's. That of a leaving node is up to date.
    private string JoinNotReadyReason => _agent.NotReadyReason is { } reason and not RpcNames.Leaving ? reason : "";

    private static string InvalidId(string id) => $"invalid job ID: '{id}'";

    private void ListQueues() => Reply("", new QueueList(
        Jobs.Summarize(_now).ConvertAll(static queue => new RpcQueue(queue)),
        Jobs.IsDraining,
        Jobs.HeldCount,
        Jobs.PauseOf(_now),
        JoinNotReadyReason));

    private void ListJobs(JobsRequest request)
    {
        if (request.Id is { Length: > 0 })
        {
            FindJob(request.Id);
            return;
        }

        JobPhase? phase = RpcJob.PhaseOf(request.State);
        if (phase is null && request.State is { Length: > 0 })
        {
            Reject($"invalid job state: '{request.State}'");
            return;
        }

        int limit = request.Limit is > 0 and < Limits.RpcJobCountMax ? request.Limit : Limits.RpcJobCountMax;
        List<JobInfo> found = Jobs.List(request.Name, phase, limit + 1);
        List<RpcJob> jobs = [];
        for (int size = 0; jobs.Count < Math.Min(found.Count, limit) && size < JobsSizeMax;)
        {
            RpcJob job = RpcJob.Of(found[jobs.Count]);
            job.Payload = request.IsBrief ? null : job.Payload;
            size += job.Name.Length + (job.Payload?.Length ?? 0);
            jobs.Add(job);
        }

        Reply("", new JobList(jobs, found.Count > jobs.Count, JoinNotReadyReason));
    }

    private void FindJob(string text)
    {
        if (!EventId.TryParse(text, out EventId id))
        {
            Reject(InvalidId(text));
            return;
        }

        List<RpcJob> jobs = Jobs.Find(id) is { } job ? [RpcJob.Of(job)]
            : Jobs.FindEnd(id) is { } completion ? [RpcJob.Of(JobEnd.Of(completion, _agent.Members()))]
            : [];
        Reply("", new JobList(jobs, HasMore: false, JoinNotReadyReason));
    }

    private void RetryJobs(IReadOnlyList<NamedJob> requests)
    {
        if (requests is not { Count: > 0 and <= Limits.RpcRetryCountMax })
        {
            Reject($"a request must have 1 to {Limits.RpcRetryCountMax} jobs");
            return;
        }

        string? error = null;
        List<JobInfo> retried = [];
        foreach (NamedJob request in requests)
        {
            string? rejection = RetryJob(request, retried);
            error ??= rejection;
        }

        if (retried.Count > 0)
        {
            HashSet<string> names = [];
            List<string> queues = retried.ConvertAll(static job => $"{job.Event.Name}").FindAll(names.Add);
            string jobs = retried is [{ } only] ? $"job {only.Id}, " : $"{retried.Count} jobs, ";
            Audit(string.Join(", ", queues), jobs);
        }

        Conclude(error, new QueueChange(retried.Count));
    }

    private string? RetryJob(NamedJob request, List<JobInfo> retried)
    {
        if (!EventId.TryParse(request.Id, out EventId id))
        {
            return InvalidId(request.Id);
        }

        // A repeated number would have no effect, and no error either.
        JobInfo? job = Jobs.Find(id);
        ulong number = (ulong)Math.Max(_agent.WallTime, 1);
        number += number == job?.State.Retry.Number ? 1UL : 0;
        string? rejection = Jobs.Retry(id, new RetryRequest(number, Signature.Read(request.Signature)), _now);
        if (rejection is null)
        {
            retried.Add(job!);
        }

        return rejection;
    }

    private void CancelJob(string text)
    {
        bool isValid = EventId.TryParse(text, out EventId id);
        JobInfo? job = isValid ? Jobs.Find(id) : null;
        if ((isValid ? Jobs.Cancel(id, _now) : InvalidId(text)) is { } error)
        {
            Conclude(error, default);
            return;
        }

        if (job is not null)
        {
            Audit(job.Event.Name.ToString(), $"job {id}, ");
        }

        QueueChange change = new(job is null ? 0 : 1, job?.Phase == JobPhase.Running ? job.Node : "");
        Conclude(null, change, cancelsJobs: true);
    }

    private void CreateQueue(ByteString name) => ChangeQueue(name, Jobs.Create(name, _now), default);

    private void DeleteQueue(ByteString name)
    {
        QueueSummary? queue = Jobs.Summarize(name, _now);
        int count = queue is null ? 0 : int.CreateSaturating(
            (long)queue.WaitingCount + queue.RunningCount + queue.FailedCount + queue.OverflowCount);
        HashSet<string> nodes = [];
        List<string> running = Jobs.List(name, JobPhase.Running, Limits.RpcJobCountMax)
            .ConvertAll(static job => job.Node)
            .FindAll(nodes.Add);
        ChangeQueue(name, Jobs.Delete(name, _now), new(count, string.Join(", ", running)), cancelsJobs: true);
    }

    private void ChangeQueue(ByteString name, string? error, QueueChange change, bool cancelsJobs = false)
    {
        if (error is null)
        {
            Audit(name.ToString(), change.Count > 0 ? $"jobs cancelled: {change.Count}, " : "");
        }

        Conclude(error, error is null ? change : default, cancelsJobs);
    }

    private void SetDraining(bool isDraining)
    {
        if (Jobs.IsDraining != isDraining)
        {
            Jobs.SetDraining(isDraining, _now);
            Audit("", "");
        }

        Confirm(null, default, "", cancelsJobs: false);
    }

    private void Audit(string name, string detail) =>
        _agent.Audit(_header.Command.ToString(), name, $"{detail}requested by {_output.ClientText}");

    // Replies to a command that changes the table of the whole cluster.
    private void Conclude(string? error, QueueChange change, bool cancelsJobs = false)
    {
        string notReadyReason = JoinNotReadyReason.Length > 0 ? RpcNames.NotJoined + JoinNotReadyReason : "";
        if (error is not null && change.Count == 0)
        {
            Reject(notReadyReason.Length > 0 ? $"{error}; {notReadyReason}" : error);
        }
        else
        {
            Confirm(error, change, notReadyReason, cancelsJobs);
        }
    }

    /// <param name="cancelsJobs">The reply names the failed members, which may still run them.</param>
    private void Confirm(string? error, QueueChange change, string notReadyReason, bool cancelsJobs)
    {
        CallCompleted onCompleted = Begin((missing, _) => Reply(error, change with
        {
            Unconfirmed = missing ?? notReadyReason,
            FailedMembers = cancelsJobs ? Jobs.FailedMembers : null,
        }));
        Jobs.Confirm(missing => onCompleted(missing, 0, _agent.Clock), _now);
    }
}
