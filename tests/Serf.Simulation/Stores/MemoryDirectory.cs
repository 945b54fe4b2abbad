using System;
using System.Buffers;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Simulation.Stores;

/// <summary>Files of an event store in memory.</summary>
internal sealed class MemoryDirectory : IStoreDirectory
{
    private readonly SortedDictionary<string, byte[]> _files = new(StringComparer.Ordinal);

    // Files that grow. Their bytes are here until somebody looks at all files.
    private readonly Dictionary<string, ArrayBufferWriter<byte>> _growing = new(StringComparer.Ordinal);

    // For files that have grown since their last sync, the bytes that are synced.
    private readonly Dictionary<string, int> _syncedSizes = new(StringComparer.Ordinal);

    public SortedDictionary<string, byte[]> Files
    {
        get
        {
            foreach ((string file, ArrayBufferWriter<byte> bytes) in _growing)
            {
                _files[file] = bytes.WrittenSpan.ToArray();
            }

            _growing.Clear();
            return _files;
        }
    }

    /// <summary>The limits of the store in these files; the name of its node does not matter.</summary>
    public StoreOptions Limits { get; init; } = new() { Node = default };

    /// <summary>The reason for which every write fails; null for none.</summary>
    public string? Fault { get; set; }

    /// <summary>Bytes that the disk has for all files together.</summary>
    public long Capacity { get; set; } = long.MaxValue;

    public bool IsFull { get; private set; }

    /// <summary>The reason for which only syncing fails; null for none.</summary>
    public string? SyncFault { get; set; }

    public int SyncCount { get; private set; }

    /// <summary>Bytes that were asked for in all reads.</summary>
    public long ReadSize { get; private set; }

    /// <summary>Files that a power failure could cut.</summary>
    public IEnumerable<string> Unsynced => _syncedSizes.Keys;

    /// <summary>A byte that the disk cannot read.</summary>
    public (string File, long Offset)? Unreadable { get; set; }

    /// <summary>Cuts off everything that was not synced.</summary>
    public void LosePower()
    {
        foreach ((string file, int size) in _syncedSizes)
        {
            if (Files.TryGetValue(file, out byte[]? content) && size < content.Length)
            {
                Files[file] = content[..size];
            }
        }

        _syncedSizes.Clear();
    }

    public IReadOnlyList<StoreFile> List() => [.. Files.Select(file => new StoreFile(file.Key, file.Value.Length))];

    public string? Append(string file, ReadOnlySpan<byte> bytes)
    {
        IsFull = !HasRoom(bytes.Length);
        if (Fault is not null || IsFull)
        {
            return Fault ?? "no space left on device";
        }

        if (!_growing.TryGetValue(file, out ArrayBufferWriter<byte>? content))
        {
            content = new ArrayBufferWriter<byte>();
            content.Write(_files.GetValueOrDefault(file, []));
            _growing.Add(file, content);
        }

        _syncedSizes.TryAdd(file, content.WrittenCount);
        content.Write(bytes);
        return null;
    }

    public string? Read(string file, long offset, int size, ByteBuffer output)
    {
        ReadSize += size;
        bool isGrowing = _growing.TryGetValue(file, out ArrayBufferWriter<byte>? bytes);
        if (!isGrowing && !_files.ContainsKey(file))
        {
            return $"open {file}: no such file or directory";
        }

        if (Unreadable is { } bad && bad.File == file && offset <= bad.Offset && bad.Offset < offset + size)
        {
            return $"read {file}: input/output error";
        }

        ReadOnlySpan<byte> content = isGrowing ? bytes!.WrittenSpan : _files[file];
        int start = (int)Math.Min(offset, content.Length);
        output.Write(content.Slice(start, Math.Min(size, content.Length - start)));
        return null;
    }

    public string? Replace(string file, ReadOnlySpan<byte> content)
    {
        // The new content is written beside the old one.
        IsFull = !HasRoom(content.Length);
        string? fault = Fault ?? (IsFull ? "no space left on device" : null);
        if (fault is null)
        {
            _growing.Remove(file);
            _files[file] = content.ToArray();
            _syncedSizes.Remove(file);
        }

        return fault;
    }

    public string? Truncate(string file, long size)
    {
        Files[file] = Files[file][..(int)size];
        return null;
    }

    public string? Move(string file, string newName)
    {
        if (!Files.Remove(file, out byte[]? content))
        {
            return $"rename {file}: no such file or directory";
        }

        Unreadable = Unreadable?.File == file ? null : Unreadable;
        Files[newName] = content;
        return null;
    }

    public void Remove(string file) => Files.Remove(file);

    public string? Sync(string file)
    {
        SyncCount++;
        string? fault = SyncFault ?? Fault;
        _ = fault is null && _syncedSizes.Remove(file);
        return fault;
    }

    private bool HasRoom(int size)
    {
        if (Capacity == long.MaxValue)
        {
            return true;
        }

        long used = _growing.Values.Sum(static bytes => (long)bytes.WrittenCount)
            + _files.Sum(file => _growing.ContainsKey(file.Key) ? 0L : file.Value.Length);
        return used + size <= Capacity;
    }
}

/// <summary>Gives events of one store to another.</summary>
internal static class StoreCopies
{
    /// <param name="records">The events, as <see cref="EventStore.CopyTimes"/> writes them.</param>
    /// <param name="added">Gets those that the store has lacked.</param>
    /// <returns>Null, or why they were not written.</returns>
    public static string? Merge(this EventStore store, ReadOnlySpan<byte> records, List<UserEvent> added)
    {
        added.Clear();
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            if (EventRecord.TryRead(record, out EventRecord eventRecord))
            {
                added.Add(eventRecord.ToEvent(EventStore.NoPosition, default));
            }
        }

        string? fault = store.Append([.. added], now: 0);
        added.RemoveAll(one => one.Position == EventStore.NoPosition);
        return fault;
    }
}
