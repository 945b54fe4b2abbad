using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.Store;

/// <summary>
/// A copy of the records that were written since the last sync. A burst has megabytes of them, so they are kept in
/// <see cref="LargeArrays"/>: one growing buffer would need new memory after each sync.
/// </summary>
internal sealed class UnsyncedRecords
{
    private readonly List<ByteBuffer> _pieces = [];

    public int Length { get; private set; }

    public void Add(ReadOnlySpan<byte> records)
    {
        Length += records.Length;
        while (!records.IsEmpty)
        {
            if (_pieces.Count == 0 || _pieces[^1].Length == LargeArrays.Size)
            {
                _pieces.Add(new ByteBuffer());
            }

            ByteBuffer last = _pieces[^1];
            int size = Math.Min(records.Length, LargeArrays.Size - last.Length);
            last.Write(records[..size]);
            records = records[size..];
        }
    }

    /// <summary>Undoes the last <see cref="Add"/>.</summary>
    /// <param name="size">The bytes that it has added.</param>
    public void RemoveLast(int size)
    {
        Length -= size;
        while (size > _pieces[^1].Length)
        {
            size -= _pieces[^1].Length;
            _pieces[^1].Dispose();
            _pieces.RemoveAt(_pieces.Count - 1);
        }

        _pieces[^1].Truncate(_pieces[^1].Length - size);
    }

    public void CopyTo(ByteBuffer output) => _pieces.ForEach(piece => output.Write(piece.Written));

    public void Clear()
    {
        _pieces.ForEach(static piece => piece.Dispose());
        _pieces.Clear();
        Length = 0;
    }

    /// <summary>Asserts the length.</summary>
    public void Verify() => Invariant.Holds(Length == _pieces.Sum(static piece => piece.Length));
}
