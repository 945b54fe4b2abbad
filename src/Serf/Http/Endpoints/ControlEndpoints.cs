using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Formats.Json;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Http.Endpoints;

/// <summary>The agent, its handlers and the keys over HTTP (<c>docs/protocol/http.md#control-the-agent</c>).</summary>
internal sealed class ControlEndpoints(IClientAgent agent, HttpGate gate)
{
    // The request is valid, but the agent or the cluster could not do it.
    private const int Conflict = 409;

    public HttpRoute[] Routes() =>
    [
        new("GET /v1/info", HttpRight.Read, Info),
        new("GET /v1/alarms", HttpRight.Read, ListAlarms),
        new("GET /v1/handlers", HttpRight.Read, ListHandlers),
        new("POST /v1/members/*/force-leave", HttpRight.Token, ForceLeave),
        new("POST /v1/join", HttpRight.Control, Join),
        new("POST /v1/leave", HttpRight.Control, Leave),
        new("POST /v1/tags", HttpRight.Control, SetTags),
        new("POST /v1/keys/rotate", HttpRight.Keys, RotateKeys),
        Keys("GET /v1/keys", KeyOperation.List),
        Keys("POST /v1/keys/install", KeyOperation.Install),
        Keys("POST /v1/keys/use", KeyOperation.Use),
        Keys("POST /v1/keys/remove", KeyOperation.Remove),
    ];

    private HttpError? Info(HttpRequest request) => request.Parameters.Rest() ?? request.Reply(
        ReportJson.Info(
            new JsonWriter(),
            ReportJson.Sections(agent.Stats(), new RpcMembers(agent.Members(), isDetailed: true))));

    private HttpError? ListAlarms(HttpRequest request)
    {
        if (request.Parameters.Rest() is { } error)
        {
            return error;
        }

        request.Hold();
        agent.FindAlarms(report =>
            request.Reply(AlarmJson.AddFields(new JsonWriter().BeginObject(), report).EndObject()));
        return null;
    }

    private HttpError? ListHandlers(HttpRequest request) => request.Parameters.Rest()
        ?? request.Reply(ReportJson.Handlers(new JsonWriter(), agent.Handlers().Handlers));

    private HttpError? ForceLeave(HttpRequest request)
    {
        bool prune = false;
        MemberInfo? member = agent.MembersOfCluster().FirstOrDefault(one => one.Name == request.Name);
        HttpError? error = request.Parameters.Take("prune", ref prune) ?? request.Parameters.Rest()
            ?? (member is null ? MemberEndpoints.Unknown(404, request.Name)
                : prune ? gate.CheckControl("prune")
                : member.Status is MemberStatus.Failed or MemberStatus.Left ? null
                : gate.CheckControl("a member that has not failed"));
        return error ?? Call(request, done => agent.ForceLeave(done, request.Name.Span, prune));
    }

    private HttpError? Join(HttpRequest request)
    {
        bool replay = false;
        List<ByteString> addresses = request.Parameters.TakeAll("address");
        HttpError? rejection = request.Parameters.Take("replay", ref replay) ?? request.Parameters.Rest()
            ?? Missing(addresses.TrueForAll(static address => address.IsEmpty), "address");
        return rejection ?? Call(request, key: "joined", begin: done => agent.Join(
            (error, count, now) => done(error ?? (count == 0 ? "the agent has reached only itself" : null), count, now),
            addresses,
            replay));
    }

    private HttpError? Leave(HttpRequest request)
    {
        request.IsLeave = true;
        return request.Parameters.Rest() ?? Call(request, done => AgentOperations.Leave(agent, "agent.http", done));
    }

    private HttpError? SetTags(HttpRequest request)
    {
        List<ByteString> delete = request.Parameters.TakeAll("delete");
        return request.Parameters.Take("set", out Tags set, "KEY=VALUE")
            ?? request.Parameters.Rest()
            ?? Missing(set.Count + delete.Count == 0, "set or delete")
            ?? Call(request, done => agent.SetTags(done, set, delete));
    }

    private HttpError? ChangeKeys(HttpRequest request, KeyOperation operation)
    {
        bool isList = operation == KeyOperation.List;
        string key = ByteText.FromBytes(request.Body ?? []).Trim();
        HttpError? rejection = request.Parameters.Rest();
        if (!isList && (Base64Text.Decode(key, out byte[] bytes) is not null
            || bytes.Length is not (16 or 24 or 32)))
        {
            rejection ??= new HttpError(400, "the body must be a key: 16, 24 or 32 bytes in base64");
        }

        if (rejection is null)
        {
            KeyReport report = new();
            request.Hold();
            agent.ChangeKeys(
                (error, _, _) => request.Reply(
                    ReportJson.Keys(new JsonWriter(), report, isList, error), error is null ? 200 : Conflict),
                operation,
                ByteString.FromText(key),
                report);
        }

        return rejection;
    }

    private HttpError? RotateKeys(HttpRequest request)
    {
        bool force = false;
        List<ByteString> allowed = request.Parameters.TakeAll("allow");
        HttpError? rejection = request.Parameters.Take("force", ref force) ?? request.Parameters.Rest();
        if (rejection is null)
        {
            request.Hold();
            agent.RotateKeys(new(force, allowed), (error, steps) => request.Reply(
                ReportJson.Rotation(new JsonWriter(), steps, error), error is null ? 200 : Conflict));
        }

        return rejection;
    }

    public static HttpError? Missing(bool isMissing, string name) =>
        isMissing ? new HttpError(400, $"the parameter {name} is missing") : null;

    /// <summary>Defers the response until the call has finished.</summary>
    /// <param name="key">The name of the call's count in the answer; empty to leave it out.</param>
    private static HttpError? Call(HttpRequest request, Action<CallCompleted> begin, string key = "")
    {
        request.Hold();
        begin((error, count, _) =>
        {
            if (error is not null)
            {
                request.Session.Reject(new HttpError(Conflict, error));
                return;
            }

            JsonWriter json = new JsonWriter().BeginObject();
            request.Reply((key.Length == 0 ? json : json.Number(ByteText.ToBytes(key), count)).EndObject());
        });
        return null;
    }

    private HttpRoute Keys(string line, KeyOperation operation) =>
        new(line, HttpRight.Keys, request => ChangeKeys(request, operation)) { TakesBody = true };
}
