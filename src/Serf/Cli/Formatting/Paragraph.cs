using System.Text;

namespace Serf.Cli.Formatting;

/// <summary>Wraps text to fit a terminal.</summary>
internal static class Paragraph
{
    private const int WidthMax = 80;

    /// <summary>Continues the last line of the target, and indents the lines that follow.</summary>
    public static void Append(StringBuilder target, string text, int indent)
    {
        int column = 0;
        while (column < target.Length && target[^(column + 1)] != '\n')
        {
            column++;
        }

        foreach (string word in text.Split(' '))
        {
            bool isFirst = target.Length == 0 || char.IsWhiteSpace(target[^1]);
            if (!isFirst && column + 1 + word.Length > WidthMax)
            {
                target.Append('\n').Append(' ', indent);
                column = indent;
            }
            else if (!isFirst)
            {
                target.Append(' ');
                column++;
            }

            target.Append(word);
            column += word.Length;
        }
    }
}
