using System.Collections.Generic;

namespace Serf.Swim.Gossip;

/// <summary>
/// A list of messages in an order that its owner chooses. A full queue drops the first message for each new
/// one. The slots at the beginning stay free for a while, so that the remaining messages need not shift each
/// time.
/// </summary>
internal sealed class BroadcastList
{
    // The capacity that an empty line keeps, so that the memory of a burst is released.
    private const int KeptCapacityMax = 256;

    private const int FreeCountMax = 32;

    private readonly List<BroadcastEntry> _places = [];
    private int _freeCount;

    public int Count => _places.Count - _freeCount;

    public BroadcastEntry this[int index]
    {
        get => _places[_freeCount + index];
        set => _places[_freeCount + index] = value;
    }

    public void Add(BroadcastEntry entry) => _places.Add(entry);

    public void Insert(int index, BroadcastEntry entry) => _places.Insert(_freeCount + index, entry);

    public void Remove(BroadcastEntry entry) => RemoveAt(_places.IndexOf(entry, _freeCount) - _freeCount);

    public void RemoveAt(int index)
    {
        if (index > 0)
        {
            _places.RemoveAt(_freeCount + index);
            return;
        }

        // The free slot still refers to the entry. That costs nothing, because the entry is used again.
        _freeCount++;
        MoveUp();
    }

    public void RemoveRange(int index, int count)
    {
        _places.RemoveRange(_freeCount + index, count);
        MoveUp();
    }

    /// <summary>Releases the memory that an empty line does not need.</summary>
    public void Trim()
    {
        if (Count == 0 && _places.Capacity > KeptCapacityMax)
        {
            _places.Capacity = 0;
        }
    }

    private void MoveUp()
    {
        if (Count == 0 || (_freeCount > FreeCountMax && _freeCount > Count))
        {
            _places.RemoveRange(0, _freeCount);
            _freeCount = 0;
        }
    }
}
