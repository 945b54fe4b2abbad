using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.Results.Output;

/// <summary>
/// The beginning of each node's next line. The memory is used again: buffers that grow with their lines would leave
/// several times their size as garbage.
/// </summary>
/// <param name="sizeMax">The bytes of all lines at which the owner takes one.</param>
internal sealed class UnfinishedLines(int sizeMax)
{
    private const int BlockSize = 1024;
    private const int ShortSizeMax = 64 * 1024;

    private readonly SortedDictionary<string, Line> _lines = new(StringComparer.Ordinal);
    private readonly Stack<byte[]> _spare = new();
    private readonly ByteBuffer _taken = new();

    /// <summary>The bytes of all lines.</summary>
    public int Size { get; private set; }

    public List<string> Nodes => [.. _lines.Keys];

    public int SizeOf(string node) => _lines.GetValueOrDefault(node)?.Size ?? 0;

    public void Add(string node, ReadOnlySpan<byte> bytes)
    {
        if (!_lines.TryGetValue(node, out Line? line))
        {
            _lines.Add(node, line = new Line());
        }

        Size += bytes.Length;
        while (!bytes.IsEmpty)
        {
            int start = line.Size % BlockSize;
            if (start == 0)
            {
                line.Blocks.Add(_spare.TryPop(out byte[]? block) ? block : new byte[BlockSize]);
            }

            int size = Math.Min(bytes.Length, BlockSize - start);
            bytes[..size].CopyTo(line.Blocks[^1].AsSpan(start));
            line.Size += size;
            bytes = bytes[size..];
        }
    }

    /// <summary>Removes the line of a node.</summary>
    /// <returns>The line, followed by <paramref name="end"/>. It is valid until the next call.</returns>
    public ReadOnlySpan<byte> Take(string node, ReadOnlySpan<byte> end = default)
    {
        if (!_lines.TryGetValue(node, out Line? line))
        {
            return end;
        }

        _lines.Remove(node);
        Size -= line.Size;

        // A long line gets room for the longest at once. What stays unused takes no memory.
        _taken.Clear();
        _ = _taken.GetSpan(line.Size > ShortSizeMax ? sizeMax + OutputResponse.PieceSizeMax : line.Size);
        foreach (byte[] block in line.Blocks)
        {
            _taken.Write(block.AsSpan(0, Math.Min(BlockSize, line.Size - _taken.Length)));
            _spare.Push(block);
        }

        _taken.Write(end);
        return _taken.Written;
    }

    /// <summary>Recomputes the sizes, and asserts that the owner has kept to the limit.</summary>
    public void Verify()
    {
        Invariant.Holds(Size == _lines.Values.Sum(static line => line.Size) && Size <= sizeMax);
        Invariant.Holds(_lines.Values.All(static line => line.Blocks.Count == (line.Size + BlockSize - 1) / BlockSize));
    }

    private sealed class Line
    {
        public List<byte[]> Blocks { get; } = [];

        public int Size { get; set; }
    }
}
