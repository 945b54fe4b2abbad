using System;
using System.Collections.Generic;
using System.IO.Hashing;
using System.Numerics;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Messages;

namespace Serf.Swim.Gossip.Tree;

/// <summary>Takes the batches of other senders, passes them down, and acknowledges them for its range.</summary>
internal sealed class TreeReceiver(SwimContext node, GossipRateLimiter rates, OutgoingPacket packet, GossipQueue gossip)
    : SwimPart(node)
{
    /// <summary>One ack covers the batches of this time.</summary>
    public static readonly TimeSpan AckDelay = TimeSpan.FromMilliseconds(20);

    // Peers can begin any number of sessions. A further one is reported as broken, so its sender gossips.
    private const int SessionCountMax = 1024;

    private const int WatchedCountMax = 128;
    private const int AheadCountMax = 63;

    // More than the messages that a sender hands over, and those that follow while it waits for acks.
    private const int UnrepeatedCountMax = 512;

    // A batch that is this much later than a following one is lost, and not merely overtaken.
    private static readonly TimeSpan _reorderTime = TimeSpan.FromMilliseconds(5);

    private readonly Dictionary<uint, Session> _sessions = [];
    private readonly List<Session> _timed = [];

    // The hashes of messages that came down a tree, and that this node has not gossiped.
    private readonly RecentSet<ulong> _unrepeated = new(UnrepeatedCountMax);
    private Instant _dueAt = Instant.Never;
    private Instant _sweptAt;

    /// <summary>The messages that are being handled have come down a tree that works.</summary>
    public bool IsDelivering { get; private set; }

    public override Instant Deadline => _dueAt;

    /// <summary>A new message needs no gossip, unless it comes by gossip too.</summary>
    public void Withhold(ReadOnlySpan<byte> message) => _unrepeated.Add(XxHash3.HashToUInt64(message));

    /// <returns>Whether the message was withheld from gossip. It no longer is.</returns>
    public bool Release(ReadOnlySpan<byte> message) =>
        _unrepeated.Count > 0 && _unrepeated.Remove(XxHash3.HashToUInt64(message));

    public void HandleBatch(in TreeBatch batch, Instant now)
    {
        Session? session = SessionOf(batch, now);
        if (session is not null && (batch.Patience > 0 || session.Unstable is not null))
        {
            Watch(session, batch, now);
        }

        if (batch.Messages.IsEmpty)
        {
            return;
        }

        if (session is not null && batch.Number >= session.Next)
        {
            Accept(session, batch, now);
        }

        // Without a session, this node may know members that the tree lacks.
        IsDelivering = session is not null;
        for (VarintReader messages = new(batch.Messages); !messages.Rest.IsEmpty;)
        {
            Node.Observer.UserMessage(messages.Text(), now);
        }

        Node.Observer.UserMessagesEnded(now);
        IsDelivering = false;
        if (session is null)
        {
            Send(Node.Packet.Source, new TreeAck(batch.Session, (uint)Node.Self.RingPosition, 0, IsBroken: true));
        }
    }

    public void HandleAck(in TreeAck ack)
    {
        if (_sessions.GetValueOrDefault(ack.Session) is { Branch: { } branch } session && branch.Record(ack)
            && ((ack.IsBroken && !session.IsBroken) || Math.Min(branch.Acked, session.Next) > session.Acked))
        {
            session.IsBroken |= ack.IsBroken;
            Acknowledge(session);
        }
    }

    public override void Advance(Instant now)
    {
        _dueAt = Instant.Never;
        foreach (Session session in _timed)
        {
            if (session.GapAt <= now)
            {
                Break(session);
            }

            if (session.AckAt <= now)
            {
                Acknowledge(session);
            }

            if (session.TakeOverAt <= now)
            {
                TakeOver(session);
            }

            _dueAt = Instant.Min(_dueAt, session.DueAt);
            session.IsTimed = session.DueAt != Instant.Never;
        }

        _timed.RemoveAll(static session => !session.IsTimed);
    }

    private Session? SessionOf(in TreeBatch batch, Instant now)
    {
        if (batch.MemberSum != TreeBranch.SumOf(Node.Members) || batch.Range >= Node.Members.AliveCount - 1
            || Node.Self.IsGone || batch.Messages.Length > Limits.PacketBufferSize || !Node.Packet.MayReply(now))
        {
            return null;
        }

        if (!_sessions.TryGetValue(batch.Session, out Session? session) && HasRoom(now))
        {
            TreeBranch? branch = batch.Range > 0 ? new(Node, rates, batch.Range, batch.Stable) : null;
            _sessions.Add(batch.Session, session = new(batch.Session, branch) { Next = batch.Stable });
        }

        session?.Parent = Node.Packet.Source;
        session?.UsedAt = now;
        return session;
    }

    // A session that was forgotten begins again at the first batch that is not stable.
    private bool HasRoom(Instant now)
    {
        TimeSpan lifetime = _sessions.Count < SessionCountMax ? TimeSpan.FromMinutes(1) : TimeSpan.FromSeconds(1);
        if (now >= _sweptAt + lifetime)
        {
            _sweptAt = now;
            foreach ((uint id, Session session) in _sessions)
            {
                if (!session.IsTimed && now >= session.UsedAt + lifetime)
                {
                    _sessions.Remove(id);
                }
            }
        }

        return _sessions.Count < SessionCountMax;
    }

    private void Accept(Session session, in TreeBatch batch, Instant now)
    {
        // Any node may be asked to forward, so only a short excess of its rate is allowed.
        if (session.Branch is { } branch && rates.BusyUntil < now + Node.Options.GossipInterval)
        {
            branch.Send(batch with { Patience = 0 }, compresses: false, now);
        }

        uint distance = batch.Number - session.Next;
        if (distance >= AheadCountMax || session.IsBroken)
        {
            Break(session);
            return;
        }

        session.Ahead |= 1UL << (int)distance;
        int count = BitOperations.TrailingZeroCount(~session.Ahead);
        (session.Next, session.Ahead) = (session.Next + (uint)count, session.Ahead >> count);
        session.GapAt = session.Ahead == 0 ? Instant.Never : Instant.Min(session.GapAt, now + _reorderTime);
        if (count > 0 && session.Branch is null)
        {
            session.AckAt = Instant.Min(session.AckAt, now + AckDelay);
        }

        Schedule(session);
    }

    private void Break(Session session)
    {
        session.GapAt = Instant.Never;
        if (!session.IsBroken)
        {
            session.IsBroken = true;
            Acknowledge(session);
        }
    }

    // The sender may die before all have a batch. It tells this node when they have.
    private void Watch(Session session, in TreeBatch batch, Instant now)
    {
        if (!batch.Messages.IsEmpty && (session.Unstable is not null || _timed.Count < WatchedCountMax))
        {
            (session.Unstable ??= new()).Add(batch.Number, batch.Patience > 0 ? batch.Messages : []);
        }

        session.Patience = batch.Patience > 0 ? TimeSpan.FromMilliseconds(batch.Patience) : session.Patience;
        session.Unstable?.DropBefore(batch.Stable);
        session.Unstable = session.Unstable is { IsEmpty: true } ? null : session.Unstable;
        session.TakeOverAt = session.Unstable is null ? Instant.Never : now + session.Patience;
        Schedule(session);
    }

    private void TakeOver(Session session)
    {
        for (VarintReader messages = new(session.Unstable!.Messages); !messages.Rest.IsEmpty;)
        {
            ReadOnlySpan<byte> message = messages.Text();
            if (Release(message))
            {
                gossip.Add(message);
            }
        }

        (session.Unstable, session.TakeOverAt) = (null, Instant.Never);
    }

    private void Schedule(Session session)
    {
        _dueAt = Instant.Min(_dueAt, session.DueAt);
        if (!session.IsTimed && session.DueAt != Instant.Never)
        {
            session.IsTimed = true;
            _timed.Add(session);
        }
    }

    private void Acknowledge(Session session)
    {
        session.Acked = Math.Min(session.Next, session.Branch?.Acked ?? uint.MaxValue);
        session.AckAt = Instant.Never;
        Send(session.Parent, new TreeAck(session.Id, (uint)Node.Self.RingPosition, session.Acked, session.IsBroken));
    }

    private void Send(in NodeAddress parent, in TreeAck ack)
    {
        Node.Scratch.Clear();
        ack.Write(Node.Scratch);
        packet.Begin(parent, hasChecksum: true);
        packet.Add(Node.Scratch.Written);
        packet.Send(compresses: false);
    }

    /// <param name="branch">Null for a leaf.</param>
    private sealed class Session(uint id, TreeBranch? branch)
    {
        public uint Id => id;

        public TreeBranch? Branch => branch;

        public NodeAddress Parent { get; set; }

        /// <summary>This node has all batches before this number.</summary>
        public uint Next { get; set; }

        /// <summary>A bit for each batch from there on that it has.</summary>
        public ulong Ahead { get; set; }

        /// <summary>The number in the last ack.</summary>
        public uint Acked { get; set; }

        public bool IsBroken { get; set; }

        public UnstableBatches? Unstable { get; set; }

        public TimeSpan Patience { get; set; }

        public Instant UsedAt { get; set; }

        public Instant AckAt { get; set; } = Instant.Never;

        public Instant GapAt { get; set; } = Instant.Never;

        public Instant TakeOverAt { get; set; } = Instant.Never;

        public Instant DueAt => Instant.Min(Instant.Min(AckAt, GapAt), TakeOverAt);

        public bool IsTimed { get; set; }
    }
}
