using System;
using System.Collections.Generic;
using Serf.Agent.Json;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;

namespace Serf.Agent.Api.Http.Endpoints;

/// <summary>Work queues and their jobs over HTTP (<c>docs/http.md#work-queues</c>).</summary>
internal sealed class QueueEndpoints(IClientAgent agent, HttpGate gate)
{
    private const int Conflict = 409;

    // The change is in effect on this node, but may not outlive it.
    private const int Unconfirmed = 503;

    private const int UsualJobCount = 100;

    private IJobQueues Jobs => agent.Jobs;

    private static ulong RetryNumber => (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public HttpError? List(HttpRequest request)
    {
        if (request.Parameters.Rest() is { } error)
        {
            return error;
        }

        JsonWriter json = WriteNode(new JsonWriter().BeginObject(), request.Now).Key("queues"u8).BeginArray();
        Jobs.Summarize(request.Now).ForEach(queue => QueueJson.Queue(json, queue));
        return request.Reply(json.EndArray().EndObject());
    }

    public HttpError? ListJobs(HttpRequest request)
    {
        int limit = UsualJobCount;
        string state = request.Parameters.Take("state").ToString();
        JobPhase? phase = RpcJob.PhaseOf(state);
        HttpError? error = request.Parameters.Take("limit", Limits.FailedJobCountMax, ref limit)
            ?? (phase is null && state.Length > 0
                ? new HttpError(400, "state must be waiting, running or failed")
                : CheckQueue(request));
        if (error is not null)
        {
            return error;
        }

        List<JobInfo> jobs = Jobs.List(request.Name, phase, limit + 1);
        JsonWriter json = new JsonWriter().BeginObject().Key("jobs"u8).BeginArray();
        jobs[..Math.Min(jobs.Count, limit)].ForEach(job => QueueJson.Job(json, job));
        return request.Reply(json.EndArray().Key("more"u8).Bool(jobs.Count > limit).EndObject());
    }

    public HttpError? Show(HttpRequest request) => CheckJob(request, out EventId id) ?? request.Reply(
        Jobs.Find(id) is { } job
            ? QueueJson.Job(new JsonWriter(), job)
            : QueueJson.Job(new JsonWriter(), JobEnd.Of(Jobs.FindEnd(id)!.Value, agent.Members())));

    public HttpError? Retry(HttpRequest request)
    {
        HttpError? unreadable = EventEndpoints.TakeSignature(request.Parameters, out Signature? signature);
        return unreadable ?? CheckJob(request, out EventId id)
            ?? Confirm(request, RpcCommands.RetryJobs,
                Jobs.Retry(id, new RetryRequest(RetryNumber, signature), request.Now));
    }

    public HttpError? RetryAll(HttpRequest request)
    {
        if (CheckQueue(request) is { } rejection)
        {
            return rejection;
        }

        RetryRequest retry = new(RetryNumber);
        List<JobInfo> failed = Jobs.List(request.Name, JobPhase.Failed, int.MaxValue);
        List<string?> errors = failed.ConvertAll(job => Jobs.Retry(job.Id, retry, request.Now));
        int count = errors.RemoveAll(static error => error is null);
        return Confirm(
            request,
            RpcCommands.RetryJobs,
            errors.Count == 0 ? null : $"{errors.Count} of {failed.Count} jobs were not retried: {errors[0]}",
            json => json.Number("retried"u8, count));
    }

    // To drop work that may still succeed takes the same right as to skip the events of a handler.
    public HttpError? Cancel(HttpRequest request) => CheckJob(request, out EventId id)
        ?? (Jobs.Find(id) is { Phase: not JobPhase.Failed }
            ? gate.CheckControl("a job that has not failed")
            : null)
        ?? Confirm(request, RpcCommands.CancelJob, Jobs.Cancel(id, request.Now), WriteFailedMembers);

    public HttpError? Create(HttpRequest request) =>
        request.Parameters.Rest()
            ?? Confirm(request, RpcCommands.CreateQueue, Jobs.Create(request.Name, request.Now));

    public HttpError? Delete(HttpRequest request)
    {
        if (request.Parameters.Rest() is { } mistake)
        {
            return mistake;
        }

        string? error = Jobs.Delete(request.Name, request.Now);
        return (error is null ? null : CheckQueue(request))
            ?? Confirm(request, RpcCommands.DeleteQueue, error, WriteFailedMembers);
    }

    public HttpError? SetDraining(HttpRequest request, bool isDraining)
    {
        if (request.Parameters.Rest() is { } error)
        {
            return error;
        }

        Jobs.SetDraining(isDraining, request.Now);
        return Confirm(request, isDraining ? RpcCommands.Drain : RpcCommands.Resume, null, json =>
            WriteNode(json, agent.Clock));
    }

    private JsonWriter WriteNode(JsonWriter json, Instant now) =>
        QueueJson.Node(json, Jobs.IsDraining, Jobs.HeldCount, Jobs.PauseOf(now));

    private void WriteFailedMembers(JsonWriter json) => QueueJson.FailedMembers(json, Jobs.FailedMembers);

    private HttpError? CheckQueue(HttpRequest request) => request.Parameters.Rest()
        ?? (Jobs.Summarize(request.Name, request.Now) is null
            ? new HttpError(404, $"there is no queue named '{request.Name}'")
            : null);

    private HttpError? CheckJob(HttpRequest request, out EventId id) =>
        !EventId.TryParse(request.Name.ToString(), out id) ? new HttpError(400, "the job ID is not valid")
        : request.Parameters.Rest()
            ?? (Jobs.Find(id) is null && Jobs.FindEnd(id) is null
                ? new HttpError(404, $"there is no job {id}")
                : null);

    /// <summary>Answers a change when the disk and the live members have it.</summary>
    /// <param name="change">Names the change in the log and the history.</param>
    /// <param name="error">Null, or why the change has failed.</param>
    /// <param name="describe">Adds the keys of the answer.</param>
    private HttpError? Confirm(
        HttpRequest request, RpcCommand change, string? error, Action<JsonWriter>? describe = null)
    {
        if (error is not null)
        {
            return new HttpError(Conflict, error);
        }

        agent.Audit(change.Name.ToString(), request.Name.ToString(), "requested over HTTP");
        request.Hold();
        Jobs.Confirm(
            missing =>
            {
                if (missing is not null)
                {
                    request.Session.Reject(
                        new HttpError(Unconfirmed, "the change is made but not confirmed: " + missing));
                    return;
                }

                JsonWriter json = new JsonWriter().BeginObject();
                describe?.Invoke(json);
                request.Reply(json.EndObject());
            },
            request.Now);
        return null;
    }
}
