using System;
using System.Collections.Generic;
using System.Globalization;
using System.Runtime.InteropServices;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// Describes one file of an event store: where its chunks are, and which blocks of Lamport times are in them.
/// The last segment grows; finished ones are packed.
/// </summary>
internal sealed class StoreSegment(ulong first, bool isPacked)
{
    public const string OpenSuffix = ".log";
    public const string PackedSuffix = ".lz4";

    /// <summary>Bytes of records after which a new chunk begins. Files are read chunk by chunk.</summary>
    public const int ChunkSize = 64 * 1024;

    /// <summary>See <see cref="BlockPart.Slices"/>.</summary>
    public const uint AllSlices = uint.MaxValue;

    private const int SliceSize = BlockChecksums.BlockSize / 32;

    private readonly List<Chunk> _chunks = [];
    private readonly List<BlockPart> _parts = [];
    private bool _isChunkClosed;

    // A compacted file can have thousands of tiny chunks. They share summaries, which would otherwise fill the memory.
    private ChunkSummary? _summary;
    private long _summaryEnd;

    // Readers count the events of a chunk to find their positions, so positions without an event must come last.
    private bool _endsWithIdOnly;

    /// <summary>The position of the first event.</summary>
    public ulong First { get; } = first;

    public bool IsPacked { get; } = isPacked;

    public string File { get; } = NameOf(first, isPacked);

    /// <summary>Events in the segment.</summary>
    public int Count { get; private set; }

    public ulong End => First + (ulong)Count;

    /// <summary>Bytes of the file.</summary>
    public long Size { get; set; }

    /// <summary>When the first event of an open segment was received, in milliseconds since 1970.</summary>
    public long OldestAt { get; set; }

    /// <summary>When this node received the newest event, in milliseconds since 1970.</summary>
    public long NewestAt { get; set; }

    /// <summary>The same time on a monotonic clock; null for a segment from an earlier run.</summary>
    public Instant? GotAt { get; set; }

    /// <summary>Since when the segment has been considered too old.</summary>
    public Instant OldSince { get; set; } = Instant.Never;

    public ulong TimeMax { get; set; }

    /// <summary>Set while events of the file are missing. The file is not read during that time.</summary>
    public DamagedSegment? Damage { get; set; }

    /// <summary>The identities of the events are in a file of their own.</summary>
    public bool HasIndex { get; set; }

    /// <summary>Of some finished jobs, the file has only the IDs. Their positions have no event.</summary>
    public bool IsCompacted { get; set; }

    /// <summary>The sum of the tombstones in its blocks, when the file was last examined for finished jobs.</summary>
    public ulong TombstoneSum { get; set; }

    /// <summary>The file was read whole, because a part of it is damaged.</summary>
    public bool IsExamined { get; set; }

    /// <summary>The log names the events that cannot be read.</summary>
    public bool IsLossLogged { get; set; }

    /// <summary>The history before the first event of an open segment.</summary>
    public NoteSizes Notes { get; private set; }

    /// <summary>
    /// What a <see cref="HistoryCursor"/> calls the first chunk. It rises when notes are dropped, so that a reader
    /// skips none of the others.
    /// </summary>
    public int FirstChunkNumber { get; set; }

    public ReadOnlySpan<Chunk> Chunks => CollectionsMarshal.AsSpan(_chunks);

    /// <summary>In the order of the chunks.</summary>
    public ReadOnlySpan<BlockPart> Parts => CollectionsMarshal.AsSpan(_parts);

    public static string NameOf(ulong first, bool isPacked) =>
        first.ToString("d20", CultureInfo.InvariantCulture) + (isPacked ? PackedSuffix : OpenSuffix);

    /// <returns>The bit of a Lamport time in <see cref="BlockPart.Slices"/>.</returns>
    public static uint SliceOf(ulong time) => 1u << (int)(time % BlockChecksums.BlockSize / SliceSize);

    public static bool TryParseName(string file, out ulong first, out bool isPacked)
    {
        isPacked = file.EndsWith(PackedSuffix, StringComparison.Ordinal);
        return TryParseName(file, isPacked ? PackedSuffix : OpenSuffix, out first);
    }

    public static bool TryParseName(string file, string suffix, out ulong first)
    {
        first = 0;
        return file.Length == 20 + suffix.Length && file.EndsWith(suffix, StringComparison.Ordinal)
            && ulong.TryParse(file.AsSpan(0, 20), NumberStyles.None, CultureInfo.InvariantCulture, out first)
            && first <= long.MaxValue;
    }

    /// <summary>Notes a record that was written at the end of an open segment.</summary>
    /// <param name="content">Null for a record of an unknown kind.</param>
    public void Add(in StoreRecord record, RecordContent? content)
    {
        int size = record.Whole.Length;
        byte kind = record.Kind;
        if (BeginsChunk(kind))
        {
            BeginChunk();
        }

        _summary!.Add(record);
        ref Chunk chunk = ref CollectionsMarshal.AsSpan(_chunks)[^1];
        chunk.Size += size;
        chunk.RawSize += size;
        Size += size;
        if (Count == 0)
        {
            Notes = Notes.Add(kind, size);
        }

        if (content is { IsTime: true })
        {
            NewestAt = content.Value.AcceptedAt;
        }
        else if (content is { } known)
        {
            if (known.IsEvent && Count == 0)
            {
                OldestAt = known.AcceptedAt;
            }

            Count += known.IsEvent ? 1 : 0;
            NewestAt = Math.Max(NewestAt, known.AcceptedAt);
            TimeMax = Math.Max(TimeMax, known.IsKnown ? known.Id.Time : 0);
            AddPart(_chunks.Count - 1, BlockChecksums.BlockOf(known.Id.Time), known.Sum, SliceOf(known.Id.Time));
        }
    }

    /// <summary>Adds a position without its event. The store still counts as having the event.</summary>
    /// <param name="output">The records of this open segment.</param>
    public void WriteIdOnly(EventId id, ByteBuffer output)
    {
        int start = output.Length;
        RecordContent.Write(StoreRecord.ExcludedKind, id, output);
        Add(StoreRecord.First(output.Written[start..]), new RecordContent(id, AcceptedAt: 0, IsEvent: false));
        Count++;
        _endsWithIdOnly = true;
    }

    /// <summary>Skips the positions of missing events.</summary>
    public void Pass(int count)
    {
        if (_chunks.Count == 0)
        {
            _chunks.Add(default);
        }

        Count += count;
        _isChunkClosed = true;
    }

    /// <summary>Forgets a table that could be read only in part.</summary>
    public void Clear()
    {
        _chunks.Clear();
        _parts.Clear();
        Count = 0;
    }

    public void AddPacked(in Chunk chunk, int eventCount)
    {
        _chunks.Add(chunk);
        Count += eventCount;
    }

    public void AddPart(int chunk, ulong block, ulong amount, uint slices = AllSlices)
    {
        // Events come nearly in the order of their times, so the part is among the last ones.
        for (int index = _parts.Count - 1; index >= 0 && _parts[index].Chunk == chunk; index--)
        {
            if (_parts[index].Block == block)
            {
                ref BlockPart part = ref CollectionsMarshal.AsSpan(_parts)[index];
                part.Sum = unchecked(part.Sum + amount);
                part.Slices |= slices;
                return;
            }
        }

        _parts.Add(new BlockPart { Chunk = chunk, Block = block, Sum = amount, Slices = slices });
    }

    public void SetSummary(int chunk, ChunkSummary? summary) =>
        CollectionsMarshal.AsSpan(_chunks)[chunk].Summary = summary;

    public void SetSlices(int part, uint slices) => CollectionsMarshal.AsSpan(_parts)[part].Slices = slices;

    /// <summary>The number of positions in a chunk.</summary>
    public int EventCountOf(int chunk) =>
        (chunk + 1 < _chunks.Count ? _chunks[chunk + 1].FirstIndex : Count) - _chunks[chunk].FirstIndex;

    public ReadOnlySpan<BlockPart> PartsOf(int chunk) => Parts[FirstPartOf(chunk)..FirstPartOf(chunk + 1)];

    /// <summary>The chunk that contains the event at a position of this segment.</summary>
    public int ChunkOf(ulong position) =>
        Math.Max(_chunks.FindLastIndex(chunk => First + (ulong)chunk.FirstIndex <= position), 0);

    /// <summary>Asserts that the chunks cover the file and its positions, each once and in order.</summary>
    public void Verify()
    {
        long offset = 0;
        int firstIndex = 0;
        foreach (ref readonly Chunk chunk in Chunks)
        {
            Invariant.Holds(chunk.Offset == offset);
            Invariant.Holds(firstIndex <= chunk.FirstIndex);
            offset += chunk.Size;
            firstIndex = chunk.FirstIndex;
        }

        Invariant.Holds(firstIndex <= Count);

        // A packed file ends with its table.
        Invariant.Holds(IsPacked ? offset <= Size : offset == Size);
        foreach (ref readonly BlockPart part in Parts)
        {
            Invariant.Holds(part.Chunk < _chunks.Count);
        }

        if (Damage is { } damage)
        {
            damage.Verify();
            Invariant.Holds(Count == damage.Ids.Count, "a damaged file keeps the positions of its events");
            Invariant.Holds(IsPacked && _parts.Count == 0, "a damaged file takes no records, and is in no sum");
        }
    }

    private int FirstPartOf(int chunk)
    {
        int low = 0;
        int high = _parts.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_parts[middle].Chunk < chunk)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    private void BeginChunk()
    {
        if (_summary is null || Size >= _summaryEnd)
        {
            _summary = new ChunkSummary();
            _summaryEnd = Size + ChunkSize;
        }

        _chunks.Add(new Chunk { Offset = Size, FirstIndex = Count, Summary = _summary });
        _isChunkClosed = false;
        _endsWithIdOnly = false;
    }

    private bool BeginsChunk(byte kind)
    {
        if (_chunks.Count == 0 || _isChunkClosed)
        {
            return true;
        }

        if (_endsWithIdOnly && kind == StoreRecord.EventKind)
        {
            return true;
        }

        // An event and its sender are read together.
        int sizeMax = kind is StoreRecord.SenderKind or StoreRecord.CopyKind ? 2 * ChunkSize : ChunkSize;
        return _chunks[^1].RawSize >= sizeMax;
    }

    /// <summary>A run of records.</summary>
    public struct Chunk
    {
        public long Offset;

        /// <summary>Bytes in the file.</summary>
        public int Size;

        /// <summary>Bytes of the records.</summary>
        public int RawSize;

        /// <summary>The index of its first event in the segment.</summary>
        public int FirstIndex;

        /// <summary>Null in a file that an earlier release has packed, until the history has read the chunk.</summary>
        public ChunkSummary? Summary;
    }

    /// <summary>The events of one block of Lamport times in one chunk.</summary>
    public struct BlockPart
    {
        public ulong Block;
        public ulong Sum;
        public int Chunk;

        /// <summary>
        /// A bit for each 32nd of the block about whose events the chunk may have records. All are set in a file that
        /// an earlier release has packed.
        /// </summary>
        public uint Slices;
    }
}
