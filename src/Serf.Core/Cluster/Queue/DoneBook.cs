using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// The done marks that this node knows. They are records in the event store, which finds them by the block of
/// their items' Lamport times. The blocks in use are in memory.
/// </summary>
/// <param name="writer">Null on a node without an event store, which forgets old marks.</param>
internal sealed class DoneBook(NodeContext node, StoreWriter? writer)
{
    private readonly Dictionary<ulong, Dictionary<EventId, ItemMark[]>> _blocks = [];

    // The blocks in memory, in the order in which they were read.
    private readonly Queue<ulong> _order = new();
    private readonly Queue<(List<EventId> Ids, Action<Instant> Work)> _waiting = new();
    private readonly ByteBuffer _notes = new();
    private int _itemCount;
    private bool _isWorking;

    /// <summary>
    /// The disk has refused marks. They are lost as soon as their block is evicted from memory.
    /// </summary>
    public Action? Refused { get; set; }

    /// <summary>The node has had an item, or has heard of one.</summary>
    public bool IsUsed { get; private set; }

    public int WorkCount => _waiting.Count;

    public bool IsIdle => _waiting.Count == 0;

    /// <summary>Too much work waits for the disk: messages of peers must be dropped.</summary>
    public bool IsOverloaded => _waiting.Count >= Limits.ItemWorkCountMax;

    /// <summary>
    /// Runs work once the marks of the given items are in memory, after all earlier work. The other methods
    /// may be called only from this work, and only for these items.
    /// </summary>
    public void With(List<EventId> ids, Instant now, Action<Instant> work)
    {
        IsUsed = true;
        _waiting.Enqueue((ids, work));
        if (!_isWorking)
        {
            Work(now);
        }
    }

    /// <returns>The marks of an item, in the order of their arrival.</returns>
    public ItemMark[] MarksOf(EventId id) => _blocks[BlockSums.BlockOf(id.Time)].GetValueOrDefault(id, []);

    /// <returns>Null if the item has not ended.</returns>
    public ItemMark? Find(EventId id) => Find(id, isRetimed: false);

    /// <summary>The ID under which other nodes know an event of this node's store.</summary>
    public EventId SharedId(EventId stored) =>
        Find(stored, isRetimed: true) is { } mark ? stored with { Time = (ulong)mark.At } : stored;

    /// <returns>False if the mark is known.</returns>
    public bool Add(ItemMark mark, Instant now)
    {
        bool isAgain = mark.IsRun && Array.Exists(MarksOf(mark.Id), static earlier => earlier.IsRun);
        if (!Remember(_blocks[BlockSums.BlockOf(mark.Id.Time)], mark, ref _itemCount))
        {
            return false;
        }

        if (writer is not null)
        {
            if (_notes.Length == 0)
            {
                node.Later(WriteNotes);
            }

            StoreNotes.Write(mark, isAgain, _notes);
        }

        if (mark.Outcome != ItemOutcome.Retimed)
        {
            node.Effects.ItemEnded(HistoryEntry.Of(mark, isAgain));
        }

        return true;
    }

    private static bool Remember(Dictionary<EventId, ItemMark[]> block, ItemMark mark, ref int itemCount)
    {
        ItemMark[] known = block.GetValueOrDefault(mark.Id, []);
        if (known.Length >= Limits.MarksPerItemMax || Array.IndexOf(known, mark) >= 0
            || (known.Length == 0 && block.Count >= Limits.DoneItemCountMax))
        {
            return false;
        }

        itemCount += known.Length == 0 ? 1 : 0;
        block[mark.Id] = [.. known, mark];
        return true;
    }

    private ItemMark? Find(EventId id, bool isRetimed)
    {
        foreach (ItemMark mark in MarksOf(id))
        {
            if (mark.Outcome == ItemOutcome.Retimed == isRetimed)
            {
                return mark;
            }
        }

        return null;
    }

    private void Work(Instant now)
    {
        _isWorking = true;
        while (_waiting.TryPeek(out (List<EventId> Ids, Action<Instant> Work) next))
        {
            if (MissingBlock(next.Ids) is not { } block)
            {
                _waiting.Dequeue();
                next.Work(now);
                Trim(now);
            }
            else if (writer is null)
            {
                Keep(block, []);
            }
            else
            {
                Read(block, writer);
                return;
            }
        }

        _isWorking = false;
    }

    private ulong? MissingBlock(List<EventId> ids)
    {
        foreach (EventId id in ids)
        {
            ulong block = BlockSums.BlockOf(id.Time);
            block = _blocks.ContainsKey(block) ? BlockSums.BlockOf(SharedId(id).Time) : block;
            if (!_blocks.ContainsKey(block))
            {
                return block;
            }
        }

        return null;
    }

    private void Read(ulong block, StoreWriter from) => from.Run((store, _) =>
    {
        Dictionary<EventId, ItemMark[]> marks = [];
        int count = 0;
        store.VisitMarks(block, mark => Remember(marks, mark, ref count));
        return now =>
        {
            Keep(block, marks);
            Work(now);
        };
    });

    private void Keep(ulong block, Dictionary<EventId, ItemMark[]> marks)
    {
        _blocks.Add(block, marks);
        _order.Enqueue(block);
        _itemCount += marks.Count;
    }

    private void Trim(Instant now)
    {
        while (_order.Count > 1
            && (_itemCount > Limits.DoneItemCountMax || _order.Count > Limits.DoneBlockCountMax))
        {
            // The block may be read again at once.
            WriteNotes(now);
            _blocks.Remove(_order.Dequeue(), out Dictionary<EventId, ItemMark[]>? marks);
            _itemCount -= marks!.Count;
        }
    }

    // New marks are gathered until the current call ends.
    private void WriteNotes(Instant now)
    {
        if (_notes.Length > 0)
        {
            writer!.AddMarks(_notes.Written.ToArray(), now, () => Refused?.Invoke());
            _notes.Clear();
        }
    }
}
