using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Cluster.Events;

/// <summary>
/// Gives a member those events of a leaving node that the tree has not confirmed
/// (<c>docs/protocol/cluster.md#leaving-a-cluster</c>). Without an event store, nobody could fetch them afterwards.
/// </summary>
internal sealed class EventHandover(
    NodeContext node, UserEventState eventState, IMemberView members, GossipParts gossip)
{
    // The node gives up after this many failed calls in a row, because its leave waits for the handover.
    private const int FailureCountMax = 3;

    // Members have fetched an older event, or have reported its loss.
    private static readonly TimeSpan _ageMax = TimeSpan.FromMinutes(1);

    // Oldest first.
    private readonly List<OwnEvent> _unconfirmed = [];
    private Action<Instant>? _onEnded;
    private int _failureCount;
    private int _takerIndex;

    // Unconfirmed events whose room in the buffer later ones have taken.
    private int _forgottenCount;

    /// <summary>Call this before an event of this node is queued.</summary>
    public void Record(EventId id, bool coalesce)
    {
        DropConfirmed();
        if (_unconfirmed.Count == 2 * Limits.EventTimeCount)
        {
            // The buffer has forgotten them.
            _unconfirmed.RemoveRange(0, Limits.EventTimeCount);
        }

        _unconfirmed.Add(new OwnEvent(id, coalesce, node.Swim.Now));
    }

    /// <param name="onEnded">Runs when a member has all events, or after several failures in a row.</param>
    /// <returns>False if there is nothing to hand over, or no member that could confirm it.</returns>
    public bool TryBegin(Action<Instant> onEnded, Instant now)
    {
        DropConfirmed();
        _unconfirmed.RemoveAll(one => now - one.SentAt > _ageMax);
        if (_unconfirmed.Count == 0 || FindTakers().Count == 0)
        {
            return false;
        }

        _forgottenCount = _unconfirmed.RemoveAll(one => one.Id.Time < eventState.Floor);
        (_onEnded, _takerIndex) = (onEnded, node.Random.Next(members.Count));
        node.Later(SendPiece);
        return true;
    }

    /// <summary>Stops sending, and reports what is left.</summary>
    public void End()
    {
        int count = _unconfirmed.Count + _forgottenCount;
        if (_onEnded is not null && count > 0)
        {
            node.Log.Write(LogLevel.Warn, $"serf: Leaving with user events that no member has confirmed: {count}");
        }

        _onEnded = null;
    }

    private List<ClusterMember> FindTakers() =>
        members.FindOthers(member => member.Status == MemberStatus.Alive && member.Release.IsSupported);

    private void DropConfirmed()
    {
        // During the handover, only responses confirm events.
        while (_onEnded is null && _unconfirmed is [.., OwnEvent last] && gossip.Broadcasts.IsConfirmed(last.SentAt))
        {
            _unconfirmed.RemoveAt(_unconfirmed.Count - 1);
        }
    }

    private void SendPiece(Instant now)
    {
        if (_onEnded is not { } onEnded)
        {
            return;
        }

        List<ClusterMember> takers = FindTakers();
        if (_unconfirmed.Count == 0 || _failureCount == FailureCountMax || takers.Count == 0
            || !TrySend(takers[_takerIndex % takers.Count], now))
        {
            End();
            onEnded(now);
        }
    }

    private bool TrySend(ClusterMember member, Instant now)
    {
        int sizeMax = gossip.Peers.Transfers.PieceSizeFor(member, now);
        using ByteBuffer content = new();
        int count = 0;
        while (count < _unconfirmed.Count && content.Length < sizeMax)
        {
            Write(_unconfirmed[count++], content);
        }

        // The buffer has none of the remaining events, and a batch cannot be empty.
        if (content.Length == 0)
        {
            return false;
        }

        using ByteBuffer request = new();
        EventBatch.Write(content.Written, request);
        return gossip.Peers.Call(member, request.Written, now, (outcome, at) =>
        {
            outcome.Response?.Dispose();
            if (outcome.Error is null)
            {
                gossip.Peers.Transfers.Resize(member.Address, sizeMax, at - now, at);
                _unconfirmed.RemoveRange(0, Math.Min(count, _unconfirmed.Count));
                _failureCount = 0;
            }
            else
            {
                _failureCount++;
                _takerIndex++;
            }

            SendPiece(at);
        });
    }

    // The buffer no longer has an older event that no member has asked for.
    private void Write(OwnEvent own, ByteBuffer content)
    {
        List<EventBucket?> buckets = [];
        eventState.Buffer.CopyTo(buckets, own.Id.Time);
        foreach (EventEntry entry in buckets is [{ } bucket] ? bucket.Entries : [])
        {
            if (EventId.Of(own.Id.Time, entry.Name.Span, entry.Payload) == own.Id)
            {
                UserEventMessage message = new()
                {
                    LamportTime = own.Id.Time,
                    Name = entry.Name.Span,
                    Payload = entry.Payload,
                    Coalesce = own.Coalesce,
                    Sender = node.Name.Span,
                };
                Varint.WriteText(gossip.Broadcasts.Encode(message), content);
            }
        }
    }

    private readonly record struct OwnEvent(EventId Id, bool Coalesce, Instant SentAt);
}
