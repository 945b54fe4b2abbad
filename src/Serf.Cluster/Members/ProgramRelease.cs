using System;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// The release of Serf.Native that a node runs. It travels in the metadata, after the tags and before any
/// eager flag, as a MessagePack array of three small numbers. The original reads neither and passes both on.
/// </summary>
/// <remarks>
/// A gate says what a peer can do. It stays only while the last release lacks its subject
/// (<c>docs/upgrade.md#mixed-releases</c>).
/// </remarks>
internal readonly record struct ProgramRelease(byte Major, byte Minor, byte Patch)
{
    private const int Size = 4;
    private const byte ArrayOfThree = 0x93;

    // The largest number that MessagePack writes as one byte.
    private const byte NumberMax = 0x7F;
    private const int TagDepthMax = 4;

    /// <summary>The release of this source: <c>Version</c> in <c>Directory.Build.props</c>.</summary>
    public static ProgramRelease Current => new(SourceRelease.Major, SourceRelease.Minor, SourceRelease.Patch);

    /// <summary>False for the original, and for a node whose tags leave no room.</summary>
    public bool IsKnown => this != default;

    /// <summary>The peer gets more than membership, plain events and queries.</summary>
    public bool IsSupported => IsAtLeast(24);

    /// <summary>The peer runs and holds jobs whose payload is a file.</summary>
    public bool TakesLargeJobs => Major >= 2;

    /// <summary>Its agent can send only the newest entries of the history.</summary>
    public bool LimitsHistory => Major >= 2;

    /// <summary>The peer holds the files of any job, and confirms that to a member that leaves.</summary>
    public bool TakesOverFiles => Major >= 2;

    /// <summary>The peer reads in a hello which queues have several commands on its sender.</summary>
    public bool ReadsSharedQueues => Major >= 2;

    /// <summary>
    /// The peer decides keys and runs jobs by the rules of a release before 1.24 (<see cref="OutdatedMembers"/>).
    /// Release 1.12 announces 1.11.68 if it was built without its Git history.
    /// </summary>
    public bool WorksApart => IsAtLeast(11) && !IsSupported;

    /// <summary>
    /// The peer counts no job as succeeded without a result, and reports a held job even beside other handlers.
    /// </summary>
    public bool TellsEndsOfJobs => Major >= 2;

    /// <summary>The peer reads the timeouts of queues in a hello.</summary>
    public bool ReadsJobTimeouts => Major >= 2;

    /// <summary>The peer reads the digest of a default store that has not met its cluster yet.</summary>
    public bool ReadsTentativeDigests => Major >= 2;

    /// <param name="version">Such as <c>1.24.0.220617870</c>. Only the first three numbers count.</param>
    public static ProgramRelease Parse(string version)
    {
        return Version.TryParse(version, out Version? release)
            && Math.Max(release.Major, Math.Max(release.Minor, release.Build)) <= NumberMax
            ? new((byte)release.Major, (byte)release.Minor, (byte)Math.Max(0, release.Build))
            : default;
    }

    /// <summary>Reads the release in a node's metadata.</summary>
    public static ProgramRelease In(ReadOnlySpan<byte> meta)
    {
        if (!TagsCodec.HasMap(meta))
        {
            return default;
        }

        MsgpackReader reader = new(EagerFlag.IsIn(meta) ? meta[1..^1] : meta[1..]);
        return reader.Skip(TagDepthMax) == ReadStatus.Ok
            && reader.Remaining is [ArrayOfThree, <= NumberMax, <= NumberMax, <= NumberMax] numbers
            ? new(numbers[1], numbers[2], numbers[3])
            : default;
    }

    /// <returns>
    /// The metadata with the release appended. It is unchanged if it has no room for the release and the
    /// eager flag.
    /// </returns>
    public byte[] AddTo(byte[] meta) => IsKnown && meta.Length + Size < Limits.MetaSizeMax
        ? [.. meta, ArrayOfThree, Major, Minor, Patch]
        : meta;

    public override string ToString() => IsKnown
        ? $"{Major}.{Minor}.{Patch}"
        : "unknown";

    private bool IsAtLeast(byte minor) => Major > 1 || (Major == 1 && Minor >= minor);
}
