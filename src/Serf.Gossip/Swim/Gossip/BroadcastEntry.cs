using System;
using System.Collections.Generic;
using Microsoft.Extensions.ObjectPool;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;

namespace Serf.Swim.Gossip;

/// <summary>One message of a <see cref="BroadcastQueue"/> or an <see cref="EagerQueue"/>, with a copy of its
/// bytes.</summary>
internal sealed class BroadcastEntry : IResettable
{
    private byte[] _bytes = [];

    public int Transmissions { get; set; }

    public int Length { get; private set; }

    public long Id { get; private set; }

    /// <summary>Called once at the end of the message; null for none.</summary>
    public Action<bool>? OnCompleted { get; set; }

    public ByteString Name { get; private set; }

    /// <summary>Eager gossip: the <see cref="Membership.SwimMember.SentBit"/>s of members that have it.</summary>
    public ulong SentTo { get; set; }

    /// <summary>
    /// Eager gossip: the <see cref="Membership.SwimMember.SentBit"/>s of the members that this node sends to first;
    /// <see cref="EagerRing.Anyone"/> if they are drawn.
    /// </summary>
    public ulong FirstHop { get; set; }

    /// <summary>Eager gossip: the <see cref="Membership.SwimMember.RingPosition"/> of the last
    /// <see cref="EagerNeighbour"/> that was sent the message.</summary>
    public ulong NeighbourPlace { get; set; }

    /// <summary>Eager gossip: the line in which the message waits.</summary>
    public int Stage { get; set; }

    /// <summary>Eager gossip: when the message is to be sent next.</summary>
    public Instant Due { get; set; }

    /// <summary>Eager gossip: the message was sent in the current round.</summary>
    public bool IsSent { get; set; }

    /// <summary>Eager gossip: how often members have repeated the message to this node.</summary>
    public int EchoCount { get; set; }

    public ReadOnlySpan<byte> Message => _bytes.AsSpan(0, Length);

    public void Set(ReadOnlySpan<byte> message, ByteString name, Action<bool>? onCompleted, long id)
    {
        if (_bytes.Length < message.Length)
        {
            _bytes = new byte[message.Length];
        }

        message.CopyTo(_bytes);
        Transmissions = 0;
        Length = message.Length;
        Id = id;
        OnCompleted = onCompleted;
        Name = name;
        SentTo = 0;
        FirstHop = EagerRing.Anyone;
        NeighbourPlace = 0;
        Stage = 0;
        Due = default;
        IsSent = false;
        EchoCount = 0;
    }

    public bool TryReset()
    {
        Name = default;
        if (_bytes.Length > Limits.PacketBufferSize)
        {
            _bytes = [];
        }

        return true;
    }
}

/// <summary>The messages of one queue by name, and unused entries, so that gossip allocates
/// nothing.</summary>
internal sealed class BroadcastEntries
{
    private const int PooledCountMax = 1024;

    private readonly Dictionary<ByteString, BroadcastEntry> _names = new(ByteString.Comparer);
    private readonly DefaultObjectPool<BroadcastEntry> _pool =
        new(new DefaultPooledObjectPolicy<BroadcastEntry>(), PooledCountMax);

    private long _lastId;

    public BroadcastEntry? Find(ReadOnlySpan<byte> name) =>
        !name.IsEmpty
        && _names.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out BroadcastEntry? entry)
            ? entry : null;

    public BroadcastEntry Create(ReadOnlySpan<byte> message, ByteString name, Action<bool>? onCompleted)
    {
        BroadcastEntry entry = _pool.Get();
        entry.Set(message, name, onCompleted, ++_lastId);
        if (!name.IsEmpty)
        {
            _names[name] = entry;
        }

        return entry;
    }

    /// <summary>Reports the end of a message, once.</summary>
    /// <param name="transmitted">As for <see cref="GossipQueue.Add"/>.</param>
    public static void Report(BroadcastEntry entry, bool transmitted)
    {
        Action<bool>? onCompleted = entry.OnCompleted;
        entry.OnCompleted = null;
        onCompleted?.Invoke(transmitted);
    }

    /// <summary>The message has left the queue.</summary>
    public void End(BroadcastEntry entry, bool transmitted)
    {
        Report(entry, transmitted);
        _names.Remove(entry.Name);
        _pool.Return(entry);
    }
}
