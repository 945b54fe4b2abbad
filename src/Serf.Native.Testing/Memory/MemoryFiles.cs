using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Native.Front;
using Serf.Primitives;

namespace Serf.Native.Memory;

/// <summary>The file store of a <see cref="MemoryAgent"/>, which has only the payloads of large jobs.</summary>
internal sealed class MemoryFiles(MemoryHost host) : IFileHost
{
    public long SizeMax => 2L << 30;

    public TimeSpan AgeMax => TimeSpan.FromDays(7);

    // No handler gets a payload from the event store.
    public ulong FirstNeeded => ulong.MaxValue;

    private Dictionary<ByteString, Dictionary<string, byte[]>> Directories => host.Machine.Payloads;

    public List<StoredFiles> List() =>
    [
        .. Directories.Select(directory => new StoredFiles(
            directory.Key, directory.Value.Values.Sum(static file => file.Length), host.WallTime, IsForCommands: true,
            Uses: null)
        {
            IsPayload = true,
        }),
    ];

    public string PathOf(ByteString id, string name) => name;

    public void Run(Func<Action<Instant>> work) => host.Post(work());

    public byte[] Hash(ReadOnlySpan<byte> bytes) => FileHash.Of(bytes);

    public long Room() => SizeMax;

    public int Read(ByteString id, string name, long offset, Span<byte> destination)
    {
        byte[] file = Directories.GetValueOrDefault(id)?.GetValueOrDefault(name) ?? [];
        ReadOnlySpan<byte> rest = file.AsSpan((int)Math.Min(offset, file.Length));
        int size = Math.Min(rest.Length, destination.Length);
        rest[..size].CopyTo(destination);
        return size;
    }

    public string? Write(ByteString id, string name, long offset, ReadOnlySpan<byte> bytes)
    {
        Directories.TryAdd(id, []);
        byte[] file = Directories[id].GetValueOrDefault(name) ?? [];
        Array.Resize(ref file, Math.Max(file.Length, (int)offset + bytes.Length));
        bytes.CopyTo(file.AsSpan((int)offset));
        Directories[id][name] = file;
        return null;
    }

    public string? Seal(ByteString id, string name, long size, uint mode) => null;

    public void Mark(ByteString id, bool isForCommands)
    {
    }

    public string? SaveUses(ByteString id, byte[] uses) => null;

    public void Remove(ByteString id) => Directories.Remove(id);
}
