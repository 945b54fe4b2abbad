using System;
using System.Collections.Generic;
using System.Text.Unicode;
using Serf.Cluster.Queries;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Formats.Results;
using Serf.Primitives;
using Serf.Rpc.Server;

namespace Serf.Http.Endpoints;

/// <summary>One client that receives a line for each answer to its query.</summary>
internal sealed class QueryFeed(HttpSession session, IClientAgent agent, ResultAccess access) : IQuerySink, IHttpFeed
{
    private readonly JsonWriter _json = new();

    public static HttpError? Begin(HttpRequest request, IClientAgent agent, QueryParameters parameters)
    {
        // Answers come after this call only.
        QueryFeed feed = new(request.Session, agent, request.Results);
        if (AgentOperations.Query(agent, parameters, feed, mayPing: false) is { } rejection)
        {
            return HttpError.Of(rejection);
        }

        request.Session.Begin(HttpRouter.LinesType, feed);
        return null;
    }

    public void Acked(ByteString name) => Send(RpcNames.Ack, name, null, default);

    public void Answered(ByteString name, byte[]? payload) =>
        Send(RpcNames.Response, name, payload ?? [], "payload"u8);

    public void Silent(ByteString name, QuerySilence reason, byte[]? detail)
    {
        if (reason == QuerySilence.Failed && detail is not null)
        {
            detail = access.PermitQueryFailure(detail);
        }

        if (RpcNames.KindOf(reason) is { } kind)
        {
            Send(kind, name, detail is [] ? null : detail, "detail"u8);
        }
    }

    public void Closing(int askedCount, IReadOnlyList<ByteString> missing)
    {
        foreach (ByteString name in missing)
        {
            Send(RpcNames.Missing, name, null, default);
        }

        _json.Clear();
        _json.BeginObject();
        _json.Text("kind"u8, RpcNames.Done);
        _json.Number("asked"u8, askedCount);
        EndLine();
    }

    public void Ended()
    {
        _json.Dispose();
        session.End();
    }

    public void Abandoned()
    {
        agent.AbandonQuery(this);
        _json.Dispose();
    }

    private void Send(string kind, ByteString node, byte[]? payload, ReadOnlySpan<byte> key)
    {
        _json.Clear();
        _json.BeginObject();
        _json.Text("kind"u8, kind);
        _json.Text("node"u8, node.Span);
        _ = QueryOutcome.Of(kind).IsCounted ? _json : _json.Key("counted"u8).Bool(false);
        if (payload is not null && Utf8.IsValid(payload))
        {
            _json.Text(key, payload);
        }
        else if (payload is not null)
        {
            _json.Text([.. key, .. "_base64"u8], Convert.ToBase64String(payload));
        }

        EndLine();
    }

    private void EndLine()
    {
        _json.EndObject();
        session.Send([.. _json.Written, (byte)'\n']);
    }
}
