using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Native.Memory;

/// <summary>The event store of a <see cref="MemoryAgent"/>. Its disk takes no time.</summary>
internal sealed class MemoryStore(MemoryHost host, ByteString name)
    : HostStore(StoreLoader.Open(host.Machine.Store, new() { Node = name }, host.Log))
{
    public override void Run(StoreWork work) => host.Post(now => work(Events, host.WallTime)?.Invoke(now));

    /// <summary>Writes a file beside the events.</summary>
    public void Write(Func<string?> work, Action<string?, Instant> onCompleted) =>
        host.Post(now => onCompleted(work(), now));
}

/// <summary>The files of an event store. No write fails, and a kill loses none.</summary>
internal sealed class MemoryDirectory : IStoreDirectory
{
    private readonly SortedDictionary<string, List<byte>> _files = new(StringComparer.Ordinal);

    public IReadOnlyList<StoreFile> List() => [.. _files.Select(static one => new StoreFile(one.Key, one.Value.Count))];

    public string? Append(string file, ReadOnlySpan<byte> bytes)
    {
        _files.TryAdd(file, []);
        _files[file].AddRange(bytes);
        return null;
    }

    public string? Read(string file, long offset, int size, ByteBuffer output)
    {
        if (!_files.TryGetValue(file, out List<byte>? content))
        {
            return $"open {file}: no such file or directory";
        }

        int start = (int)Math.Min(offset, content.Count);
        output.Write(CollectionsMarshal.AsSpan(content).Slice(start, Math.Min(size, content.Count - start)));
        return null;
    }

    public string? Replace(string file, ReadOnlySpan<byte> content)
    {
        _files[file] = [.. content];
        return null;
    }

    public string? Truncate(string file, long size)
    {
        CollectionsMarshal.SetCount(_files[file], (int)size);
        return null;
    }

    public string? Move(string file, string newName)
    {
        if (!_files.Remove(file, out List<byte>? content))
        {
            return $"rename {file}: no such file or directory";
        }

        _files[newName] = content;
        return null;
    }

    public void Remove(string file) => _files.Remove(file);

    public string? Sync(string file) => null;
}
