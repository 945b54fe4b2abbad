using System;
using System.Collections.Generic;
using System.Text;
using Serf.Primitives.Text;

namespace Serf.Cli.Formatting;

/// <summary>Formats results; see docs/protocol/commands.md#output-formats.</summary>
internal static class OutputFormat
{
    /// <summary>
    /// Aligns fields in columns. A field may contain any character, unlike in HashiCorp Serf, which starts a
    /// new column at every <c>|</c> and a new row at every newline.
    /// </summary>
    /// <returns>The lines, without a final newline.</returns>
    public static string Columns(List<string[]> rows)
    {
        List<int> widths = [];
        List<string[]> shown = rows.ConvertAll(
            static row => Array.ConvertAll(row, static field => VisibleText.Of(field.Trim())));
        foreach (string[] fields in shown)
        {
            for (int column = 0; column < fields.Length; column++)
            {
                if (column == widths.Count)
                {
                    widths.Add(0);
                }

                widths[column] = Math.Max(widths[column], Width(fields[column]));
            }
        }

        StringBuilder text = new();
        foreach (string[] fields in shown)
        {
            text.Append(text.Length == 0 ? "" : "\n");
            for (int column = 0; column < fields.Length; column++)
            {
                bool isLast = column == fields.Length - 1;
                text.Append(fields[column]);
                text.Append(' ', isLast ? 0 : widths[column] - Width(fields[column]) + 2);
            }
        }

        return text.ToString();
    }

    /// <summary>Removes whitespace at both ends and adds one newline.</summary>
    public static string Trimmed(string text) => text.Trim() + "\n";

    private static int Width(string text)
    {
        int width = 0;
        foreach (Rune _ in text.EnumerateRunes())
        {
            width++;
        }

        return width;
    }
}
