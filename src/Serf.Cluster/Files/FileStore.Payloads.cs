using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

// The payloads of large jobs (docs/protocol/queue.md#large-jobs). Like a holder's copies, they count as the files of a
// command, and so go with their last job.
internal sealed partial class FileStore
{
    // A job that has been sent is in the table long before this time is over.
    private static readonly TimeSpan _arrivalTime = TimeSpan.FromMinutes(1);

    public long JobRoom => host.SizeMax / 2;

    /// <summary>What the files of jobs take of the <see cref="JobRoom"/>.</summary>
    public long JobSize => _sets.JobRoom;

    /// <summary>Writes and syncs a payload. It stays at least until <see cref="EndSending"/>.</summary>
    /// <param name="room">The part of the <see cref="JobRoom"/> that jobs may take with this one.</param>
    /// <param name="onStored">Receives null or the refusal. Either way, <see cref="EndSending"/> must follow.</param>
    public void StorePayload(
        byte[] payload, long room, Action<FileSet, EventRejection?, Instant> onStored) => host.Run(() =>
    {
        FileManifest manifest = FileManifest.Read(PayloadFile.ManifestOf(payload, host.Hash))!;
        ByteString id = new(host.Hash(manifest.Bytes));
        long diskRoom = host.Room();
        return now =>
        {
            FileSet set = Use(id, now);
            _sets.Change(set, () => set.SenderCount++);
            set.IsOrigin = true;
            RecordPayload(set, now);
            Check(set, at =>
            {
                if ((LackOfShare(set, manifest, room) ?? Reserve(set, manifest, diskRoom, at)) is { } error)
                {
                    onStored(set, new EventRejection(EventRejectionKind.Overload, error), at);
                }
                else
                {
                    WritePayload(set, payload, onStored, at);
                }
            }, now);
        };
    });

    /// <param name="isSent">A new job has the payload.</param>
    public void EndSending(FileSet set, bool isSent, Instant now)
    {
        _sets.Change(set, () => set.SenderCount--);
        if (set.JobUse != JobUse.None)
        {
            return;
        }

        if (isSent)
        {
            set.UploadEnd = now + _arrivalTime;
        }
        else if (set.Manifest is null)
        {
            DropIfSpare(set, now);
        }
    }

    /// <inheritdoc cref="PayloadSyncs.SyncSoon"/>
    public void SealSoon(FileSet set, Instant now) => Syncs.SyncSoon(set, now);

    /// <param name="set">A complete payload.</param>
    /// <param name="onRead">Receives null if the disk no longer has all of it.</param>
    public void ReadPayload(FileSet set, Action<byte[]?, Instant> onRead) => host.Run(() =>
    {
        FileManifest manifest = set.Manifest!;
        byte[] payload = new byte[manifest.Size];
        bool isIntact = true;
        for (int number = 0; number < manifest.PieceCount; number++)
        {
            FilePiece piece = manifest.PieceAt(number);
            Span<byte> bytes = payload.AsSpan((int)piece.Offset, piece.Size);
            isIntact &= Matches(piece, bytes[..host.Read(set.Id, piece.Name, piece.Offset, bytes)]);
        }

        return now => onRead(isIntact ? payload : null, now);
    });

    private void RecordPayload(FileSet set, Instant now)
    {
        // A peer can name any files as a payload.
        set.IsPayload |= set.Size == 0 || set.Manifest is { IsOfPayload: true };
        RecordCommand(set, now);
    }

    /// <returns>Null unless the disk has the whole payload.</returns>
    private FileManifest? DeriveManifest(FileSet set, ByteBuffer buffer)
    {
        int sizeMax = (int)Math.Min(set.Size, Limits.JobPayloadSizeMax);
        Span<byte> payload = buffer.GetSpan(sizeMax)[..sizeMax];
        int size = host.Read(set.Id, PayloadFile.DiskName, 0, payload);
        byte[] bytes = PayloadFile.ManifestOf(payload[..size], host.Hash);
        return set.Id.Equals(host.Hash(bytes)) ? FileManifest.Read(bytes) : null;
    }

    private void WritePayload(
        FileSet set, byte[] payload, Action<FileSet, EventRejection?, Instant> onStored, Instant now)
    {
        if (set.IsComplete)
        {
            Seal(set, End, now);
            return;
        }

        set.HasNewPieces = true;
        Write(() => host.Write(set.Id, PayloadFile.DiskName, 0, payload), (error, at) =>
        {
            // The sync for another job with this payload may have failed meanwhile.
            if (error is not null || !set.IsChecked)
            {
                End(error ?? Dropped, at);
                return;
            }

            for (int piece = 0; piece < set.Manifest!.PieceCount; piece++)
            {
                set.Mark(piece, isPresent: true);
            }

            Seal(set, End, at);
        });

        void End(string? error, Instant at) =>
            onStored(set, error is null ? null : new EventRejection(EventRejectionKind.Unwritten, error), at);
    }

    /// <returns>Null, or why a payload that gets only a part of the room is refused.</returns>
    private string? LackOfShare(FileSet set, FileManifest manifest, long room) =>
        room < JobRoom && !set.IsComplete && JobSizeWith(set, manifest) > room
            ? "delayed jobs fill their part of file_store_size. See 'serf queue', or raise that setting"
            : null;

    private long JobSizeWith(FileSet set, FileManifest manifest) =>
        JobSize - (set.CountsForJobs ? set.Room : 0) + manifest.Size + FileSet.Overhead;

    /// <summary>Keeps jobs within their half of the store, before a payload is written.</summary>
    /// <returns>Null, or why a sender is refused.</returns>
    private string? MakeJobRoom(FileSet set, FileManifest manifest, Instant now)
    {
        long excess = JobSizeWith(set, manifest) - JobRoom;
        if (!set.IsPayload || set.IsComplete || excess <= 0)
        {
            return null;
        }

        if (set.SenderCount > 0 || IsOnlyForHolder(set, now))
        {
            return "jobs fill half of file_store_size. See 'serf queue', or raise that setting";
        }

        // A run must go on, because it ends a job. A little more is freed, so that not each run lists all jobs.
        excess += JobRoom / 16;
        List<FileSet> copies = IdleAmong(owners.SpareOfQueues(), now).FindAll(other => other != set && other.IsJobCopy);
        for (int index = 0; index < copies.Count && excess > 0; index++)
        {
            excess -= copies[index].Room;
            Remove(copies[index]);
        }

        return null;
    }

    // A rollback, or the next batch, may need these files.
    private bool IsOfRollout(FileSet set) => !set.IsPayload
        && (owners.IsRemembered(set.Id) || _held.Contains(set.Id) || _steps.Exists(step => step.Files?.Id == set.Id));
}
