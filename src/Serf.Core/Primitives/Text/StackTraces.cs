using System;
using System.Linq;

namespace Serf.Primitives.Text;

/// <summary>
/// Node.js, Java, .NET and Ruby print the stack below the message of an exception, so their last line says nothing.
/// </summary>
internal static class StackTraces
{
    // A message may have several lines, of which the first names the exception.
    private const int MessageLineCountMax = 20;

    // Node.js prints these below an exception that nothing has caught.
    private static readonly string[] _trailers = ["Node.js v", "(Use `node --trace-"];

    /// <inheritdoc cref="Trim(string)"/>
    public static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> output) =>
        ByteText.ToBytes(Trim(ByteText.FromBytes(output)));

    /// <returns>If the output ends with a stack trace, the part up to the first line of its message.</returns>
    public static string Trim(string output)
    {
        string[] lines = output.Split('\n');
        int last = Array.FindLastIndex(lines, static line => !string.IsNullOrWhiteSpace(line) && !IsTrailer(line));
        if (last < 0)
        {
            return output;
        }

        // The stack is indented. So are the exception's properties, which Node.js prints below it in braces.
        int message = Array.FindLastIndex(lines, last, static line => !IsIndented(line) && line.TrimEnd() != "}");
        if (message >= 0 && Array.Exists(lines[(message + 1)..], IsFrame))
        {
            last = FirstLineOfMessage(lines, message);
        }

        return string.Join('\n', lines[..(last + 1)]);
    }

    private static int FirstLineOfMessage(string[] lines, int last)
    {
        for (int index = last; index >= 0 && index > last - MessageLineCountMax; index--)
        {
            // Above is an earlier exception, or the source line that Node.js marks.
            string line = lines[index];
            if (IsFrame(line) || line.TrimStart().StartsWith('^'))
            {
                break;
            }

            if (!IsIndented(line) && NamesException(line))
            {
                return index;
            }
        }

        return last;
    }

    // An earlier line of a log may mention errors too, but hardly in its first word.
    private static bool NamesException(string line)
    {
        string word = line.Split(' ', ':')[0];
        return word.EndsWith("Error", StringComparison.Ordinal) || word.EndsWith("Exception", StringComparison.Ordinal);
    }

    private static bool IsTrailer(string line) =>
        _trailers.Any(trailer => line.StartsWith(trailer, StringComparison.Ordinal));

    private static bool IsIndented(string line) => line.Length == 0 || char.IsWhiteSpace(line[0]);

    private static bool IsFrame(string line) =>
        IsIndented(line) && line.TrimStart().Split(' ', 2) is ["at" or "from", _];
}
