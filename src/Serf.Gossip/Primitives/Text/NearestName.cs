using System;
using System.Collections.Generic;

namespace Serf.Primitives.Text;

/// <summary>Finds the known name that a user most likely meant by a mistyped name.</summary>
internal static class NearestName
{
    private const int SizeMax = 64;

    // One typo is allowed for every three letters.
    private const int LettersPerSlip = 3;

    // The minimum length of a prefix that matches a longer name, if only one name begins with it.
    private const int BeginningSizeMin = 3;

    /// <returns>The known name nearest to the given one, or null if none is near.</returns>
    public static string? Of(string given, IEnumerable<string> known)
    {
        string plain = Plain(given);
        if (plain.Length is 0 or > SizeMax)
        {
            return null;
        }

        string? nearest = null;
        List<string> longer = [];
        string? shorter = null;
        int least = (plain.Length / LettersPerSlip) + 1;
        foreach (string name in known)
        {
            string other = Plain(name);
            int distance = Math.Abs(other.Length - plain.Length) < least ? Distance(plain, other) : least;
            if (distance < least)
            {
                least = distance;
                nearest = name;
            }

            if (Begins(other, plain))
            {
                longer.Add(name);
            }
            else if (Begins(plain, other) && other.Length > (shorter?.Length ?? 0))
            {
                shorter = name;
            }
        }

        return nearest ?? (longer.Count == 1 ? longer[0] : shorter);
    }

    private static bool Begins(string text, string start) =>
        start.Length >= BeginningSizeMin && text.StartsWith(start, StringComparison.Ordinal);

    // "Node-Name", "nodename" and "node_name" are the same name to a user.
    private static string Plain(string name) => name
        .Replace("_", "", StringComparison.Ordinal)
        .Replace("-", "", StringComparison.Ordinal)
        .Replace(" ", "", StringComparison.Ordinal)
        .ToLowerInvariant();

    // Counts letters that were added, left out, replaced, or swapped with the next one.
    private static int Distance(string left, string right)
    {
        int[,] costs = new int[left.Length + 1, right.Length + 1];
        for (int line = 0; line <= left.Length; line++)
        {
            for (int column = 0; column <= right.Length; column++)
            {
                if (line == 0 || column == 0)
                {
                    costs[line, column] = line + column;
                    continue;
                }

                bool isSame = left[line - 1] == right[column - 1];
                int least = Math.Min(costs[line - 1, column], costs[line, column - 1]) + 1;
                least = Math.Min(least, costs[line - 1, column - 1] + (isSame ? 0 : 1));
                bool isSwapped = line > 1 && column > 1
                    && left[line - 1] == right[column - 2] && left[line - 2] == right[column - 1];
                costs[line, column] = isSwapped ? Math.Min(least, costs[line - 2, column - 2] + 1) : least;
            }
        }

        return costs[left.Length, right.Length];
    }
}
