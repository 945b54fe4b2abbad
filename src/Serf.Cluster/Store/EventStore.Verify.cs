using System.Linq;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Cluster.Store;

// The invariants of the store (docs/protocol/event-store.md#invariants).
internal sealed partial class EventStore
{
    /// <summary>
    /// Asserts the invariants of the tables in memory, between two calls. It reads no file and changes nothing. Only
    /// the simulator, the fuzzer and tests call it.
    /// </summary>
    public void Verify()
    {
        for (int index = 0; index < _segments.Count; index++)
        {
            StoreSegment segment = _segments[index];
            segment.Verify();
            Invariant.Holds(index == 0 || _segments[index - 1].First < segment.First);

            // A repaired file is packed, and may have notes that could not be read at the start.
            Invariant.Holds(segment.IsPacked || segment.TimeMax <= TimeMax);
        }

        VerifySums();
        _repair.Verify();
        _unsynced.Verify();
        Invariant.Holds(_segments[^1].IsPacked || _unsynced.Length <= _segments[^1].Size);
        Invariant.Holds(_head.Unsent is not { } unsent || unsent.From <= End);
        Invariant.Holds(_head.Retimed.All(static range => range.Shift <= range.From));
    }

    private void VerifySums()
    {
        Sums.Verify();

        // What remains of the sums when the files are subtracted.
        BlockChecksums rest = new();
        rest.Add(Sums);
        foreach (StoreSegment segment in _segments)
        {
            foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
            {
                rest.Add(part.Block, unchecked(0 - part.Sum));
            }
        }

        for (int index = rest.IndexFrom(BlockChecksums.BlockOf(Floor)); index < rest.Count; index++)
        {
            Invariant.Holds(rest.At(index).Sum == 0, "the sum of a block is that of its records in all files");
        }
    }
}
