using System;
using Serf.Primitives;
using Serf.Swim;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>Dispatches the reports and requests of the gossip layer to the part they concern.</summary>
public sealed partial class SerfNode : ISwimObserver
{
    ReadOnlySpan<byte> ISwimObserver.LocalMeta => _tags.Meta;

    void ISwimObserver.MemberJoined(Member member, Instant now)
    {
        _book.Join(member, now);
        _items.NoteMember(member.Name, isGone: false, now);
    }

    void ISwimObserver.MemberGone(Member member, Instant now)
    {
        _book.MarkGone(member, now);
        _items.NoteMember(member.Name, isGone: true, now);
    }

    void ISwimObserver.MemberUpdated(Member member, Instant now)
    {
        _book.Update(member, now);
        _items.NoteMember(member.Name, isGone: false, now);
    }

    void ISwimObserver.MemberConflict(Member existing, in NodeAddress claimed, Instant now)
    {
        if (existing.Name == Name)
        {
            _vote.Claim(claimed, now);
        }
        else
        {
            _moves.Claim(existing, claimed, now);
        }
    }

    bool ISwimObserver.AcceptsAlive(
        ReadOnlySpan<byte> name, in NodeAddress address, ReadOnlySpan<byte> meta, NodeVersions versions) =>
        NodeName.Fault(name, Options.ValidateNodeNames) is null;

    string? ISwimObserver.RefuseMerge(
        ReadOnlySpan<byte> name, in NodeAddress address, ReadOnlySpan<byte> meta, MemberState state) =>
        Options.ValidateNodeNames ? NodeName.Fault(name, isStrict: true) : null;

    void ISwimObserver.UserMessage(ReadOnlySpan<byte> message, Instant now)
    {
        if (message.IsEmpty)
        {
            return;
        }

        _node.Metrics.Add(Metric.MessageReceived, message.Length);
        if (!TryHandle(message, now))
        {
            _node.Refusals.Write(now, LogLevel.Err, $"serf: Error decoding message of type {message[0]}");
        }
    }

    void ISwimObserver.UserMessagesEnded(Instant now) => _events.EndPacket(now);

    void ISwimObserver.CollectBroadcasts(
        GossipTarget target, int overhead, int limit, IBroadcastSink sink) =>
        _outbox.Fill(target, overhead, limit, sink);

    void ISwimObserver.WriteLocalState(bool join, ByteBuffer destination) =>
        _comparison.WriteWhole(join, destination);

    void ISwimObserver.MergeRemoteState(ReadOnlySpan<byte> state, bool join, StreamId exchange, Instant now)
    {
        if (state.IsEmpty || state[0] != (byte)SerfMessageType.PushPull)
        {
            _node.Refusals.Write(now, LogLevel.Err, $"serf: Remote state has bad type prefix");
            return;
        }

        if (WireCodec.TryRead(state[1..], out SerfPushPullView view) != ReadStatus.Ok)
        {
            _node.Refusals.Write(now, LogLevel.Err, $"serf: Failed to decode remote state");
            return;
        }

        // The clock of a peer may be any number below the end of the range, however far ahead it is.
        if (_node.IsPlausible(view.LamportTime, view.LamportTime, now)
            && _node.IsPlausible(view.EventTime, view.EventTime, now)
            && _node.IsPlausible(view.QueryTime, view.QueryTime, now))
        {
            _queryClock.WitnessClock(view.QueryTime);
            _intents.Merge(view, now);
            if (!view.Store.IsEmpty)
            {
                _items.NoteStore(now);
            }

            // A node receives every event sent since it joined the cluster. An event that is still in flight
            // must not be treated as old because the node joins again.
            bool? ignoresOld = join ? _joins.IgnoresOld(exchange) : null;
            bool isInside = ignoresOld == true && _joins.LeadsToOwnCluster(exchange);
            _replay.Merge(view, ignoresOld, isInside, now);
        }
    }

    bool ISwimObserver.ComparesStates(Member member) => _comparison.IsPossibleWith(member);

    void ISwimObserver.WriteDigest(ByteBuffer state, ByteBuffer digest) =>
        _comparison.WriteDigest(state, digest);

    bool ISwimObserver.CompareState(
        ReadOnlySpan<byte> peerState, ReadOnlySpan<byte> digest, ByteBuffer state, ByteBuffer wanted) =>
        _comparison.TryCompare(peerState, digest, state, wanted);

    bool ISwimObserver.WriteWantedState(ReadOnlySpan<byte> wanted, ByteBuffer state) =>
        _comparison.TryWriteWanted(wanted, state);

    int ISwimObserver.WriteAckPayload(Span<byte> destination) =>
        _coordinates?.WriteAckPayload(destination) ?? 0;

    void ISwimObserver.PingCompleted(
        Member member, TimeSpan roundTrip, ReadOnlySpan<byte> payload, Instant now) =>
        _coordinates?.Observe(member, roundTrip, payload, now);

    // The announcement may end in the call that makes it, before its caller waits for it.
    void ISwimObserver.AnnouncementFinished() => _node.Later(now =>
    {
        _tagChanges.EndAll(isSent: true);
        _leave.AnnouncementFinished(now);
    });

    /// <returns>False if the message cannot be decoded.</returns>
    private bool TryHandle(ReadOnlySpan<byte> message, Instant now)
    {
        ReadOnlySpan<byte> body = message[1..];
        switch ((SerfMessageType)message[0])
        {
            case SerfMessageType.Leave when WireCodec.TryRead(body, out LeaveIntent leave) == ReadStatus.Ok:
                _outbox.PassOn(message, leave.Node, isNews: _intents.Hear(leave, now));
                return true;
            case SerfMessageType.Join when WireCodec.TryRead(body, out JoinIntent join) == ReadStatus.Ok:
                _outbox.PassOn(message, join.Node, isNews: _intents.Hear(join, now));
                return true;
            case SerfMessageType.UserEvent:
                return _events.Hear(message, now);
            case SerfMessageType.Query when WireCodec.TryRead(body, out QueryMessage query) == ReadStatus.Ok:
                _outbox.PassOn(message, isNews: _queryInbox.Hear(query, now));
                return true;
            case SerfMessageType.QueryResponse
                when WireCodec.TryRead(body, out QueryResponseMessage response) == ReadStatus.Ok:
                _openQueries.Hear(response, now);
                return true;
            case SerfMessageType.StoreRequest when StoreRequest.TryRead(body, out StoreRequest wanted):
                _stored?.CatchUp.Answer(wanted);
                return true;
            case SerfMessageType.StorePiece when StorePiece.TryRead(body, out StorePiece piece):
                _stored?.CatchUp.Take(piece, now);
                return true;
            case SerfMessageType.RunsRequest when RunsRequest.TryRead(body, out RunsRequest asked):
                _runs.Hear(asked);
                return true;
            case SerfMessageType.RunsAnswer
                when RunsAnswer.Read(body, out ulong token, out ReadOnlySpan<byte> from) is { } report:
                _runs.Hear(report, token, from, now);
                return true;
            case SerfMessageType type when ItemMessage.HasType(type):
                return _items.Hear(type, body, now);
            case SerfMessageType.VoteRequest or SerfMessageType.VoteAnswer or SerfMessageType.Once:
                return TryHandleVote((SerfMessageType)message[0], body, now);
            case SerfMessageType.Relay:
                return _answers.Forward(body, now);
            case SerfMessageType.Leave or SerfMessageType.Join or SerfMessageType.Query
                or SerfMessageType.QueryResponse or SerfMessageType.StoreRequest or SerfMessageType.StorePiece
                or SerfMessageType.RunsRequest or SerfMessageType.RunsAnswer:
                return false;
            default:
                _node.Refusals.Write(
                    now, LogLevel.Warn, $"serf: Received message of unknown type: {message[0]}");
                return true;
        }
    }
}
