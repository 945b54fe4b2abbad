using System;
using System.Collections.Generic;

namespace Serf;

/// <summary>
/// Takes the place of LINQ's <c>Select</c> and <c>Where</c> in all namespaces of the project. Those are virtual methods
/// of LINQ's iterators, so native AOT compiles each kind of iterator for each pair of types: 0.8 MB.
/// </summary>
internal static class Sequences
{
    public static IEnumerable<TResult> Select<T, TResult>(this IEnumerable<T> items, Func<T, TResult> convert)
    {
        foreach (T item in items)
        {
            yield return convert(item);
        }
    }

    public static IEnumerable<T> Where<T>(this IEnumerable<T> items, Func<T, bool> isWanted)
    {
        foreach (T item in items)
        {
            if (isWanted(item))
            {
                yield return item;
            }
        }
    }
}
