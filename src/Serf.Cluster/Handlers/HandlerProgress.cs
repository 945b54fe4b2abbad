using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.IO.Hashing;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>An event that a handler has taken and not finished.</summary>
/// <param name="RunCount">The runs that have begun.</param>
/// <param name="IsRunning">The last run has not ended, or the agent exited before it did.</param>
/// <param name="InterruptedAge">
/// 0 if the last run ended by itself; 1 if it ended with its agent, plus 1 for each agent start since then.
/// </param>
internal readonly record struct OpenEvent(ushort RunCount, bool IsRunning = false, byte InterruptedAge = 0);

/// <summary>
/// The progress of one event handler in the event store. Runs end out of order where events are merged or
/// retried, so one position is not enough. After a restart the handler continues with <see cref="Open"/>, and
/// then with the events from <see cref="Next"/> on.
/// </summary>
internal sealed class HandlerProgress
{
    /// <summary>The size of the stored form. A disk writes this many bytes atomically.</summary>
    public const int StoredSize = 512;

    // The maximum number of open events in the stored form. If there are more, the handler resumes from the
    // first event that did not fit, and repeats some runs.
    private const int StoredOpenMax = 32;

    private const int EntrySize = sizeof(ulong) + sizeof(ushort);
    private const int EntriesStart = 40;

    // A byte for each entry: 255 for a run in progress, 254 for one that the agent has left behind, or else
    // its InterruptedAge. The first releases wrote zeros here, without the marker that makes these bytes valid.
    private const int MarksStart = EntriesStart + (StoredOpenMax * EntrySize);
    private const byte RunningMark = 255;
    private const byte LeftMark = 254;
    private const int HasMarksPlace = 5;

    // Earlier releases write zero here.
    private const int HasGapPlace = 6;

    private const byte StoredVersion = 1;

    // Earlier releases run the event of each entry that they read, without a look at its target. Entries of events
    // with files therefore follow the others, and have a count of their own.
    private const int FileCountPlace = 32;

    // Earlier releases write zeros at both places.
    private const int BlockVersionPlace = 33;
    private const int BlockStart = StoredSize - ProgressBlock.Size;
    private const byte BlockVersion = 1;

    // Taken, and not finished.
    private readonly SortedList<ulong, OpenEvent> _open = [];
    private readonly HashSet<ulong> _withFiles = [];
    private readonly Dictionary<ByteString, Merging> _merging = new(ByteString.Comparer);

    // No event from here on has begun to run.
    private ulong _startedEnd;

    /// <summary>
    /// Earlier events have been read from the store: they are running, waiting in memory or finished.
    /// </summary>
    public ulong Next { get; private set; }

    /// <summary>The position of the first event that is not finished.</summary>
    public ulong First => _open.Count == 0 ? Next : Math.Min(_open.GetKeyAtIndex(0), Next);

    /// <summary>Events that were taken and are not finished, by their positions.</summary>
    public IReadOnlyDictionary<ulong, OpenEvent> Open => _open;

    public ProgressBlock Block { get; set; } = new StoredBlock([], mayBeErased: false);

    public HandlerGaps Gaps { get; } = new();

    /// <summary>The process of the last run; 0 for none. It may have ended.</summary>
    public int Process { get; private set; }

    /// <summary>
    /// When that process started, in the kernel's unit. It shows whether the PID has been reused.
    /// </summary>
    public ulong ProcessStart { get; private set; }

    /// <summary>Forgets all events, and restarts at <paramref name="next"/>.</summary>
    /// <param name="running">The event of a run that is in progress. It stays open.</param>
    public void Reset(ulong next, ulong? running = null)
    {
        OpenEvent kept = default;
        bool isRunning = running is { } position && _open.TryGetValue(position, out kept);
        _open.Clear();
        if (isRunning)
        {
            _open.Add(running!.Value, kept);
        }

        _withFiles.RemoveWhere(one => !_open.ContainsKey(one));
        _merging.Clear();
        _startedEnd = next;
        Next = next;
    }

    /// <summary>Forgets the events from a position on, because the store has lost them. Earlier ones stay open.
    /// </summary>
    public void Truncate(ulong end)
    {
        new List<ulong>(_open.Keys).FindAll(position => position >= end).ForEach(End);
        _startedEnd = Math.Min(_startedEnd, end);
        Next = Math.Min(Next, end);
    }

    /// <summary>Skips an event that does not concern the handler.</summary>
    public void Pass(ulong position) => Next = Math.Max(Next, position + 1);

    /// <summary>An event was taken, and waits for its run.</summary>
    public void Take(ulong position)
    {
        if (!_open.ContainsKey(position))
        {
            _open.Add(position, default);
        }

        Pass(position);
    }

    /// <summary>
    /// An event was taken that may be merged with other events of the same name. Only those with the highest
    /// Lamport time run.
    /// </summary>
    public void TakeToMerge(ByteString name, ulong time, ulong position)
    {
        Supersede(name, time);
        if (!_merging.TryGetValue(name, out Merging? merging))
        {
            merging = new Merging(time);
            _merging.Add(name, merging);
        }

        if (time < merging.Time)
        {
            Pass(position);
            return;
        }

        merging.Positions.Add(position);
        Take(position);
    }

    /// <summary>Replaces older events with the same name that are waiting to be merged.</summary>
    public void Supersede(ByteString name, ulong time)
    {
        if (_merging.TryGetValue(name, out Merging? merging) && time > merging.Time)
        {
            merging.Positions.ForEach(End);
            _merging.Remove(name);
        }
    }

    /// <summary>The event has files. Call this after it was taken.</summary>
    public void RecordFiles(ulong position) => _ = _open.ContainsKey(position) && _withFiles.Add(position);

    /// <summary>A run of the event begins.</summary>
    /// <returns>The number of this run: 1 for the first.</returns>
    public int Begin(ulong position)
    {
        _startedEnd = Math.Max(_startedEnd, position + 1);
        ushort count = (ushort)Math.Min(_open.GetValueOrDefault(position).RunCount + 1, ushort.MaxValue);
        _open[position] = new OpenEvent(count, IsRunning: true);
        return count;
    }

    /// <summary>The run that began did not take place.</summary>
    /// <param name="interruptedAge">As before that run.</param>
    public void Unbegin(ulong position, byte interruptedAge)
    {
        int count = _open.GetValueOrDefault(position).RunCount - 1;
        _open[position] = new OpenEvent((ushort)Math.Max(count, 0), InterruptedAge: interruptedAge);

        // Without an entry, each release decides for itself whether it can run the event.
        if (count <= 0 && position + 1 == _startedEnd && _withFiles.Contains(position))
        {
            _startedEnd = position;
        }
    }

    /// <summary>The run has ended, and the event waits for another one.</summary>
    /// <param name="interruptedAge">As in <see cref="OpenEvent"/>.</param>
    public void Wait(ulong position, byte interruptedAge = 0) =>
        _open[position] = new OpenEvent(_open.GetValueOrDefault(position).RunCount, InterruptedAge: interruptedAge);

    /// <summary>The agent has started. Runs that ended with an earlier agent age by one start.</summary>
    public void RecordStart()
    {
        foreach ((ulong position, OpenEvent found) in new List<KeyValuePair<ulong, OpenEvent>>(_open))
        {
            if (found.InterruptedAge is > 0 and < LeftMark - 1)
            {
                _open[position] = found with { InterruptedAge = (byte)(found.InterruptedAge + 1) };
            }
        }
    }

    /// <summary>The agent is shutting down, and leaves the run in progress behind.</summary>
    public void Leave(ulong position)
    {
        if (_open.TryGetValue(position, out OpenEvent found) && found.IsRunning)
        {
            _open[position] = found with { InterruptedAge = 1 };
        }
    }

    /// <summary>The event needs no further run.</summary>
    public void End(ulong position)
    {
        _open.Remove(position);
        _withFiles.Remove(position);
    }

    /// <summary>The last run has a process.</summary>
    /// <param name="start">When the process started, in the kernel's unit.</param>
    public void RecordProcess(int process, ulong start) => (Process, ProcessStart) = (process, start);

    /// <summary>The event is no longer being merged and waits for its run.</summary>
    /// <returns>False if it did not wait to be merged.</returns>
    public bool EndMerging(ByteString name, ulong position)
    {
        if (!_merging.TryGetValue(name, out Merging? merging) || !merging.Positions.Remove(position))
        {
            return false;
        }

        if (merging.Positions.Count == 0)
        {
            _merging.Remove(name);
        }

        return true;
    }

    /// <summary>Writes <see cref="StoredSize"/> bytes.</summary>
    public void Write(Span<byte> destination)
    {
        destination = destination[..StoredSize];
        destination.Clear();
        (int count, int fileCount) = (0, 0);
        ulong next = Next;
        Span<ulong> positions = stackalloc ulong[StoredOpenMax];
        foreach (ulong position in _open.Keys)
        {
            // The handler reads the rest again: none of it has begun to run, or there is no room for more.
            if (position >= _startedEnd || count == StoredOpenMax)
            {
                next = position;
                break;
            }

            positions[count++] = position;
            fileCount += _withFiles.Contains(position) ? 1 : 0;
        }

        (int plainIndex, int fileIndex) = (0, count - fileCount);
        foreach (ulong position in positions[..count])
        {
            OpenEvent found = _open[position];
            int index = _withFiles.Contains(position) ? fileIndex++ : plainIndex++;
            Span<byte> entry = destination.Slice(EntriesStart + (index * EntrySize), EntrySize);
            BinaryPrimitives.WriteUInt64LittleEndian(entry, position);
            BinaryPrimitives.WriteUInt16LittleEndian(entry[sizeof(ulong)..], found.RunCount);
            destination[MarksStart + index] = !found.IsRunning ? found.InterruptedAge
                : found.InterruptedAge > 0 ? LeftMark
                : RunningMark;
        }

        destination[4] = StoredVersion;
        destination[HasMarksPlace] = 1;
        destination[HasGapPlace] = Gaps.IsOpen ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt64LittleEndian(destination[8..], next);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[16..], ProcessStart);
        BinaryPrimitives.WriteInt32LittleEndian(destination[24..], Process);
        BinaryPrimitives.WriteInt32LittleEndian(destination[28..], count - fileCount);
        destination[FileCountPlace] = (byte)fileCount;
        destination[BlockVersionPlace] = Block is { IsEmpty: true, MayBeErased: true } ? (byte)0 : BlockVersion;
        Block.Write(destination[BlockStart..]);
        BinaryPrimitives.WriteUInt32LittleEndian(destination, Crc32.HashToUInt32(destination[4..]));
    }

    /// <returns>False if the bytes are damaged; nothing has changed then.</returns>
    public bool TryRead(ReadOnlySpan<byte> source)
    {
        if (source.Length < StoredSize || source[4] != StoredVersion
            || BinaryPrimitives.ReadUInt32LittleEndian(source) != Crc32.HashToUInt32(source[4..StoredSize]))
        {
            return false;
        }

        int count = BinaryPrimitives.ReadInt32LittleEndian(source[28..]);
        ulong next = BinaryPrimitives.ReadUInt64LittleEndian(source[8..]);
        if (count < 0 || count > StoredOpenMax - source[FileCountPlace])
        {
            return false;
        }

        Reset(next);
        if (source[HasGapPlace] != 0)
        {
            Gaps.Add(next);
        }

        bool hasBlock = source[BlockVersionPlace] == BlockVersion;
        Block = new StoredBlock(hasBlock ? source[BlockStart..StoredSize].ToArray() : [], mayBeErased: !hasBlock);
        ProcessStart = BinaryPrimitives.ReadUInt64LittleEndian(source[16..]);
        Process = BinaryPrimitives.ReadInt32LittleEndian(source[24..]);
        for (int index = 0; index < count + source[FileCountPlace]; index++)
        {
            ReadOnlySpan<byte> entry = source.Slice(EntriesStart + (index * EntrySize), EntrySize);
            ulong position = BinaryPrimitives.ReadUInt64LittleEndian(entry);
            if (position < next)
            {
                ushort runs = BinaryPrimitives.ReadUInt16LittleEndian(entry[sizeof(ulong)..]);

                // Without marks a run that has begun may be in progress.
                byte mark = source[HasMarksPlace] != 0 ? source[MarksStart + index]
                    : runs > 0 ? RunningMark
                    : (byte)0;
                _open[position] = mark is RunningMark or LeftMark
                    ? new OpenEvent(runs, IsRunning: true, mark == LeftMark ? (byte)1 : (byte)0)
                    : new OpenEvent(runs, InterruptedAge: mark);
                _ = index >= count && _withFiles.Add(position);
            }
        }

        return true;
    }

    /// <summary>Events of one name that wait to be merged.</summary>
    private sealed class Merging(ulong time)
    {
        public ulong Time { get; } = time;

        /// <summary>The positions of the events with this Lamport time.</summary>
        public List<ulong> Positions { get; } = [];
    }
}
