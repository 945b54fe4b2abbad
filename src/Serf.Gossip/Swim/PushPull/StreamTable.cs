using System;
using System.Collections.Generic;
using System.Text;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Swim.PushPull;

/// <summary>All open streams with their time limits, and the limits on those that peers have opened
/// (<c>docs/protocol/wire.md#streams</c>).</summary>
internal sealed class StreamTable(SwimContext node) : SwimPart(node)
{
    /// <summary>Above this size, a state is so near the limit that the operator is warned.</summary>
    private const int StreamSizeWarned = Limits.StreamSizeMax / 5 * 3;

    /// <summary>Push/pulls served at the same time; one more is closed without an answer.</summary>
    public const int PushPullCountMax = 127;

    /// <summary>Gossip streams open at the same time: accepted ones, and as many of our own.</summary>
    public const int StreamCountMax = 512;

    /// <summary>
    /// Bytes that all accepted streams together buffer while their messages are incomplete: a dozen full
    /// states.
    /// </summary>
    public const int StreamTotalSizeMax = 256 * 1024 * 1024;

    /// <summary>
    /// Bytes per second that keep a message from timing out. A byte now and then must not hold a stream open.
    /// </summary>
    private const int ReceiveRateMin = 1000;

    /// <summary>Bytes per second at which a message of this node is taken to leave: 64 kbit/s.</summary>
    private const int SendRateMin = 8000;

    private readonly Dictionary<long, SwimStream> _all = [];
    private readonly DeadlineIndex<SwimStream> _deadlines = new();
    private readonly GossipStreamWriter _writer = new(
        node.Options.Label.Span, node.Options.Compression, node.Options.Encryption);

    private long _lastId;
    private int _servedPushPullCount;
    private int _acceptedCount;
    private long _acceptedSize;

    public override Instant Deadline => _deadlines.Earliest;

    /// <summary>The part for each <see cref="StreamKind"/>. Set once, before any stream is opened.</summary>
    public IStreamHandler[] Users { get; set; } = [];

    /// <summary>
    /// This node may dial one more stream. Accepted streams have a limit of their own, so that peers cannot
    /// use up this limit.
    /// </summary>
    public bool CanDial => _all.Count - _acceptedCount < StreamCountMax;

    /// <summary>An accepted stream may wait for a further call.</summary>
    public bool HasRoomForIdle => _acceptedCount <= StreamCountMax / 4;

    /// <summary>Until then a long message counts as arriving from the peer's host.</summary>
    public Instant ReceivingUntil(in NodeAddress peer)
    {
        Instant until = Instant.LongAgo;
        foreach (SwimStream stream in _all.Values)
        {
            until = stream.Peer.HasSameIp(peer) ? Instant.Max(until, stream.ReceivingUntil) : until;
        }

        return until;
    }

    public StreamId Accept(in NodeAddress source, Instant now)
    {
        if (_acceptedCount >= StreamCountMax)
        {
            // An honest exchange takes milliseconds. The oldest stream therefore makes room, so that idle
            // connections cannot keep joiners out.
            Close(FindAccepted(isLargest: false), "closed to make room for a newer stream", now);
        }

        Node.Metrics.Add(Metric.StreamAccepted, 1);
        Node.Log.Write(LogLevel.Debug, $"memberlist: Stream connection from={source}");
        SwimStream stream = new(StreamKind.Accepted, source, Node.Options) { IsConnected = true };
        _acceptedCount++;
        return Add(stream, now + Node.Options.TcpTimeout);
    }

    /// <summary>Opens a stream to its peer.</summary>
    public StreamId Dial(SwimStream stream, Instant deadline)
    {
        stream.BegunAt = Node.Now;
        Add(stream, deadline);
        Node.Effects.OpenStream(stream.Id, stream.Peer);
        return stream.Id;
    }

    public void Connected(StreamId id, in NodeAddress local, Instant now)
    {
        if (_all.TryGetValue(id.Value, out SwimStream? stream) && !stream.IsConnected)
        {
            stream.IsConnected = true;
            stream.Local = local;
            Node.Requests.RecordHandshake(stream.Peer, now - stream.BegunAt);
            UserOf(stream).Connected(stream, now);
        }
    }

    public bool IsConnected(StreamId id) => _all.TryGetValue(id.Value, out SwimStream? stream) && stream.IsConnected;

    public StreamKind? KindOf(StreamId id) => _all.GetValueOrDefault(id.Value)?.Kind;

    public void Received(StreamId id, ReadOnlySpan<byte> bytes, Instant now)
    {
        while (!bytes.IsEmpty && _all.TryGetValue(id.Value, out SwimStream? stream))
        {
            bytes = bytes[^Read(stream, bytes, now)..];
        }
    }

    /// <summary>The peer has closed its side.</summary>
    public void ReceivedEnd(StreamId id, Instant now)
    {
        if (_all.TryGetValue(id.Value, out SwimStream? stream))
        {
            stream.Reader.ReceiveEnd();
            Reject(stream, now);
        }
    }

    /// <summary>The host has closed the stream.</summary>
    public void Failed(StreamId id, string reason, bool isRefused, Instant now)
    {
        if (_all.TryGetValue(id.Value, out SwimStream? stream))
        {
            stream.IsRefused = isRefused;
            Forget(stream);
            UserOf(stream).Ended(stream, reason, now);
        }
    }

    public override void Advance(Instant now)
    {
        while (_deadlines.First is { } stream && stream.Deadline <= now)
        {
            // On a thin link, the responses to other calls may hold this one up.
            Instant until = stream.OwnCall is null ? stream.ReceivingUntil : ReceivingUntil(stream.Peer);
            if (until > now)
            {
                _deadlines.Set(stream, until);
                continue;
            }

            stream.HasTimedOut = true;
            Close(stream, $"{(stream.IsConnected ? "read" : "dial")} tcp {stream.Peer}: i/o timeout", now);
        }
    }

    /// <summary>The next phase of the stream has begun.</summary>
    public void ExtendTime(SwimStream stream, Instant now) =>
        _deadlines.Set(stream, now + Node.Options.TcpTimeout);

    /// <summary>Limits the time until the first byte of a response, from when the peer has the whole request.</summary>
    public void AwaitResponse(SwimStream stream, TimeSpan timeout, Instant now) =>
        _deadlines.Set(stream, now + timeout + TimeSpan.FromSeconds(stream.SentSize / SendRateMin));

    /// <summary>The peer has one more message for the accepted stream.</summary>
    public void AwaitNext(SwimStream stream, Instant now)
    {
        _acceptedSize -= stream.CountedSize;
        stream.CountedSize = 0;
        if (stream is { IsKept: true, IsServedPushPull: true })
        {
            stream.IsServedPushPull = false;
            _servedPushPullCount--;
        }

        stream.ReadNext();
        ExtendTime(stream, now);
    }

    /// <summary>Marks the exchange whose other end is <paramref name="peer"/>: this node has reached
    /// itself.</summary>
    /// <returns>False if there is no such exchange.</returns>
    public bool TryRecordReflection(in NodeAddress peer)
    {
        bool isFound = false;
        foreach (SwimStream stream in _all.Values)
        {
            if (!stream.Local.IsNone && stream.Local == peer)
            {
                stream.IsToItself = true;
                isFound = true;
            }
        }

        return isFound;
    }

    /// <summary>Sends one whole message.</summary>
    public void Send(SwimStream stream, ReadOnlySpan<byte> message)
    {
        using ByteBuffer output = new();
        BeginMessage(stream, output).Write(message);
        EndMessage(stream, output);
    }

    /// <summary>Begins a message that is written in pieces.</summary>
    /// <param name="output">Not to be touched before <see cref="EndMessage"/>.</param>
    /// <param name="sizeHint">The size of the message, roughly.</param>
    /// <param name="isPacked">As for <see cref="GossipStreamWriter.Begin"/>.</param>
    public GossipStreamWriter BeginMessage(
        SwimStream stream, ByteBuffer output, int sizeHint = 0, bool isPacked = false)
    {
        bool isFirst = !stream.IsAccepted && !stream.HasSent;
        stream.HasSent = true;
        _writer.Begin(isFirst, output, sizeHint, stream.Reader.AgreedLabel, isPacked);
        return _writer;
    }

    /// <returns>Bytes sent.</returns>
    public int EndMessage(SwimStream stream, ByteBuffer output)
    {
        _writer.End();
        int size = stream.SentSize = output.Length;
        Node.Metrics.Add(Metric.StreamSent, size);
        Node.Effects.SendStream(stream.Id, output);
        return size;
    }

    public void WarnOfSize(string whose, int size)
    {
        if (size > StreamSizeWarned)
        {
            Node.Log.Write(
                LogLevel.Warn,
                $"memberlist: {whose} node state size is ({size}) limit is ({Limits.StreamSizeMax})");
        }
    }

    /// <param name="error">Null if the stream has done its work.</param>
    public void Close(SwimStream stream, string? error, Instant now)
    {
        Node.Effects.CloseStream(stream.Id);
        Forget(stream);
        UserOf(stream).Ended(stream, error, now);
    }

    /// <summary>Closes a stream without a report to its user.</summary>
    public void Drop(StreamId id)
    {
        if (_all.TryGetValue(id.Value, out SwimStream? stream))
        {
            Node.Effects.CloseStream(id);
            Forget(stream);
        }
    }

    public void DropAll()
    {
        while (_deadlines.First is { } stream)
        {
            Drop(stream.Id);
        }
    }

    private IStreamHandler UserOf(SwimStream stream) => Users[(int)stream.Kind];

    private StreamId Add(SwimStream stream, Instant deadline)
    {
        stream.Id = new StreamId(++_lastId);
        _all.Add(stream.Id.Value, stream);
        _deadlines.Set(stream, deadline);
        return stream.Id;
    }

    private void Forget(SwimStream stream)
    {
        _all.Remove(stream.Id.Value);
        _deadlines.Remove(stream);
        _acceptedCount -= stream.IsAccepted ? 1 : 0;
        _acceptedSize -= stream.CountedSize;
        _servedPushPullCount -= stream.IsServedPushPull ? 1 : 0;
        stream.Reader.Dispose();
        stream.Call?.Close();
    }

    /// <returns>How many of the last bytes belong to the next message.</returns>
    private int Read(SwimStream stream, ReadOnlySpan<byte> bytes, Instant now)
    {
        if (stream.Kind is StreamKind.PushPull or StreamKind.Comparison && !stream.HasReceived)
        {
            // The peer has read this node's state, and begins to answer.
            ExtendTime(stream, now);
        }

        stream.HasReceived = true;
        switch (stream.Reader.Receive(bytes))
        {
            case ReadStatus.NeedMore:
                TimeSpan earned = TimeSpan.FromSeconds((double)bytes.Length / ReceiveRateMin);
                stream.ReceivingUntil = Instant.Min(
                    Instant.Max(stream.ReceivingUntil, now) + earned,
                    now + (stream.OwnCall?.Timeout ?? Node.Options.TcpTimeout));
                Count(stream, now);
                return 0;
            case ReadStatus.Ok:
                int surplusSize = stream.IsKept ? stream.Reader.SurplusSize : 0;
                stream.ReceivingUntil = Instant.LongAgo;
                Complete(stream, now);
                return surplusSize;
            default:
                Reject(stream, now);
                return 0;
        }
    }

    private void Complete(SwimStream stream, Instant now)
    {
        int size = stream.Reader.EncryptedSize;
        if (size > 0 && stream.Reader.Type != MessageType.User)
        {
            Node.Metrics.Add(Metric.RemoteStateSize, size);
        }

        WarnOfSize("Remote", size);
        UserOf(stream).Complete(stream, now);
    }

    private void Reject(SwimStream stream, Instant now)
    {
        GossipStreamReader reader = stream.Reader;
        if (stream.IsAccepted && reader.ErrReply is string text)
        {
            Send(stream, Node.Encode(new ErrReply { Error = Encoding.UTF8.GetBytes(text) }));
        }

        string? error = reader.Error switch
        {
            StreamError.Truncated => stream.IsAccepted ? null : "EOF",
            StreamError.LabelMalformed => "failed to remove label header",
            StreamError.LabelMismatch => "discarding stream with unacceptable label",
            StreamError.UnknownType when stream.IsAccepted =>
                $"{StreamServer.UnknownTypeText} ({(int)reader.Type})",
            StreamError.UnknownType => $"received invalid msgType ({(int)reader.Type})",
            StreamError.TooLarge => reader.ErrReply ?? "message is larger than the limit",
            StreamError.BodyMalformed => "failed to decode the message",
            _ => reader.ErrReply ?? "failed to read the message",
        };
        Close(stream, error, now);
    }

    /// <summary>Counts an accepted stream against the limits while its message is incomplete.</summary>
    private void Count(SwimStream stream, Instant now)
    {
        if (!stream.IsAccepted)
        {
            return;
        }

        // A compressed or sealed message of more than one read is treated as a state exchange: nothing else
        // is that long.
        bool isPushPull = stream.Reader.Type
            is MessageType.PushPull or MessageType.Compress or MessageType.Encrypt
            or MessageType.Digest or MessageType.Difference;
        if (isPushPull && !stream.IsServedPushPull)
        {
            if (_servedPushPullCount >= PushPullCountMax)
            {
                Close(stream, "too many pending push/pull requests", now);
                return;
            }

            stream.IsServedPushPull = true;
            _servedPushPullCount++;
        }

        int size = stream.Reader.MemorySize;
        _acceptedSize += size - stream.CountedSize;
        stream.CountedSize = size;
        if (_acceptedSize > StreamTotalSizeMax)
        {
            Close(FindAccepted(isLargest: true), "too many bytes in unfinished streams", now);
        }
    }

    /// <summary>
    /// Finds the largest accepted stream, or just the oldest. Among equally large streams, the oldest wins.
    /// </summary>
    private SwimStream FindAccepted(bool isLargest)
    {
        SwimStream? found = null;
        foreach (SwimStream stream in _all.Values)
        {
            if (stream.IsAccepted)
            {
                int more = found is null ? 1 : isLargest ? stream.CountedSize - found.CountedSize : 0;
                found = more > 0 || (more == 0 && stream.Id.Value < found!.Id.Value) ? stream : found;
            }
        }

        Invariant.Holds(found is not null);
        return found;
    }
}
