using System;
using System.Collections.Generic;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Simulation.Stores;

namespace Serf.Simulation.Agents;

/// <summary>The files of an event store. A failure of power takes some of what was not synced.</summary>
internal sealed class StoreDisk(SimRandom random) : IStoreDirectory
{
    public const string Full = "no space left on device";

    private readonly MemoryDirectory _files = new();

    // By file, the bytes at its end that are not synced.
    private readonly SortedDictionary<string, int> _unsynced = new(StringComparer.Ordinal);

    // By file, the size up to which it can grow on a full disk.
    private readonly Dictionary<string, int> _allocated = new(StringComparer.Ordinal);

    /// <summary>No file can grow beyond the space that it owns. As in ext4, an empty file needs none.</summary>
    public bool IsFull { get; set; }

    public void LosePower()
    {
        foreach ((string file, int size) in _unsynced)
        {
            int length = _files.Files[file].Length;
            _ = _files.Truncate(file, Math.Max(length - (random.Below(2) == 0 ? size : random.Below(size + 1)), 0));
        }

        _unsynced.Clear();
    }

    public IReadOnlyList<StoreFile> List() => _files.List();

    public string? Append(string file, ReadOnlySpan<byte> bytes)
    {
        if (IsFull && !bytes.IsEmpty && SizeOf(file) + bytes.Length > _allocated.GetValueOrDefault(file))
        {
            return Full;
        }

        _unsynced[file] = _unsynced.GetValueOrDefault(file) + bytes.Length;
        return _files.Append(file, bytes);
    }

    public string? Read(string file, long offset, int size, ByteBuffer output) => _files.Read(file, offset, size, output);

    public string? Replace(string file, ReadOnlySpan<byte> content) => IsFull ? Full : Sync(file) ?? _files.Replace(file, content);

    public string? Truncate(string file, long size)
    {
        _allocated.Remove(file);
        return Sync(file) ?? _files.Truncate(file, size);
    }

    public string? Move(string file, string newName)
    {
        if (_allocated.Remove(file, out int size))
        {
            _allocated[newName] = size;
        }

        return Sync(file) ?? _files.Move(file, newName);
    }

    public void Allocate(string file, int size)
    {
        if (!IsFull)
        {
            _allocated[file] = size;
            _ = _files.Append(file, []);
        }
    }

    public void Remove(string file)
    {
        _allocated.Remove(file);
        _unsynced.Remove(file);
        _files.Remove(file);
    }

    public string? Sync(string file)
    {
        _unsynced.Remove(file);
        return null;
    }

    private long SizeOf(string file) => _files.Files.GetValueOrDefault(file)?.Length ?? 0;
}
