using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Primitives;
using Serf.Simulation.Files;

namespace Serf.Simulation.Agents;

/// <summary>The directory <c>files</c> of one machine. A power failure damages whatever was not synced.</summary>
internal sealed class FileDisk(SimRandom random)
{
    private readonly SortedDictionary<ByteString, SortedDictionary<string, Content>> _sets = [];
    private readonly SortedSet<ByteString> _ofCommands = [];
    private readonly SortedDictionary<ByteString, byte[]> _uses = [];

    public bool IsFull { get; set; }

    /// <summary>The room that other programs leave. Only the node's estimate depends on it.</summary>
    public long Capacity { get; set; } = 1L << 40;

    /// <summary>Every other read returns a wrong byte.</summary>
    public bool Garbles { get; set; }

    /// <summary>When it has stopped doing that.</summary>
    public Instant GarbledUntil { get; set; } = Instant.LongAgo;

    /// <summary>Reading a file of this name fails; null for none.</summary>
    public string? UnreadableName { get; set; }

    /// <summary>The agent dies in the middle of the write, sync or removal that takes this to 0.</summary>
    public int StepsLeft { get; set; } = int.MaxValue;

    /// <summary>Its only handler for files damages them, and often fails.</summary>
    public bool IsAlteredByHandler { get; set; }

    /// <summary>The files that clients have given to its agents.</summary>
    public HashSet<ByteString> Uploaded { get; } = new(ByteString.Comparer);

    /// <summary>When each directory was last written.</summary>
    public Dictionary<ByteString, Instant> WrittenAt { get; } = new(ByteString.Comparer);

    /// <summary>When the files of each directory were last completed.</summary>
    public Dictionary<ByteString, Instant> SealedAt { get; } = new(ByteString.Comparer);

    /// <summary>The bytes of all writes, without manifests.</summary>
    public long WrittenSize { get; private set; }

    public long Size => _sets.Values.Sum(SizeOf);

    public bool Has(ByteString id) => _sets.ContainsKey(id);

    public List<StoredFiles> List(Func<ByteString, long> usedAt) =>
        [.. _sets.Select(set => new StoredFiles(
            set.Key, SizeOf(set.Value), usedAt(set.Key), _ofCommands.Contains(set.Key), _uses.GetValueOrDefault(set.Key))
        {
            IsPayload = set.Value.ContainsKey(PayloadFile.DiskName),
        })];

    public int SyncedPayloadCount => _sets.Keys.Count(id => Find(id, PayloadFile.DiskName) is { IsSynced: true });

    public bool HasWhole(SentFiles files, bool mustBeSynced = false) =>
        files.Contents.Append((Name: FileStore.ManifestName, Bytes: files.Manifest.Bytes)).All(file =>
            Find(files.Id, file.Name) is { } found && found.Bytes.AsSpan().SequenceEqual(file.Bytes) && (found.IsSynced || !mustBeSynced));

    public bool HasPayload(byte[] payload) =>
        Find(PayloadFile.FilesOf(payload, SentFiles.Hash).Id, PayloadFile.DiskName)?.Bytes.AsSpan().SequenceEqual(payload) == true;

    public int Read(ByteString id, string name, long offset, Span<byte> destination)
    {
        byte[] bytes = name == UnreadableName ? [] : Find(id, name)?.Bytes ?? [];
        int count = (int)Math.Clamp(bytes.Length - offset, 0, destination.Length);
        bytes.AsSpan((int)Math.Min(offset, bytes.Length), count).CopyTo(destination);
        if (Garbles && count > 0 && random.Below(2) == 0)
        {
            destination[random.Below(count)] ^= 1;
        }

        return count;
    }

    public string? Write(ByteString id, string name, long offset, ReadOnlySpan<byte> bytes)
    {
        Content file = Open(id, name);
        bool fails = IsFull && !file.Bytes.AsSpan((int)Math.Min(offset, file.Bytes.Length)).StartsWith(bytes);
        bytes = fails ? bytes[..random.Below(bytes.Length)] : bytes;
        file.Resize(Math.Max(file.Bytes.Length, (int)offset + bytes.Length));
        file.IsSynced &= file.Bytes.AsSpan((int)offset).StartsWith(bytes);
        bytes.CopyTo(file.Bytes.AsSpan((int)offset));
        WrittenSize += name == FileStore.ManifestName ? 0 : bytes.Length;
        return fails ? $"cannot write {name}: no space left on device" : null;
    }

    public void Seal(ByteString id, string name, long size)
    {
        Content file = Open(id, name);
        file.Resize((int)size);
        file.IsSynced = true;
    }

    public void Mark(ByteString id, bool isForCommands)
    {
        _ofCommands.Remove(id);
        if (isForCommands)
        {
            _ofCommands.Add(id);
        }
    }

    public string? SaveUses(ByteString id, byte[] uses)
    {
        if (IsFull)
        {
            return "no space left on device";
        }

        _uses[id] = uses;
        return null;
    }

    /// <param name="isCutShort">Some of the files stay.</param>
    public void Remove(ByteString id, bool isCutShort)
    {
        if (!isCutShort)
        {
            _sets.Remove(id);
            _uses.Remove(id);
            _ofCommands.Remove(id);
        }
        else if (_sets.GetValueOrDefault(id) is { } set)
        {
            set.Keys.Where(_ => random.Below(2) == 0).ToList().ForEach(name => set.Remove(name));
        }
    }

    /// <summary>Removes, shortens, lengthens or changes a file.</summary>
    public void Damage(ByteString id, string name)
    {
        Content file = Open(id, name);
        int place = random.Below(file.Bytes.Length + 1);
        switch (random.Below(4))
        {
            case 0:
                _sets[id].Remove(name);
                break;
            case 1:
                file.Resize(place);
                break;
            case 2:
                file.Resize(file.Bytes.Length + 1);
                break;
            default:
                file.Bytes.AsSpan(place, Math.Min(4096, file.Bytes.Length - place)).Clear();
                break;
        }
    }

    public void LosePower()
    {
        foreach ((ByteString id, SortedDictionary<string, Content> set) in _sets)
        {
            set.Where(file => !file.Value.IsSynced && random.Below(4) > 0).ToList().ForEach(file => Damage(id, file.Key));
        }
    }

    private static long SizeOf(SortedDictionary<string, Content> set) => set.Values.Sum(static file => (long)file.Bytes.Length);

    private Content? Find(ByteString id, string name) => _sets.GetValueOrDefault(id)?.GetValueOrDefault(name);

    private Content Open(ByteString id, string name)
    {
        _sets.TryAdd(id, new(StringComparer.Ordinal));
        return _sets[id][name] = Find(id, name) ?? new Content();
    }

    private sealed class Content
    {
        private byte[] _bytes = [];

        public byte[] Bytes => _bytes;

        public bool IsSynced { get; set; }

        public void Resize(int size)
        {
            IsSynced &= size == _bytes.Length;
            Array.Resize(ref _bytes, size);
        }
    }
}
