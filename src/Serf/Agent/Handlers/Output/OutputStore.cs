using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Results.Output;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Agent.Handlers.Output;

/// <summary>
/// What the handlers and commands of this node have printed, for each recent user event
/// (<c>docs/protocol/run.md#output-files</c>). Old output gives way to new output, so a writer never waits for a
/// reader. Handler thread only.
/// </summary>
/// <param name="directory">Empty without an event store. Less is kept then, in memory.</param>
/// <param name="onAwaited">Called when there are new bytes after a <see cref="Read"/> that has found none.</param>
internal sealed class OutputStore(string directory, Action<EventId> onAwaited)
{
    /// <summary>The bytes that are kept of one event on disk, and of all events.</summary>
    public const int FileSizeMax = 16 << 20;

    /// <inheritdoc cref="FileSizeMax"/>
    public const long DiskSizeMax = 128 << 20;

    /// <summary>The same in memory.</summary>
    public const int MemoryFileSizeMax = 1 << 20;

    /// <inheritdoc cref="MemoryFileSizeMax"/>
    public const long MemorySizeMax = 4 << 20;

    /// <summary>Events with a file on disk, and events with a short output.</summary>
    public const int CountMax = 256;

    // Each keeps a descriptor open.
    private const int MemoryFileCountMax = 16;

    // With less free space, output goes to memory. The event store needs the room more.
    private const long FreeSizeMin = 2 * DiskSizeMax;
    private const uint OwnerOnly = 0b111_000_000;

    private readonly Dictionary<EventId, Entry> _entries = [];

    // Oldest first: outputs that fit into a result, files on disk, and files in memory.
    private readonly List<Entry> _short = [];
    private readonly List<Entry> _onDisk = [];
    private readonly List<Entry> _inMemory = [];
    private readonly HashSet<EventId> _awaited = [];

    /// <summary>Some output has been written to the disk. Any thread.</summary>
    public bool HasDirectory => Libc.TryStat(directory, out _);

    /// <summary>Finds the files of earlier agents.</summary>
    public void Load()
    {
        List<string> names = [];
        _ = directory.Length == 0 ? 0 : Libc.ListDirectory(directory, names);
        foreach (string name in names)
        {
            if (!EventId.TryParse(name, out EventId id) || name != id.ToString())
            {
                continue;
            }

            if (OutputFile.Load($"{directory}/{name}", FileSizeMax) is { } file)
            {
                _onDisk.Add(_entries[id] = new Entry(id) { File = file, Size = file.End, SeriesStart = file.End });
            }
            else
            {
                Libc.RemoveFile($"{directory}/{name}");
            }
        }

        _onDisk.Sort(static (one, other) => EventId.Compare(one.Id, other.Id));
        Trim(_onDisk, CountMax, DiskSizeMax);
    }

    /// <param name="run">Stands for the run that has printed the bytes. Lines of two runs are not joined.</param>
    /// <param name="isKept">The bytes go to a file at once, because the run may end the agent.</param>
    /// <param name="isShared">The bytes may be about other events.</param>
    public void Append(EventId id, object run, ReadOnlySpan<byte> bytes, bool isKept = false, bool isShared = false)
    {
        if (!_entries.TryGetValue(id, out Entry? entry))
        {
            _short.Add(_entries[id] = entry = new Entry(id));
            entry.Series |= OutputPiece.OwnSeriesBit;
        }

        // A new series that continues the old one, so that its readers go on at their offsets.
        if (isShared && (entry.Series & OutputPiece.OwnSeriesBit) != 0)
        {
            entry.Series &= ~OutputPiece.OwnSeriesBit;
            entry.SeriesStart = entry.Size;
        }

        bool interrupts = entry.IsWithinLine && !ReferenceEquals(entry.Writer, run);
        (entry.Writer, entry.IsWithinLine) = (run, bytes[^1] != '\n');
        if (interrupts)
        {
            Write(entry, "\n"u8, isKept);
        }

        Write(entry, bytes, isKept);
        Trim(_short, CountMax, long.MaxValue);
        if (_awaited.Remove(id))
        {
            onAwaited(id);
        }
    }

    /// <summary>A run for the event has ended.</summary>
    public void Close(EventId id, object run)
    {
        if (_entries.TryGetValue(id, out Entry? entry) && ReferenceEquals(entry.Writer, run))
        {
            entry.Writer = null;
            entry.File?.Close();
        }
    }

    /// <summary>Drops the output of an event. The next one begins at offset 0.</summary>
    public void Remove(EventId id)
    {
        if (_entries.Remove(id, out Entry? entry))
        {
            _ = _short.Remove(entry) || _onDisk.Remove(entry) || _inMemory.Remove(entry);
            entry.File?.Remove();
        }
    }

    /// <summary>Drops the files of ended runs that were last written before a time.</summary>
    /// <param name="time">Milliseconds since 1970.</param>
    public void RemoveBefore(long time)
    {
        foreach (Entry entry in _onDisk.FindAll(static one => !one.IsOpen))
        {
            if (Libc.TryStat($"{directory}/{entry.Id}", out FileStat stat) && stat.ChangedAt < time)
            {
                Remove(entry.Id);
            }
        }
    }

    /// <param name="bytes">Receives the bytes of the piece.</param>
    public OutputPiece Read(EventId id, long offset, int sizeMax, ByteBuffer bytes)
    {
        Entry entry = _entries.GetValueOrDefault(id) ?? new Entry(id);
        if (offset == entry.Size)
        {
            // Requests are repeated, so forgetting them only costs time.
            if (_awaited.Count >= Limits.RunWatchCountMax)
            {
                _awaited.Clear();
            }

            _awaited.Add(id);
        }

        long start = Math.Min(Math.Max(offset, entry.File?.First ?? 0), entry.Size);
        int size = (int)Math.Min(sizeMax, entry.Size - start);
        if (entry.File is { } file)
        {
            bytes.Advance(file.Read(start, bytes.GetSpan(size)[..size]));
            start = Math.Max(start, file.First);
        }
        else
        {
            bytes.Write(entry.Short.AsSpan((int)start, size));
        }

        return new OutputPiece(start, bytes.WrittenMemory, entry.Size)
        {
            Series = entry.Size == 0 ? 0 : entry.Series,
            SeriesStart = entry.SeriesStart,
        };
    }

    private void Write(Entry entry, ReadOnlySpan<byte> bytes, bool isKept)
    {
        entry.Size += bytes.Length;
        if (entry.File is null && !isKept && entry.Size <= Limits.RunOutputSizeMax)
        {
            entry.Short = [.. entry.Short, .. bytes];
            return;
        }

        if (entry.File is null)
        {
            bool hasRoom = directory.Length > 0 && Libc.MakeDirectory(directory, OwnerOnly) is 0 or Libc.ErrorExists
                && Libc.DiskSpace(directory)?.Free >= FreeSizeMin;
            entry.File = hasRoom ? new($"{directory}/{entry.Id}", FileSizeMax) : new("", MemoryFileSizeMax);
            _short.Remove(entry);
            (hasRoom ? _onDisk : _inMemory).Add(entry);
            bytes = (byte[])[.. entry.Short, .. bytes];
            entry.Short = [];
        }

        OutputFile file = entry.File;
        long usedSize = file.UsedSize;
        file.Append(bytes);
        if (file.UsedSize > usedSize)
        {
            Trim(_onDisk, CountMax, DiskSizeMax);
            Trim(_inMemory, MemoryFileCountMax, MemorySizeMax);
        }
    }

    // Ended outputs go first. Then the largest open one loses its bytes, and keeps its offsets.
    private void Trim(List<Entry> entries, int countMax, long sizeMax)
    {
        long size = 0;
        if (sizeMax != long.MaxValue)
        {
            entries.ForEach(entry => size += entry.File!.UsedSize);
        }

        while ((entries.Count > countMax || size > sizeMax) && entries.Find(static one => !one.IsOpen) is { } ended)
        {
            size -= ended.File?.UsedSize ?? 0;
            Remove(ended.Id);
        }

        while (size > sizeMax)
        {
            OutputFile largest = entries[0].File!;
            entries.ForEach(entry => largest = entry.File!.UsedSize > largest.UsedSize ? entry.File : largest);
            size -= largest.UsedSize;
            largest.Clear();
        }
    }

    private sealed class Entry(EventId id)
    {
        public EventId Id => id;

        /// <inheritdoc cref="OutputPiece.Series"/>
        public ulong Series { get; set; } = (ulong)DateTime.UtcNow.Ticks;

        /// <inheritdoc cref="OutputPiece.SeriesStart"/>
        public long SeriesStart { get; set; }

        /// <summary>All bytes so far.</summary>
        public long Size { get; set; }

        /// <summary>These bytes, while there is no file.</summary>
        public byte[] Short { get; set; } = [];

        public OutputFile? File { get; set; }

        /// <summary>The run that has printed last, until it ends.</summary>
        public object? Writer { get; set; }

        public bool IsOpen => Writer is not null;

        public bool IsWithinLine { get; set; }
    }
}
