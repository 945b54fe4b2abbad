using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Files;

// Which files stay, and which are dropped (docs/protocol/files.md#retention).
internal sealed partial class FileStore
{
    // The directory, and the manifest's file.
    private const int SetOverhead = 8192;

    // Unused files take at most this part of the room that would be free without them. A deploy needs the rest.
    private const int UnusedShare = 4;

    private static readonly TimeSpan _expiryInterval = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan _commandInterval = TimeSpan.FromSeconds(2);

    // The only copy stays this long after its event, and after each request. So do the files of a command.
    private static readonly TimeSpan _offerTime = TimeSpan.FromSeconds(10);

    // Files wait this long for their node's batch, in addition to the time that the batch before may take.
    private static readonly TimeSpan _batchPause = TimeSpan.FromHours(1);

    // An ID for each connected client that may send another event with these files.
    private readonly List<ByteString> _held = [];
    private Instant _expiryAt = Instant.Never;

    /// <summary>Whether these files belong to an older kept version. They go for room, but not for their age.</summary>
    public Predicate<ByteString> IsRemembered { get; init; } = static _ => false;

    /// <summary>The IDs of the needed files that give way to this node's own versions, in that order.</summary>
    public Func<List<ByteString>> SpareCopies { get; init; } = static () => [];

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
        bool isOwn = target is { Keep: not null } && target.Suits(Node.Tags);
        set.IsOfOwnVersion |= isOwn;
        if (!isOwn && target is { Command: not null, IsDeploy: false } or { Details.HasSpareCopies: false })
        {
            RecordCommand(set, now);
        }
    }

    /// <summary>The node has accepted an event with these files. They stay until its handlers have had it.</summary>
    /// <param name="end">The position after the event.</param>
    public void RecordArrival(FileSet set, UserEvent userEvent, ulong end, Instant now)
    {
        if (userEvent is { Delivery: DeliveryKind.Handlers or DeliveryKind.Prefetch, Command: null }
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

        bool isOwn = userEvent.Keep is not null && userEvent.Suits(Node.Tags);
        set.IsOfOwnVersion |= isOwn;
        set.Uses.Add(userEvent);
        UpdateUses(set, now);

        // A run or a fetch has outlasted the deletion.
        if (userEvent.IsDeploy && set.Uses.AreDeleted)
        {
            return;
        }

        // This node only passes the files on.
        if (!isOwn && userEvent.Details is { HasSpareCopies: false })
        {
            return;
        }

        if (userEvent.Command is not { } command || userEvent.IsDeploy)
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
        if (set.MayBeIntact && jobFiles().Contains(set.Id))
        {
            return;
        }

        Drop([set]);
    }

    public override void Advance(Instant now)
    {
        List<FileSet> ofCommands =
            _sets.Values.Where(set => set.Purpose == FilePurpose.Commands && !IsJobCopy(set)).ToList();
        if (ofCommands.Exists(set => IsCommandOver(set, now)))
        {
            Drop(Unused(now).FindAll(set => IsCommandOver(set, now)));
        }

        if (now >= _expiryAt)
        {
            Expire(now);
        }

        DueAt = ofCommands.Count > 0 ? now + _commandInterval : _expiryAt;
    }

    private static long RoomOf(FileSet set) => set.Size + SetOverhead;

    private static long RoomOf(IEnumerable<FileSet> sets)
    {
        long size = 0;
        foreach (FileSet set in sets)
        {
            size += RoomOf(set);
        }

        return size;
    }

    private static bool IsOnlyCopy(FileSet set, Instant now) => set.OfferedAt != Instant.LongAgo
        && set.SentSize < set.Size && now < Instant.Max(set.OfferedAt, set.ServedAt) + _offerTime;

    private bool IsCommandOver(FileSet set, Instant now) =>
        set is { Purpose: FilePurpose.Commands, Claims.Count: 0 } && !_held.Contains(set.Id) && !IsJobCopy(set)
        && now >= set.AwaitedUntil && (set.IsPayload || now >= Instant.Max(set.CommandAt, set.ServedAt) + _offerTime);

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
        if (isForCommands != (set.Purpose == FilePurpose.Commands))
        {
            host.Run(() =>
            {
                host.Mark(set.Id, isForCommands);
                return static _ => { };
            });
        }

        set.Purpose = purpose;
    }

    private void Expire(Instant now)
    {
        long oldest = Node.WallTime - (long)host.AgeMax.TotalMilliseconds;

        // The monotonic clock must agree, because the wall clock may have been set ahead.
        Drop(Spare(isForRun: false, now).FindAll(set => set.UsedAt < oldest && set.TouchedAt + host.AgeMax <= now)
            .FindAll(set => !IsRemembered(set.Id)));
        _expiryAt = _sets.Count == 0 ? Instant.Never : now + _expiryInterval;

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

        long storeRoom = host.SizeMax;
        diskRoom += set.PresentSize;
        foreach (FileSet other in _sets.Values)
        {
            bool isGrowing = other.Manifest is not null && (other.Claims.Count > 0 || other.IsUploading(now));
            storeRoom -= other == set ? 0 : RoomOf(other);
            diskRoom -= other != set && isGrowing ? (other.Size * (1 + other.CopyCount)) - other.PresentSize : 0;
        }

        long diskNeed = manifest.Size * (1 + set.CopyCount);
        long storeLack = set.IsComplete ? 0 : manifest.Size - storeRoom;
        long diskLack = diskNeed - diskRoom;
        long lack = set is { IsComplete: true, CopyCount: 0 } ? 0 : Math.Max(storeLack, diskLack);
        bool isForRun = set.Claims.Count > 0 && !isForHolder;
        List<FileSet> spare = lack <= 0 ? [] : Spare(isForRun, now).FindAll(other => other != set);
        spare.RemoveAll(other => set.IsPayload && IsOfRollout(other));
        int unneededCount = spare.Count;
        if (set.IsOfOwnVersion && RoomOf(spare) < lack)
        {
            spare.AddRange(IdleAmong(SpareCopies(), now).FindAll(other => other != set && !spare.Contains(other)));
        }

        if (!isForHolder && set.SenderCount == 0 && RoomOf(spare) < lack)
        {
            spare.AddRange(IdleAmong(SpareJobCopies(), now).Except([set, .. spare]).Where(IsJobCopy));
        }

        (int count, long freed) = (0, 0);
        for (; freed < lack && count < spare.Count; count++)
        {
            freed += RoomOf(spare[count]);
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

        // On most disks even all files are within the share, and listing the jobs would be wasted.
        long left = freed - diskLack;
        if (!set.IsPayload && RoomOf(_sets.Values) > left / UnusedShare)
        {
            KeepShare(Unused(now).FindAll(other => other != set), left);
        }

        return null;

        string NoRoom(long need, string remark, long room, string place) =>
            $"no room for {manifest}: needs {FileManifest.SizeText(need)}{remark}, "
            + $"{FileManifest.SizeText(Math.Max(room + freed, 0))} free {place}";
    }

    /// <param name="unused">The oldest first.</param>
    private void KeepShare(List<FileSet> unused, long diskRoom)
    {
        long size = RoomOf(unused);
        long share = (size + diskRoom) / UnusedShare;
        int count = 0;
        for (; count < unused.Count && size > share; count++)
        {
            size -= RoomOf(unused[count]);
        }

        Drop(unused[..count]);
    }

    private static bool IsIdle(FileSet set, ulong firstNeeded, Instant now) => set.Claims.Count == 0
        && set.Checking is null && set.EventEnd <= firstNeeded && !set.IsUploading(now) && !IsOnlyCopy(set, now);

    private List<FileSet> IdleAmong(List<ByteString> ids, Instant now) =>
        [.. ids.Select(Find).OfType<FileSet>().Where(set => IsIdle(set, host.FirstNeeded, now))];

    private List<FileSet> Unused(Instant now) => Spare(isForRun: false, now).FindAll(set => !_held.Contains(set.Id));

    /// <param name="isForRun">See <see cref="FileSet.LikelyEnd"/>. Such files come last.</param>
    /// <returns>The files that nothing on this node needs, the oldest first.</returns>
    private List<FileSet> Spare(bool isForRun, Instant now)
    {
        HashSet<ByteString> ofJobs = jobFiles();
        ulong firstNeeded = host.FirstNeeded;
        List<FileSet> spare = _sets.Values.Where(
            set => IsIdle(set, firstNeeded, now) && !ofJobs.Contains(set.Id) && (isForRun || !IsLikely(set))).ToList();
        spare.Sort((left, right) => IsLikely(left) != IsLikely(right) ? (IsLikely(left) ? 1 : -1)
            : left.UsedAt != right.UsedAt ? left.UsedAt.CompareTo(right.UsedAt)
            : left.Id.CompareTo(right.Id));
        return spare;

        bool IsLikely(FileSet set) => set.LikelyEnd > firstNeeded;
    }

    private void Drop(List<FileSet> sets)
    {
        HashSet<ByteString>? needed = null;
        foreach (FileSet set in sets)
        {
            if (set.MayBeIntact)
            {
                needed ??= jobFiles();
                Invariant.Holds(!needed.Contains(set.Id), "needed files that may be intact are never dropped");
            }

            Remove(set);
        }
    }

    private void Remove(FileSet set)
    {
        _sets.Remove(set.Id);
        host.Run(() =>
        {
            host.Remove(set.Id);
            return static _ => { };
        });
    }
}
