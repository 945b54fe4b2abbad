using System;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store;

// Writing the history. A file without events cannot be finished, so it drops notes when it is full or they are too old.
internal sealed partial class EventStore
{
    // A file reaches this size only if it cannot be trimmed. It must stay small enough to be read at a start.
    private const long UntrimmedSizeMax = Limits.StoreFileSizeMax / 4 * 3;

    private delegate bool NoteTest(in StoreRecord record);

    /// <summary>Adds what <see cref="AuxiliaryRecords"/> has written.</summary>
    /// <returns>Null, or the reason why it was not written.</returns>
    public string? AddNotes(ReadOnlySpan<byte> records)
    {
        if (_segments[^1].Size >= UntrimmedSizeMax)
        {
            if (TrimNotes() is { } untrimmed)
            {
                return untrimmed;
            }
        }

        int chunkCount = _segments[^1].Chunks.Length;
        _output.Clear();
        _output.Write(records);
        if (WriteOutput() is { } unwritten)
        {
            return unwritten;
        }

        // Once per chunk, so that a disk without room for a second file is not tried again for each note.
        if (_segments[^1].Chunks.Length != chunkCount)
        {
            WarnOfUntrimmed(TrimNotes());
        }

        return null;
    }

    private string? TrimNotes()
    {
        while (_segments[^1] is { Count: 0 } last && last.Notes.Excess(_options.FileSize) != default)
        {
            NoteSizes excess = last.Notes.Excess(_options.FileSize);
            if (DropNotes(TakeFromExcess) is { } error)
            {
                return error;
            }

            bool TakeFromExcess(in StoreRecord record)
            {
                NoteSizes before = excess;
                excess = excess.Add(record.Kind, -record.Whole.Length);
                return excess != before;
            }
        }

        return null;
    }

    /// <param name="time">Milliseconds since 1970.</param>
    private void DropNotesBefore(long time)
    {
        StoreSegment last = _segments[^1];
        bool hasOld = false;
        foreach (ref readonly StoreSegment.Chunk chunk in last.Chunks)
        {
            hasOld |= chunk.Summary?.EarliestAt < time;
        }

        if (last.Count == 0 && hasOld)
        {
            WarnOfUntrimmed(DropNotes((in StoreRecord record) => AuxiliaryRecords.ReadEntry(record)?.At < time));
        }
    }

    private void WarnOfUntrimmed(string? error)
    {
        if (error is not null)
        {
            _log.Write(LogLevel.Warn, $"serf: Event store: cannot drop old entries of the history: {error}");
        }
    }

    // Replaces the last file, which has no events.
    private string? DropNotes(NoteTest drops)
    {
        // Only after a sync is it certain that the file has all its records.
        StoreSegment last = _segments[^1];
        using ByteBuffer content = new();
        if ((Sync() ?? _directory.Read(last.File, 0, (int)last.Size, content)) is { } unread)
        {
            return unread;
        }

        using ByteBuffer kept = new();
        CopyWithout(drops, content.Written, kept);
        if (_directory.Replace(last.File, kept.Written) is { } unwritten)
        {
            return unwritten;
        }

        StoreSegment trimmed = new(last.First, isPacked: false);
        _segments[^1] = trimmed;
        SubtractSums(last);
        AddRecords(trimmed, kept.Written);
        Forget();

        // The chunks have new boundaries, so a record may be one chunk further from the end than before.
        trimmed.FirstChunkNumber = last.FirstChunkNumber + last.Chunks.Length - trimmed.Chunks.Length + 1;
        return null;
    }

    private static void CopyWithout(NoteTest drops, ReadOnlySpan<byte> records, ByteBuffer output)
    {
        bool isDropped = false;
        while (StoreSalvage.TryFind(ref records, out StoreRecord record))
        {
            // These two kinds belong to the record before them.
            if (record.Kind is not (StoreRecord.SenderKind or StoreRecord.CopyKind))
            {
                isDropped = drops(record);
            }

            if (!isDropped)
            {
                output.Write(record.Whole);
            }
        }
    }
}
