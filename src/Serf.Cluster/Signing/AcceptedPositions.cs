using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.Signing;

/// <summary>
/// The stored events that were the first with their signatures, once <see cref="UsedSignatures"/> has dropped their
/// records. It has one bit for each position of the event store.
/// </summary>
internal sealed class AcceptedPositions
{
    /// <summary>The last field of its records in the file, where a signature has its expiry.</summary>
    public const long Mark = -1;

    private const ulong WordSize = 64;

    // By their first positions.
    private readonly Dictionary<ulong, ulong> _words = [];

    public bool Contains(ulong position) => (_words.GetValueOrDefault(StartOf(position)) & BitOf(position)) != 0;

    public void Add(ulong position) => AddWord(StartOf(position), BitOf(position));

    public void AddWord(ulong start, ulong bits) => _words[start] = _words.GetValueOrDefault(start) | bits;

    /// <summary>Frees the words that the store has passed.</summary>
    public void DropBefore(ulong first)
    {
        foreach (ulong start in _words.Keys.Where(start => start < StartOf(first)).ToList())
        {
            _words.Remove(start);
        }
    }

    /// <returns>Whether any bit was set.</returns>
    public bool ClearFrom(ulong end)
    {
        bool hasCleared = false;
        foreach (ulong start in _words.Keys.Where(start => start >= StartOf(end)).ToList())
        {
            ulong rest = start == StartOf(end) ? _words[start] & (BitOf(end) - 1) : 0;
            hasCleared |= rest != _words[start];
            _words[start] = rest;
        }

        return hasCleared;
    }

    public void Write(ByteBuffer output)
    {
        foreach (ulong start in _words.Keys.Order())
        {
            new SignatureUse(start, _words[start], signedAt: 0, Mark).Write(output);
        }
    }

    private static ulong StartOf(ulong position) => position - (position % WordSize);

    private static ulong BitOf(ulong position) => 1UL << (int)(position % WordSize);
}
