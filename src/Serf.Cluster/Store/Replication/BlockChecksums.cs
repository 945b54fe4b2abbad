using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// For each block of Lamport times, one sum over its events. Two stores with equal sums contain the same
/// events, so a few bytes show in which blocks they differ.
/// </summary>
internal sealed class BlockChecksums
{
    /// <summary>Number of Lamport times in one block.</summary>
    public const int BlockSize = 1024;

    // In the order of the blocks. Nearly every change concerns the last ones.
    private readonly List<(ulong Block, ulong Sum)> _sums = [];

    public int Count => _sums.Count;

    /// <summary>Receives everything that is added here; may be null.</summary>
    internal BlockChecksums? Changes { get; set; }

    /// <summary>The sum over all blocks.</summary>
    internal ulong Total { get; private set; }

    public static ulong BlockOf(ulong time) => time / BlockSize;

    public (ulong Block, ulong Sum) At(int index) => _sums[index];

    /// <returns>0 if there is no event in the block.</returns>
    public ulong SumOf(ulong block)
    {
        int index = IndexFrom(block);
        return index < Count && _sums[index].Block == block ? _sums[index].Sum : 0;
    }

    /// <summary>The index of the first block that is not before <paramref name="block"/>.</summary>
    public int IndexFrom(ulong block)
    {
        // A backlog of jobs changes at its beginning.
        if (Count == 0 || block <= _sums[0].Block)
        {
            return 0;
        }

        if (block == _sums[^1].Block)
        {
            return Count - 1;
        }

        int index = _sums.BinarySearch((block, 0));
        return index < 0 ? ~index : index;
    }

    public void Add(EventId id) => Add(BlockOf(id.Time), id.Mixed);

    internal void Add(BlockChecksums changes) => changes._sums.ForEach(change => Add(change.Block, change.Sum));

    internal void Add(ulong block, ulong amount)
    {
        Changes?.Add(block, amount);
        Total = unchecked(Total + amount);
        int index = IndexFrom(block);
        if (index == Count || _sums[index].Block != block)
        {
            _sums.Insert(index, (block, 0));
        }

        _sums[index] = (block, unchecked(_sums[index].Sum + amount));
    }

    /// <summary>A block whose sum becomes 0 is removed.</summary>
    internal void Subtract(ulong block, ulong amount)
    {
        Add(block, unchecked(0 - amount));
        if (SumOf(block) == 0)
        {
            _sums.RemoveAt(IndexFrom(block));
        }
    }

    /// <summary>The sum over a block and all later ones.</summary>
    internal ulong TotalFrom(ulong block)
    {
        ulong total = Total;
        for (int index = 0; index < Count && _sums[index].Block < block; index++)
        {
            total = unchecked(total - _sums[index].Sum);
        }

        return total;
    }

    internal void DropBefore(ulong block)
    {
        Total = TotalFrom(block);
        _sums.RemoveRange(0, IndexFrom(block));
    }

    /// <summary>Asserts that the blocks are in order, and that they add up to the total.</summary>
    internal void Verify()
    {
        ulong total = 0;
        for (int index = 0; index < Count; index++)
        {
            Invariant.Holds(index == 0 || _sums[index - 1].Block < _sums[index].Block);
            total = unchecked(total + _sums[index].Sum);
        }

        Invariant.Holds(total == Total);
    }
}
