using System;

namespace Serf.Host;

/// <summary>
/// Bounds the garbage of a start. Most entries of a journal live until later ones replace them, so they reach the
/// oldest generation, which the collector by itself lets grow to more than twice its live objects.
/// </summary>
/// <param name="heapSize">Returns the bytes on the heap, including garbage.</param>
/// <param name="collect">Collects all garbage.</param>
internal sealed class GarbageLimit(Func<long> heapSize, Action collect)
{
    private long _sizeMax = 2 * MemoryTrim.HeapSizeKept;

    public GarbageLimit()
        : this(
            static () => GC.GetTotalMemory(forceFullCollection: false),
            static () => GC.Collect(2, GCCollectionMode.Forced, blocking: true, compacting: true))
    {
    }

    /// <summary>Collects if the heap has grown by a quarter, so all calls together take linear time.</summary>
    public void Enforce()
    {
        if (heapSize() > _sizeMax)
        {
            collect();
            long liveSize = heapSize();
            _sizeMax = liveSize + Math.Max(liveSize / 4, MemoryTrim.HeapSizeKept);
        }
    }
}
