using System;
using Serf.Primitives.Text;

namespace Serf.Once;

/// <summary>
/// Writes and decodes the text of a note about the start of a command. Release 2.0 drops a note with another
/// field, so the text carries the job's period (<c>docs/protocol/once.md#periods</c>).
/// </summary>
internal static class OnceStartNote
{
    private const string Started = "started on ";
    private const string Every = ", due every ";

    public static bool IsPeriod(TimeSpan period) => period >= TimeSpan.FromSeconds(1) && period <= OnceJob.PeriodMax;

    /// <param name="period">Zero for none.</param>
    public static string Write(string node, TimeSpan period) =>
        IsPeriod(period) ? Started + node + Every + GoDuration.ToText(period) : Started + node;

    /// <returns>Zero for a note that names none, or is about anything else.</returns>
    public static TimeSpan PeriodIn(string text)
    {
        if (!text.StartsWith(Started, StringComparison.Ordinal) || text.Split(Every) is not [_, .., { } last])
        {
            return default;
        }

        return GoDuration.TryParse(last, out TimeSpan period, out _) ? period : default;
    }
}
