using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// What the history has in a chunk, so that a reader can pass over it without reading it
/// (<c>docs/protocol/event-store.md#summaries</c>). It may name more than the chunk has, and never less.
/// </summary>
internal sealed class ChunkSummary
{
    // A list of this length stands for all values. That keeps a summary far smaller than its chunk.
    private const int HashCountMax = 256;

    private readonly List<uint> _eventNames = [];

    // Nodes, and the names of entries other than events.
    private readonly List<uint> _keys = [];
    private Contents _contents;

    [Flags]
    private enum Contents : byte
    {
        None = 0,
        Results = 1,
        RolloutSteps = 2,
    }

    /// <summary>The time of the oldest entry, in milliseconds since 1970.</summary>
    public long EarliestAt { get; private set; } = long.MaxValue;

    /// <summary>The time of the newest entry; -1 without entries.</summary>
    public long LatestAt { get; private set; } = -1;

    /// <summary>It has runs or completions.</summary>
    public bool HasResults => (_contents & Contents.Results) != 0;

    /// <summary>It may have an entry that <see cref="HistoryEntry.IsRolloutStep"/>.</summary>
    public bool HasRolloutSteps => (_contents & Contents.RolloutSteps) != 0;

    /// <summary>See <see cref="HashOfName"/>. Null if there are too many.</summary>
    public List<uint>? EventNames => _eventNames.Count < HashCountMax ? _eventNames : null;

    /// <summary>A signature, a target and a sender's mark each begin with a NUL byte, and do not count.</summary>
    public static uint HashOfName(ReadOnlySpan<byte> wireName) => EventOrigin.HashOf(Before(wireName, 0));

    /// <summary>The key of entries other than events. A job of <c>serf once</c> has its period after an @.</summary>
    public static uint KeyOfName(ReadOnlySpan<byte> name) => HashOfName(Before(name, (byte)'@'));

    /// <summary>The key that tells the completions by a node from its other entries.</summary>
    public static uint KeyOfWorker(uint node) => ~node;

    /// <summary>Whether the entry of an event may be a <see cref="HistoryEntry.IsRolloutStep"/>.</summary>
    public static bool MayBeRolloutStep(in EventRecord record)
    {
        ReadOnlySpan<byte> marks = record.Name[Before(record.Name, 0).Length..];
        if (marks.IndexOf(RolloutMark.TagName.Span) >= 0)
        {
            return true;
        }

        if (record.Origin.Class == EventClass.Job)
        {
            return false;
        }

        return marks.IndexOf(RemoteCommand.TagName.Span) >= 0 || marks.IndexOf(KeepMark.TagName.Span) >= 0
            || marks.IndexOf(EventFiles.TagName.Span) >= 0 || record.Name.StartsWith(ClosingEvent.EventName.Span);
    }

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    public static ChunkSummary Read(ref VarintReader parts)
    {
        ChunkSummary summary = new()
        {
            EarliestAt = (long)parts.Number(long.MaxValue),
            LatestAt = unchecked((long)parts.Number() - 1),
            _contents = (Contents)parts.Fixed(sizeof(byte)),
        };
        ReadHashes(ref parts, summary._eventNames);
        ReadHashes(ref parts, summary._keys);
        return summary;
    }

    public bool HasEventName(uint hash) => EventNames?.Contains(hash) != false;

    /// <param name="key">A node's <see cref="HistoryEntry.NodeHash"/>, or another key of this class.</param>
    public bool HasKey(uint key) => _keys.Count == HashCountMax || _keys.Contains(key);

    public void Add(in StoreRecord record)
    {
        // The records that each job leaves are not decoded into entries.
        if (EventRecord.TryRead(record, out EventRecord eventRecord))
        {
            AddEvent(record, eventRecord);
        }
        else if (record.Kind == StoreRecord.SenderKind)
        {
            VarintReader parts = new(record.Body);
            _ = parts.Number();
            AddHash(EventOrigin.HashOf(parts.Rest), _keys);
        }
        else if (AuxiliaryRecords.TryRead(record, out _, out VarintReader result))
        {
            AddResult(HandlerResult.ReadEndedAt(ref result), HistoryEntry.OwnNodeHash);
        }
        else if (record.Kind == StoreRecord.DoneKind)
        {
            if (AuxiliaryRecords.ReadCompletion(record, out _) is { Outcome: not JobOutcome.Retimed } completion)
            {
                AddResult(completion.At, KeyOfWorker(completion.Node));
            }
        }
        else
        {
            AddEntry(record);
        }
    }

    public void Write(ByteBuffer output)
    {
        Varint.Write((ulong)EarliestAt, output);
        Varint.Write(unchecked((ulong)LatestAt + 1), output);
        output.WriteByte((byte)_contents);
        WriteHashes(_eventNames, output);
        WriteHashes(_keys, output);
    }

    private static ReadOnlySpan<byte> Before(ReadOnlySpan<byte> text, byte end) =>
        text.IndexOf(end) is >= 0 and int index ? text[..index] : text;

    private static void AddHash(uint hash, List<uint> hashes)
    {
        if (hashes.Count < HashCountMax && !hashes.Contains(hash))
        {
            hashes.Add(hash);
        }
    }

    private static void WriteHashes(List<uint> hashes, ByteBuffer output)
    {
        Varint.Write((ulong)hashes.Count, output);
        foreach (uint hash in hashes)
        {
            Varint.WriteFixed(hash, sizeof(uint), output);
        }
    }

    private static void ReadHashes(ref VarintReader parts, List<uint> hashes)
    {
        for (ulong count = parts.Number(HashCountMax); count > 0 && !parts.IsDamaged; count--)
        {
            hashes.Add((uint)parts.Fixed(sizeof(uint)));
        }
    }

    private void AddEvent(in StoreRecord record, in EventRecord eventRecord)
    {
        AddTime(eventRecord.AcceptedAt);
        AddHash(HashOfName(eventRecord.Name), _eventNames);
        AddHash(eventRecord.Origin.Sender, _keys);
        if (MayBeRolloutStep(eventRecord))
        {
            _contents |= Contents.RolloutSteps;
        }

        // A closing event has the name of its rollout in its payload.
        if (eventRecord.Name.StartsWith(ClosingEvent.EventName.Span))
        {
            AddEntry(record);
        }
    }

    private void AddResult(long at, uint key)
    {
        AddTime(at);
        AddHash(key, _keys);
        _contents |= Contents.Results;
    }

    private void AddEntry(in StoreRecord record)
    {
        if (AuxiliaryRecords.ReadEntry(record) is not { } entry)
        {
            return;
        }

        AddTime(entry.At);
        AddHash(entry.NodeHash, _keys);
        AddHash(KeyOfName(ByteText.ToBytes(entry.Name)), _keys);
        if (entry.IsRolloutStep)
        {
            _contents |= Contents.RolloutSteps;
        }
    }

    private void AddTime(long at)
    {
        EarliestAt = Math.Min(EarliestAt, at);
        LatestAt = Math.Max(LatestAt, at);
    }
}
