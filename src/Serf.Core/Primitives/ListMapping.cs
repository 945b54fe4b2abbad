using System;
using System.Collections.Generic;

namespace Serf.Primitives;

internal static class ListMapping
{
    /// <summary>
    /// As <c>Select(map).ToList()</c>, for a list of structs. For each such struct, LINQ adds about 15 kB of iterators
    /// to the native program.
    /// </summary>
    public static List<TResult> Map<T, TResult>(this IReadOnlyList<T> items, Func<T, TResult> map)
    {
        List<TResult> results = new(items.Count);
        for (int index = 0; index < items.Count; index++)
        {
            results.Add(map(items[index]));
        }

        return results;
    }
}
