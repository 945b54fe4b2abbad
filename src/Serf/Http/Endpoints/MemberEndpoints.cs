using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Coordinates;
using Serf.Deploys.Http;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Http.Endpoints;

/// <summary>Members over HTTP (<c>docs/http.md#members</c>).</summary>
internal sealed class MemberEndpoints(IClientAgent agent, EventFeeds feeds)
{
    private const double NanosecondsPerMillisecond = 1e6;

    public static MemberInfo? Find(IClientAgent agent, ByteString name) =>
        agent.Members().FirstOrDefault(member => member.Name == name);

    public static HttpError Unknown(int status, ByteString name) =>
        new(status, $"no member is named '{name}'");

    public HttpRoute[] Routes() =>
    [
        new("GET /v1/members", HttpRight.Local, List),
        new("GET /v1/members/*", HttpRight.Local, Show),
        new("GET /v1/coordinates", HttpRight.Read, ListCoordinates),
        new("GET /v1/targets", HttpRight.Monitor, ListTargets),
    ];

    private HttpError? List(HttpRequest request)
    {
        HttpParameters parameters = request.Parameters;
        TimeSpan wait = TimeSpan.Zero;
        bool isSorted = parameters.Has("near");
        bool hasVersion = parameters.Has("version") || parameters.Has("wait");
        ByteString near = parameters.Take("near");
        string version = parameters.Take("version").ToString();
        HttpError? rejection = parameters.Take("wait", ref wait);
        HttpError? invalid = Select(request, out MembersFilteredRequest filter, out List<MemberInfo> found);
        rejection ??= invalid ?? (near.IsEmpty || Find(agent, near) is not null ? null : Unknown(400, near));
        if (rejection is not null)
        {
            return rejection;
        }

        ByteString center = !isSorted ? default : near.IsEmpty ? feeds.Node : near;
        string present = hasVersion ? VersionOf(found) : "";
        if (wait == TimeSpan.Zero || (version.Length > 0 && version != present))
        {
            return request.Reply(Write(found, center, present));
        }

        if (!feeds.HasRoom)
        {
            return new HttpError(503, "too many clients wait");
        }

        // The head goes first, so that spaces can keep a proxy from ending a long wait.
        MemberLongPoll feed = new(request.Session, End);
        if (request.Session.Begin(HttpRouter.JsonType, feed))
        {
            feed.Start(feeds, request.Now + wait);
        }

        return null;

        JsonWriter? End(bool isOver)
        {
            if (MemberFilter.Select(filter, agent, out List<MemberInfo> members) is { } error)
            {
                return new JsonWriter().BeginObject().Text("error"u8, error).EndObject();
            }

            members = members.ConvertAll(new PayloadTags(agent, request.Caller).HideIn);
            string next = VersionOf(members);
            return isOver || next != present ? Write(members, center, next) : null;
        }
    }

    private HttpError? Show(HttpRequest request)
    {
        HttpError? error = request.Parameters.Rest();
        if (error is not null || Find(agent, request.Name) is not { } member)
        {
            return error ?? Unknown(404, request.Name);
        }

        RpcMember shown = new RpcMembers([new PayloadTags(agent, request.Caller).HideIn(member)], isDetailed: true)[0];
        return request.Reply(MemberJson.Begin(shown, new JsonWriter()).EndObject());
    }

    /// <summary>The list that <c>http_sd_configs</c> of Prometheus reads.</summary>
    private HttpError? ListTargets(HttpRequest request)
    {
        int port = 0;
        HttpError? error = request.Parameters.Take("port", ushort.MaxValue, ref port);

        // A member that is expected back stays a target: otherwise no alert could detect that it is down.
        HttpError? invalid = Select(request, out MembersFilteredRequest filter, out List<MemberInfo> found);
        found.RemoveAll(member => member.Address.IsNone
            || (filter.Status.IsEmpty && member.Status != MemberStatus.Alive && !member.IsExpected));

        // After an error Prometheus keeps its targets. An agent that is not ready knows only itself.
        error ??= invalid ?? (port == 0 ? new HttpError(400, "the parameter port is missing")
            : agent.NotReadyReason is { } notReadyReason ? new HttpError(503, RpcErrors.OfNotReady(notReadyReason))
            : null);
        if (error is not null)
        {
            return error;
        }

        JsonWriter json = new JsonWriter().BeginArray();
        foreach (MemberInfo member in found)
        {
            json.BeginObject().Key("targets"u8).Texts([member.Address.WithPort((ushort)port).ToString()]);
            json.Key("labels"u8).BeginObject().Text("__meta_serf_node"u8, member.Name.Span);
            json.Text("__meta_serf_status"u8, member.Status.Label());
            HashSet<string> labels = [];
            foreach ((ByteString key, ByteString value) in member.Tags.Entries)
            {
                byte[] label = [.. "__meta_serf_tag_"u8, .. key.Span];
                for (int index = 0; index < label.Length; index++)
                {
                    label[index] = char.IsAsciiLetterOrDigit((char)label[index]) ? label[index] : (byte)'_';
                }

                if (labels.Add(ByteText.FromBytes(label)))
                {
                    json.Text(label, value.Span);
                }
            }

            json.EndObject().EndObject();
        }

        return request.Reply(json.EndArray());
    }

    private HttpError? ListCoordinates(HttpRequest request)
    {
        if (request.Parameters.Rest() is { } error)
        {
            return error;
        }

        JsonWriter json = new JsonWriter().BeginObject().Key("coordinates"u8).BeginArray();
        foreach (MemberInfo member in agent.Members())
        {
            if (PlaceOf(member.Name) is not { } coordinate)
            {
                continue;
            }

            json.BeginObject().Text("node"u8, member.Name.Span).Key("vec"u8).BeginArray();
            foreach (double component in coordinate.Vector)
            {
                json.Number(component);
            }

            json.EndArray().Number("height"u8, coordinate.Height);
            json.Number("adjustment"u8, coordinate.Adjustment).EndObject();
        }

        return request.Reply(json.EndArray().EndObject());
    }

    // Without the times and reasons of changes, so that it is the same at every node.
    private static string VersionOf(List<MemberInfo> members)
    {
        List<MemberInfo> ordered = [.. members];
        ordered.Sort(static (left, right) => left.Name.CompareTo(right.Name));
        using JsonWriter json = new();
        MemberJson.WriteAll(new RpcMembers(ordered), json);
        return EventId.Of(0, default, json.Written).Hash.ToString("x16", CultureInfo.InvariantCulture);
    }

    /// <summary>Consumes the remaining parameters, which select members.</summary>
    private HttpError? Select(HttpRequest request, out MembersFilteredRequest filter, out List<MemberInfo> found)
    {
        HttpParameters parameters = request.Parameters;
        PayloadTags payloads = new(agent, request.Caller);
        found = [];
        HttpError? rejection = parameters.Take("tag", out Tags tags);
        ByteString status = parameters.Take("status");
        filter = new(tags, status, parameters.Take("name"));
        rejection ??= parameters.Rest() ?? payloads.CheckFilters(tags);
        string? error = rejection is not null
            ? null
            : MemberFilter.CheckStatus(status) ?? MemberFilter.Select(filter, agent, out found);
        found = found.ConvertAll(payloads.HideIn);
        return error is null ? rejection : new HttpError(400, error);
    }

    private Coordinate? PlaceOf(ByteString node) =>
        agent.GetCoordinate(node.Span) is { IsValid: true } coordinate ? coordinate : null;

    /// <param name="center">Orders the members by their distance from this one; empty to not sort by
    /// distance.</param>
    /// <param name="version">Empty to leave it out.</param>
    private JsonWriter Write(List<MemberInfo> members, ByteString center, string version)
    {
        Coordinate? origin = center.IsEmpty ? null : PlaceOf(center);
        List<Neighbour> rows = members.ConvertAll(member => new Neighbour(
            member,
            member.Name == center ? 0
                : origin is not null && PlaceOf(member.Name) is { } place && place.IsCompatibleWith(origin)
                ? origin.NanosecondsTo(place)
                : long.MaxValue));
        if (!center.IsEmpty)
        {
            rows.Sort(static (left, right) => left.Nanoseconds == right.Nanoseconds
                ? left.Member.Name.CompareTo(right.Member.Name)
                : left.Nanoseconds.CompareTo(right.Nanoseconds));
        }

        RpcMembers shown = new(rows.ConvertAll(static row => row.Member), isDetailed: true);
        JsonWriter json = new JsonWriter().BeginObject().Key("members"u8).BeginArray();
        for (int index = 0; index < rows.Count; index++)
        {
            MemberJson.Begin(shown[index], json);
            if (!center.IsEmpty && rows[index].Nanoseconds != long.MaxValue)
            {
                json.Number("rtt_ms"u8, Math.Round(rows[index].Nanoseconds / NanosecondsPerMillisecond, 3));
            }

            json.EndObject();
        }

        json.EndArray();
        return (version.Length == 0 ? json : json.Text("version"u8, version)).EndObject();
    }

    private sealed class Neighbour(MemberInfo member, long nanoseconds)
    {
        public MemberInfo Member => member;

        /// <summary>The largest number if it is not known.</summary>
        public long Nanoseconds => nanoseconds;
    }
}

/// <summary>One client that waits for a change of a list of members.</summary>
/// <param name="poll">Returns the response, or null if nothing has changed. Its argument is true after the
/// timeout.</param>
internal sealed class MemberLongPoll(HttpSession session, Func<bool, JsonWriter?> poll) : IHttpFeed
{
    // Each check scans all members. Frequent changes to unrelated members must not keep the node busy.
    private static readonly TimeSpan _delay = TimeSpan.FromSeconds(1);

    private EventFeeds? _feeds;
    private Instant _end;
    private Instant _nextAt;
    private bool _isChanged;

    public void Start(EventFeeds feeds, Instant end)
    {
        (_feeds, _end) = (feeds, end);
        feeds.Others.Add(this);
    }

    // The node is in the middle of its work. The server calls Advance after it.
    public void MembersChanged()
    {
        _isChanged = true;
        session.AwaitRoom();
    }

    public void Advance(Instant now)
    {
        if (now < _end && (!_isChanged || now < _nextAt))
        {
            return;
        }

        (_isChanged, _nextAt) = (false, now + _delay);
        using JsonWriter? response = poll(now >= _end);
        if (response is not null)
        {
            Abandoned();
            session.Send([.. response.Written, (byte)'\n']);
            session.End();
        }
    }

    public void Abandoned() => _feeds?.Others.Remove(this);
}
