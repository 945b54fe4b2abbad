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
/// The gates say what a peer can do. Each stays while a release that lacks its subject
/// <see cref="IsSupported"/> (<c>docs/upgrade.md#mixed-releases</c>).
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
    public bool IsSupported => IsAtLeast(18);

    /// <summary>
    /// The peer decides keys and runs jobs by the protocols of release 1.12 (<see cref="OutdatedMembers"/>). That
    /// release announces 1.11.68 if it was built without its Git history.
    /// </summary>
    public bool WorksApart => IsAtLeast(11) && !IsSupported;

    /// <summary>The peer takes calls, trees, and the credits and relayed updates of jobs.</summary>
    public bool TakesCallsAndTrees => IsAtLeast(19);

    /// <summary>The peer tells a stop from a retirement, and a server from an ephemeral node.</summary>
    public bool KnowsLifetimes => IsAtLeast(19);

    /// <summary>The peer has a table of kept events.</summary>
    public bool KeepsRollouts => IsAtLeast(19);

    /// <summary>The peer knows what release 1.19 has added to metadata, events, manifests and reports.</summary>
    public bool KnowsFormatsOf119 => IsAtLeast(19);

    /// <summary>It records rollouts, and runs their checks itself.</summary>
    public bool RecordsRollouts => IsAtLeast(20);

    /// <summary>It knows deploys, and the details and attempts of kept rollouts.</summary>
    public bool RunsDeploys => IsAtLeast(20);

    /// <summary>The peer's acks carry its clock and the error of its disk, and it reads those of others.</summary>
    public bool ReportsHealth => IsAtLeast(20);

    /// <summary>Its hello says from which Lamport time it has its handlers, and it reads that of others.</summary>
    public bool KnowsHandlerTimes => IsAtLeast(20);

    /// <summary>It knows the withdrawn times of names, and hands over its waiting events when it stops.</summary>
    public bool SharesWaitingEvents => IsAtLeast(21);

    /// <summary>It can read a hello which says that a worker's client does not answer.</summary>
    public bool KnowsSilentClients => IsAtLeast(20);

    /// <summary>It keeps its settings from the handlers of applications, and reads their names in reports.</summary>
    public bool KnowsApplicationsOf121 => IsAtLeast(21);

    /// <summary>It holds claims to a turn, and takes the records of rollbacks and of earlier versions.</summary>
    public bool TakesTurns => IsAtLeast(21);

    /// <summary>It shortens the labels of kept versions if its tags lack room.</summary>
    public bool ShortensLabels => IsAtLeast(21);

    /// <summary>It obeys <c>-spare-copies=false</c>.</summary>
    public bool LimitsSpareCopies => IsAtLeast(21);

    /// <summary>It finds the queue of a client's job whose name has a signature.</summary>
    public bool TakesSignedJobs => IsAtLeast(21);

    /// <summary>A signed retry renews the signature of a job there.</summary>
    public bool RenewsJobs => IsAtLeast(22);

    /// <summary>It reads the history of several nodes in one request.</summary>
    public bool MergesHistories => IsAtLeast(21);

    /// <summary>As a worker, it also backs off when the retries of a backlog fail.</summary>
    public bool PausesBetweenRetries => IsAtLeast(22);

    /// <summary>It can read a hello with a summary of the waiting events.</summary>
    public bool KnowsWaitingSummaries => IsAtLeast(22);

    /// <summary>It knows open names, and warns a sender whose event some nodes may refuse.</summary>
    public bool KnowsOpenNames => IsAtLeast(23);

    /// <summary>It answers a hello that asks for the table of its signers.</summary>
    public bool TellsSigners => IsAtLeast(24);

    /// <summary>It can read a hello which says that a worker's handler restarts, or has not answered.</summary>
    public bool KnowsHandlerTroubles => IsAtLeast(24);

    /// <summary>It waits for the result of a job whose worker has left at the job's request.</summary>
    public bool AwaitsLeavingJobs => IsAtLeast(23);

    /// <summary>Its alarms include those of queues.</summary>
    public bool RaisesQueueAlarms => IsAtLeast(24);

    /// <summary>It runs a job that has a delay. Earlier releases only keep it.</summary>
    public bool RunsDelayedJobs => IsAtLeast(24);

    /// <summary>It takes part in the trees of long events.</summary>
    public bool HoldsLongEvents => IsAtLeast(24);

    /// <summary>It can read the premise of a batch, and refuses one whose premise is false.</summary>
    public bool ChecksPremises => IsAtLeast(24);

    /// <summary>It takes the orders of <c>serf once -forget</c>.</summary>
    public bool ForgetsJobs => IsAtLeast(22);

    /// <param name="version">Such as <c>1.18.0.220617870</c>. Only the first three numbers count.</param>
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
