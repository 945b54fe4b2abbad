using System;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>Dispatches the reports and requests of the gossip layer to the part they concern.</summary>
internal abstract partial class ClusterNode : ISwimObserver
{
    ReadOnlySpan<byte> ISwimObserver.LocalMeta => _operations.Tags.Meta;

    void ISwimObserver.MemberJoined(SwimMember member, Instant now)
    {
        _membership.Tracker.Join(member, now);
        OnMemberChanged(member.Name, isGone: false, now);
    }

    void ISwimObserver.MemberGone(SwimMember member, Instant now)
    {
        _membership.Tracker.MarkGone(member, now);
        _members.Find(member.Name.Span)?.SilentAt = _eventState.Clock.Time;
        Health.Forget(member.Name);
        OnMemberChanged(member.Name, isGone: true, now);
    }

    void ISwimObserver.MemberUpdated(SwimMember member, Instant now)
    {
        _membership.Tracker.Update(member, now);
        OnMemberChanged(member.Name, isGone: false, now);
    }

    void ISwimObserver.MemberConflict(SwimMember existing, in NodeAddress claimed, Instant now)
    {
        if (existing.Name == Name)
        {
            _queries.NameConflicts.Claim(claimed, now);
        }
        else
        {
            _membership.AddressChanges.Claim(existing, claimed, now);
        }
    }

    bool ISwimObserver.AcceptsAlive(
        ReadOnlySpan<byte> name, in NodeAddress address, ReadOnlySpan<byte> meta, NodeVersions versions) =>
        NodeName.Error(name, Options.ValidateNodeNames) is null;

    string? ISwimObserver.RejectMerge(
        ReadOnlySpan<byte> name, in NodeAddress address, ReadOnlySpan<byte> meta, MemberState state) =>
        Options.ValidateNodeNames ? NodeName.Error(name, isStrict: true) : null;

    string? ISwimObserver.RejectState(ReadOnlySpan<byte> state) =>
        _events.Stored is { } stored && WireCodec.TryReadState(state, out SerfPushPullView view)
        && StoreDigest.Read(view.Store) is { } digest ? stored.Return.RefusalOf(digest) : null;

    void ISwimObserver.UserMessage(ReadOnlySpan<byte> message, Instant now)
    {
        if (message.IsEmpty)
        {
            return;
        }

        _node.Metrics.Add(Metric.MessageReceived, message.Length);
        if (!IsWithheld((SerfMessageType)message[0]) && !TryHandle(message, now))
        {
            _node.ThrottledLog.Write(now, LogLevel.Err, $"serf: Error decoding message of type {message[0]}");
        }
    }

    bool ISwimObserver.TakesCall(ReadOnlySpan<byte> message, StreamCall call, Instant now)
    {
        if (message[0] != (byte)SerfMessageType.Call || CallHeader.Read(message[1..], out message) is not { } header)
        {
            return false;
        }

        if (IsWithheld((SerfMessageType)message[0]))
        {
            return false;
        }

        call.KeepConnection();
        IncomingCall incoming = new(header, call);
        ReadOnlySpan<byte> body = message[1..];
        switch ((SerfMessageType)message[0])
        {
            case SerfMessageType.PieceRequest when PieceRequest.Read(body) is { } request:
                _node.Later(at => Files.Server.Handle(request, call, header.RoundTrip, at));
                return true;
            case SerfMessageType.StoreRequest when StoreRequest.TryRead(body, out StoreRequest wanted):
                _events.Stored?.Server.Respond(wanted, incoming);
                return true;
            case SerfMessageType.EventBatch:
                return TryHandleBatch(body, call, now);
            case SerfMessageType type:
                return OwnerOf(type)?.HandleCall(type, body, incoming, now) == true;
        }
    }

    void ISwimObserver.UserMessagesEnded(Instant now) => _events.Processor.EndPacket(now);

    void ISwimObserver.CollectBroadcasts(
        GossipTarget target, int overhead, int limit, IBroadcastSink sink) =>
        _broadcasts.Fill(target, overhead, limit, sink);

    bool ISwimObserver.ReadsTrees(SwimMember member) =>
        member.IsEager && ProgramRelease.In(member.Meta).IsSupported;

    void ISwimObserver.WriteLocalState(bool join, ByteBuffer destination) =>
        _pushPull.Exchange.WriteWhole(join, destination);

    void ISwimObserver.MergeRemoteState(ReadOnlySpan<byte> state, bool join, StreamId exchange, Instant now)
    {
        if (state.IsEmpty || state[0] != (byte)SerfMessageType.PushPull)
        {
            _node.ThrottledLog.Write(now, LogLevel.Err, $"serf: Remote state has bad type prefix");
            return;
        }

        if (WireCodec.Read(state[1..], out SerfPushPullView view) != ReadStatus.Ok)
        {
            _node.ThrottledLog.Write(now, LogLevel.Err, $"serf: Failed to decode remote state");
            return;
        }

        // The clock of a peer may be any number below the end of the range, however far ahead it is.
        if (_node.IsPlausible(view.LamportTime, view.LamportTime, now)
            && _node.IsPlausible(view.EventTime, view.EventTime, now)
            && _node.IsPlausible(view.QueryTime, view.QueryTime, now))
        {
            _queries.Clock.WitnessClock(view.QueryTime);
            _membership.State.Merge(view, now);
            _departures.OnStateMerged(now);
            _operations.OnStateMerged(now);
            if (!view.Store.IsEmpty)
            {
                OnStoreSeen(StoreDigest.Read(view.Store), now);
            }

            // A node receives every event sent since it joined the cluster. An event that is still in flight
            // must not be treated as old because the node joins again.
            bool? ignoresOld = join ? _operations.Joins.IgnoresOld(exchange) : null;
            bool isInside = ignoresOld == true && _operations.Joins.LeadsToOwnCluster(exchange);
            _pushPull.Replay.Merge(view, ignoresOld, isInside, now);
            _operations.Joins.RecordMembers();
        }
    }

    bool ISwimObserver.ComparesStates(SwimMember member) => _pushPull.Exchange.IsPossibleWith(member);

    void ISwimObserver.WriteDigest(ByteBuffer state, ByteBuffer digest) =>
        _pushPull.Exchange.WriteDigest(state, digest);

    bool ISwimObserver.CompareState(
        ReadOnlySpan<byte> peerState, ReadOnlySpan<byte> digest, ByteBuffer state, ByteBuffer wanted) =>
        _pushPull.Exchange.TryCompare(peerState, digest, state, wanted);

    bool ISwimObserver.WriteWantedState(ReadOnlySpan<byte> wanted, ByteBuffer state) =>
        _pushPull.Exchange.TryWriteWanted(wanted, state);

    int ISwimObserver.WriteAckPayload(Span<byte> destination) =>
        _coordinates?.WriteAckPayload(destination) ?? 0;

    void ISwimObserver.PingCompleted(
        SwimMember member, TimeSpan roundTrip, ReadOnlySpan<byte> payload, Instant now) =>
        _coordinates?.Observe(member, roundTrip, payload, now);

    NodeHealth ISwimObserver.HealthFor(SwimMember member) =>
        ProgramRelease.In(member.Meta).IsSupported ? Health.Own : default;

    void ISwimObserver.HealthReported(SwimMember member, TimeSpan roundTrip, NodeHealth health, Instant now) =>
        Health.Record(member.Name, roundTrip, health, now);

    void ISwimObserver.ProbeAnswered(Instant now) => _dispatcher.CutOff.OnProbeAnswered(now);

    // The announcement may end in the call that makes it, before its caller waits for it.
    void ISwimObserver.AnnouncementFinished() => _node.Later(_operations.OnAnnouncementFinished);

    private void OnMemberChanged(ByteString name, bool isGone, Instant now)
    {
        foreach (INodeExtension extension in _extensions)
        {
            extension.OnMemberChanged(name, isGone, now);
        }
    }

    private void OnStoreSeen(StoreDigest? digest, Instant now)
    {
        foreach (INodeExtension extension in _extensions)
        {
            extension.OnStoreSeen(digest, now);
        }
    }

    private INodeExtension? OwnerOf(SerfMessageType type)
    {
        foreach (INodeExtension extension in _extensions)
        {
            if (extension.Owns(type))
            {
                return extension;
            }
        }

        return null;
    }

    // The sender may be of another cluster than the stored data. It repeats its request.
    // A call arrives here as a whole if its content was withheld.
    private bool IsWithheld(SerfMessageType type) => _events.Stored is { Return.IsOpen: true }
        && (type is SerfMessageType.StoreRequest or SerfMessageType.Call
            || OwnerOf(type)?.IsOnlyForOwnCluster(type) == true);

    /// <returns>False if the message cannot be decoded.</returns>
    private bool TryHandle(ReadOnlySpan<byte> message, Instant now)
    {
        ReadOnlySpan<byte> body = message[1..];
        switch ((SerfMessageType)message[0])
        {
            case SerfMessageType.Leave when WireCodec.Read(body, out LeaveIntent leave) == ReadStatus.Ok:
                _broadcasts.PassOn(message, leave.Node, isNew: _membership.Intents.HandleLeave(leave, now));
                return true;
            case SerfMessageType.Join when WireCodec.Read(body, out JoinIntent join) == ReadStatus.Ok:
                _broadcasts.PassOn(message, join.Node, isNew: _membership.Intents.HandleJoin(join, now));
                return true;
            case SerfMessageType.UserEvent:
                return _events.Processor.HandleEvent(message, now);
            case SerfMessageType.TreeEvent
                when LongEventPlace.TryRead(body, out LongEventPlace place, out ReadOnlySpan<byte> userEvent):
                return _events.Processor.HandleEvent(userEvent, now, place);
            case SerfMessageType.TreeReceipt when LongEventReceipt.Read(body) is { } receipt:
                _broadcasts.Handle(receipt);
                return true;
            case SerfMessageType.Query when WireCodec.Read(body, out QueryMessage query) == ReadStatus.Ok:
                _broadcasts.PassOn(message, isNew: _queries.Receiver.HandleQuery(query, now));
                return true;
            case SerfMessageType.QueryResponse
                when WireCodec.Read(body, out QueryResponseMessage response) == ReadStatus.Ok:
                _queries.Collector.HandleResponse(response, now);
                return true;
            case SerfMessageType.StoreRequest when StoreRequest.TryRead(body, out StoreRequest wanted):
                _events.Stored?.Server.Respond(wanted, call: null);
                return true;
            case SerfMessageType.StoreResponse when StoreResponse.TryRead(body, out StoreResponse piece):
                _events.Stored?.Fetcher.HandleResponse(piece, now);
                return true;
            case SerfMessageType.Relay:
                return _queries.Responder.Forward(body, now);
            case SerfMessageType.Leave or SerfMessageType.Join or SerfMessageType.Query
                or SerfMessageType.QueryResponse or SerfMessageType.StoreRequest or SerfMessageType.StoreResponse
                or SerfMessageType.PieceRequest or SerfMessageType.Call or SerfMessageType.EventBatch
                or SerfMessageType.TreeEvent or SerfMessageType.TreeReceipt:
                return false;
            case SerfMessageType type when OwnerOf(type) is { } extension:
                return extension.HandleMessage(type, body, now);
            default:
                _node.ThrottledLog.Write(
                    now, LogLevel.Warn, $"serf: Received message of unknown type: {message[0]}");
                return true;
        }
    }

    private bool TryHandleBatch(ReadOnlySpan<byte> body, StreamCall call, Instant now)
    {
        using ByteBuffer content = new();
        if (!EventBatch.TryUnpack(body, content))
        {
            return false;
        }

        for (VarintReader events = new(content.Written); !events.Rest.IsEmpty;)
        {
            ((ISwimObserver)this).UserMessage(events.Text(), now);
        }

        _events.Processor.EndPacket(now);
        _node.Later(_ => call.Respond(EventBatch.Empty));
        return true;
    }
}
