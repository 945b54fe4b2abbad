using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Formats.Json;
using Serf.Http;
using Serf.Http.Endpoints;
using Serf.Jobs.Formats;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Server;

namespace Serf.Jobs.Http;

/// <summary>Work queues and their jobs over HTTP (<c>docs/http.md#work-queues</c>).</summary>
internal sealed class QueueEndpoints(IClientAgent agent, HttpGate gate, OpenEvents open)
{
    private const int UsualJobCount = 100;

    // More jobs than any table has.
    private const int OffsetMax = 100_000_000;

    private IJobQueues Jobs => agent.Jobs;

    public HttpRoute[] Routes() =>
    [
        new("GET /v1/queues", HttpRight.Read, List),
        new("GET /v1/queues/*/jobs", HttpRight.Read, ListJobs),
        new("GET /v1/queues/*/failed", HttpRight.Read, ListFailedIds),
        new("GET /v1/jobs/*", HttpRight.Local, open.GuardJob(Show)),
        new("GET /v1/jobs/*/payload", HttpRight.Read, ShowPayload),
        new("POST /v1/jobs/*/retry", HttpRight.Token, Retry),
        new("POST /v1/jobs/*/cancel", HttpRight.Local, open.GuardJob(Cancel)),
        new("POST /v1/queues/*/retry", HttpRight.Token, RetryAll) { TakesBody = true },
        new("POST /v1/queues/*/clear-failed", HttpRight.Token, ClearFailed) { TakesBody = true },
        new("POST /v1/queues/*/create", HttpRight.Control, Create),
        new("POST /v1/queues/*/clear", HttpRight.Control, Clear),
        new("POST /v1/queues/*/delete", HttpRight.Control, Delete),
        new("POST /v1/drain", HttpRight.Control, request => SetDraining(request, true)),
        new("POST /v1/resume", HttpRight.Control, request => SetDraining(request, false)),
        new("POST /v1/handlers/skip", HttpRight.Control, SkipHandler),
    ];

    private HttpError? List(HttpRequest request)
    {
        if (request.Parameters.Rest() is { } error)
        {
            return error;
        }

        JsonWriter json = WriteNode(BeginList(request)).Key("queues"u8).BeginArray();
        Jobs.Summarize(request.Now).ForEach(queue => QueueJson.Queue(json, queue));
        return request.Reply(json.EndArray().EndObject());
    }

    private HttpError? ListJobs(HttpRequest request)
    {
        int limit = UsualJobCount;
        int offset = 0;
        string state = request.Parameters.Take("state").ToString();
        JobSearch? search = request.Parameters.Take("search") is { IsEmpty: false } text ? new(text) : null;
        HttpError? error = request.Parameters.Take("limit", Limits.RpcJobCountMax, ref limit)
            ?? request.Parameters.Take("offset", OffsetMax, ref offset)
            ?? (RpcJob.PhaseOf(state) is null && state.Length > 0
                ? new HttpError(400, "state must be waiting, delayed, running or failed")
                : request.Parameters.Rest() ?? ErrorOf(Queues(request).FindQueue(request.Name)));
        if (error is not null)
        {
            return error;
        }

        List<JobInfo> jobs = Queues(request).ListJobs(request.Name, state, limit + 1, search: search, offset: offset);
        JsonWriter json = BeginList(request).Key("jobs"u8).BeginArray();
        jobs[..Math.Min(jobs.Count, limit)]
            .ForEach(job => QueueJson.Job(json, job, Jobs.RefusalOfRetry(job.Id), RefusalOfCancel(job)?.Text));
        bool hasMore = jobs.Count > limit
            || (search is null && Queues(request).HasUnlisted(request.Name, state, offset + jobs.Count));
        return request.Reply(json.EndArray().Key("more"u8).Bool(hasMore).EndObject());
    }

    /// <summary>For a client that asks its user before it retries or clears them.</summary>
    private HttpError? ListFailedIds(HttpRequest request)
    {
        if ((request.Parameters.Rest() ?? ErrorOf(Queues(request).FindQueue(request.Name))) is { } error)
        {
            return error;
        }

        List<JobInfo> failed = Jobs.List(request.Name, JobPhase.Failed, int.MaxValue);
        return request.Reply(BeginList(request)
            .Key("ids"u8).Texts(failed.ConvertAll(static job => $"{job.Id}"))
            .Key("failures"u8).Texts(failed.ConvertAll(static job => $"{job.Id}/{job.State.Turn}"))
            .EndObject());
    }

    private HttpError? Show(HttpRequest request) => request.Parameters.Rest()
        ?? ErrorOf(Queues(request).FindJob($"{request.Name}", out JobInfo? job, out JobEnd? end))
        ?? request.Reply(job is null ? QueueJson.Job(new(), end!) : QueueJson.Job(new(), request.Results.Permit(job)));

    private HttpError? ShowPayload(HttpRequest request)
    {
        int limit = Limits.JobPayloadSizeMax;
        if ((request.Parameters.Take("limit", limit, ref limit) ?? request.Parameters.Rest()) is { } mistake)
        {
            return mistake;
        }

        Refusal? refusal = Queues(request).FindJob($"{request.Name}", out JobInfo? job, out _);
        if (job is null)
        {
            return ErrorOf(refusal) ?? new(404, $"job {request.Name} has ended, and its payload has gone with it");
        }

        request.Hold();
        Queues(request).ReadPayload(job, result =>
        {
            if (result.Bytes is not { } payload)
            {
                request.Session.Reject(new(503, result.Error!));
                return;
            }

            request.Session.Reply(
                200,
                "application/octet-stream",
                payload.AsSpan(0, Math.Min(payload.Length, limit)),
                $"Serf-Size: {payload.Length}\r\n");
        });
        return null;
    }

    private HttpError? Retry(HttpRequest request) =>
        EventEndpoints.TakeSignature(request.Parameters, out Signature? signature)
        ?? Change(request, (queues, done) => queues.Retry([new($"{request.Name}", signature?.Bytes.ToArray())], done));

    private HttpError? RetryAll(HttpRequest request)
    {
        if (ReadIds(request, out Dictionary<EventId, uint?>? only) is { } mistake)
        {
            return mistake;
        }

        List<NamedJob> failed =
            Queues(request).FailedIds(request.Name, only).ConvertAll(static id => new NamedJob($"{id}"));
        return request.Parameters.Rest() ?? ErrorOf(Queues(request).FindQueue(request.Name)) ?? Change(
            request,
            (queues, done) => queues.Retry(failed, result => done(Counted(result))),
            static (json, result) => json.Number("retried"u8, result.Change.Count));

        QueueResult Counted(QueueResult result) => result.Refusal is not { } first ? result : result with
        {
            Refusal = first with
            {
                Text = $"{failed.Count - result.Change.Count} of {failed.Count} jobs were not retried: {first.Text}",
            },
        };
    }

    private HttpError? Cancel(HttpRequest request) => request.Parameters.Rest()
        ?? (Queues(request).FindJob($"{request.Name}", out JobInfo? job, out _) is null ? RefusalOfCancel(job) : null)
        ?? Change(request, (queues, done) => queues.Cancel($"{request.Name}", done));

    private HttpError? Create(HttpRequest request) =>
        Change(request, (queues, done) => queues.Create(request.Name, done));

    private HttpError? Clear(HttpRequest request)
    {
        string state = request.Parameters.Take("state").ToString();
        return QueueOperations.ErrorOfClearing(state) is { } mistake ? new HttpError(400, mistake) : Change(
            request,
            (queues, done) => queues.Clear(request.Name, state, done),
            static (json, result) => QueueJson.Cleared(json, result.Change));
    }

    private HttpError? ClearFailed(HttpRequest request) =>
        ReadIds(request, out Dictionary<EventId, uint?>? only) ?? Change(
            request,
            (queues, done) => queues.ClearFailed(request.Name, done, only),
            static (json, result) => QueueJson.Cleared(json, result.Change));

    private HttpError? Delete(HttpRequest request) =>
        Change(request, (queues, done) => queues.Delete(request.Name, done));

    private HttpError? SetDraining(HttpRequest request, bool isDraining) =>
        Change(request, (queues, done) => queues.SetDraining(isDraining, done), (json, _) => WriteNode(json));

    private HttpError? SkipHandler(HttpRequest request)
    {
        string command = request.Parameters.Take("command").ToString();
        if ((request.Parameters.Rest() ?? ControlEndpoints.Missing(command.Length == 0, "command")) is { } mistake)
        {
            return mistake;
        }

        request.Hold();
        AgentOperations.SkipHandler(agent, command, result =>
        {
            if (ErrorOf(result.Refusal) is { } error)
            {
                request.Session.Reject(error);
                return;
            }

            JsonWriter json = new JsonWriter().BeginObject();
            request.Reply(QueueJson.Skipped(json, result.Reply.Count, result.Reply.Names ?? []).EndObject());
        });
        return null;
    }

    /// <param name="ids">Those in the body, one on each line, perhaps with a turn; null without a body.</param>
    private static HttpError? ReadIds(HttpRequest request, out Dictionary<EventId, uint?>? ids)
    {
        ids = null;
        if (request.Body is null)
        {
            return null;
        }

        ids = [];
        foreach (string line in Encoding.UTF8.GetString(request.Body).TrimEnd().Split('\n'))
        {
            string[] parts = line.Trim().Split('/', 2);
            uint turn = 0;
            if (!EventId.TryParse(parts[0], out EventId id)
                || (parts.Length > 1 && !uint.TryParse(parts[1], CultureInfo.InvariantCulture, out turn)))
            {
                return new HttpError(400, "the body must be empty, or have one job ID on each line");
            }

            ids[id] = parts.Length > 1 ? turn : null;
        }

        return null;
    }

    private static HttpError? ErrorOf(Refusal? refusal) => refusal?.Kind switch
    {
        null => null,
        RefusalKind.InvalidId => new(400, "the job ID is not valid"),
        RefusalKind.Unknown => new(404, refusal.Text),
        RefusalKind.NotJoined => new(503, refusal.Text),
        _ => new(409, refusal.Text),
    };

    // To drop work that may still succeed takes the same right as to skip the events of a handler. But a job that any
    // local user may send, any local user may call off.
    private HttpError? RefusalOfCancel(JobInfo? job) =>
        job is { Phase: not JobPhase.Failed } && (gate.IsLocked || !open.Includes(job.Event))
            ? gate.CheckControl("a job that has not failed")
            : null;

    private QueueOperations Queues(HttpRequest request) => new(agent, "over HTTP by " + request.Session.ClientText);

    private JsonWriter BeginList(HttpRequest request) => QueueJson.BeginList(new(), Queues(request).NotReadyReason);

    private JsonWriter WriteNode(JsonWriter json) =>
        QueueJson.Node(json, Jobs.IsDraining, Jobs.HeldCount, Jobs.PauseOf(agent.Clock));

    /// <summary>Begins a change unless a parameter is left over, and answers with its result.</summary>
    /// <param name="describe">Adds the keys of the answer, given the result.</param>
    private HttpError? Change(
        HttpRequest request, Action<QueueOperations, Action<QueueResult>> begin,
        Action<JsonWriter, QueueResult>? describe = null)
    {
        if (request.Parameters.Rest() is { } mistake)
        {
            return mistake;
        }

        request.Hold();
        begin(Queues(request), result =>
        {
            if (result.Error is { } error)
            {
                request.Session.Reject(
                    result.IsRefused ? ErrorOf(result.Refusal)! : new(result.Refusal is null ? 503 : 409, error));
                return;
            }

            JsonWriter json = new JsonWriter().BeginObject();
            describe?.Invoke(json, result);
            QueueJson.FailedMembers(json, [.. result.Change.FailedMembers ?? []]);
            request.Reply(json.EndObject());
        });
        return null;
    }
}
