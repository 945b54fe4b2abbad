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
    : CopyWait(node, gossip.Peers, pauseMax: TimeSpan.Zero)
{
    // The node gives up after this many failed calls in a row, because its leave waits for the handover.
    private const int FailureCountMax = 3;

    // Members have fetched an older event, or have reported its loss.
    private static readonly TimeSpan _ageMax = TimeSpan.FromMinutes(1);

    // Oldest first.
    private readonly List<OwnEvent> _unconfirmed = [];
    private Action<Instant>? _onEnded;
    private int _firstTurn;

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

        _unconfirmed.Add(new OwnEvent(id, coalesce, Node.Swim.Now));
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
        _onEnded = onEnded;
        _firstTurn = Node.Random.Next(members.Count);
        Begin(new Wait(Id: default, Instant.Never, (_, at) => Finish(at)), now);
        return true;
    }

    /// <summary>Stops sending, and reports what is left.</summary>
    public void Stop()
    {
        int count = _unconfirmed.Count + _forgottenCount;
        if (_onEnded is not null && count > 0)
        {
            Node.Log.Write(LogLevel.Warn, $"serf: Leaving with user events that no member has confirmed: {count}");
        }

        _onEnded = null;
        EndAll(isCopied: count == 0);
    }

    protected override CopyCall? Prepare(ByteBuffer request, Instant now)
    {
        List<ClusterMember> takers = FindTakers();
        CopyCall? call = MissCount < FailureCountMax && takers.Count > 0
            ? PreparePiece(takers[(int)((_firstTurn + Turn) % takers.Count)], request, now)
            : null;
        if (call is null)
        {
            EndAll(isCopied: _unconfirmed.Count == 0);
        }

        return call;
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

    private void Finish(Instant now)
    {
        Action<Instant>? onEnded = _onEnded;
        Stop();
        onEnded?.Invoke(now);
    }

    /// <returns>Null if the buffer has none of the remaining events.</returns>
    private CopyCall? PreparePiece(ClusterMember member, ByteBuffer request, Instant now)
    {
        int sizeMax = Peers.Transfers.PieceSizeFor(member, now);
        using ByteBuffer content = new();
        int count = 0;
        while (count < _unconfirmed.Count && content.Length < sizeMax)
        {
            Write(_unconfirmed[count++], content);
        }

        if (content.Length == 0)
        {
            return null;
        }

        EventBatch.Write(content.Written, request);
        return new CopyCall(member, (outcome, at) =>
        {
            if (outcome.Error is not null)
            {
                return false;
            }

            Peers.Transfers.Resize(member.Address, sizeMax, at - now, at);
            _unconfirmed.RemoveRange(0, Math.Min(count, _unconfirmed.Count));
            return true;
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
                    Sender = Node.Name.Span,
                };
                Varint.WriteText(gossip.Broadcasts.Encode(message), content);
            }
        }
    }

    private readonly record struct OwnEvent(EventId Id, bool Coalesce, Instant SentAt);
}
