using System;
using System.Buffers.Binary;
using System.Numerics;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Swim.PushPull;

/// <summary>
/// Regular state exchanges between nodes of this program: a digest goes first, and then only what differs
/// (<c>docs/protocol/gossip.md#exchange-by-difference</c>). If a comparison is not possible, the dialling
/// side exchanges whole states.
/// </summary>
internal sealed class DeltaExchange(
    SwimContext node, StreamTable streams, PushPullScheduler exchanges, PushPullExchange whole, StateMerge merge)
    : IStreamHandler
{
    /// <summary>
    /// Member records of a state exchange by difference. They are in memory twice while they are compressed,
    /// which a whole state is not.
    /// </summary>
    private const int DeltaSizeMax = 4 * 1024 * 1024;

    private readonly ByteBuffer _content = new();
    private readonly ByteBuffer _expanded = new();
    private readonly ByteBuffer _userState = new();
    private readonly ByteBuffer _user = new();

    /// <summary>The node is answering a state exchange that a peer began.</summary>
    public bool IsServing { get; private set; }

    /// <summary>Receives the digest of a peer, and answers with what differs.</summary>
    /// <returns>True if the peer has to send its part.</returns>
    public bool Serve(SwimStream stream, Instant now)
    {
        Span<ulong> sums = stackalloc ulong[BucketChecksums.Count];
        if (!TryGetContent(stream, out ReadOnlySpan<byte> content)
            || !StateDigest.TryRead(content, sums, out StateDigest digest))
        {
            return false;
        }

        // Without an answer, the peer begins an exchange of whole states.
        IsServing = true;
        bool isWanting = false;
        ulong buckets = node.Members.Sums.Differing(sums);
        _userState.Clear();
        _user.Clear();
        if (IsShort(buckets)
            && node.Observer.CompareState(digest.UserState, digest.UserDigest, _userState, _user))
        {
            isWanting = buckets != 0 || _user.Length > 0;
            Send(stream, buckets, isWanting);
            if (isWanting)
            {
                streams.AwaitNext(stream, now);
                stream.IsCompared = true;
            }
            else if (!digest.UserState.IsEmpty)
            {
                node.Observer.MergeRemoteState(digest.UserState, join: false, stream.Id, now);
            }
        }

        IsServing = false;
        Release();
        return isWanting;
    }

    /// <summary>Receives the part that the peer was asked for.</summary>
    /// <returns>Null, or the reason why the message was refused.</returns>
    public string? ServeRest(SwimStream stream, Instant now)
    {
        string? error = StateMerge.Undecodable;
        if (TryGetContent(stream, out ReadOnlySpan<byte> content)
            && StateDifference.TryRead(content, _expanded, out StateDifference difference))
        {
            IsServing = true;
            error = merge.Merge(difference.State, stream, isJoin: false, now);
            IsServing = false;
        }

        Release();
        return error;
    }

    void IStreamHandler.Connected(SwimStream stream, Instant now)
    {
        node.Metrics.Add(Metric.StreamConnected, 1);
        _userState.Clear();
        _user.Clear();
        node.Observer.WriteDigest(_userState, _user);
        _content.Clear();
        StateDigest digest = new() { UserState = _userState.Written, UserDigest = _user.Written };
        digest.Write(node.Members.Sums, _content);
        SendContent(stream, MessageType.Digest);
        streams.ExtendTime(stream, now);
        Release();
    }

    void IStreamHandler.Complete(SwimStream stream, Instant now)
    {
        string? error = StateMerge.Undecodable;
        if (stream.Reader.Type == MessageType.Difference
            && TryGetContent(stream, out ReadOnlySpan<byte> content)
            && StateDifference.TryRead(content, _expanded, out StateDifference difference)
            && (difference.Wanted.IsEmpty || TrySendWanted(stream, difference.Wanted)))
        {
            stream.IsCompared = true;
            error = merge.Merge(difference.State, stream, isJoin: false, now);
        }

        Release();
        streams.Close(stream, error, now);
    }

    void IStreamHandler.Ended(SwimStream stream, string? error, Instant now)
    {
        node.Metrics.Add(Metric.PushPullTime, (now - stream.BegunAt).TotalMilliseconds);
        bool isRefused = stream.IsConnected && !stream.IsCompared
            && now - stream.BegunAt < node.Options.TcpTimeout;
        if (error is not null && isRefused && exchanges.CanBegin)
        {
            node.Log.Write(LogLevel.Debug, $"memberlist: {stream.Peer} did not compare states: {error}");
            exchanges.Begin(stream.PeerName, stream.Peer, now, onCompleted: stream.OnCompleted);
        }
        else if (stream.OnCompleted is { } onCompleted)
        {
            onCompleted(new PeerOutcome(error));
        }
        else if (error is not null)
        {
            node.Log.Write(LogLevel.Err, $"memberlist: Push/Pull with {stream.Peer} failed: {error}");
        }
    }

    private static bool TryGetContent(SwimStream stream, out ReadOnlySpan<byte> content)
    {
        MsgpackReader reader = new(stream.Reader.Body);
        bool isWhole = WireCodec.Read(ref reader, out UserStreamHeader _) == ReadStatus.Ok;
        content = isWhole ? reader.Remaining : default;
        return isWhole;
    }

    // A longer state takes less memory in an exchange of whole states, which compresses it while writing.
    private bool IsShort(ulong buckets) =>
        node.Members.RecordSize / BucketChecksums.Count * BitOperations.PopCount(buckets)
            <= DeltaSizeMax;

    /// <summary>
    /// Sends the records that a peer wants. This node still has its state from before the merge.
    /// </summary>
    private bool TrySendWanted(SwimStream stream, ReadOnlySpan<byte> wanted)
    {
        _userState.Clear();
        _user.Clear();
        if (!BinaryPrimitives.TryReadUInt64LittleEndian(wanted, out ulong buckets) || !IsShort(buckets)
            || !node.Observer.WriteWantedState(wanted[sizeof(ulong)..], _userState))
        {
            return false;
        }

        Send(stream, buckets, isWanting: false);
        return true;
    }

    /// <summary>Sends the members of some buckets and the state of the layer above.</summary>
    /// <param name="isWanting">Asks for the same buckets of the peer, and for what the layer above
    /// wants.</param>
    private void Send(SwimStream stream, ulong buckets, bool isWanting)
    {
        using ByteBuffer records = new();
        int count = 0;
        for (int index = 0; index < node.Members.Count && buckets != 0; index++)
        {
            SwimMember member = node.Members[index];
            if (((buckets >> member.Bucket) & 1) != 0)
            {
                PushPullExchange.AppendRecord(member, records);
                count++;
            }
        }

        using ByteBuffer state = new();
        PushPullHeader header = new() { NodeCount = count, UserStateSize = _userState.Length };
        state.Advance(WireCodec.Write(header, state.GetSpan(WireCodec.SizeOf(header))));
        state.Write(records.Written);
        state.Write(_userState.Written);
        whole.CountState(state.Length);

        using ByteBuffer wanted = new();
        if (isWanting)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(wanted.GetSpan(sizeof(ulong)), buckets);
            wanted.Advance(sizeof(ulong));
            wanted.Write(_user.Written);
        }

        _content.Clear();
        StateDifference difference = new() { Wanted = wanted.Written, State = state.Written };
        difference.Write(node.Options.Compression, _content);
        SendContent(stream, MessageType.Difference);
    }

    private void SendContent(SwimStream stream, MessageType type)
    {
        using ByteBuffer output = new();
        GossipStreamWriter writer = streams.BeginMessage(stream, output, _content.Length, isPacked: true);
        writer.Write([(byte)type]);
        writer.Write(node.Encode(new UserStreamHeader { MessageSize = _content.Length }));
        writer.Write(_content.Written);
        streams.EndMessage(stream, output);
    }

    // Frees the memory, because the next comparison is half a minute away.
    private void Release()
    {
        _content.Dispose();
        _expanded.Dispose();
        _userState.Dispose();
        _user.Dispose();
    }
}
