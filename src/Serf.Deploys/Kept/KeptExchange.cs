using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.PushPull;
using Serf.Wire.Messages;

namespace Serf.Deploys.Kept;

/// <summary>Fetches the tables of members (<c>docs/protocol/kept.md#comparing-tables</c>).</summary>
/// <param name="mayHaveStore">False for a member that is known to have no event store.</param>
/// <param name="take">Receives each record of a member.</param>
/// <param name="onCurrent">Runs when <see cref="IsCurrent"/> has become true.</param>
internal sealed class KeptExchange(
    NodeContext node, IMemberView members, AbsentMembers absent, PeerClient peers, KeptTable table,
    Predicate<ClusterMember> mayHaveStore, Action<UserEvent, Instant> take, Action<Instant> onCurrent)
    : NodePart(node)
{
    // A member that has just returned may know no more than this node.
    private const int MemberCountMax = 3;

    // The others may be gone for good.
    private static readonly TimeSpan _waitTime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(1);

    private Instant _giveUpAt = Instant.Never;
    private int _round;

    /// <summary>A member's table differs, and is being fetched.</summary>
    public bool IsFetching { get; private set; }

    /// <summary>No comparison is open.</summary>
    public bool IsCurrent => _giveUpAt == Instant.Never;

    public override Instant Deadline => Instant.Min(DueAt, _giveUpAt);

    /// <summary>Begins a comparison with several members. Their earlier answers no longer count.</summary>
    public void Compare(Instant now)
    {
        _round++;
        DueAt = now;
        _giveUpAt = now + _waitTime;
    }

    /// <summary>A member may have joined, and can be asked at once.</summary>
    public void OnMemberChanged(Instant now)
    {
        if (DueAt != Instant.Never)
        {
            DueAt = now;
        }
    }

    /// <summary>A state exchange has shown the sum over a member's table.</summary>
    public void OnSum(ByteString name, ulong sum, Instant now)
    {
        if (sum != 0 && sum != table.Sum)
        {
            FetchFrom(name, now);
        }
    }

    /// <summary>Fetches the table of a member that knows more, unless another is being fetched.</summary>
    public void FetchFrom(ByteString name, Instant now)
    {
        if (!IsFetching && members.Find(name.Span) is { } member)
        {
            IsFetching = true;
            Fetch(member, now, (_, _) => IsFetching = false);
        }
    }

    /// <summary>Answers a member. The answer of a node without an event store is empty, and does not count.</summary>
    public void Respond(StreamCall call, bool hasStore)
    {
        using ByteBuffer response = new();
        response.WriteByte((byte)SerfMessageType.KeptTable);
        if (hasStore)
        {
            table.WriteRecords(response);
        }

        call.Respond(response.Written);
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        List<ClusterMember> able = members.FindOthers(
            one => one is { Status: MemberStatus.Alive, Release.IsSupported: true } && mayHaveStore(one));
        bool hasJoined = absent.HasMetMember || !Node.Options.ExpectsPeers;
        bool isAlone = able.Count == 0 && hasJoined && !absent.ExpectsAny(now);
        if (isAlone || _giveUpAt <= now)
        {
            End(now);
            return;
        }

        _round++;
        if (able.Count == 0)
        {
            DueAt = now + _retryInterval;
            return;
        }

        int round = _round;
        int openCount = Math.Min(able.Count, MemberCountMax);
        bool isAnswered = false;
        for (int left = openCount; left > 0; left--)
        {
            int index = Node.Random.Next(able.Count);
            Fetch(able[index], now, Fetched);
            able.RemoveAt(index);
        }

        void Fetched(bool isSuccess, Instant at)
        {
            isAnswered |= isSuccess;
            openCount--;
            if (openCount > 0 || round != _round)
            {
                return;
            }

            DueAt = at + _retryInterval;
            if (isAnswered)
            {
                End(at);
            }
        }
    }

    public override void Verify() =>
        Invariant.Holds(DueAt == Instant.Never || !IsCurrent, "a comparison that asks members has a time limit");

    private void End(Instant now)
    {
        _round++;
        DueAt = Instant.Never;
        _giveUpAt = Instant.Never;
        onCurrent(now);
    }

    private void Fetch(ClusterMember member, Instant now, Action<bool, Instant> onCompleted)
    {
        if (!peers.Call(member, [(byte)SerfMessageType.KeptTable], now, Handle))
        {
            Node.Later(at => onCompleted(false, at));
        }

        void Handle(PeerOutcome outcome, Instant at)
        {
            using ByteBuffer? response = outcome.Response;
            ReadOnlySpan<byte> bytes = response is null ? default : response.Written;
            VarintReader parts = new(bytes is [(byte)SerfMessageType.KeptTable, ..] ? bytes[1..] : default);
            List<UserEvent> records = KeptTable.ReadRecords(ref parts);
            if (!parts.IsDamaged)
            {
                records.ForEach(record => take(record, at));
            }

            onCompleted(!parts.IsDamaged, at);
        }
    }
}
