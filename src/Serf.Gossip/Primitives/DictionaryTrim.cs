using System.Collections.Generic;

namespace Serf.Primitives;

/// <summary>By itself, a dictionary keeps the memory for the most entries that it has ever had.</summary>
internal static class DictionaryTrim
{
    // A small one would grow and shrink all the time.
    private const int CapacityMin = 128;

    /// <summary>Call it after a removal. Room for as many entries again stays, so all calls take linear time.</summary>
    public static void TrimIfSparse<TKey, TValue>(this Dictionary<TKey, TValue> entries)
        where TKey : notnull
    {
        if (entries.Capacity > CapacityMin && entries.Count < entries.Capacity / 4)
        {
            entries.TrimExcess(2 * entries.Count);
        }
    }
}
