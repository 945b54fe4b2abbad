using System.Collections.Generic;
using System.Numerics;
using Serf.Primitives;

namespace Serf.Cluster.Results.Failed;

/// <summary>Positions in the event store, as the words of a bitmap that are not zero.</summary>
internal sealed class PositionSet
{
    private const int WordSize = 64;

    // In step, and in the order of the numbers.
    private readonly List<ulong> _numbers = [];
    private readonly List<ulong> _words = [];

    public long Count { get; private set; }

    public int WordCount => _words.Count;

    /// <returns>False if the position was there already.</returns>
    public bool Add(ulong position)
    {
        int index = _numbers.BinarySearch(position / WordSize);
        if (index < 0)
        {
            index = ~index;
            _numbers.Insert(index, position / WordSize);
            _words.Insert(index, 0);
        }

        return Set(index, _words[index] | BitOf(position)) != 0;
    }

    /// <param name="to">Exclusive.</param>
    /// <returns>The number of removed positions.</returns>
    public long RemoveRange(ulong from, ulong to)
    {
        long before = Count;
        int first = IndexFrom(from);
        int kept = first;
        int index = first;
        for (; index < _words.Count && _numbers[index] * WordSize < to; index++)
        {
            _ = Set(index, _words[index] & (~MaskFrom(index, from) | MaskFrom(index, to)));
            if (_words[index] != 0)
            {
                (_numbers[kept], _words[kept]) = (_numbers[index], _words[index]);
                kept++;
            }
        }

        _numbers.RemoveRange(kept, index - kept);
        _words.RemoveRange(kept, index - kept);
        return before - Count;
    }

    /// <returns>The first position that is at least this one; null for none.</returns>
    public ulong? FirstFrom(ulong position)
    {
        for (int index = IndexFrom(position); index < _words.Count; index++)
        {
            if ((_words[index] & MaskFrom(index, position)) is not 0 and ulong bits)
            {
                return (_numbers[index] * WordSize) + (ulong)BitOperations.TrailingZeroCount(bits);
            }
        }

        return null;
    }

    public static PositionSet Read(ref VarintReader fields, int wordCountMax)
    {
        PositionSet set = new();
        ulong next = 0;
        for (ulong count = fields.Number((ulong)wordCountMax); count > 0 && !fields.IsDamaged; count--)
        {
            next += fields.Number(uint.MaxValue);
            ulong word = fields.Number();
            if (word != 0)
            {
                set._numbers.Add(next);
                set._words.Add(word);
                set.Count += BitOperations.PopCount(word);
            }

            next++;
        }

        return set;
    }

    public void Write(ByteBuffer output)
    {
        Varint.Write((ulong)_words.Count, output);
        ulong next = 0;
        for (int index = 0; index < _words.Count; index++)
        {
            Varint.Write(_numbers[index] - next, output);
            Varint.Write(_words[index], output);
            next = _numbers[index] + 1;
        }
    }

    private static ulong BitOf(ulong position) => 1UL << (int)(position % WordSize);

    private int IndexFrom(ulong position)
    {
        int index = _numbers.BinarySearch(position / WordSize);
        return index < 0 ? ~index : index;
    }

    // The bits of a word that stand for this position and later ones.
    private ulong MaskFrom(int index, ulong position) => _numbers[index].CompareTo(position / WordSize) switch
    {
        < 0 => 0,
        0 => ~(BitOf(position) - 1),
        _ => ulong.MaxValue,
    };

    /// <returns>The change of the count.</returns>
    private int Set(int index, ulong word)
    {
        int change = BitOperations.PopCount(word) - BitOperations.PopCount(_words[index]);
        _words[index] = word;
        Count += change;
        return change;
    }
}
