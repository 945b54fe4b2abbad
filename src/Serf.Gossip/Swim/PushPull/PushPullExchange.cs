using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Swim.PushPull;

/// <summary>Exchanges the whole state with another node (<c>docs/protocol/wire.md#state-exchange</c>). The
/// dialling side sends its state first, and each side merges the state of the other.</summary>
internal sealed class PushPullExchange(
    SwimContext node, StreamTable streams, PushPullScheduler exchanges, StateMerge merge) : IStreamHandler
{
    // Records are compressed and sent in pieces of about this many bytes.
    private const int PieceSize = 16 * 1024;

    private readonly ByteBuffer _userState = new();
    private SwimStream? _served;
    private int _servedUserSize;

    /// <summary>The node is answering a state exchange that a peer began.</summary>
    public bool IsServing => _served is not null;

    /// <summary>The node is merging the state of a peer that it joins.</summary>
    public bool IsJoining { get; private set; }

    /// <summary>The peer that this node has dialled, while it writes its state for it.</summary>
    public NodeAddress? DialledPeer { get; private set; }

    /// <summary>The peer's state of the layer above, while this node writes its answer.</summary>
    public ReadOnlySpan<byte> ServedUserState =>
        _served is null ? default : _served.Reader.Body[^_servedUserSize..];

    /// <summary>Answers with the state that this node had before the merge.</summary>
    /// <returns>Null, or the reason why the message cannot be read.</returns>
    public string? Serve(SwimStream stream, Instant now)
    {
        MsgpackReader reader = new(stream.Reader.Body);
        if (WireCodec.Read(ref reader, out PushPullHeader header) != ReadStatus.Ok)
        {
            return StateMerge.Undecodable;
        }

        // A list of join addresses may include this node's own. The layer above must not take that for a peer.
        if (streams.TryRecordReflection(stream.Peer))
        {
            SendState(stream, header.Join, isForItself: true);
            return null;
        }

        _served = stream;
        _servedUserSize = (int)header.UserStateSize;
        SendState(stream, header.Join);
        string? error = merge.Merge(stream.Reader.Body, stream, header.Join, now);
        _served = null;
        if (error is not null)
        {
            node.ThrottledLog.Write(
                now, LogLevel.Err, $"memberlist: Failed push/pull merge: {error} from={stream.Peer}");
        }

        return null;
    }

    void IStreamHandler.Connected(SwimStream stream, Instant now)
    {
        node.Metrics.Add(Metric.StreamConnected, 1);
        DialledPeer = stream.Peer;
        SendState(stream, stream.IsJoin);
        DialledPeer = null;
        streams.AwaitResponse(stream, node.Options.TcpTimeout, now);
    }

    void IStreamHandler.Complete(SwimStream stream, Instant now)
    {
        string? error;
        switch (stream.Reader.Type)
        {
            case MessageType.Err:
                bool isReadable = WireCodec.Read(stream.Reader.Body, out ErrReply reply) == ReadStatus.Ok;
                error = "remote error: " + (isReadable ? SwimContext.Shown(reply.Error) : "undecodable");
                break;
            case MessageType.PushPull:
                IsJoining = stream.IsJoin;
                error = merge.Merge(stream.Reader.Body, stream, stream.IsJoin, now);
                IsJoining = false;
                if (stream.IsJoin)
                {
                    exchanges.FollowJoin(now);
                }

                break;
            default:
                error = $"received invalid msgType ({(int)stream.Reader.Type}), expected pushPullMsg (6)";
                break;
        }

        streams.Close(stream, error, now);
    }

    void IStreamHandler.Ended(SwimStream stream, string? error, Instant now)
    {
        node.Metrics.Add(Metric.PushPullTime, (now - stream.BegunAt).TotalMilliseconds);
        if (stream.OnCompleted is { } onCompleted)
        {
            onCompleted(new PeerOutcome(error, stream.IsToItself));
        }
        else if (error is not null)
        {
            node.Log.Write(LogLevel.Err, $"memberlist: Push/Pull with {stream.Peer} failed: {error}");
        }
    }

    /// <summary>Sends a record of every member, and the state of the layer above.</summary>
    /// <param name="isForItself">The state of the layer above is left out.</param>
    private void SendState(SwimStream stream, bool isJoin, bool isForItself = false)
    {
        _userState.Clear();
        if (!isForItself)
        {
            node.Observer.WriteLocalState(isJoin, _userState);
        }

        using ByteBuffer output = new();
        GossipStreamWriter writer = streams.BeginMessage(
            stream, output, (int)node.Members.RecordSize + _userState.Length);
        ByteBuffer piece = node.Scratch;
        piece.Clear();
        piece.WriteByte((byte)MessageType.PushPull);
        PushPullHeader header = new()
        {
            NodeCount = node.Members.Count, UserStateSize = _userState.Length, Join = isJoin,
        };
        piece.Advance(WireCodec.Write(header, piece.GetSpan(WireCodec.SizeOf(header))));
        long size = _userState.Length;
        foreach (SwimMember member in node.Members.List)
        {
            AppendRecord(member, piece);
            if (piece.Length >= PieceSize)
            {
                size += piece.Length;
                writer.Write(piece.Written);
                piece.Clear();
            }
        }

        CountState(size + piece.Length);
        writer.Write(piece.Written);
        writer.Write(_userState.Written);

        // The state may have grown to megabytes. The next exchange is half a minute away.
        _userState.Dispose();
        streams.WarnOfSize("Local", streams.EndMessage(stream, output));
    }

    public static void AppendRecord(SwimMember member, ByteBuffer piece)
    {
        Span<byte> ip = stackalloc byte[16];
        Span<byte> versions = stackalloc byte[NodeVersions.Size];
        member.Versions.Write(versions);
        NodeRecord record = new()
        {
            Name = member.Name.Span,
            Address = ip[..member.Address.WriteIp(ip)],
            Port = member.Address.Port,
            Meta = member.WireMeta,
            Incarnation = member.Incarnation,
            State = (long)member.State,
            Versions = versions,
        };
        piece.Advance(WireCodec.Write(record, piece.GetSpan(WireCodec.SizeOf(record))));
    }

    /// <param name="size">Bytes of the state that is sent, before compression.</param>
    public void CountState(long size)
    {
        node.Metrics.Add(Metric.LocalStateSize, size);
        node.Metrics.Add(Metric.NodesAlive, node.Members.CountOf(MemberState.Alive));
        node.Metrics.Add(Metric.NodesSuspect, node.Members.CountOf(MemberState.Suspect));
        node.Metrics.Add(Metric.NodesDead, node.Members.CountOf(MemberState.Dead));
        node.Metrics.Add(Metric.NodesLeft, node.Members.CountOf(MemberState.Left));
    }
}
