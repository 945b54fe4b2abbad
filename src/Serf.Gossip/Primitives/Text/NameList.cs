using System;
using System.Collections.Generic;

namespace Serf.Primitives.Text;

/// <summary>Names of nodes in one line.</summary>
internal static class NameList
{
    /// <returns><c>web1, web2 and 7 more</c>.</returns>
    public static string Of<T>(List<T> names, int countMax = 10)
    {
        string shown =
            string.Join(", ", names[..Math.Min(names.Count, countMax)].ConvertAll(static name => $"{name}"));
        return names.Count > countMax ? $"{shown} and {names.Count - countMax} more" : shown;
    }
}
