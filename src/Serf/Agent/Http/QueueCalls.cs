using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Rpc;

namespace Serf.Agent.Http;

/// <summary>Work queues and their jobs over HTTP (<c>docs/http.md#work-queues</c>).</summary>
internal sealed class QueueCalls(IClientAgent agent, HttpGate gate)
{
    private const int Conflict = 409;

    // The change is in effect on this node, but may not outlive it.
    private const int Unconfirmed = 503;

    private const int UsualJobCount = 100;

    private IJobQueues Jobs => agent.Jobs;

    private static ulong RetryNumber => (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public HttpRefusal? List(HttpRequest request)
    {
        if (request.Parameters.Rest() is { } refusal)
        {
            return refusal;
        }

        JsonBytes json = WriteNode(new JsonBytes().BeginObject(), request.Now).Key("queues"u8).BeginArray();
        Jobs.Summarize(request.Now).ForEach(queue => QueueJson.Queue(json, queue));
        return request.Reply(json.EndArray().EndObject());
    }

    public HttpRefusal? ListJobs(HttpRequest request)
    {
        int limit = UsualJobCount;
        string state = request.Parameters.Take("state").ToString();
        JobPhase? phase = RpcJob.PhaseOf(state);
        HttpRefusal? refusal = request.Parameters.Take("limit", Limits.FailedJobCountMax, ref limit)
            ?? (phase is null && state.Length > 0
                ? new HttpRefusal(400, "state must be waiting, running or failed")
                : CheckQueue(request));
        if (refusal is not null)
        {
            return refusal;
        }

        List<JobInfo> jobs = Jobs.List(request.Name, phase, limit + 1);
        JsonBytes json = new JsonBytes().BeginObject().Key("jobs"u8).BeginArray();
        jobs[..Math.Min(jobs.Count, limit)].ForEach(job => QueueJson.Job(json, job));
        return request.Reply(json.EndArray().Key("more"u8).Bool(jobs.Count > limit).EndObject());
    }

    public HttpRefusal? Show(HttpRequest request) => CheckJob(request, out EventId id) ?? request.Reply(
        Jobs.Find(id) is { } job
            ? QueueJson.Job(new JsonBytes(), job)
            : QueueJson.Job(new JsonBytes(), JobEnd.Of(Jobs.FindEnd(id)!.Value, agent.Members())));

    public HttpRefusal? Retry(HttpRequest request)
    {
        HttpRefusal? unreadable = EventCalls.TakeSignature(request.Parameters, out Signature? signature);
        return unreadable ?? CheckJob(request, out EventId id)
            ?? Confirm(request, RpcCommands.RetryJobs,
                Jobs.Retry(id, new RetryOrder(RetryNumber, signature), request.Now));
    }

    public HttpRefusal? RetryAll(HttpRequest request)
    {
        if (CheckQueue(request) is { } refusal)
        {
            return refusal;
        }

        RetryOrder retry = new(RetryNumber);
        List<JobInfo> failed = Jobs.List(request.Name, JobPhase.Failed, int.MaxValue);
        List<string?> faults = failed.ConvertAll(job => Jobs.Retry(job.Id, retry, request.Now));
        int count = faults.RemoveAll(static fault => fault is null);
        return Confirm(
            request,
            RpcCommands.RetryJobs,
            faults.Count == 0 ? null : $"{faults.Count} of {failed.Count} jobs were not retried: {faults[0]}",
            json => json.Number("retried"u8, count));
    }

    // To drop work that may still succeed takes the same right as to skip the events of a handler.
    public HttpRefusal? Cancel(HttpRequest request) => CheckJob(request, out EventId id)
        ?? (Jobs.Find(id) is { Phase: not JobPhase.Failed }
            ? gate.CheckControl("a job that has not failed")
            : null)
        ?? Confirm(request, RpcCommands.CancelJob, Jobs.Cancel(id, request.Now));

    public HttpRefusal? Create(HttpRequest request) =>
        request.Parameters.Rest()
            ?? Confirm(request, RpcCommands.CreateQueue, Jobs.Create(request.Name, request.Now));

    public HttpRefusal? Delete(HttpRequest request) =>
        CheckQueue(request)
            ?? Confirm(request, RpcCommands.DeleteQueue, Jobs.Delete(request.Name, request.Now));

    public HttpRefusal? SetDraining(HttpRequest request, bool isDraining)
    {
        if (request.Parameters.Rest() is { } refusal)
        {
            return refusal;
        }

        Jobs.SetDraining(isDraining, request.Now);
        return Confirm(request, isDraining ? RpcCommands.Drain : RpcCommands.Resume, null, json =>
            WriteNode(json, agent.Clock));
    }

    private JsonBytes WriteNode(JsonBytes json, Instant now) =>
        QueueJson.Node(json, Jobs.IsDraining, Jobs.HeldCount, Jobs.PauseOf(now));

    private HttpRefusal? CheckQueue(HttpRequest request) => request.Parameters.Rest()
        ?? (Jobs.Summarize(request.Name, request.Now) is null
            ? new HttpRefusal(404, $"there is no queue named '{request.Name}'")
            : null);

    private HttpRefusal? CheckJob(HttpRequest request, out EventId id) =>
        !EventId.TryParse(request.Name.ToString(), out id) ? new HttpRefusal(400, "the job ID is not valid")
        : request.Parameters.Rest()
            ?? (Jobs.Find(id) is null && Jobs.FindEnd(id) is null
                ? new HttpRefusal(404, $"there is no job {id}")
                : null);

    /// <summary>Answers a change when the disk and the live members have it.</summary>
    /// <param name="change">Names the change in the log and the history.</param>
    /// <param name="fault">Null, or why the change has failed.</param>
    /// <param name="describe">Adds the keys of the answer.</param>
    private HttpRefusal? Confirm(
        HttpRequest request, RpcCommand change, string? fault, Action<JsonBytes>? describe = null)
    {
        if (fault is not null)
        {
            return new HttpRefusal(Conflict, fault);
        }

        agent.Audit(change.Name.ToString(), request.Name.ToString(), "requested over HTTP");
        request.Hold();
        Jobs.Confirm(
            missing =>
            {
                if (missing is not null)
                {
                    request.Session.Refuse(
                        new HttpRefusal(Unconfirmed, "the change is made but not confirmed: " + missing));
                    return;
                }

                JsonBytes json = new JsonBytes().BeginObject();
                describe?.Invoke(json);
                request.Reply(json.EndObject());
            },
            request.Now);
        return null;
    }
}
