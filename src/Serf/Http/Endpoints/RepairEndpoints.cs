using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Signing;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Http.Endpoints;

/// <summary>Failed events over HTTP (<c>docs/http.md#failed-events</c>).</summary>
internal sealed class RepairEndpoints(IClientAgent agent, HttpGate gate)
{
    private const int UsualEventCount = 100;

    public HttpRoute[] Routes() =>
    [
        new("GET /v1/failed-events/*", HttpRight.Read, List),
        new("POST /v1/failed-events/*/retry", HttpRight.Token, Retry),
        new("POST /v1/failed-events/*/clear", HttpRight.Token, Clear),
        new("POST /v1/events/*/cancel", HttpRight.Token, Cancel),
    ];

    private static HttpError? TakeSince(HttpRequest request, out TimeSpan since)
    {
        since = TimeSpan.Zero;
        bool isGiven = request.Parameters.Has("since");
        return request.Parameters.Take("since", ref since)
            ?? (isGiven && since < TimeSpan.FromMilliseconds(1) ? new HttpError(400, "since must be positive") : null);
    }

    private HttpError? List(HttpRequest request)
    {
        int limit = UsualEventCount;
        return TakeSince(request, out TimeSpan since)
            ?? request.Parameters.Take("limit", RepairRequest.LimitMax, ref limit)
            ?? Ask(request, new(RepairAction.List, request.Name) { Since = since, Limit = limit });
    }

    private HttpError? Retry(HttpRequest request) => TakeSince(request, out TimeSpan since)
        ?? EventEndpoints.TakeSignature(request.Parameters, out Signature? signature)
        ?? Ask(request, new(RepairAction.Retry, request.Name)
        {
            Since = since, Signature = signature, Token = (ulong)Random.Shared.NextInt64(),
        });

    private HttpError? Clear(HttpRequest request) => Ask(request, new(RepairAction.Clear, request.Name));

    // To drop work that may still succeed takes the same right as for a job.
    private HttpError? Cancel(HttpRequest request) => EventId.TryParse($"{request.Name}", out EventId id)
        ? Ask(request, new(gate.AllowsControl ? RepairAction.Cancel : RepairAction.Discard) { Id = id })
        : new HttpError(400, "the event ID is not valid");

    private HttpError? Ask(HttpRequest request, RepairRequest repair)
    {
        List<ByteString> nodes = request.Parameters.TakeAll("node");
        bool isSigned = repair.Signature is not null;
        if ((request.Parameters.Take("tag", out Tags tags) ?? request.Parameters.Rest()
            ?? EventEndpoints.CheckFilters(agent, tags, nodes, isSigned)) is { } mistake)
        {
            return mistake;
        }

        if (agent.NotReadyReason is { } notReadyReason)
        {
            return new HttpError(503, RpcErrors.OfNotReady(notReadyReason));
        }

        EventTarget? target = EventEndpoints.TargetOf(nodes, tags, TimeSpan.Zero, isSigned);
        repair = repair with { Target = target ?? repair.Target };
        request.Hold();
        if (agent.Repair(repair, "over HTTP by " + request.Session.ClientText, Reply) is { } refusal)
        {
            request.Session.Reject(new HttpError(400, refusal));
        }

        return null;

        void Reply(List<RepairAnswer> answers)
        {
            JsonWriter json = new JsonWriter().BeginObject().Key("nodes"u8).BeginArray();
            answers.ForEach(answer => RepairJson.Node(json, answer));
            bool isDone = repair.Action == RepairAction.List || answers.TrueForAll(static one => one.Error.Length == 0);
            request.Reply(json.EndArray().EndObject(), isDone ? 200 : 424);
        }
    }
}
