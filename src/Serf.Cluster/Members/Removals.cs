using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>
/// The nodes that have retired or were forced to leave, and that have not announced a return
/// (<c>docs/protocol/absence.md#removals</c>). Without these, a peer that missed the intent would expect such a
/// node back, and would teach it to all others again.
/// </summary>
internal sealed class Removals(NodeContext node)
{
    /// <summary>The removal with the lowest Lamport time makes room, so all nodes keep the same ones.</summary>
    public const int CountMax = 1024;

    // Ten years, in seconds. The difference of two instants must not overflow.
    private const ulong AgeMax = 10UL * 365 * 24 * 3600;

    // Well below the highest age that peers and the file can have.
    private static readonly TimeSpan _serverTimeout = TimeSpan.FromDays(5 * 365);

    private readonly List<Removal> _all = [];

    // Each intent about an unknown name searches here.
    private readonly Dictionary<ByteString, Removal> _byName = new(ByteString.Comparer);
    private readonly BucketChecksums _sums = new();

    /// <summary>The Lamport time of the latest removal; null if there is none.</summary>
    public ulong? TimeMax => _all.Count > 0 ? _all[^1].Time : null;

    /// <returns>The Lamport time of the node's removal; null if it has none.</returns>
    public ulong? TimeOf(ReadOnlySpan<byte> name) => Find(name)?.Time;

    public bool IsPruned(ReadOnlySpan<byte> name) => Find(name) is { IsPruned: true };

    public void Add(Removal removal)
    {
        Invariant.Holds(removal.Name != node.Name, "a node keeps no removal of its own name");
        removal = removal with { IsPruned = removal.IsPruned || IsPruned(removal.Name.Span) };
        _ = Forget(removal.Name.Span);
        int index = _all.FindLastIndex(other => IsBefore(other, removal));
        _all.Insert(index + 1, removal);
        _byName.Add(removal.Name, removal);
        _sums.Replace(BucketChecksums.BucketOf(removal.Name.Span), 0, HashOf(removal));
        if (_all.Count > CountMax)
        {
            _ = Forget(_all[0].Name.Span);
        }
    }

    /// <returns>False if the node was not removed.</returns>
    public bool Forget(ReadOnlySpan<byte> name)
    {
        if (Find(name) is not { } removal)
        {
            return false;
        }

        _sums.Replace(BucketChecksums.BucketOf(name), HashOf(removal), 0);
        _byName.Remove(removal.Name);
        return _all.Remove(removal);
    }

    /// <summary>Other nodes have run for this long before <paramref name="start"/>, while this one was down.</summary>
    public void Age(TimeSpan time, Instant start, Instant now)
    {
        for (int index = 0; index < _all.Count; index++)
        {
            Removal removal = _all[index];
            if (removal.At <= start)
            {
                _all[index] = removal with { At = removal.At + -time };
                _byName[removal.Name] = _all[index];
            }
        }

        Expire(now);
    }

    public void Expire(Instant now)
    {
        for (int index = _all.Count - 1; index >= 0; index--)
        {
            if (IsExpired(now - _all[index].At))
            {
                _ = Forget(_all[index].Name.Span);
            }
        }
    }

    /// <param name="buckets">A bit for each bucket of <see cref="BucketChecksums"/> that is written.</param>
    public void Write(ByteBuffer output, Instant now, ulong buckets = ulong.MaxValue)
    {
        for (int index = 0; index < _all.Count && buckets != 0; index++)
        {
            Removal removal = _all[index];
            if (((buckets >> BucketChecksums.BucketOf(removal.Name.Span)) & 1) != 0)
            {
                Varint.WriteText(removal.Name.Span, output);
                Varint.Write(removal.Time, output);

                // Rounded up, or a removal would stay young by passing from node to node.
                Varint.Write((ulong)Math.Ceiling(Math.Max((now - removal.At).TotalSeconds, 0)), output);
                Varint.Write(removal.IsPruned ? 1UL : 0, output);
            }
        }
    }

    /// <summary>Reads up to the first damaged entry, and leaves out those that have expired.</summary>
    /// <param name="sourceAge">How much the ages in the bytes fall short.</param>
    public List<Removal> Read(ReadOnlySpan<byte> source, TimeSpan sourceAge, Instant now)
    {
        List<Removal> removals = [];
        VarintReader parts = new(source);
        for (int count = 0; count < CountMax && !parts.Rest.IsEmpty; count++)
        {
            ReadOnlySpan<byte> name = parts.Text();
            ulong time = parts.Number();
            TimeSpan age = sourceAge + TimeSpan.FromSeconds((long)parts.Number(AgeMax));
            bool isPruned = parts.Number(1) == 1;
            if (parts.IsDamaged || name.Length is 0 or > Limits.NameSizeMax)
            {
                break;
            }

            if (!IsExpired(age))
            {
                removals.Add(new Removal(ByteString.Copy(name), time, now + -age, isPruned));
            }
        }

        return removals;
    }

    public void WriteSums(ByteBuffer output) => _sums.Write(output);

    /// <param name="source">A peer's sums, if it has sent any.</param>
    /// <returns>A bit for each bucket in which the peer has other removals.</returns>
    public ulong Differing(ReadOnlySpan<byte> source)
    {
        Span<ulong> sums = stackalloc ulong[BucketChecksums.Count];
        return BucketChecksums.TryRead(ref source, sums) ? _sums.Differing(sums) : 0;
    }

    /// <summary>Asserts the order, the index, the sums and the limit.</summary>
    public void Verify()
    {
        Invariant.Holds(_all.Count == _byName.Count && _all.Count <= CountMax);
        BucketChecksums sums = new();
        for (int index = 0; index < _all.Count; index++)
        {
            Removal removal = _all[index];
            Invariant.Holds(index == 0 || IsBefore(_all[index - 1], removal));
            Invariant.Holds(ReferenceEquals(Find(removal.Name.Span), removal));
            sums.Replace(BucketChecksums.BucketOf(removal.Name.Span), 0, HashOf(removal));
        }

        Invariant.Holds(_sums.Differing(sums.All) == 0, "the sums are those of the removals");
    }

    private bool IsExpired(TimeSpan age)
    {
        // A peer that has been away may still list the server, and would make all members miss it again.
        if (node.Options.MissesServers)
        {
            return age > _serverTimeout;
        }

        // By then no peer lists the node any more, or it learns from the uptime that its entry is too old.
        return age > node.Options.ReconnectTimeout && age > node.Options.TombstoneTimeout;
    }

    private Removal? Find(ReadOnlySpan<byte> name) =>
        _byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out Removal? removal) ? removal : null;

    private static bool IsBefore(Removal left, Removal right) =>
        left.Time == right.Time ? left.Name < right.Name : left.Time < right.Time;

    private static ulong HashOf(Removal removal)
    {
        Span<byte> time = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(time, removal.Time);
        return BucketChecksums.HashOf(removal.Name.Span, time);
    }
}

/// <param name="Time">The Lamport time of the leave intent. Only a later join intent ends the removal.</param>
/// <param name="At">When the node retired, or was forced to leave.</param>
/// <param name="IsPruned">The member list does not keep the node.</param>
internal sealed record Removal(ByteString Name, ulong Time, Instant At, bool IsPruned);
