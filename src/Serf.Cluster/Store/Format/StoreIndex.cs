using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// The identities of a segment's events in a companion file
/// (<c>docs/protocol/event-store.md#identities-of-a-file</c>). If the segment is damaged, they show which
/// events are missing, and which positions they have.
/// </summary>
internal sealed class StoreIndex(IStoreDirectory directory)
{
    private const string Suffix = ".ids";

    // Time, hash, and a checksum: a power failure can leave half an entry.
    private const int EntrySize = (2 * sizeof(ulong)) + sizeof(uint);

    private readonly ByteBuffer _unwritten = new();

    // The file of the last segment is rewritten, with all its events.
    private bool _isAnew;

    public static string FileOf(ulong first) =>
        first.ToString("d20", CultureInfo.InvariantCulture) + Suffix;

    public static bool TryParseName(string file, out ulong first) =>
        StoreSegment.TryParseName(file, Suffix, out first);

    /// <summary>The size of the identities of this many events.</summary>
    public static long SizeOf(int eventCount) => (long)eventCount * EntrySize;

    /// <summary>Everything that was noted is in the file.</summary>
    public bool IsWritten => _unwritten.Length == 0;

    /// <summary>Notes an event that was added to the last segment.</summary>
    public void Add(EventId id) => Write(id, _unwritten);

    /// <summary>The file of the last segment is not complete.</summary>
    /// <param name="ids">The identities of all its events.</param>
    public void Restart(List<EventId> ids)
    {
        _isAnew = true;
        ids.ForEach(Add);
    }

    /// <summary>Writes what was noted. If the write fails, the next call tries again.</summary>
    /// <param name="first">The position of the last segment.</param>
    public void Write(ulong first)
    {
        if (_unwritten.Length == 0)
        {
            return;
        }

        string? error = _isAnew
            ? directory.Replace(FileOf(first), _unwritten.Written)
            : directory.Append(FileOf(first), _unwritten.Written);
        if (error is null)
        {
            _unwritten.Clear();
            _isAnew = false;
        }
    }

    /// <summary>Another segment begins. The finished one gets its whole file when it is packed.</summary>
    public void Forget()
    {
        _unwritten.Clear();
        _isAnew = false;
    }

    /// <summary>Puts the identities and the table of a packed segment in one file.</summary>
    public static string? Replace(
        IStoreDirectory directory, ulong first, IReadOnlyList<EventId> ids, StoreSegment? packed)
    {
        using ByteBuffer output = new();
        foreach (EventId id in ids)
        {
            Write(id, output);
        }

        int size = output.Length;
        if (packed is not null)
        {
            if (!SegmentPacker.TryWriteTable(packed, output))
            {
                output.Truncate(size);
            }
        }

        return directory.Replace(FileOf(first), output.Written);
    }

    /// <param name="table">Receives the table of the packed segment, if there is one.</param>
    /// <returns>Empty if the file cannot be read.</returns>
    public static List<EventId> Read(IStoreDirectory directory, StoreFile file, StoreSegment? table)
    {
        using ByteBuffer content = new();
        StoreSalvage.Read(directory, file, content);
        ReadOnlySpan<byte> entries = content.Written;
        int end = entries.Length - SegmentPacker.TrailerSize;
        if (end > 0 && SegmentPacker.TryReadTrailer(entries[end..], out int size, out uint check)
            && size <= end)
        {
            if (table is not null && !SegmentPacker.TryReadTable(entries[(end - size)..end], check, table))
            {
                table.Clear();
            }

            entries = entries[..(end - size)];
        }

        List<EventId> ids = new(entries.Length / EntrySize);
        VarintReader parts = new(entries);
        while (parts.Rest.Length >= EntrySize)
        {
            EventId id = new(parts.Fixed(sizeof(ulong)), parts.Fixed(sizeof(ulong)));
            ids.Add(CheckOf(id) == parts.Fixed(sizeof(uint)) ? id : default);
        }

        while (ids.Count > 0 && ids[^1] == default)
        {
            ids.RemoveAt(ids.Count - 1);
        }

        return ids;
    }

    private static uint CheckOf(EventId id) => (uint)(id.Mixed >> 32);

    private static void Write(EventId id, ByteBuffer output)
    {
        Varint.WriteFixed(id.Time, sizeof(ulong), output);
        Varint.WriteFixed(id.Hash, sizeof(ulong), output);
        Varint.WriteFixed(CheckOf(id), sizeof(uint), output);
    }
}
