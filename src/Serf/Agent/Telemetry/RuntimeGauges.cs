using System;
using Serf.Linux.Processes;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Telemetry;

/// <summary>
/// The state of the process, with the figures of the runtime that come nearest to the original's. One thread
/// at a time.
/// </summary>
internal sealed class RuntimeGauges
{
    // The indexes of two fields in the file that ProcessTable reads.
    private const int ThreadField = 17;
    private const int ResidentField = 21;

    private int _collectionCount;
    private TimeSpan _pauses;

    /// <param name="add">Called for each gauge, and for each garbage collection since the last call.</param>
    public void Sample(Action<Metric, double> add)
    {
        long heap = GC.GetTotalMemory(forceFullCollection: false);
        long allocated = GC.GetTotalAllocatedBytes(precise: false);
        int collections = GC.CollectionCount(0);
        TimeSpan pauses = GC.GetTotalPauseDuration();
        int count = collections - _collectionCount;
        double pause = (pauses - _pauses).TotalNanoseconds;
        _collectionCount = collections;
        _pauses = pauses;
        add(Metric.RuntimeThreads, ReadField(ThreadField));
        add(Metric.RuntimeHeapSize, heap);
        add(Metric.RuntimeResidentSize, ReadField(ResidentField) * Environment.SystemPageSize);
        add(Metric.RuntimeAllocated, allocated);
        add(Metric.RuntimeFreed, Math.Max(0, allocated - heap));
        add(Metric.RuntimeLive, Math.Min(allocated, heap));
        add(Metric.RuntimeDelayTotal, pauses.TotalNanoseconds);
        add(Metric.RuntimeCollections, collections);

        // The runtime has the total of the pauses only. Each pause is reported as the mean.
        for (int index = 0; index < count; index++)
        {
            add(Metric.RuntimeDelay, pause / count);
        }
    }

    // A path in bytes spares an idle agent the code that encodes text.
    private static long ReadField(int field) => (long)ProcessTable.FieldOf("/proc/self/stat\0"u8, field);
}
