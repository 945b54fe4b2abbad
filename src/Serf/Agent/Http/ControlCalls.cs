using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Rpc;
using Serf.Wire;

namespace Serf.Agent.Http;

/// <summary>The agent, its handlers and the keys over HTTP (<c>docs/http.md#control-the-agent</c>).</summary>
internal sealed class ControlCalls(IClientAgent agent, HttpGate gate)
{
    // The request is valid, but the agent or the cluster could not do it.
    private const int Conflict = 409;

    public HttpRefusal? Info(HttpRequest request) => request.Parameters.Rest() ?? request.Reply(
        ReportJson.Info(
            new JsonBytes(),
            ReportJson.Sections(agent.Stats(), new RpcMembers(agent.Members(), isDetailed: true))));

    public HttpRefusal? ListHandlers(HttpRequest request) => request.Parameters.Rest()
        ?? request.Reply(ReportJson.Handlers(new JsonBytes(), agent.Handlers().Handlers));

    public HttpRefusal? Skip(HttpRequest request)
    {
        ByteString command = request.Parameters.Take("command");
        HttpRefusal? refusal = request.Parameters.Rest() ?? Missing(command.IsEmpty, "command");
        if (refusal is null)
        {
            agent.SkipHandler(Begin(request, 404, "skipped"), command.ToString());
        }

        return refusal;
    }

    public HttpRefusal? ForceLeave(HttpRequest request)
    {
        bool prune = false;
        MemberInfo? member = MemberCalls.Find(agent, request.Name);
        HttpRefusal? refusal = request.Parameters.Take("prune", ref prune) ?? request.Parameters.Rest()
            ?? (member is null ? MemberCalls.Unknown(404, request.Name)
                : prune ? gate.CheckControl("prune")
                : member.Status is MemberStatus.Failed or MemberStatus.Left ? null
                : gate.CheckControl("a member that has not failed"));
        if (refusal is null)
        {
            agent.ForceLeave(Begin(request, Conflict), request.Name.Span, prune);
        }

        return refusal;
    }

    public HttpRefusal? Join(HttpRequest request)
    {
        bool replay = false;
        List<ByteString> addresses = request.Parameters.TakeAll("address");
        HttpRefusal? refusal = request.Parameters.Take("replay", ref replay) ?? request.Parameters.Rest()
            ?? Missing(addresses.TrueForAll(static address => address.IsEmpty), "address");
        if (refusal is null)
        {
            CallEnded ended = Begin(request, Conflict, "joined");
            agent.Join(
                (error, count, now) =>
                    ended(error ?? (count == 0 ? "the agent has reached only itself" : null), count, now),
                addresses,
                replay);
        }

        return refusal;
    }

    public HttpRefusal? Leave(HttpRequest request)
    {
        HttpRefusal? refusal = request.Parameters.Rest();
        if (refusal is null)
        {
            agent.Log.Write(LogLevel.Info, "agent.http: Graceful leave triggered");
            agent.Leave(Begin(request, Conflict));
        }

        return refusal;
    }

    public HttpRefusal? SetTags(HttpRequest request)
    {
        List<ByteString> delete = request.Parameters.TakeAll("delete");
        HttpRefusal? refusal = request.Parameters.Take("set", out Tags set, "KEY=VALUE")
            ?? request.Parameters.Rest()
            ?? Missing(set.Count + delete.Count == 0, "set or delete");
        if (refusal is null)
        {
            agent.SetTags(Begin(request, Conflict), set, delete);
        }

        return refusal;
    }

    public HttpRefusal? ChangeKeys(HttpRequest request, KeyOperation operation)
    {
        bool isList = operation == KeyOperation.List;
        string key = ByteText.FromBytes(request.Body ?? []).Trim();
        HttpRefusal? refusal = request.Parameters.Rest();
        if (!isList && (Base64Text.TryDecode(key, out byte[] bytes) is not null
            || bytes.Length is not (16 or 24 or 32)))
        {
            refusal ??= new HttpRefusal(400, "the body must be a key: 16, 24 or 32 bytes in base64");
        }

        if (refusal is null)
        {
            KeyReport report = new();
            request.Hold();
            agent.ChangeKeys(
                (error, _, _) => request.Reply(
                    ReportJson.Keys(new JsonBytes(), report, isList, error), error is null ? 200 : Conflict),
                operation,
                ByteString.FromText(key),
                report);
        }

        return refusal;
    }

    public HttpRefusal? RotateKeys(HttpRequest request)
    {
        bool force = false;
        List<ByteString> allowed = request.Parameters.TakeAll("allow");
        HttpRefusal? refusal = request.Parameters.Take("force", ref force) ?? request.Parameters.Rest();
        if (refusal is null)
        {
            request.Hold();
            agent.RotateKeys(new(force, allowed), (error, steps) => request.Reply(
                ReportJson.Rotation(new JsonBytes(), steps, error), error is null ? 200 : Conflict));
        }

        return refusal;
    }

    private static HttpRefusal? Missing(bool isMissing, string name) =>
        isMissing ? new HttpRefusal(400, $"the parameter {name} is missing") : null;

    /// <summary>Defers the response until the call has finished.</summary>
    /// <param name="failure">The status for an error.</param>
    /// <param name="key">The name of the call's count in the answer; empty to leave it out.</param>
    private static CallEnded Begin(HttpRequest request, int failure, string key = "")
    {
        request.Hold();
        return (error, count, _) =>
        {
            if (error is not null)
            {
                request.Session.Refuse(new HttpRefusal(failure, error));
                return;
            }

            JsonBytes json = new JsonBytes().BeginObject();
            request.Reply((key.Length == 0 ? json : json.Number(ByteText.ToBytes(key), count)).EndObject());
        };
    }
}
