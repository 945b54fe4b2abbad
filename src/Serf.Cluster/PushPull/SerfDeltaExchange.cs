using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.PushPull;

/// <summary>
/// The Serf layer's part of a state exchange by difference
/// (<c>docs/protocol/gossip.md#exchange-by-difference</c>): clocks and the digest of an event store are
/// always sent, intents and user events only if the other node lacks them.
/// </summary>
internal sealed class SerfDeltaExchange(
    NodeContext node, UserEventState eventState, ClusterMemberTable members, MemberStateExchange intents,
    EventReplay replay, LamportClock queryClock)
{
    private readonly EventDelta _events = new(eventState);
    private readonly List<ulong> _missing = [];
    private readonly List<ulong> _wanted = [];

    // A node that has not met a peer, or that is catching up, needs whole states to find out how far behind
    // it is.
    private bool IsReady => eventState.IsContacted && !eventState.IsCatchingUp;

    /// <summary>This node can compare states now, and the member's release knows the digest.</summary>
    public bool IsPossibleWith(SwimMember member) => IsReady && ProgramRelease.In(member.Meta).IsKnown;

    public void WriteDigest(ByteBuffer state, ByteBuffer digest)
    {
        SerfPushPull clocks = new() { QueryTime = queryClock.Time };
        intents.AddTo(ref clocks, buckets: 0);
        intents.AddRemovalSums(ref clocks);
        replay.AddOnly(ref clocks, []);
        Write(clocks, state);
        members.Sums.Write(digest);
        _events.WriteDigest(node.Random.NextUInt64(), digest);
    }

    /// <inheritdoc cref="Swim.ISwimObserver.CompareState"/>
    public bool TryCompare(
        ReadOnlySpan<byte> peerState, ReadOnlySpan<byte> digest, ByteBuffer state, ByteBuffer wanted)
    {
        _missing.Clear();
        _wanted.Clear();
        if (!IsReady || !WireCodec.TryReadState(peerState, out SerfPushPullView peer)
            || !members.Sums.TryCompare(ref digest, out ulong buckets)
            || !_events.TryCompare(digest, _missing, _wanted))
        {
            return false;
        }

        if (replay.HasStore && !peer.Store.IsEmpty)
        {
            // Two event stores compare all their events themselves.
            _missing.Clear();
            _wanted.Clear();
        }

        buckets |= intents.CompareRemovals(peer.RemovedSums);
        WriteState(buckets, _missing, state);
        if (buckets != 0 || _wanted.Count > 0)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(wanted.GetSpan(sizeof(ulong)), buckets);
            wanted.Advance(sizeof(ulong));
            EventDelta.WriteTimes(_wanted, wanted);
        }

        return true;
    }

    /// <inheritdoc cref="Swim.ISwimObserver.WriteWantedState"/>
    public bool TryWriteWanted(ReadOnlySpan<byte> wanted, ByteBuffer state)
    {
        _missing.Clear();
        ulong buckets = 0;
        if (!wanted.IsEmpty
            && (!BinaryPrimitives.TryReadUInt64LittleEndian(wanted, out buckets)
                || !EventDelta.TryReadTimes(wanted[sizeof(ulong)..], _missing)))
        {
            return false;
        }

        WriteState(buckets, _missing, state);
        return true;
    }

    /// <summary>Writes the whole state.</summary>
    /// <param name="isJoin">One side joins the other.</param>
    public void WriteWhole(bool isJoin, ByteBuffer destination)
    {
        SerfPushPull state = new() { QueryTime = queryClock.Time };
        intents.AddTo(ref state);
        replay.AddTo(ref state, isJoin);
        Write(state, destination);
    }

    /// <param name="buckets">A bit for each bucket of members whose intents are written.</param>
    /// <param name="times">The times whose user events are written.</param>
    private void WriteState(ulong buckets, List<ulong> times, ByteBuffer destination)
    {
        SerfPushPull state = new() { QueryTime = queryClock.Time };
        intents.AddTo(ref state, buckets);
        replay.AddOnly(ref state, times);
        Write(state, destination);
    }

    private static void Write(in SerfPushPull state, ByteBuffer destination)
    {
        Span<byte> space = destination.GetSpan(WireCodec.SizeOf(state));
        destination.Advance(WireCodec.Write(state, space));
    }
}
