using System.Text;

namespace Serf.Cli.Formatting;

/// <summary>The meaning of a colour, with its number in the escape code.</summary>
internal enum Colour
{
    None = 0,
    Heading = 1,
    Faint = 2,
    Bad = 31,
    Good = 32,
    Warning = 33,
}

/// <summary>A row of visible text.</summary>
internal sealed record ScreenRow(string Text, Colour Colour = Colour.None);

/// <summary>Text for a terminal. It must be visible text already.</summary>
internal static class ScreenText
{
    /// <summary>Whether the output is a terminal whose user wants colours (no-color.org).</summary>
    public static bool HasColours(CliContext context) =>
        context.IsTerminal && string.IsNullOrEmpty(context.Environment("NO_COLOR"))
        && context.Environment("TERM") != "dumb";

    public static string Paint(string text, Colour colour) =>
        colour == Colour.None ? text : $"\x1b[{(int)colour}m{text}\x1b[m";

    /// <summary>Truncates a string to a number of columns, with an ellipsis in the last one.</summary>
    public static string Cut(string text, int columnCount)
    {
        int width = 0;
        int kept = 0;
        foreach (Rune rune in text.EnumerateRunes())
        {
            width += IsWide(rune.Value) ? 2 : 1;
            if (width > columnCount)
            {
                return text[..kept] + "…";
            }

            kept += width < columnCount ? rune.Utf16SequenceLength : 0;
        }

        return text;
    }

    // East Asian scripts and emoji.
    private static bool IsWide(int value) => value is (>= 0x1100 and <= 0x115F) or (>= 0x2E80 and <= 0xA4CF)
        or (>= 0xAC00 and <= 0xD7A3) or (>= 0xF900 and <= 0xFAFF) or (>= 0xFF00 and <= 0xFF60)
        or (>= 0x1F300 and <= 0x1FAFF) or (>= 0x20000 and <= 0x3FFFD);
}
