using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Sends user events that no packet can carry (<c>docs/protocol/events.md#long-events</c>). They travel
/// over connections: to the children in a <see cref="LongEventTree"/>, or to random members, which spread them
/// further. One request is open for each member, and the next one carries the events that have waited for it.
/// </summary>
/// <param name="onChildReceived">A child has confirmed a call with the event of this branch.</param>
internal sealed class LongEventSender(
    NodeContext node, PeerClient peers, IMemberView members, Action<LongEventBranch, ClusterMember> onChildReceived)
    : NodePart(node)
{
    /// <summary>Events that no member has received yet, above which this node refuses its own.</summary>
    public const int UnsentCountMax = 256;

    /// <summary>Events that wait for any member, so that a slow one does not hold up the rest: 9 MB at most.</summary>
    public const int WaitingCountMax = 4 * UnsentCountMax;

    /// <summary>
    /// Members to which a node sends its own event: all in a cluster of this size, and at least this many at
    /// random in a larger one. As many requests are open at a time.
    /// </summary>
    public const int TargetCount = 16;

    // A state may have megabytes of events, however few of them are new.
    private static readonly TimeSpan _stateInterval = TimeSpan.FromSeconds(1);

    private readonly List<LongEvent> _waiting = [];

    // The members that have an open request, or a pause after one.
    private readonly List<Lane> _lanes = [];
    private int _openCount;
    private int _unsentCount;

    public bool IsFull => _unsentCount >= UnsentCountMax;

    /// <summary>Long events that were dropped for lack of room before any member received them.</summary>
    public long DroppedCount { get; private set; }

    /// <param name="isOwn">This node is the sender of the event.</param>
    public LongEvent NewEvent(ReadOnlySpan<byte> message, bool isOwn)
    {
        _ = WireCodec.Read(message[1..], out UserEventMessage read);
        return new LongEvent(message.ToArray(), read.LamportTime, EventOrigin.Read(read.Origin))
        {
            IsOwn = isOwn,

            // In a small cluster the sender reaches all members. Other nodes need not repeat its state exchanges.
            SendsStates = isOwn || members.Count > TargetCount,
        };
    }

    /// <summary>Sends a new event to the children of this node.</summary>
    public void SendDown(LongEvent added, LongEventBranch branch)
    {
        added.Branch = branch;
        added.Targets.AddRange(branch.Children);
        added.Drawn.AddRange(branch.Children);
        if (branch.Parent is { } parent)
        {
            added.Drawn.Add(parent);
        }

        Queue(added);
    }

    /// <summary>Sends an event to as many further members as gossip would reach.</summary>
    public void Spread(LongEvent added)
    {
        bool isWaiting = added.Targets.Count > 0;
        int count = BroadcastQueue.RetransmitLimit(Node.Swim.Options.RetransmitMultiplier, members.Count);
        Draw(added, added.IsOwn ? Math.Max(count, TargetCount) : count);
        if (isWaiting)
        {
            (added.AddedAt, DueAt) = (Node.Swim.Now, default);
        }
        else
        {
            Queue(added);
        }
    }

    private void Queue(LongEvent added)
    {
        if (added.Targets.Count == 0)
        {
            return;
        }

        if (_waiting.Count == WaitingCountMax)
        {
            LongEvent oldest = _waiting[0];
            DroppedCount += oldest.IsUnsent ? 1 : 0;
            Report(oldest.Targets[0], "too many events wait for it", Node.Swim.Now);
            oldest.Targets.Clear();
            EndUnsent(oldest);
            _waiting.RemoveAt(0);
        }

        // Connections are opened by Advance only, because a long event may arrive in the middle of the gossip
        // layer's work.
        _waiting.Add(added);
        added.AddedAt = Node.Swim.Now;
        _unsentCount += added.IsUnsent ? 1 : 0;
        DueAt = default;
    }

    public override void Advance(Instant now)
    {
        for (int index = 0; index < _waiting.Count && _openCount < TargetCount; index++)
        {
            foreach (ClusterMember member in _waiting[index].Targets)
            {
                Lane? lane = LaneOf(member);
                if (_openCount < TargetCount && (lane is null || lane.DueAt <= now))
                {
                    _lanes.Remove(lane!);
                    Begin(new Lane(member, lane?.FailureCount ?? 0), now);
                }
            }
        }

        // The end of a request wakes this part too.
        _lanes.RemoveAll(lane => lane.DueAt <= now && _openCount < TargetCount);
        DueAt = _openCount < TargetCount ? Earliest(_lanes, static lane => lane.DueAt) : Instant.Never;
    }

    private Lane? LaneOf(ClusterMember member)
    {
        foreach (Lane lane in _lanes)
        {
            if (lane.Member == member)
            {
                return lane;
            }
        }

        return null;
    }

    private void Begin(Lane lane, Instant now)
    {
        ClusterMember member = lane.Member;
        _lanes.Add(lane);
        if (lane.FailureCount > 0 && !Node.Requests.MayDial(now))
        {
            lane.DueAt = now + Node.Requests.RetryDelay(member.Address, lane.FailureCount);
            return;
        }

        _openCount++;
        List<LongEvent> batch = _waiting.FindAll(one => one.Targets.Contains(member));
        if (!Node.IsHeard(member) || !TrySend(lane, batch, now))
        {
            Node.Later(at => End(lane, batch, "no connection", at));
        }
    }

    /// <param name="batch">The events that wait for the member. Those that must wait longer are removed.</param>
    private bool TrySend(Lane lane, List<LongEvent> batch, Instant now)
    {
        ClusterMember member = lane.Member;
        if (member.Release.IsSupported)
        {
            return TryCall(lane, batch, now);
        }

        if (member.MayKeepEvents)
        {
            batch.RemoveRange(1, batch.Count - 1);
            return peers.Send(
                member.Address, batch[0].Message, now, (outcome, at) => End(lane, batch, outcome.Error, at))
                != StreamId.None;
        }

        // HashiCorp Serf would queue a long message for forwarding, but never send or drop it, because it does not fit
        // into a packet. A state exchange carries all recent events.
        return StreamId.None != peers.Exchange(member.Address, now, (outcome, at) =>
        {
            End(lane, batch, outcome.Error, at);
            lane.DueAt = Instant.Max(lane.DueAt, now + _stateInterval);
        });
    }

    private bool TryCall(Lane lane, List<LongEvent> batch, Instant now)
    {
        ClusterMember member = lane.Member;
        int sizeMax = peers.Transfers.PieceSizeFor(member, now);
        TimeSpan patience = Node.Requests.RetryDelay(member.Address, attempt: 0);
        using ByteBuffer content = new();
        int count = 0;
        for (; count < batch.Count && content.Length < sizeMax; count++)
        {
            LongEvent next = batch[count];
            if (next.Branch is { } branch)
            {
                Node.Scratch.Clear();
                branch.PlaceOf(member).Write(next.Message, Node.Scratch);
                Varint.WriteText(Node.Scratch.Written, content);
                continue;
            }

            // Several nodes send each event. A store that falls behind gets only the last one of each sender, notices
            // the gap, and fetches the rest once.
            if (!member.AnnouncesStore || now <= next.AddedAt + patience || batch.FindIndex(count, next.Precedes) < 0)
            {
                Varint.WriteText(next.Message, content);
            }
        }

        batch.RemoveRange(count, batch.Count - count);
        int size = content.Length;
        using ByteBuffer request = new();
        EventBatch.Write(content.Written, request);
        return peers.Call(member, request.Written, now, (outcome, at) =>
        {
            outcome.Response?.Dispose();
            if (size >= sizeMax && outcome.Error is null)
            {
                peers.Transfers.Resize(member.Address, size, at - now, at);
            }

            End(lane, batch, outcome.Error, at);
        });
    }

    private void End(Lane lane, List<LongEvent> batch, string? error, Instant now)
    {
        ClusterMember member = lane.Member;
        _openCount--;
        (DueAt, lane.DueAt) = (default, now);
        if (error is not null)
        {
            Report(member, error, now);
            lane.DueAt += Node.Requests.RetryDelay(member.Address, lane.FailureCount, isUrgent: true);
        }

        lane.FailureCount = error is null ? 0 : lane.FailureCount + 1;
        foreach (LongEvent sent in batch)
        {
            if (error is not null)
            {
                // The retry may go to a member that is no child.
                sent.Branch = null;
            }
            else if (sent.Branch is { } branch)
            {
                onChildReceived(branch, member);
            }

            // Retry once, with another member if there is one: each receiver passes the event on.
            if (sent.Targets.Remove(member) && error is not null && !sent.Retried.Contains(member))
            {
                bool hasOther = Draw(sent, 1);
                sent.Retried.Add(hasOther ? sent.Drawn[^1] : member);
                if (!hasOther)
                {
                    sent.Targets.Add(member);
                }
            }

            if (error is null || sent.Targets.Count == 0)
            {
                EndUnsent(sent);
            }
        }

        _waiting.RemoveAll(static one => one.Targets.Count == 0);
    }

    private void EndUnsent(LongEvent one)
    {
        _unsentCount -= one.IsUnsent ? 1 : 0;
        one.IsUnsent = false;
    }

    private void Report(ClusterMember member, string error, Instant now) => Node.ThrottledLog.Write(
        now, LogLevel.Warn, $"serf: failed to send a long user event to {member.Address}: {error}");

    /// <summary>Picks random alive members that have not been picked for this event yet.</summary>
    /// <returns>Whether there was one.</returns>
    private bool Draw(LongEvent next, int count)
    {
        List<ClusterMember> others = members.FindOthers(
            member => Node.Swim.Find(member.Name.Span) is { State: MemberState.Alive } && !next.Drawn.Contains(member));
        Node.Random.Shuffle(CollectionsMarshal.AsSpan(others));
        foreach (ClusterMember member in others[..Math.Min(count, others.Count)])
        {
            next.Drawn.Add(member);
            if (member.MayKeepEvents || next.SendsStates)
            {
                next.Targets.Add(member);
            }
        }

        return others.Count > 0;
    }

    private sealed class Lane(ClusterMember member, int failureCount)
    {
        public ClusterMember Member => member;

        /// <summary>The requests that have failed in a row.</summary>
        public int FailureCount { get; set; } = failureCount;

        /// <summary>When the next request may begin; never while one is open.</summary>
        public Instant DueAt { get; set; } = Instant.Never;
    }
}
