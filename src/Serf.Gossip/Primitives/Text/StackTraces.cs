using System;
using System.Linq;

namespace Serf.Primitives.Text;

/// <summary>
/// Node.js, Java, .NET and Ruby print the stack below the message of an exception, so their last line says nothing.
/// Python prints it above, but the message may have further lines, and the program may log some while it exits.
/// </summary>
internal static class StackTraces
{
    // A message may have several lines, of which the first names the exception.
    private const int MessageLineCountMax = 20;

    // Node.js prints these below an exception that nothing has caught.
    private static readonly string[] _trailers = ["Node.js v", "(Use `node --trace-"];

    /// <inheritdoc cref="Trim(string, bool)"/>
    public static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> output, bool isSuccess = false) =>
        ByteText.ToBytes(Trim(ByteText.FromBytes(output), isSuccess));

    /// <param name="isSuccess">The program has survived its exceptions, so what it has printed later stays.</param>
    /// <returns>If the output ends with a stack trace, the part up to the first line of its message.</returns>
    public static string Trim(string output, bool isSuccess = false)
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
        else if (!isSuccess && PythonException(lines, last) is int exception)
        {
            last = exception;
        }

        return string.Join('\n', lines[..(last + 1)]);
    }

    /// <returns>The index of the first line of the last exception; null if the output does not end near one.</returns>
    private static int? PythonException(string[] lines, int last)
    {
        // The heading of the traceback may have been cut off, and a syntax error has none.
        int frame = Array.FindLastIndex(lines, static line => line.StartsWith("  File \"", StringComparison.Ordinal));
        if (frame < 0)
        {
            return null;
        }

        // A program that has printed much more has survived that exception.
        int exception = Array.FindIndex(lines, frame, static line => !IsIndented(line));
        if (exception < 0 || last - exception >= MessageLineCountMax)
        {
            return null;
        }

        // A stack may be logged without an exception. The line below it then begins with no name of a class.
        string name = lines[exception].TrimEnd().Split(':')[0];
        if (!name.All(static letter => char.IsLetterOrDigit(letter) || letter is '.' or '_' or '<' or '>'))
        {
            return null;
        }

        return exception;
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
