using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

// The payloads of large jobs (docs/protocol/queue.md#large-jobs). Like a holder's copies, they are marked as the files
// of a command, and so go with their last job.
internal sealed partial class FileStore
{
    // A job that has been sent is in the table long before this time is over.
    private static readonly TimeSpan _arrivalTime = TimeSpan.FromMinutes(1);

    private long JobRoom => host.SizeMax / 2;

    /// <summary>Writes and syncs a payload. It stays at least until <see cref="EndSending"/>.</summary>
    /// <param name="onStored">Receives null or the refusal. Either way, <see cref="EndSending"/> must follow.</param>
    public void StorePayload(byte[] payload, Action<FileSet, EventRejection?, Instant> onStored) => host.Run(() =>
    {
        FileManifest manifest = PayloadFile.ManifestOf(payload, host.Hash);
        ByteString id = new(host.Hash(manifest.Bytes));
        return now =>
        {
            FileSet set = Use(id, now);
            _sets.Change(set, () => set.SenderCount++);
            set.IsOrigin = true;
            RecordPayload(set, now);
            Check(set, _ => Create(set, manifest, (error, at) =>
            {
                if (error is null)
                {
                    WritePayload(set, payload, piece: 0, onStored, at);
                }
                else
                {
                    onStored(set, new EventRejection(EventRejectionKind.Overload, error), at);
                }
            }), now);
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

    /// <param name="set">Complete, and valid by <see cref="PayloadFile.IsValid"/>.</param>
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
        set.IsPayload = true;
        RecordCommand(set, now);
    }

    private void WritePayload(
        FileSet set, byte[] payload, int piece, Action<FileSet, EventRejection?, Instant> onStored, Instant now)
    {
        if (piece == set.Manifest!.PieceCount)
        {
            Seal(set, End, now);
            return;
        }

        FilePiece place = set.Manifest.PieceAt(piece);
        Put(set, piece, () => payload.AsSpan((int)place.Offset, place.Size), (error, at) =>
        {
            if (error is null)
            {
                WritePayload(set, payload, piece + 1, onStored, at);
            }
            else
            {
                End(error, at);
            }
        });

        void End(string? error, Instant at) =>
            onStored(set, error is null ? null : new EventRejection(EventRejectionKind.Unwritten, error), at);
    }

    /// <summary>Keeps jobs within their half of the store, before a payload is written.</summary>
    /// <returns>Null, or why a sender is refused.</returns>
    private string? MakeJobRoom(FileSet set, FileManifest manifest, Instant now)
    {
        long othersRoom = _sets.JobRoom - (set.CountsForJobs ? set.Room : 0);
        long excess = othersRoom + manifest.Size + FileSet.Overhead - JobRoom;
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
        List<FileSet> copies = IdleAmong(SpareJobCopies(), now).FindAll(other => other != set && other.IsJobCopy);
        for (int index = 0; index < copies.Count && excess > 0; index++)
        {
            excess -= copies[index].Room;
            Remove(copies[index]);
        }

        return null;
    }

    // A rollback, or the next batch, may need these files.
    private bool IsOfRollout(FileSet set) => !set.IsPayload
        && (IsRemembered(set.Id) || _held.Contains(set.Id) || _steps.Exists(step => step.Files?.Id == set.Id));
}
