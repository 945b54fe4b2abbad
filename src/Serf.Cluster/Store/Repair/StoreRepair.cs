using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Repair;

/// <summary>
/// Repairs damaged files of an event store with events that other members still have. Each event returns to
/// its old position, so a handler runs for it only if the handler had not passed that position. The damaged
/// file stays until the repair is complete, and after a crash the repair starts over.
/// </summary>
internal sealed class StoreRepair(
    IStoreDirectory directory, List<StoreSegment> segments, BlockChecksums sums, ILog log)
{
    public const string DamagedPrefix = "damaged-";
    private const string WholePrefix = "whole-";

    // Copies of damaged files. The oldest are removed.
    private const int CopyCountMax = 8;

    private readonly List<Action> _waiting = [];
    private bool _mayHaveDamage = true;

    /// <summary>Called when damage was found or repaired.</summary>
    public Action? Changed { get; set; }

    public bool HasDamage => _mayHaveDamage && segments.Exists(segment => segment.Damage is not null);

    public int MissingCount => segments.Sum(static segment => segment.Damage?.MissingCount ?? 0);

    /// <summary>Finishes a repair that a crash interrupted after the repaired file was written.</summary>
    public static void Resume(IStoreDirectory directory)
    {
        foreach (StoreFile file in directory.List())
        {
            if (file.Name.StartsWith(WholePrefix, StringComparison.Ordinal)
                && StoreSegment.TryParseName(file.Name[WholePrefix.Length..], out ulong first, out _))
            {
                _ = Exchange(directory, first);
            }
        }
    }

    /// <summary>Reports the damage, and creates an empty placeholder for the damaged segment.</summary>
    public static StoreSegment Place(ulong first, DamagedSegment damage, ILog log)
    {
        string file = damage.File?.Name ?? "a file";
        log.Write(
            LogLevel.Err,
            $"serf: Event store: {file} is {(damage.File is null ? "missing" : "damaged")}: "
            + $"fetching {damage.MissingCount} of its {damage.Ids.Count} events from other members");
        StoreSegment segment = new(first, isPacked: true)
        {
            Damage = damage,
            HasIndex = true,
            NewestAt = long.MaxValue,
            Size = damage.File?.Size ?? 0,
            TimeMax = damage.TimeMax,
        };
        segment.Pass(damage.Ids.Count);
        return segment;
    }

    /// <summary>Calls back when the file with a position has been repaired.</summary>
    /// <returns>False if the file is intact.</returns>
    public bool WaitFor(StoreSegment segment, Action whole)
    {
        if (segment.Damage is not null)
        {
            _waiting.Add(whole);
        }

        return segment.Damage is not null;
    }

    /// <summary>Accepts an event that belongs to a damaged file.</summary>
    public bool TryTake(EventId id, ReadOnlySpan<byte> record)
    {
        if (!_mayHaveDamage)
        {
            return false;
        }

        foreach (StoreSegment segment in segments)
        {
            if (segment.Damage?.TryTake(id, record) == true)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>A part of a finished segment cannot be read.</summary>
    /// <returns>False if its missing events are unknown, or no member has them.</returns>
    public bool TryBegin(int index)
    {
        StoreSegment segment = segments[index];
        StoreFile file = new(segment.File, segment.Size);
        if (segment.Damage is not null || segment.IsExamined || !segment.HasIndex
            || StoreSalvage.Find(directory, StoreIndex.FileOf(segment.First)) is not { } ids)
        {
            return false;
        }

        segment.IsExamined = true;
        DamagedSegment damage = new(
            directory, file, segment.IsPacked ? segment : null, StoreIndex.Read(directory, ids, table: null));
        if (segment.IsPacked && damage.Ids.Count != segment.Count)
        {
            // The file of the identities is damaged too.
            segment.HasIndex = false;
        }

        if (damage is { MissingCount: 0, HasRecordsAfterDamage: false } || damage.Ids.Count != segment.Count)
        {
            return false;
        }

        _ = directory.Sync(StoreIndex.FileOf(segment.First));
        _mayHaveDamage = true;
        Exchange(index, Place(segment.First, damage, log));
        Changed?.Invoke();
        return true;
    }

    /// <summary>Writes the files that are complete again.</summary>
    /// <param name="givesUp">No member has the events that are still missing.</param>
    /// <returns>Whether a file was written.</returns>
    public bool Finish(bool givesUp)
    {
        if (!_mayHaveDamage)
        {
            return false;
        }

        bool isAny = false;
        for (int index = 0; index < segments.Count; index++)
        {
            if (segments[index].Damage is not { } damage)
            {
                continue;
            }

            if (damage.MissingCount > 0 && !givesUp)
            {
                continue;
            }

            if (TryWrite(index, damage))
            {
                isAny = true;
            }
        }

        _mayHaveDamage = HasDamage;
        if (isAny)
        {
            Release();
        }

        return isAny;
    }

    /// <summary>A damaged file has been repaired or dropped, so its readers go on.</summary>
    public void Release()
    {
        Action[] waiting = [.. _waiting];
        _waiting.Clear();
        Array.ForEach(waiting, call => call());
        Changed?.Invoke();
    }

    /// <summary>Asserts that no damage is overlooked, and that no reader waits in vain.</summary>
    public void Verify()
    {
        Invariant.Holds(HasDamage == segments.Exists(static segment => segment.Damage is not null));
        Invariant.Holds(HasDamage || _waiting.Count == 0, "readers wait only while a file is damaged");
    }

    private bool TryWrite(int index, DamagedSegment damage)
    {
        StoreSegment place = segments[index];
        StoreSegment whole = new(place.First, isPacked: false);
        using ByteBuffer records = new();
        using ByteBuffer output = new();
        damage.Write(whole, records);
        StoreSegment packed = SegmentPacker.Pack(whole, ReadChunk, output)!;
        packed.IsLossLogged = true;
        string? error = directory.Replace(WholePrefix + packed.File, output.Written)
            ?? Exchange(directory, place.First);
        if (error is not null)
        {
            log.Write(LogLevel.Err, $"serf: Event store: {error}");
            return false;
        }

        _ = StoreIndex.Replace(directory, packed.First, damage.Ids, packed);
        Exchange(index, packed);
        if (damage.MissingCount == 0)
        {
            log.Write(LogLevel.Info, $"serf: Event store: {packed.File} has been repaired");
        }
        else
        {
            log.Write(
                LogLevel.Err,
                $"serf: Event store: {damage.MissingCount} events of {packed.File} are lost: "
                + "no reachable member has them");
        }

        return true;

        ReadOnlySpan<byte> ReadChunk(int chunk) =>
            records.Written.Slice((int)whole.Chunks[chunk].Offset, whole.Chunks[chunk].Size);
    }

    // Replaces the damaged file with the repaired file, and keeps a copy of the damaged file.
    private static string? Exchange(IStoreDirectory directory, ulong first)
    {
        string packed = StoreSegment.NameOf(first, isPacked: true);
        List<string> copies = [];
        foreach (StoreFile file in directory.List())
        {
            if (StoreSegment.TryParseName(file.Name, out ulong other, out _) && other == first)
            {
                if (directory.Move(file.Name, DamagedPrefix + file.Name) is { } error)
                {
                    return error;
                }
            }

            if (file.Name.StartsWith(DamagedPrefix, StringComparison.Ordinal))
            {
                copies.Add(file.Name);
            }
        }

        copies.Sort(StringComparer.Ordinal);
        for (int index = 0; index < copies.Count - CopyCountMax; index++)
        {
            directory.Remove(copies[index]);
        }

        return directory.Move(WholePrefix + packed, packed);
    }

    private void Exchange(int index, StoreSegment segment)
    {
        foreach (ref readonly StoreSegment.BlockPart part in segments[index].Parts)
        {
            sums.Add(part.Block, unchecked(0 - part.Sum));
        }

        segments[index] = segment;
        foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
        {
            sums.Add(part.Block, part.Sum);
        }
    }
}
