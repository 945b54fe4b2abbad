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
    public bool IsSupported => Major >= 2;

    /// <summary>
    /// The peer decides keys and runs jobs by the rules of a release before 2.0 (<see cref="OldMemberGuard"/>).
    /// Release 1.12, the first to do either, announces 1.11.68 if it was built without its Git history.
    /// </summary>
    public bool WorksApart => Major == 1 && Minor >= 11;

    /// <param name="version">Such as <c>2.0.0.220617870</c>. Only the first three numbers count.</param>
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
}
