using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster.History;
using Serf.Formats.Json;
using Serf.Formats.Results;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;

namespace Serf.Http.Endpoints;

/// <summary>One client that reads the history (<c>docs/http.md#other-requests</c>).</summary>
internal sealed class HistoryFeed(HttpSession session, IClientAgent agent, EventFeeds feeds, HistoryView view)
    : IHistorySink, IHttpFeed
{
    private bool _hasBegun;
    private bool _isOver;

    public bool HasRoom => session.HasRoom;

    public static HttpError? Begin(HttpRequest request, IClientAgent agent, EventFeeds feeds)
    {
        TimeSpan since = TimeSpan.FromHours(1);
        bool follow = false;
        int last = 0;
        string name = request.Parameters.Take("name").ToString();
        List<string> nodes = request.Parameters.TakeAll("node").ConvertAll(static node => node.ToString());
        RpcMembers members = new(agent.Members());
        HistoryView view = new(members, NodeNames.In(nodes, members), feeds.Node.ToString());
        HttpError? rejection = request.Parameters.Take("since", ref since)
            ?? request.Parameters.Take("follow", ref follow)
            ?? request.Parameters.Take("last", Limits.HistoryCountMax, ref last)
            ?? request.Parameters.Rest()
            ?? (follow && view.Error is { } error ? new HttpError(400, error)
                : feeds.HasRoom ? null
                : new HttpError(503, "too many clients follow events"));
        if (rejection is not null)
        {
            return rejection;
        }

        // For a node that is not a member, the answer begins with its first entry.
        HistoryFeed feed = new(request.Session, agent, feeds, view);
        request.Session.Hold(feed);
        if (view.Error is not null || feed.TryBegin())
        {
            feeds.Others.Add(feed);
            agent.ReadHistory(view.Request(since, name, follow, last), feed);
        }

        return null;
    }

    public void Add(HistoryEntry entry)
    {
        if (view.Takes(entry) && TryBegin())
        {
            session.Send(Encoding.UTF8.GetBytes(view.Json(entry)));
        }
    }

    public void Ended(string error = "")
    {
        feeds.Others.Remove(this);
        if (!_hasBegun && !_isOver)
        {
            session.Reject(new HttpError(400, view.Error ?? error));
        }
        else if (!_isOver)
        {
            SendError();
            session.End();
        }
    }

    public void Abandoned()
    {
        _isOver = true;
        feeds.Others.Remove(this);
        agent.AbandonRecords(this);
    }

    // Only the whole history tells that a name in a list is no former member's either.
    private void SendError()
    {
        if (view.Error is { } error)
        {
            using JsonWriter json = new();
            json.BeginObject().Text("error"u8, error).EndObject();
            session.Send(Encoding.UTF8.GetBytes(json.Take() + "\n"));
        }
    }

    /// <returns>Whether the client accepts entries.</returns>
    private bool TryBegin()
    {
        if (!_hasBegun && !_isOver)
        {
            _hasBegun = true;
            _isOver = !session.Begin(HttpRouter.LinesType, this);
        }

        return !_isOver;
    }
}
