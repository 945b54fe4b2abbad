using System;

namespace Serf.Fixtures;

/// <summary>Counts the bytes that a piece of work allocates.</summary>
internal static class Allocation
{
    private const int AttemptCount = 5;

    /// <summary>
    /// Does the work up to five times and gives the fewest bytes that one of them allocated. The runtime books
    /// its own work on a thread now and then, which is not in all of them; what the work allocates is.
    /// </summary>
    public static long Least(Action work)
    {
        long least = long.MaxValue;
        for (int attempt = 0; attempt < AttemptCount && least > 0; attempt++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            work();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
