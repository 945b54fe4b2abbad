using System;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// The release of Serf.Native that a node runs. It travels in the metadata, between the tags and the eager
/// flag, as a MessagePack array of three small numbers. The original reads neither and passes both on.
/// </summary>
internal readonly record struct ProgramRelease(byte Major, byte Minor, byte Patch)
{
    private const int Size = 4;
    private const byte ArrayOfThree = 0x93;

    // The largest number that MessagePack writes as one byte.
    private const byte NumberMax = 0x7F;
    private const int TagDepthMax = 4;

    /// <summary>False for the original, and for a node whose tags leave no room.</summary>
    public bool IsKnown => this != default;

    /// <summary>The node reads version 2 of the manifest of files, with modes and any names.</summary>
    public bool KnowsFileModes => (Major, Minor) is ( > 1, _) or (1, >= 19);

    /// <summary>The node reads which process keeps the output of a run open.</summary>
    public bool KnowsOutputHolders => (Major, Minor) is ( > 1, _) or (1, >= 19);

    /// <summary>The node reads <see cref="PackedFilters"/>.</summary>
    public bool ReadsPackedFilters => KnowsFileModes;

    /// <summary>The node reads and forwards indirect messages about results and output.</summary>
    public bool RelaysResults => (Major, Minor) is ( > 1, _) or (1, >= 18);

    /// <summary>The node knows the commands of <c>serf run</c>, and serves the output of handlers.</summary>
    public bool RunsCommands => (Major, Minor) is ( > 1, _) or (1, >= 17);

    /// <summary>The node fetches and serves the files of events.</summary>
    public bool KnowsFiles => (Major, Minor) is ( > 1, _) or (1, >= 16);

    /// <summary>The node has a job table, and tells its handlers.</summary>
    public bool ReplicatesJobs => (Major, Minor) is ( > 1, _) or (1, >= 14);

    /// <summary>The node knows an agreed set of voters for <c>serf once</c>.</summary>
    public bool AgreesOnVoters => (Major, Minor) is ( > 1, _) or (1, >= 15);

    /// <summary>The node reads results of a replacing event, and of nodes that joined later.</summary>
    public bool KnowsReplacements => (Major, Minor) is ( > 1, _) or (1, >= 13);

    /// <summary>The node knows the messages of <c>one:</c> handlers and of <c>serf once</c>.</summary>
    public bool SharesWork => (Major, Minor) is ( > 1, _) or (1, >= 11);

    /// <summary>The node reads signers in results, and signatures in retries.</summary>
    public bool KnowsSignatures => (Major, Minor, Patch) is ( > 1, _, _) or (1, > 11, _) or (1, 11, >= 68);

    /// <summary>The node reads the signer of a retry in results.</summary>
    public bool KnowsRetrySigners => (Major, Minor) is ( > 1, _) or (1, >= 13);

    /// <param name="version">Such as <c>1.8.51</c>. Only the first three numbers count.</param>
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
        if (!EagerFlag.IsIn(meta) || !TagsCodec.HasMap(meta))
        {
            return default;
        }

        MsgpackReader reader = new(meta[1..^1]);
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
