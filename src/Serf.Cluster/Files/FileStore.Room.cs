using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Files;

// Which files stay, and which are dropped (docs/protocol/files.md#retention).
internal sealed partial class FileStore
{
    // Unused files take at most this part of the room that would be free without them. A deploy needs the rest.
    private const int UnusedShare = 4;

    // That share is checked again when this part of the store is new, because the check visits all files.
    private const int UncheckedShare = 64;

    private static readonly TimeSpan _expiryInterval = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan _commandInterval = TimeSpan.FromSeconds(2);

    // The only copy stays this long after its event, and after each request. So do the files of a command.
    private static readonly TimeSpan _offerTime = TimeSpan.FromSeconds(10);

    // Files wait this long for their node's batch, in addition to the time that the batch before may take.
    private static readonly TimeSpan _batchPause = TimeSpan.FromHours(1);

    // An ID for each connected client that may send another event with these files.
    private readonly List<ByteString> _held = [];

    // Among these are all sets that will take more of the disk than they do now.
    private readonly HashSet<FileSet> _growing = [];
    private Instant _expiryAt = Instant.Never;
    private long _uncheckedRoom;

    /// <summary>The sets that were looked at to make room, or to drop the files of commands.</summary>
    public long VisitCount { get; private set; }

    /// <summary>When a spare copy last gave way.</summary>
    public Instant SpareDroppedAt { get; private set; } = Instant.LongAgo;

    /// <summary>Lets these files go like those of a command, as soon as no client and no member uses them.</summary>
    public void Discard(ByteString id, Instant now)
    {
        if (Find(id) is { } set)
        {
            set.LikelyEnd = 0;
            DropSoon(set, now);
        }
    }

    /// <summary>Until <see cref="Unhold"/>, these files are dropped only if others do not fit without that.</summary>
    public void Hold(ByteString id) => _held.Add(id);

    public void Unhold(ByteString id) => _held.Remove(id);

    /// <summary>A client uploads the files for an event with this target.</summary>
    public void RecordUpload(FileSet set, EventTarget? target, Instant now)
    {
        bool isOwn = target is { Marks.Keep: not null } && target.Suits(Node.Tags);
        set.IsOfOwnVersion |= isOwn;
        if (!isOwn && target?.Marks is { Command: not null, IsDeploy: false } or { Details.HasSpareCopies: false })
        {
            RecordCommand(set, now);
        }
    }

    /// <summary>The node has accepted an event with these files. They stay until its handlers have had it.</summary>
    /// <param name="end">The position after the event.</param>
    public void RecordArrival(FileSet set, UserEvent userEvent, ulong end, Instant now)
    {
        if (userEvent is { Delivery: DeliveryKind.Handlers or DeliveryKind.Prefetch, Marks.IsNowOrNever: false }
            && !userEvent.HasLargePayload)
        {
            set.EventEnd = Math.Max(set.EventEnd, end);
        }

        RecordEvent(set, userEvent, now);
    }

    /// <summary>An event with these files has been accepted, or one of its runs begins or ends.</summary>
    public void RecordEvent(FileSet set, UserEvent userEvent, Instant now)
    {
        if (userEvent.HasLargePayload)
        {
            RecordPayload(set, now);
            return;
        }

        bool isOwn = userEvent.Marks.Keep is not null && userEvent.Suits(Node.Tags);
        set.IsOfOwnVersion |= isOwn;
        set.Uses.Add(userEvent);
        UpdateUses(set, now);

        // A run or a fetch has outlasted the deletion.
        if (userEvent.Marks.IsDeploy && set.Uses.AreDeleted)
        {
            return;
        }

        // This node only passes the files on.
        if (!isOwn && userEvent.Marks.Details is { HasSpareCopies: false })
        {
            return;
        }

        if (userEvent.Marks.Command is not { } command || userEvent.Marks.IsDeploy)
        {
            SetPurpose(set, FilePurpose.Events);
            return;
        }

        RecordCommand(set, now);
        if (userEvent is { IsForThisNode: true, Files.IsFetchOnly: false })
        {
            set.AwaitedUntil = Instant.LongAgo;
        }
        else if (userEvent.IsForThisNode || now < set.AwaitedUntil)
        {
            set.AwaitedUntil = now + TimeSpan.FromSeconds(command.TimeoutSeconds) + _batchPause;
        }
    }

    /// <summary>Unless an ordinary event has them too, the files go soon: no node runs a command later.</summary>
    private void RecordCommand(FileSet set, Instant now)
    {
        set.CommandAt = now;
        if (set.Purpose != FilePurpose.Events)
        {
            SetPurpose(set, FilePurpose.Commands);
            DueAt = Instant.Min(DueAt, now + _commandInterval);
        }
    }

    /// <summary>Drops the files at once unless they are needed. For those that have filled the disk.</summary>
    public void DropIfSpare(FileSet set, Instant now)
    {
        if (Find(set.Id) != set || set.Claims.Count > 0 || set.Checking is not null || set.IsUploading(now))
        {
            return;
        }

        // This may be the only copy.
        if (set.MayBeIntact && IsNeeded(set, owners.OfVersions()))
        {
            return;
        }

        Drop([set]);
    }

    public override void Advance(Instant now)
    {
        if (Syncs.Deadline <= now)
        {
            Syncs.Advance(now);
        }

        if (now < DueAt)
        {
            return;
        }

        IEnumerable<FileSet> ofCommands = SpareAmong(_sets.OfCommands, host.FirstNeeded, isLikely: false, now);
        Drop([.. ofCommands.Where(set => IsCommandOver(set, now))]);
        if (now >= _expiryAt)
        {
            Expire(now);
        }

        DueAt = _sets.OfCommands.Count > 0 ? now + _commandInterval : _expiryAt;
    }

    private static long RoomOf(List<FileSet> sets)
    {
        long size = 0;
        foreach (FileSet set in sets)
        {
            size += set.Room;
        }

        return size;
    }

    private static bool IsOnlyCopy(FileSet set, Instant now) => set.OfferedAt != Instant.LongAgo
        && set.SentSize < set.Size && now < Instant.Max(set.OfferedAt, set.ServedAt) + _offerTime;

    private bool IsCommandOver(FileSet set, Instant now) => !_held.Contains(set.Id) && now >= set.AwaitedUntil
        && (set.IsPayload || now >= Instant.Max(set.CommandAt, set.ServedAt) + _offerTime);

    private void DropSoon(FileSet set, Instant now)
    {
        set.AwaitedUntil = Instant.LongAgo;
        SetPurpose(set, FilePurpose.Commands);
        DueAt = Instant.Min(DueAt, now + _commandInterval);
    }

    private void ScheduleExpiry(Instant now)
    {
        _expiryAt = Instant.Min(_expiryAt, now + _expiryInterval);
        DueAt = Instant.Min(DueAt, _expiryAt);
    }

    private void SetPurpose(FileSet set, FilePurpose purpose)
    {
        bool isForCommands = purpose == FilePurpose.Commands;
        if (!set.IsPayload && isForCommands != (set.Purpose == FilePurpose.Commands))
        {
            host.Run(() =>
            {
                host.Mark(set.Id, isForCommands);
                return static _ => { };
            });
        }

        _sets.Change(set, () => set.Purpose = purpose);
    }

    private void Expire(Instant now)
    {
        long oldest = Node.WallTime - (long)host.AgeMax.TotalMilliseconds;

        // The monotonic clock must agree, because the wall clock may have been set ahead.
        Drop([.. Spare(isForRun: false, now).TakeWhile(set => set.UsedAt < oldest)
            .Where(set => set.TouchedAt + host.AgeMax <= now && !owners.IsRemembered(set.Id))]);
        _expiryAt = _sets.All.Count == 0 ? Instant.Never : now + _expiryInterval;

        // Other programs fill the disk too. The newest files stay for members that are down, and for the next batch.
        host.Run(() =>
        {
            long diskRoom = host.Room();
            return at =>
            {
                if (Unused(at) is [.. { } older, _])
                {
                    KeepShare(older, diskRoom);
                }
            };
        });
    }

    /// <returns>Null, or why the files do not fit. Nothing is dropped then.</returns>
    private string? MakeRoom(FileSet set, FileManifest manifest, long diskRoom, Instant now)
    {
        bool isForHolder = IsOnlyForHolder(set, now);
        if (isForHolder && !HasRoomForJobCopy(set))
        {
            return $"no room for {manifest}: copies for jobs fill half of file_store_size";
        }

        long storeRoom = host.SizeMax - (_sets.Room - set.Room);
        diskRoom += set.PresentSize - GrowthBeside(set, now);
        long diskNeed = manifest.Size * (1 + set.CopyCount);
        long storeLack = set.IsComplete ? 0 : manifest.Size - storeRoom;
        long diskLack = diskNeed - diskRoom;
        long lack = set is { IsComplete: true, CopyCount: 0 } ? 0 : Math.Max(storeLack, diskLack);
        bool isForRun = set.Claims.Count > 0 && !isForHolder;
        List<FileSet> spare = OldestSpare(set, lack, isForRun, now);
        int unneededCount = spare.Count;
        if (set.IsOfOwnVersion && RoomOf(spare) < lack)
        {
            spare.AddRange(IdleAmong(owners.SpareOfVersions(), now)
                .FindAll(other => other != set && !spare.Contains(other)));
        }

        if (!isForHolder && set.SenderCount == 0 && RoomOf(spare) < lack)
        {
            spare.AddRange(IdleAmong(owners.SpareOfQueues(), now).Except([set, .. spare])
                .Where(static other => other.IsJobCopy));
        }

        (int count, long freed) = (0, 0);
        for (; freed < lack && count < spare.Count; count++)
        {
            freed += spare[count].Room;
        }

        if (freed < lack)
        {
            string copy = set.CopyCount > 0 ? " with the command's copy" : "";
            return storeLack >= diskLack
                ? NoRoom(manifest.Size, "", storeRoom, "within file_store_size")
                : NoRoom(diskNeed, copy, diskRoom, "on the disk");
        }

        Drop(spare[..Math.Min(count, unneededCount)]);
        foreach (FileSet copy in spare[..count].Skip(unneededCount))
        {
            Node.Log.Write(LogLevel.Info, $"serf: Dropping a spare copy of {copy} to make room for {manifest}");
            SpareDroppedAt = now;
            Remove(copy);
        }

        if (!set.IsPayload)
        {
            KeepShareIfDue(set, manifest, freed - diskLack, now);
        }

        return null;

        string NoRoom(long need, string remark, long room, string place) =>
            $"no room for {manifest}: needs {FileManifest.SizeText(need)}{remark}, "
            + $"{FileManifest.SizeText(Math.Max(room + freed, 0))} free {place}";
    }

    /// <returns>The bytes of the disk that other files will take.</returns>
    private long GrowthBeside(FileSet set, Instant now)
    {
        _growing.RemoveWhere(other => other.Claims.Count == 0 && (other.IsComplete || !other.IsUploading(now)));
        long size = 0;
        foreach (FileSet other in _growing)
        {
            if (other != set && other.Manifest is not null && Find(other.Id) == other)
            {
                size += (other.Size * (1 + other.CopyCount)) - other.PresentSize;
            }
        }

        return size;
    }

    /// <returns>Just enough of the files that give way to a set; all of them if they are not enough.</returns>
    private List<FileSet> OldestSpare(FileSet set, long lack, bool isForRun, Instant now)
    {
        List<FileSet> oldest = [];
        using IEnumerator<FileSet> spare = Spare(isForRun, now).GetEnumerator();
        while (lack > 0 && spare.MoveNext())
        {
            FileSet other = spare.Current;
            if (other != set && !(set.IsPayload && IsOfRollout(other)))
            {
                oldest.Add(other);
                lack -= other.Room;
            }
        }

        return oldest;
    }

    /// <param name="diskRoom">What is left beside the new files.</param>
    private void KeepShareIfDue(FileSet set, FileManifest manifest, long diskRoom, Instant now)
    {
        // On most disks even all files are within the share.
        if (_sets.Room <= diskRoom / UnusedShare)
        {
            return;
        }

        _uncheckedRoom += manifest.Size + FileSet.Overhead;
        if (_uncheckedRoom >= _sets.Room / UncheckedShare)
        {
            _uncheckedRoom = 0;
            KeepShare(Unused(now).FindAll(other => other != set), diskRoom);
        }
    }

    /// <param name="unused">The oldest first.</param>
    private void KeepShare(List<FileSet> unused, long diskRoom)
    {
        long size = RoomOf(unused);
        long share = (size + diskRoom) / UnusedShare;
        int count = 0;
        for (; count < unused.Count && size > share; count++)
        {
            size -= unused[count].Room;
        }

        Drop(unused[..count]);
    }

    private static bool IsIdle(FileSet set, ulong firstNeeded, Instant now) => set.Claims.Count == 0
        && set.Checking is null && set.EventEnd <= firstNeeded && !set.IsUploading(now) && !IsOnlyCopy(set, now);

    private List<FileSet> IdleAmong(List<ByteString> ids, Instant now) =>
        [.. ids.Select(Find).OfType<FileSet>().Where(set => IsIdle(set, host.FirstNeeded, now))];

    private static bool IsNeeded(FileSet set, HashSet<ByteString> ofVersions) =>
        set.JobUse == JobUse.Needed || ofVersions.Contains(set.Id);

    private List<FileSet> Unused(Instant now) =>
        [.. Spare(isForRun: false, now).Where(set => !_held.Contains(set.Id))];

    /// <param name="isForRun">See <see cref="FileSet.LikelyEnd"/>. Such files come last.</param>
    /// <returns>The files that nothing on this node needs, the oldest first. Each is found when it is taken.</returns>
    private IEnumerable<FileSet> Spare(bool isForRun, Instant now)
    {
        // Another thread changes this, and no set may come twice.
        ulong firstNeeded = host.FirstNeeded;
        IEnumerable<FileSet> spare = SpareAmong(_sets.Unneeded, firstNeeded, isLikely: false, now);
        return isForRun ? spare.Concat(SpareAmong(_sets.Unneeded, firstNeeded, isLikely: true, now)) : spare;
    }

    private IEnumerable<FileSet> SpareAmong(IEnumerable<FileSet> sets, ulong firstNeeded, bool isLikely, Instant now)
    {
        HashSet<ByteString> ofVersions = owners.OfVersions();
        foreach (FileSet set in sets)
        {
            VisitCount++;
            bool isOfKind = (set.LikelyEnd > firstNeeded) == isLikely;
            if (isOfKind && IsIdle(set, firstNeeded, now) && !IsNeeded(set, ofVersions))
            {
                yield return set;
            }
        }
    }

    private void Drop(List<FileSet> sets)
    {
        HashSet<ByteString>? ofVersions = null;
        foreach (FileSet set in sets)
        {
            if (set.MayBeIntact)
            {
                ofVersions ??= owners.OfVersions();
                Invariant.Holds(!IsNeeded(set, ofVersions), "needed files that may be intact are never dropped");
            }

            Remove(set);
        }
    }

    private void Remove(FileSet set)
    {
        _sets.Remove(set);
        _growing.Remove(set);
        host.Run(() =>
        {
            host.Remove(set.Id);
            return static _ => { };
        });
    }
}
