using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster;
using Serf.Coordinates;
using Serf.Primitives;
using Serf.Rpc;
using Serf.Wire;

namespace Serf.Agent.Http;

/// <summary>Members, events and queries over HTTP (<c>docs/http.md</c>).</summary>
internal sealed class HttpCalls(IClientAgent agent, EventFeeds feeds)
{
    private const string EventStreamType = "text/event-stream";

    private readonly JsonBytes _json = new();

    public HttpRefusal? ListMembers(HttpSession session, HttpParameters parameters)
    {
        HttpRefusal? refusal = parameters.Take("tag", out Tags tags);
        MembersFilteredRequest request = new(tags, parameters.Take("status"), parameters.Take("name"));
        refusal ??= parameters.Rest();
        if (refusal is not null)
        {
            return refusal;
        }

        if (MemberFilter.Select(request, agent, out List<MemberInfo> selected) is { } error)
        {
            return new HttpRefusal(400, error);
        }

        _json.Clear();
        _json.BeginObject();
        MemberJson.WriteAll(new RpcMembers(selected, isDetailed: true), _json);
        Reply(session);
        return null;
    }

    public HttpRefusal? ListCoordinates(HttpSession session)
    {
        _json.Clear();
        _json.BeginObject();
        _json.Key("coordinates"u8);
        _json.BeginArray();
        foreach (MemberInfo member in agent.Members())
        {
            if (agent.GetCoordinate(member.Name.Span) is { IsValid: true } coordinate)
            {
                Write(member.Name, coordinate);
            }
        }

        _json.EndArray();
        Reply(session);
        return null;
    }

    /// <summary>Follows events. A client that names its last event gets the later ones first.</summary>
    public HttpRefusal? Follow(HttpSession session, HttpParameters parameters, ReadOnlySpan<byte> lastEvent)
    {
        bool withMembers = false;
        ByteString types = parameters.Take("type");
        int recentCount = 0;
        HttpRefusal? refusal = parameters.Take("members", ref withMembers)
            ?? parameters.Take("recent", Limits.HistoryCountMax, ref recentCount)
            ?? parameters.Rest();
        List<EventFilter> filters = [.. EventFilter.ParseList(types.Span)];
        List<string> results = [HistoryEntry.Run, HistoryEntry.Done];
        results.RemoveAll(kind => filters.RemoveAll(filter => filter.Type == kind) == 0);
        EventFilter? wrong = filters.Find(static filter => !filter.IsValid || filter.Type == "query");
        EventId last = default;
        if (!lastEvent.IsEmpty && !EventId.TryParse(ByteText.FromBytes(lastEvent), out last))
        {
            refusal ??= new HttpRefusal(400, "Last-Event-ID is no ID of an event");
        }

        refusal ??= wrong is not null ? new HttpRefusal(400, $"no such type of event: {wrong}")
            : feeds.HasRoom ? null
            : new HttpRefusal(503, "too many clients follow events");
        if (refusal is null)
        {
            EventFeed feed = new(session, feeds, filters, results);
            if (session.Begin(EventStreamType, feed))
            {
                feed.Start(lastEvent.IsEmpty ? null : last, withMembers, recentCount);
            }
        }

        return refusal;
    }

    /// <summary>Reports how the handlers of all nodes have run for an event.</summary>
    public HttpRefusal? FollowRuns(HttpSession session, HttpParameters parameters, ByteString id)
    {
        TimeSpan wait = TimeSpan.Zero;
        HttpRefusal? refusal = parameters.Take("wait", ref wait) ?? parameters.Rest();
        return refusal
            ?? (EventId.TryParse(id.ToString(), out EventId parsed)
                ? RunFeed.Begin(session, agent, parsed, wait, first: "")
                : new HttpRefusal(400, "this is no ID of an event"));
    }

    public HttpRefusal? SendEvent(
        HttpSession session, HttpParameters parameters, ByteString name, ReadOnlySpan<byte> body)
    {
        bool coalesce = true;
        TimeSpan expires = TimeSpan.Zero;
        TimeSpan wait = TimeSpan.Zero;
        List<ByteString> nodes = parameters.TakeAll("node");
        HttpRefusal? refusal = parameters.Take("tag", out Tags tags)
            ?? parameters.Take("coalesce", ref coalesce)
            ?? parameters.Take("expires", ref expires)
            ?? parameters.Take("wait", ref wait)
            ?? parameters.Rest();

        // Asked before the event is sent: a client that gets an error sends it again.
        if (refusal is null && wait > TimeSpan.Zero && agent.Obstacle is { } obstacle)
        {
            refusal = new HttpRefusal(503, RpcNames.NotJoined + obstacle);
        }

        if (refusal is not null)
        {
            return refusal;
        }

        Held held = new();
        session.Hold(held);
        uint lifetime = (uint)Math.Min(Math.Ceiling(expires.TotalSeconds), uint.MaxValue);
        byte[]? payload = body.IsEmpty ? null : body.ToArray();
        EventTarget? target = nodes.Count + tags.Count > 0 ? new(nodes, tags) : null;
        EventRequest request = new(name, payload, coalesce, lifetime) { Target = target };
        agent.Publish(request, (id, refused) =>
        {
            string sent = $$"""{"id":"{{id}}"}""" + "\n";
            if (held.IsGone)
            {
                return;
            }

            if (refused is not null)
            {
                session.Refuse(HttpRefusal.Of(refused));
            }
            else if (wait == TimeSpan.Zero)
            {
                session.Reply(200, HttpSite.JsonType, Encoding.ASCII.GetBytes(sent));
            }
            else if (RunFeed.Begin(session, agent, id, wait, sent) is { } fault)
            {
                session.Refuse(fault);
            }
        });
        return null;
    }

    public HttpRefusal? SendQuery(
        HttpSession session, HttpParameters parameters, ByteString name, ReadOnlySpan<byte> body)
    {
        bool wantsAcks = false;
        TimeSpan timeout = TimeSpan.Zero;
        List<ByteString> nodes = parameters.TakeAll("node");
        HttpRefusal? refusal = parameters.Take("tag", out Tags tags)
            ?? parameters.Take("ack", ref wantsAcks)
            ?? parameters.Take("timeout", ref timeout)
            ?? parameters.Rest();
        if (refusal is null && name.Span.StartsWith("_serf_"u8))
        {
            refusal = new HttpRefusal(400, RpcNames.ReservedQueryName);
        }

        return refusal ?? QueryFeed.Begin(session, agent, new QueryParameters
        {
            Name = name,
            Payload = body.IsEmpty ? null : body.ToArray(),
            FilterNodes = nodes,
            FilterTags = tags,
            RequestAck = wantsAcks,
            Timeout = timeout,
        });
    }

    private void Write(ByteString node, Coordinate coordinate)
    {
        _json.BeginObject();
        _json.Text("node"u8, node.Span);
        _json.Key("vec"u8);
        _json.BeginArray();
        foreach (double component in coordinate.Vector)
        {
            _json.Number(component);
        }

        _json.EndArray();
        _json.Number("height"u8, coordinate.Height);
        _json.Number("adjustment"u8, coordinate.Adjustment);
        _json.EndObject();
    }

    private void Reply(HttpSession session)
    {
        _json.EndObject();
        session.Reply(200, HttpSite.JsonType, [.. _json.Written, (byte)'\n']);
    }

    /// <summary>A client that waits for one answer.</summary>
    private sealed class Held : IHttpFeed
    {
        public bool IsGone { get; private set; }

        public void Abandoned() => IsGone = true;
    }
}
