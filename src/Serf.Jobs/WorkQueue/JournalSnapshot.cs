using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The content of a compacted <see cref="JobJournal"/>. The node's thread only copies the table's entries. The thread
/// of the store encodes them in pieces, because the whole file would double the memory of the jobs.
/// </summary>
internal sealed class JournalSnapshot
{
    private const int PieceSize = 64 * 1024;

    private readonly byte[] _head;
    private readonly List<Tombstones> _tombstones = [];
    private readonly List<(PackedEvent Event, JobState State)> _jobs;
    private readonly List<WaitingEvent> _copies = [];

    /// <param name="head">The records that precede the tombstones and the jobs.</param>
    public JournalSnapshot(ReadOnlySpan<byte> head, JobTable table)
    {
        _head = head.ToArray();
        foreach (ulong block in table.Completions.Blocks)
        {
            _tombstones.AddRange(table.Completions.TombstonesOf(block));
        }

        _jobs = new(table.Queues.Sum(static queue => queue.Count));
        foreach (JobQueue queue in table.Queues)
        {
            foreach (Job job in queue.All)
            {
                _jobs.Add((job.Packed, job.State));
            }

            _copies.AddRange(queue.Waiting?.Copies ?? []);
        }
    }

    /// <summary>The bytes of the file, once its <see cref="Pieces"/> have been read.</summary>
    public long Size { get; private set; }

    /// <summary>Each piece is valid until the next one is read.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Pieces()
    {
        using ByteBuffer piece = new();
        piece.Write(_head);
        Size = 0;
        int entryCount = _tombstones.Count + _jobs.Count + _copies.Count;
        for (int index = 0; index < entryCount; index++)
        {
            if (piece.Length >= PieceSize)
            {
                Size += piece.Length;
                yield return piece.WrittenMemory;
                piece.Clear();
            }

            WriteEntry(index, piece);
        }

        Size += piece.Length;
        yield return piece.WrittenMemory;
    }

    private void WriteEntry(int index, ByteBuffer output)
    {
        if (index < _tombstones.Count)
        {
            _tombstones[index].Write(output);
            return;
        }

        index -= _tombstones.Count;
        if (index < _jobs.Count)
        {
            (PackedEvent packed, JobState state) = _jobs[index];
            new JobRecord(packed.Unpack(), packed.Arrival.AcceptedAt, state).Write(output);
            return;
        }

        _copies[index - _jobs.Count].Record.Write(output, kind: JobRecordKind.WaitingCopy);
    }
}
