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

    private const int CountMin = 1024;

    // The fingerprint of a record that stands for those that were lost. It is the text "damaged\n".
    private const ulong LossMark = 0x0A64_6567_616D_6164;

    private readonly Dictionary<ulong, SignatureUse> _uses = [];
    private readonly AcceptedPositions _accepted = new();
    private readonly long _openedAt;
    private readonly Func<long>? _runTime;
    private readonly ISignatureFile? _file;
    private readonly int _countMax;
    private readonly NameFloors _floors;

    private Func<ulong> _firstStored = static () => Store.EventStore.NoPosition;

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
            ulong place = parts.Fixed(sizeof(ulong));
            long signedAt = (long)parts.Fixed(sizeof(ulong));
            long last = (long)parts.Fixed(sizeof(ulong));
            if (last == AcceptedPositions.Mark)
            {
                _accepted.AddWord(fingerprint, place);
            }
            else
            {
                _uses[fingerprint] = new(fingerprint, place, signedAt, last);
            }
        }

        bool isMarked = _uses.Remove(LossMark);
        bool isFromOtherClock = floor > wallTime + SignatureGate.LeadMillisecondsMax;
        IsRecovering = file is not null && (content.IsDamaged || isMarked || isFromOtherClock);
        _floors = new(file is null || IsRecovering ? 0 : floor);
        if (IsRecovering)
        {
            // Nobody has said yet which records the store and the jobs need.
            Write(Current(wallTime), wallTime);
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

    /// <summary>Keeps what is known of the events in a store, for as long as it has them.</summary>
    /// <param name="first">Returns its first position.</param>
    /// <param name="end">Its end at the start. After damage, other events get the positions from there on.</param>
    public void FollowStore(Func<ulong> first, ulong end, long wallTime)
    {
        _firstStored = first;
        List<SignatureUse> lost = [.. _uses.Values.Where(use => use.StoredAt >= end)];
        lost.ForEach(static use => use.StoredAt = null);
        if (_accepted.ClearFrom(end) || lost.Count > 0)
        {
            Write(Current(wallTime), wallTime);
        }
    }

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
        _uses.TryGetValue(signature.Fingerprint, out SignatureUse? use) ? use.Position : null;

    /// <summary>The event at this position was the first with its signature, whose record was dropped since.</summary>
    public bool WasAcceptedAt(ulong position) => _accepted.Contains(position);

    /// <summary>The store has the event of a verified signature, which may be recorded under a job's place.</summary>
    public void RecordStored(Signature signature, ulong position, long wallTime)
    {
        if (_uses.TryGetValue(signature.Fingerprint, out SignatureUse? use) && use.StoredAt is null)
        {
            use.StoredAt = position;
            Save(use, wallTime);
        }
    }

    /// <summary>False if the record is from one of the <see cref="Jobs"/> whose time was forged.</summary>
    public bool HasTimeOf(Signature signature) => _uses[signature.Fingerprint].SignedAt == signature.SignedAt;

    /// <summary>The signature was recorded without a verdict about its time.</summary>
    public bool WasInDoubt(Signature signature) =>
        _uses.TryGetValue(signature.Fingerprint, out SignatureUse? use) && use.WasInDoubt;

    /// <param name="position">The position of the event, or <see cref="Store.EventStore.NoPosition"/>.</param>
    /// <param name="name">The name that the signature covers.</param>
    /// <param name="storedAt">The position in the store, if the other one may be a job's place.</param>
    public void Add(
        Signature signature, ByteString name, ulong position, long wallTime, bool isInDoubt = false,
        ulong? storedAt = null)
    {
        ulong place = isInDoubt ? position | SignatureUse.DoubtBit : position;
        SignatureUse use = new(signature.Fingerprint, place, signature.SignedAt, signature.ExpiresAt)
        {
            KnownSince = RunTimeAt(wallTime),
            Group = NameFloors.GroupOf(name),
        };
        if (storedAt is not null && storedAt != position)
        {
            use.StoredAt = storedAt;
        }

        _uses.Add(use.Fingerprint, use);
        long floor = FloorAt(wallTime);
        if (IsRecovering && use.SignedAt >= floor && use.SignedAt <= wallTime + SignatureGate.LeadMillisecondsMax)
        {
            IsRecovering = false;
            _recoveredFloor = floor;
            Rewrite(wallTime);
            return;
        }

        Save(use, wallTime);
    }

    private void Save(SignatureUse use, long wallTime)
    {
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
        List<SignatureUse> kept = Current(wallTime);
        if (kept.Count > KeptCountMax)
        {
            ForgetOldest(kept, wallTime);
        }

        Write(kept, wallTime);
    }

    /// <returns>The oldest first.</returns>
    private List<SignatureUse> Current(long wallTime)
    {
        long runTime = RunTimeAt(wallTime);
        List<SignatureUse> uses = _uses.Values.Where(use => !use.IsObsolete(wallTime, runTime)).ToList();
        uses.Sort(static (one, other) => one.SignedAt != other.SignedAt
            ? one.SignedAt.CompareTo(other.SignedAt)
            : one.Fingerprint.CompareTo(other.Fingerprint));
        return uses;
    }

    private void Write(List<SignatureUse> kept, long wallTime)
    {
        _tidyCount = Math.Min(Math.Max(2 * kept.Count, CountMin), Math.Max(_countMax, kept.Count + (kept.Count / 5)));
        _uses.Clear();
        using ByteBuffer output = new();
        Varint.WriteFixed((ulong)(IsRecovering ? FloorAt(wallTime) : FixedFloor), sizeof(ulong), output);
        if (IsRecovering)
        {
            new SignatureUse(LossMark, place: 0, signedAt: 0, last: 0).Write(output);
        }

        _accepted.Write(output);
        foreach (SignatureUse use in kept)
        {
            _uses.Add(use.Fingerprint, use);
            use.Write(output);
        }

        AddedCount = _file?.Add(output.Written, replaces: true) ?? 0;
    }

    /// <param name="kept">The oldest first.</param>
    private void ForgetOldest(List<SignatureUse> kept, long wallTime)
    {
        ulong first = _firstStored();

        // A node that catches up learns only afterwards which of the events are jobs.
        IEnumerable<SignatureUse> missed = kept.Where(use => use.StoredAt >= first && use.StoredAt != use.Position);
        List<SignatureUse> needed = [.. UsesOfJobs(wallTime).Concat(missed).DistinctBy(static use => use.Fingerprint)];
        kept.RemoveAll(needed.ToHashSet().Contains);
        int excess = Math.Max(kept.Count - KeptCountMax, 0);
        _accepted.DropBefore(first);
        foreach (SignatureUse use in kept[..excess])
        {
            _floors.Raise(use.Group, use.SignedAt + 1);
            if (use.StoredAt is { } position && position >= first)
            {
                _accepted.Add(position);
            }
        }

        kept.RemoveRange(0, excess);
        kept.AddRange(needed.FindAll(use => use.SignedAt < _floors.Highest || _uses.ContainsKey(use.Fingerprint)));
    }

    // A job from a member's table has no record until this node takes it, and the floor may have passed it by then.
    // Verifying a whole table here would stall the node, and each job is verified before its run.
    private IEnumerable<SignatureUse> UsesOfJobs(long wallTime)
    {
        long floor = FloorAt(wallTime);
        foreach ((Signature signature, ulong position) in Jobs())
        {
            bool isReserved = signature.Fingerprint == LossMark || SignatureFormat.LooksLikeCheck(signature);
            if (_uses.TryGetValue(signature.Fingerprint, out SignatureUse? use))
            {
                yield return use;
            }
            else if (WasAcceptedAt(position) || (signature.SignedAt >= floor && !IsRecovering && !isReserved))
            {
                ulong place = position | SignatureUse.DoubtBit;
                yield return new(signature.Fingerprint, place, signature.SignedAt, signature.ExpiresAt);
            }
        }
    }
}
