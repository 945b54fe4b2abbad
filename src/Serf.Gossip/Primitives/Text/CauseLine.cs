using System;
using System.Linq;

namespace Serf.Primitives.Text;

/// <summary>Chooses the line of a failed program's output that verdicts, alarms and jobs quote.</summary>
internal static class CauseLine
{
    // PostgreSQL's clients print these below the message of an error.
    private static readonly string[] _detailPrefixes = ["LINE ", "DETAIL:  ", "HINT:  ", "QUERY:  ", "CONTEXT:  "];

    /// <returns>The last line that is more than a detail of the one above, or else the last line.</returns>
    public static string Of(string output)
    {
        string[] lines = StackTraces.Trim(output)
            .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return Array.FindLast(lines, static line => !IsDetail(line)) ?? lines.LastOrDefault("");
    }

    // A line without a word is a rule, a bracket, or a mark that points at the line above.
    private static bool IsDetail(string line) => !line.Any(char.IsLetterOrDigit)
        || Array.Exists(_detailPrefixes, prefix => line.StartsWith(prefix, StringComparison.Ordinal));
}
