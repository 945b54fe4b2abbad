using System;
using Serf.Host;
using Xunit;

namespace Serf.Tests.Host;

public sealed class GarbageLimitTests
{
    private const long Mebibyte = 1024 * 1024;

    [Theory]
    [InlineData(4, 6, 0)]
    [InlineData(24, 200, 35)]
    [InlineData(1000, 1000, 25)]
    public void The_heap_stays_near_its_live_objects_with_few_collections(long liveMax, long total, int countMax)
    {
        (long heap, long peak, int count) = (0, 0, 0);
        GarbageLimit limit = new(() => heap * Mebibyte, () => (heap, count) = (Math.Min(heap, liveMax), count + 1));
        for (long loaded = 0; loaded < total; loaded++)
        {
            peak = Math.Max(peak, ++heap);
            limit.Enforce();
        }

        Assert.InRange(peak, 1, Math.Max(liveMax * 4 / 3, 8));
        Assert.InRange(count, 0, countMax);
    }
}
