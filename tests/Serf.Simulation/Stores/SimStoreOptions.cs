using System;
using System.Globalization;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Simulation.Stores;

/// <summary>The event stores of one world.</summary>
/// <param name="Share">Probability that a node has one.</param>
/// <param name="SegmentSize">Bytes of records after which a new file is begun.</param>
/// <param name="SizeMax">Bytes on disk. Beyond them the oldest events are dropped.</param>
/// <param name="DiskSize">Bytes that the disk has for the store.</param>
/// <param name="FullDisks">Disks that run full per second, in the whole world.</param>
/// <param name="Events">Events that are sent per second.</param>
/// <param name="LastWords">Crashes per second that come just after a node has sent something.</param>
/// <param name="Damage">Crashes per second after which one file is damaged.</param>
/// <param name="SyncFaults">Probability that a file cannot be synced.</param>
internal sealed record SimStoreOptions(
    double Share,
    int SegmentSize,
    long SizeMax,
    long DiskSize,
    double FullDisks,
    double Events,
    double LastWords,
    double Damage,
    double SyncFaults)
{
    // The draws are apart from all others, so that worlds without stores stay as they were.
    private const ulong Salt = 0x510E_D0E5_510E_D0E5;

    /// <summary>The worlds of this seed and later ones have stores, the others none.</summary>
    private const ulong FirstSeed = 1_000_000;

    private const ulong TurningSalt = 0x70A5_0E0F_70A5_0E0F;

    private static readonly TimeSpan _turningMax = TimeSpan.FromSeconds(40);

    private readonly ulong _seed;

    private SimStoreOptions(SimRandom random, ulong seed)
        : this(
            Share: random.Below(3) == 0 ? 0.6 : 1,
            SegmentSize: 1024 << random.Below(6),
            SizeMax: random.Below(4) == 0 ? 8192 : 64 * 1024 * 1024,
            DiskSize: random.Below(6) == 0 ? 128 * 1024 : long.MaxValue,
            FullDisks: random.Swarm(0.05, 0.3),
            Events: random.Between(1, 20),
            LastWords: random.Swarm(0.05, 0.3),
            Damage: random.Swarm(0.1, 0.5),
            SyncFaults: random.Swarm(0.01, 0.3)) => _seed = seed;

    /// <summary>No store has to drop an event: none grows so large, and no world lasts a week.</summary>
    public bool IsRoomy => SizeMax > 1024 * 1024 && DiskSize == long.MaxValue;

    /// <summary>Each node has a store in all its lives.</summary>
    public bool HasAll => Share >= 1 && !AreTurnedOn;

    /// <returns>Null for a world without stores.</returns>
    public static SimStoreOptions? Draw(ulong seed) =>
        seed >= FirstSeed ? new SimStoreOptions(new SimRandom(seed ^ Salt), seed) : null;

    /// <summary>In some worlds operators turn the stores on node by node, with a restart of each.</summary>
    public bool AreTurnedOn => new SimRandom(_seed ^ TurningSalt).Below(3) == 0;

    /// <summary>A life of the node that begins after this time has a store.</summary>
    public TimeSpan TurnedOnAfter(int slot) => AreTurnedOn
        ? new SimRandom((_seed ^ TurningSalt) + 1 + (ulong)slot).Between(TimeSpan.Zero, _turningMax)
        : TimeSpan.Zero;

    public DefaultStores DefaultStores => new(_seed);

    /// <summary>For the handlers of a node.</summary>
    public ulong SeedOf(ByteString node) => _seed + EventId.Of(0, node.Span, default).Hash;

    public bool Has(int slot) => Share >= 1 || new SimRandom((_seed ^ Salt) + 1 + (ulong)slot).Happens(Share);

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Share:P0}/{SegmentSize}/{SizeMax}/{DiskSize}/{FullDisks:F3}/{Events:F1}/{LastWords:F3}/")
        + string.Create(CultureInfo.InvariantCulture, $"{AreTurnedOn}/{Damage:F2}/{SyncFaults:F2}/{DefaultStores.Share:P0}");
}
