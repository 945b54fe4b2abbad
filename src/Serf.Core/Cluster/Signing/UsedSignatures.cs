using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Cluster.Signing;

/// <summary>The file of <see cref="UsedSignatures"/>. May be called from any thread.</summary>
internal interface ISignatureFile
{
    /// <summary>The number of the last <see cref="Add"/> that has reached the disk.</summary>
    long SavedCount { get; }

    /// <summary>Queues records for the end of the journal, without waiting for the disk.</summary>
    /// <param name="replaces">The bytes are its whole body.</param>
    /// <returns>The number of this call: 1 for the first.</returns>
    long Add(ReadOnlySpan<byte> bytes, bool replaces);

    /// <summary>Writes and syncs what is queued.</summary>
    /// <returns>Null, or the reason for the failure. The bytes then stay queued.</returns>
    string? Save();
}

/// <summary>
/// The valid signatures that this node has seen, so that it detects a replay
/// (<c>docs/protocol/signatures.md#file-of-used-signatures</c>).
/// </summary>
internal sealed class UsedSignatures
{
    public const int RecordSize = 4 * sizeof(ulong);

    // The expired signature of a request is kept this long, in case the clock is set back.
    private const long GraceMilliseconds = 24 * 60 * 60 * 1000;
    private const int CountMin = 1024;

    // The fingerprint of a record that stands for those that were lost. It is the text "damaged\n".
    private const ulong LossMark = 0x0A64_6567_616D_6164;

    // In a position: the event was in doubt when it came. Releases before 1.20 therefore take it for a replay.
    private const ulong DoubtBit = 1UL << 62;

    private readonly Dictionary<ulong, Use> _uses = [];
    private readonly long _openedAt;
    private readonly Func<long>? _runTime;
    private readonly ISignatureFile? _file;
    private readonly int _countMax;
    private readonly NameFloors _floors;

    // The first new signature rewrites the file, so that the host knows the whole body.
    private int _tidyCount;

    // The floor with which this agent has ended its recovery; 0 for none.
    private long _recoveredFloor;

    /// <param name="content">See <see cref="SignatureFormat"/>.</param>
    /// <param name="file">Null if the node has no disk. Earlier signatures are then unknown.</param>
    /// <param name="runTime">
    /// Returns the milliseconds since this call, on any thread. Null if the wall clock never jumps.
    /// </param>
    public UsedSignatures(
        FileContent content, ISignatureFile? file, long wallTime, int countMax = Limits.UsedSignatureCountMax,
        Func<long>? runTime = null)
    {
        (_file, _countMax, _openedAt, _runTime) = (file, countMax, wallTime, runTime);
        VarintReader parts = new(content.Body);
        long floor = (long)parts.Fixed(sizeof(ulong));
        while (parts.Rest.Length >= RecordSize)
        {
            ulong fingerprint = parts.Fixed(sizeof(ulong));
            _uses.TryAdd(fingerprint, new(
                fingerprint, parts.Fixed(sizeof(ulong)), (long)parts.Fixed(sizeof(ulong)),
                (long)parts.Fixed(sizeof(ulong))));
        }

        bool isMarked = _uses.Remove(LossMark);
        bool isFromOtherClock = floor > wallTime + SignatureGate.LeadMillisecondsMax;
        IsRecovering = file is not null && (content.IsDamaged || isMarked || isFromOtherClock);
        _floors = new(file is null || IsRecovering ? 0 : floor);
        if (IsRecovering)
        {
            Rewrite(wallTime);
        }
    }

    /// <summary>
    /// Signatures were lost, and only this node's clock says when. That clock may be wrong, so the floor follows it,
    /// also across restarts, until a signature has shown that a signer's clock agrees.
    /// </summary>
    public bool IsRecovering { get; private set; }

    /// <summary>The number that the file has given to the last signature; 0 for none.</summary>
    public long AddedCount { get; private set; }

    /// <summary>The unverified signatures of the jobs that have not ended, with their positions.</summary>
    public Func<IEnumerable<(Signature Signature, ulong Position)>> Jobs { get; set; } = static () => [];

    // The floor that the file holds, unless the node is recovering.
    private long FixedFloor => Math.Max(_floors.Highest, _recoveredFloor);

    private int KeptCountMax => _countMax * 3 / 4;

    // This leaves a sixth of the room to recent signatures, so that the floor stays behind the present.
    private int SparedCountMax => KeptCountMax * 5 / 6;

    /// <summary>The milliseconds for which the agent has run. May be called from any thread.</summary>
    public long RunTimeAt(long wallTime) => _runTime?.Invoke() ?? (wallTime - _openedAt);

    /// <summary>When the agent started, by what the wall clock says now. That clock may have been set since.</summary>
    public long StartAt(long wallTime) => wallTime - RunTimeAt(wallTime);

    /// <summary>No use of the signature can have been lost, whatever this node's clock should say.</summary>
    public bool WouldRemember(Signature signature, ByteString name) =>
        _file is not null && !IsRecovering && signature.SignedAt >= Math.Max(_floors.Of(name), _recoveredFloor);

    /// <summary>Signatures from before this time may have been used and forgotten.</summary>
    /// <param name="name">The name that a verified signature covers; empty for any.</param>
    public long FloorAt(long wallTime, ByteString name = default)
    {
        long floor = _floors.Of(name);
        if (_file is null)
        {
            return Math.Max(floor, StartAt(wallTime));
        }

        if (!IsRecovering && _recoveredFloor == 0)
        {
            return floor;
        }

        // A lost signature may be from a signer whose clock is ahead.
        long lostUntil = StartAt(wallTime) + SignatureGate.LeadMillisecondsMax;

        // The clocks that have ended the recovery may both have been ahead.
        return Math.Max(floor, IsRecovering ? lostUntil : Math.Min(lostUntil, _recoveredFloor));
    }

    /// <returns>
    /// The position of the event that first carried the signature; null if the signature is new.
    /// </returns>
    public ulong? Find(Signature signature) =>
        _uses.TryGetValue(signature.Fingerprint, out Use? use) ? use.Position : null;

    /// <summary>False if the record is from one of the <see cref="Jobs"/> whose time was forged.</summary>
    public bool HasTimeOf(Signature signature) => _uses[signature.Fingerprint].SignedAt == signature.SignedAt;

    /// <summary>The signature was recorded without a verdict about its time.</summary>
    public bool WasInDoubt(Signature signature) =>
        _uses.TryGetValue(signature.Fingerprint, out Use? use) && use.WasInDoubt;

    /// <param name="position">The position of the event, or <see cref="Store.EventStore.NoPosition"/>.</param>
    /// <param name="name">The name that the signature covers.</param>
    public void Add(Signature signature, ByteString name, ulong position, long wallTime, bool isInDoubt = false)
    {
        ulong place = isInDoubt ? position | DoubtBit : position;
        Use use = new(signature.Fingerprint, place, signature.SignedAt, signature.ExpiresAt)
        {
            KnownSince = RunTimeAt(wallTime),
            Group = NameFloors.GroupOf(name),
        };
        _uses.Add(use.Fingerprint, use);
        long floor = FloorAt(wallTime);
        if (IsRecovering && use.SignedAt >= floor && use.SignedAt <= wallTime + SignatureGate.LeadMillisecondsMax)
        {
            IsRecovering = false;
            _recoveredFloor = floor;
            Rewrite(wallTime);
            return;
        }

        if (_uses.Count > _tidyCount)
        {
            Rewrite(wallTime);
            return;
        }

        using ByteBuffer output = new();
        use.Write(output);
        AddedCount = _file?.Add(output.Written, replaces: false) ?? 0;
    }

    private void Rewrite(long wallTime)
    {
        long runTime = RunTimeAt(wallTime);
        List<Use> kept = _uses.Values.Where(use => !use.IsObsolete(wallTime, runTime)).ToList();
        kept.Sort(static (one, other) => one.SignedAt != other.SignedAt
            ? one.SignedAt.CompareTo(other.SignedAt)
            : one.Fingerprint.CompareTo(other.Fingerprint));
        if (kept.Count > KeptCountMax)
        {
            ForgetOldest(kept, wallTime);
        }

        _tidyCount = Math.Min(Math.Max(2 * kept.Count, CountMin), _countMax);
        _uses.Clear();
        using ByteBuffer output = new();
        Varint.WriteFixed((ulong)(IsRecovering ? FloorAt(wallTime) : FixedFloor), sizeof(ulong), output);
        if (IsRecovering)
        {
            new Use(LossMark, place: 0, signedAt: 0, expiresAt: 0).Write(output);
        }

        foreach (Use use in kept)
        {
            _uses.Add(use.Fingerprint, use);
            use.Write(output);
        }

        AddedCount = _file?.Add(output.Written, replaces: true) ?? 0;
    }

    /// <param name="kept">The oldest first.</param>
    private void ForgetOldest(List<Use> kept, long wallTime)
    {
        List<Use> spared = [.. UsesOfJobs(wallTime).Concat(UsesOfRareNames(kept))
            .DistinctBy(static use => use.Fingerprint).Take(SparedCountMax)];
        kept.RemoveAll(spared.ToHashSet().Contains);
        int excess = kept.Count + spared.Count - KeptCountMax;
        kept[..excess].ForEach(use => _floors.Raise(use.Group, use.SignedAt + 1));
        kept.RemoveRange(0, excess);
        kept.AddRange(spared.FindAll(use => use.SignedAt < _floors.Highest || _uses.ContainsKey(use.Fingerprint)));
    }

    // A node that catches up learns only afterwards which of the events are jobs.
    private IEnumerable<Use> UsesOfRareNames(List<Use> kept) => kept
        .GroupBy(static use => use.Group)
        .Where(group => group.Key != NameFloors.AnyName && group.Count() <= KeptCountMax / 6)
        .OrderBy(static group => group.Count())
        .SelectMany(static group => group)
        .Take(KeptCountMax / 6);

    // A job from a member's table has no record until this node takes it, and the floor may have passed it by then.
    // Verifying a whole table here would stall the node, and each job is verified before its run.
    private IEnumerable<Use> UsesOfJobs(long wallTime)
    {
        long floor = FloorAt(wallTime);
        foreach ((Signature signature, ulong position) in Jobs())
        {
            bool isReserved = signature.Fingerprint == LossMark || SignatureFormat.LooksLikeCheck(signature);
            if (_uses.TryGetValue(signature.Fingerprint, out Use? use))
            {
                yield return use;
            }
            else if (signature.SignedAt >= floor && !IsRecovering && !isReserved)
            {
                yield return new(signature.Fingerprint, position | DoubtBit, signature.SignedAt, signature.ExpiresAt);
            }
        }
    }

    private sealed class Use(ulong fingerprint, ulong place, long signedAt, long expiresAt)
    {
        public ulong Fingerprint => fingerprint;

        public ulong Position => WasInDoubt ? place & ~DoubtBit : place;

        public bool WasInDoubt => place != Store.EventStore.NoPosition && (place & DoubtBit) != 0;

        public long SignedAt => signedAt;

        public long ExpiresAt => expiresAt;

        /// <summary>See <see cref="NameFloors"/>. The file does not have it.</summary>
        public int Group { get; init; }

        /// <summary>The agent's run time when it got the signature; 0 if an earlier agent did.</summary>
        public long KnownSince { get; init; }

        // The signature of an event stays after its expiry, or a retry could renew its replay as a job.
        private bool IsOfRequest =>
            place == Store.EventStore.NoPosition && expiresAt - signedAt <= Signature.RequestLimit.TotalMilliseconds;

        // The monotonic clock must agree, because a wall clock that is ahead will be set back.
        public bool IsObsolete(long wallTime, long runTime) => IsOfRequest && expiresAt + GraceMilliseconds <= wallTime
            && runTime - KnownSince >= expiresAt - signedAt + SignatureGate.LeadMillisecondsMax;

        public void Write(ByteBuffer output)
        {
            Varint.WriteFixed(fingerprint, sizeof(ulong), output);
            Varint.WriteFixed(place, sizeof(ulong), output);
            Varint.WriteFixed((ulong)signedAt, sizeof(ulong), output);
            Varint.WriteFixed((ulong)expiresAt, sizeof(ulong), output);
        }
    }
}
