using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// The summary of its event store that a node sends in a state exchange
/// (<c>docs/protocol/event-store.md#replication</c>). The original ignores it.
/// </summary>
internal sealed class StoreDigest
{
    /// <summary>
    /// Pasts that one event store shares with other stores: each merge of clusters adds one.
    /// </summary>
    public const int LineageCountMax = 16;

    private const byte Version = 1;

    // Its reader must not adopt the lineages, or two clusters would seem to share a past.
    private const byte TentativeVersion = 2;

    private const byte SawNoStoreFlag = 2;
    private const byte AgesFlag = 4;
    private const byte StoreIdFlag = 8;
    private const byte LastRunFlag = 16;
    private const byte WithholdsWorkFlag = 32;
    private const byte MayBeBehindFlag = 64;

    public required ByteString Node { get; init; }

    /// <summary>The store has no events of earlier Lamport times.</summary>
    public required ulong Floor { get; set; }

    public List<StoreLineage> Lineages { get; } = [];

    /// <summary>The sum over the kept events; 0 for none. It may be missing, as may the flags after it.</summary>
    public ulong KeptSum { get; set; }

    /// <summary>The store has not met a peer since its start, and may be about to forget its past.</summary>
    public bool IsTentative { get; set; }

    /// <summary>The node that gets this answer was last seen without an event store.</summary>
    public bool SawNoStore { get; set; }

    /// <summary>Tells the store from others of the same node; 0 from release 2.0.</summary>
    public ulong StoreId { get; set; }

    /// <summary>The node's clock, in milliseconds since 1970. It is sent with <see cref="StoreId"/>.</summary>
    public long WallTime { get; set; }

    /// <summary>Of the node that gets this digest.</summary>
    public LastRun? LastRun { get; set; }

    /// <inheritdoc cref="ClusterReturn.WithholdsWork"/>
    public bool WithholdsWork { get; set; }

    /// <inheritdoc cref="StartCutoff.MayBeBehind"/>
    public bool MayBeBehind { get; set; }

    /// <summary>By identifier, the seconds since each provisional lineage has begun.</summary>
    public Dictionary<ulong, uint> Ages { get; } = [];

    /// <summary>The sums of all blocks that have events, in their order.</summary>
    public List<(ulong Block, ulong Sum)> Sums { get; } = [];

    /// <summary>The latest Lamport time that the digest names. An honest node's clock has reached
    /// it.</summary>
    public ulong TimeMax
    {
        get
        {
            ulong time = Floor;
            foreach (StoreLineage lineage in Lineages)
            {
                time = Math.Max(time, lineage.Since);
            }

            return Sums.Count == 0 ? time : Math.Max(time, Sums[^1].Block * BlockChecksums.BlockSize);
        }
    }

    /// <summary>The store has all events of its cluster from this Lamport time on.</summary>
    public ulong WholeFrom => WholeFromOf(Lineages, Floor);

    /// <summary>
    /// The event clock that the store has brought from another cluster; 0 for none. If it was ahead, no event of
    /// this cluster has the times that were skipped.
    /// </summary>
    public ulong BroughtTime => StoreLineage.FirstOf(Lineages) >= Floor ? Floor : 0;

    /// <inheritdoc cref="WholeFrom"/>
    public static ulong WholeFromOf(List<StoreLineage> lineages, ulong floor) =>
        Math.Max(StoreLineage.FirstOf(lineages), floor);

    public void Write(ByteBuffer output)
    {
        output.WriteByte(IsTentative ? TentativeVersion : Version);
        Varint.WriteText(Node.Span, output);
        Varint.Write(Floor, output);
        Varint.Write((ulong)Lineages.Count, output);
        foreach (StoreLineage lineage in Lineages)
        {
            Varint.WriteFixed(lineage.Id, sizeof(ulong), output);
            Varint.Write(lineage.Since, output);
        }

        Varint.Write((ulong)Sums.Count, output);
        ulong before = 0;
        foreach ((ulong block, ulong sum) in Sums)
        {
            Varint.Write(block - before, output);
            Varint.WriteFixed(sum, sizeof(ulong), output);
            before = block;
        }

        byte flags = (byte)((SawNoStore ? SawNoStoreFlag : 0) | (Ages.Count > 0 ? AgesFlag : 0)
            | (StoreId != 0 ? StoreIdFlag : 0) | (LastRun is not null ? LastRunFlag : 0)
            | (WithholdsWork ? WithholdsWorkFlag : 0) | (MayBeBehind ? MayBeBehindFlag : 0));
        if (KeptSum != 0 || flags != 0)
        {
            Varint.WriteFixed(KeptSum, sizeof(ulong), output);
        }

        if (flags != 0)
        {
            output.WriteByte(flags);
        }

        if (Ages.Count > 0)
        {
            foreach (StoreLineage lineage in Lineages)
            {
                Varint.Write(Ages.TryGetValue(lineage.Id, out uint age) ? age + 1 : 0, output);
            }
        }

        if (StoreId != 0)
        {
            Varint.WriteFixed(StoreId, sizeof(ulong), output);
            Varint.Write((ulong)Math.Max(WallTime, 0), output);
        }

        if (LastRun is { } run)
        {
            Varint.WriteFixed(run.StoreId, sizeof(ulong), output);
            Varint.Write(run.SeenAt, output);
            Varint.Write(run.EndedAt, output);
        }
    }

    /// <returns>Null if the bytes are damaged, or of a later version.</returns>
    public static StoreDigest? Read(ReadOnlySpan<byte> source)
    {
        VarintReader parts = new(source);
        ulong version = parts.Fixed(sizeof(byte));
        if (version is not (Version or TentativeVersion))
        {
            return null;
        }

        StoreDigest digest = new() { Node = ByteString.Copy(parts.Text()), Floor = parts.Number() };
        ulong historyCount = parts.Number(LineageCountMax);
        for (ulong index = 0; index < historyCount; index++)
        {
            digest.Lineages.Add(new StoreLineage(parts.Fixed(sizeof(ulong)), parts.Number()));
        }

        // Each sum takes at least nine bytes, so the count cannot make this allocate more memory than the
        // message's size.
        ulong sumCount = parts.Number();
        ulong block = 0;
        for (ulong index = 0; index < sumCount && !parts.IsDamaged; index++)
        {
            ulong step = parts.Number(BlockChecksums.BlockOf(ulong.MaxValue) - block);
            if (step == 0 && index > 0)
            {
                return null;
            }

            block += step;
            digest.Sums.Add((block, parts.Fixed(sizeof(ulong))));
        }

        digest.KeptSum = parts.Rest.Length >= sizeof(ulong) ? parts.Fixed(sizeof(ulong)) : 0;
        ulong flags = parts.Rest.IsEmpty ? 0 : parts.Fixed(sizeof(byte));
        digest.IsTentative = version == TentativeVersion;
        digest.SawNoStore = (flags & SawNoStoreFlag) != 0;
        digest.WithholdsWork = (flags & WithholdsWorkFlag) != 0;
        digest.MayBeBehind = (flags & MayBeBehindFlag) != 0;
        if ((flags & AgesFlag) != 0)
        {
            digest.ReadAges(ref parts);
        }

        if ((flags & StoreIdFlag) != 0)
        {
            digest.StoreId = parts.Fixed(sizeof(ulong));
            digest.WallTime = (long)parts.Number(long.MaxValue);
        }

        if ((flags & LastRunFlag) != 0)
        {
            digest.LastRun = new LastRun(parts.Fixed(sizeof(ulong)), parts.Number(), parts.Number());
        }

        return parts.IsDamaged ? null : digest;
    }

    private void ReadAges(ref VarintReader parts)
    {
        foreach (StoreLineage lineage in Lineages)
        {
            if (parts.Number(uint.MaxValue) is > 0 and ulong number)
            {
                Ages[lineage.Id] = (uint)number - 1;
            }
        }
    }
}
