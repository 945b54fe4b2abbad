using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Deploys.Runs;
using Serf.Formats.Json;
using Serf.Hosts.History;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Http.Endpoints;

/// <summary>
/// The clients that follow events, and the text of the newest event, which is the same for all. Node thread
/// only.
/// </summary>
/// <param name="past">Keeps the events.</param>
/// <param name="node">The name of this node.</param>
/// <param name="members">Returns the current members.</param>
internal sealed class EventFeeds(IPastEvents past, ByteString node, Func<IReadOnlyList<MemberInfo>> members)
    : IEventFeeds
{
    /// <summary>
    /// HTTP connections that follow events, read the history or wait for members. The remaining connections
    /// stay free for health checks and metrics.
    /// </summary>
    public const int FeedCountMax = 192;

    // HTTP clients that follow output. The node's remaining places stay free for `serf run`.
    private const int OutputReaderCountMax = 24;
    private const int ReadOnlyOutputReaderCountMax = 16;

    private readonly List<EventFeed> _feeds = [];
    private readonly Dictionary<uint, ByteString> _senders = [];
    private readonly JsonWriter _json = new();
    private readonly ByteBuffer _piece = new();
    private UserEvent? _written;

    public IPastEvents Past => past;

    public ByteString Node => node;

    public LastEventsByName ByName { get; } = new(past);

    /// <summary>Clients that read the history, or wait for a change of members.</summary>
    public List<IHttpFeed> Others { get; } = [];

    /// <summary>Clients that follow the output of an event.</summary>
    public List<IHttpFeed> OutputReaders { get; } = [];

    /// <summary>The position after the newest event since <see cref="Begin"/>.</summary>
    public ulong End { get; private set; }

    /// <summary>The newest event, or the default before the first one. Null until the past was
    /// read.</summary>
    public EventId? LastId { get; private set; }

    /// <summary>Some connections are left for other requests, such as health checks.</summary>
    public bool HasRoom => _feeds.Count + Others.Count < FeedCountMax;

    /// <returns>Null if one more client may follow output.</returns>
    public string? OutputRejection(bool isReadOnly) =>
        OutputReaders.Count < (isReadOnly ? ReadOnlyOutputReaderCountMax : OutputReaderCountMax)
            ? null
            : "too many clients follow output";

    /// <summary>Looks for the newest event. Call this before the first client comes.</summary>
    public void Begin() => past.FindLast(1, position => past.Read(position, (events, _, _) =>
        LastId ??= events is [.., UserEvent last] ? last.Id : default(EventId)));

    public void Add(EventFeed feed) => _feeds.Add(feed);

    public void Remove(EventFeed feed) => _feeds.Remove(feed);

    /// <param name="position">The position of the event in <see cref="Past"/>.</param>
    public void Publish(UserEvent userEvent, ulong position)
    {
        End = position + 1;
        LastId = userEvent.Id;
        ByName.Record(userEvent, position);

        // By index, because a feed may end during the call.
        for (int index = _feeds.Count - 1; index >= 0; index--)
        {
            _feeds[index].Publish(userEvent, position);
        }
    }

    public void Publish(SerfEventKind kind, MemberInfo member)
    {
        // The member may have sent events before this node knew it.
        uint sender = EventOrigin.HashOf(member.Name.Span);
        if (_senders.ContainsKey(sender))
        {
            _senders[sender] = member.Name;
        }

        for (int index = _feeds.Count - 1; index >= 0; index--)
        {
            _feeds[index].Publish(kind, member);
        }

        Others.ForEach(static other => other.MembersChanged());
    }

    public void Publish(HistoryEntry run)
    {
        for (int index = _feeds.Count - 1; index >= 0; index--)
        {
            _feeds[index].Publish(run);
        }
    }

    /// <summary>A record with the current members. Valid until the next call.</summary>
    /// <param name="last">The last event that the client has received or did not want; null to leave its ID
    /// out.</param>
    public ReadOnlySpan<byte> Members(EventId? last)
    {
        _json.Clear();
        _json.BeginObject();
        _json.Text("event"u8, "members"u8);
        _json.Text("node"u8, node.Span);
        MemberJson.WriteAll(new RpcMembers(members(), isDetailed: true), _json);
        return EndPiece(last is { } id ? Encoding.ASCII.GetBytes(id.ToString()) : default);
    }

    /// <summary>A record with the change of a member. Valid until the next call.</summary>
    public ReadOnlySpan<byte> PieceOf(SerfEventKind kind, MemberInfo member)
    {
        BeginPiece(kind.Label(), DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        MemberJson.WriteAll(new RpcMembers([member], isDetailed: true), _json);
        return EndPiece(default);
    }

    /// <summary>
    /// A record with the run of a handler, or the end of a job. Valid until the next call.
    /// </summary>
    public ReadOnlySpan<byte> PieceOf(HistoryEntry run)
    {
        BeginPiece(run.Kind, run.At);
        _json.Text("id"u8, run.Id.ToString());
        if (run.Kind == HistoryEntry.Done)
        {
            _json.Text("node"u8, NameOf(run.Sender).Span);
            _json.Text("outcome"u8, run.Detail);
            _json.Key("again"u8).Bool(run.IsAgain);
            return EndPiece(default);
        }

        _json.Text("command"u8, run.Command);
        _json.Text("failure"u8, run.Detail);
        _json.Number("milliseconds"u8, (long)run.Duration.TotalMilliseconds);
        _ = run.Signer.Length > 0 ? _json.Text("retry_signer"u8, run.Signer) : _json;
        return EndPiece(default);
    }

    /// <summary>Finds the signers of events; null for none.</summary>
    public SignatureGate? Gate { get; set; }

    /// <summary>Returns this node's tags.</summary>
    public Func<Tags> OwnTags { get; set; } = static () => Tags.Empty;

    /// <summary>Like a handler that is behind, a client gets a stored event if the present tags match.</summary>
    public bool IsForThisNode(UserEvent userEvent) =>
        userEvent.IsForThisNode || userEvent.Target?.Selects(node, OwnTags()) == true;

    /// <returns>Null if the event needs no signature.</returns>
    public Admission? AdmissionOf(UserEvent userEvent) =>
        Gate is null ? null : DeployDelivery.Review(Gate, userEvent, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    /// <summary>A record about events that the client has missed. Valid until the next call.</summary>
    /// <param name="lostCount">0 if it is not known.</param>
    public ReadOnlySpan<byte> Gap(ulong lostCount)
    {
        BeginPiece("gap", 0);
        if (lostCount > 0)
        {
            _json.Number("lost"u8, lostCount);
        }

        return EndPiece(default);
    }

    /// <summary>A record about dropped records of runs and jobs. Valid until the next call.</summary>
    public ReadOnlySpan<byte> ResultGap(ulong lostCount)
    {
        BeginPiece("gap", 0);
        _json.Number("lost_results"u8, lostCount);
        return EndPiece(default);
    }

    /// <summary>A record with a user event. Valid until the next call.</summary>
    /// <param name="cameAt">Time of arrival if the event has no time: milliseconds since 1970, or 0.</param>
    public ReadOnlySpan<byte> PieceOf(UserEvent userEvent, long cameAt)
    {
        // A past event is described anew, because its signature may no longer be valid.
        if (cameAt != 0 && ReferenceEquals(userEvent, _written))
        {
            return _piece.Written;
        }

        string id = userEvent.Id.ToString();
        BeginPiece(EventKinds.TypeOf(userEvent), userEvent.SentAt != 0 ? userEvent.SentAt : cameAt);
        WriteFields(userEvent, id);
        EndPiece(Encoding.ASCII.GetBytes(id));
        _written = userEvent;
        return _piece.Written;
    }

    /// <summary>The line that describes an event or a command before its results.</summary>
    public string LineOf(UserEvent userEvent)
    {
        _json.Clear();
        _json.BeginObject().Text("kind"u8, EventKinds.TypeOf(userEvent));
        WriteFields(userEvent, userEvent.Id.ToString());
        if (userEvent.SentAt != 0 && !EventKinds.PrecedesOutput(userEvent))
        {
            _json.Text("time"u8, Timestamps.Text(userEvent.SentAt));
        }

        return _json.EndObject() + "\n";
    }

    private void WriteFields(UserEvent userEvent, string id)
    {
        _json.Text("id"u8, id);
        EventKinds.WriteContent(userEvent, _json);
        ByteString sender = userEvent.Sender.IsEmpty ? NameOf(userEvent.Origin.Sender) : userEvent.Sender;
        WorkerLine.WriteSender(sender, _json);
        WorkerLine.WriteSigner(AdmissionOf(userEvent), _json);
        EventKinds.WriteFiles(userEvent, _json);
        EventKinds.WriteRollout(userEvent, _json);
        if (userEvent.Target is { } target)
        {
            _json.Text("target"u8, target.ToString());
        }
    }

    private void BeginPiece(string kind, long milliseconds)
    {
        _json.Clear();
        _json.BeginObject();
        _json.Text("event"u8, kind);
        if (milliseconds != 0)
        {
            _json.Text("time"u8, Timestamps.Text(milliseconds));
        }
    }

    private ReadOnlySpan<byte> EndPiece(ReadOnlySpan<byte> id)
    {
        _json.EndObject();
        _written = null;
        _piece.Clear();
        if (!id.IsEmpty)
        {
            _piece.Write("id: "u8);
            _piece.Write(id);
            _piece.WriteByte((byte)'\n');
        }

        _piece.Write("data: "u8);
        _piece.Write(_json.Written);
        _piece.Write("\n\n"u8);
        return _piece.Written;
    }

    // Completions, and events of earlier releases, have the hash of a node's name only.
    private ByteString NameOf(uint hash)
    {
        if (_senders.TryGetValue(hash, out ByteString name) || hash == 0)
        {
            return name;
        }

        _senders.Clear();
        foreach (MemberInfo member in members())
        {
            _senders[EventOrigin.HashOf(member.Name.Span)] = member.Name;
        }

        // A sender that is not a member stays unknown until it joins, and is not looked for with each event.
        name = _senders.GetValueOrDefault(hash);
        _senders[hash] = name;
        return name;
    }
}
