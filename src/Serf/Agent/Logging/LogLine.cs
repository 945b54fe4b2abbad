using System;
using System.Text;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Logging;

/// <summary>The form of a log line: <c>2026/11/21 00:52:07 [INFO] serf: text</c>.</summary>
internal static class LogLine
{
    private const int StampLength = 20;

    /// <param name="time">Local time.</param>
    /// <param name="text">Without a newline at the end.</param>
    public static string Format(DateTime time, LogLevel level, string text)
    {
        string name = LogLevels.NameOf(level);
        int length = StampLength + name.Length + 3 + text.Length;
        return string.Create(length, (time, name, text), static (line, parts) =>
        {
            WriteStamp(line, parts.time);
            line = line[StampLength..];
            line[0] = '[';
            parts.name.CopyTo(line[1..]);
            line = line[(1 + parts.name.Length)..];
            line[0] = ']';
            line[1] = ' ';
            parts.text.CopyTo(line[2..]);
        });
    }

    /// <summary>
    /// Replaces a newline by a visible <c>\n</c> if the next line looks like a line of the agent: if it
    /// begins with a date or an arrow.
    /// </summary>
    public static string Distinct(string text)
    {
        int end = text.IndexOf('\n', StringComparison.Ordinal);
        if (end < 0)
        {
            return text;
        }

        StringBuilder joined = new(text.Length + 8);
        ReadOnlySpan<char> rest = text;
        for (; end >= 0; end = rest.IndexOf('\n'))
        {
            joined.Append(rest[..end]);
            rest = rest[(end + 1)..];
            joined.Append(IsLikeOwn(rest.TrimStart(" \t")) ? "\\n" : "\n");
        }

        return joined.Append(rest).ToString();
    }

    private static bool IsLikeOwn(ReadOnlySpan<char> line) => line.StartsWith("==>")
        || (line.Length > 4 && line[4] == '/' && !line[..4].ContainsAnyExceptInRange('0', '9'));

    // Runs for every line. A format string costs about ten times as much.
    private static void WriteStamp(Span<char> line, DateTime time)
    {
        WriteTwoDigits(line, time.Year / 100);
        WriteTwoDigits(line[2..], time.Year % 100);
        line[4] = '/';
        WriteTwoDigits(line[5..], time.Month);
        line[7] = '/';
        WriteTwoDigits(line[8..], time.Day);
        line[10] = ' ';
        WriteTwoDigits(line[11..], time.Hour);
        line[13] = ':';
        WriteTwoDigits(line[14..], time.Minute);
        line[16] = ':';
        WriteTwoDigits(line[17..], time.Second);
        line[19] = ' ';
    }

    private static void WriteTwoDigits(Span<char> line, int value)
    {
        line[0] = (char)('0' + (value / 10));
        line[1] = (char)('0' + (value % 10));
    }
}

/// <summary>The names of the log levels.</summary>
internal static class LogLevels
{
    private static readonly string[] _names = ["TRACE", "DEBUG", "INFO", "WARN", "ERR"];

    /// <summary>The name in a log line.</summary>
    public static string NameOf(LogLevel level) => _names[(int)level];

    /// <param name="name">In upper or lower case.</param>
    /// <returns>Null, or the error.</returns>
    public static string? Parse(string name, out LogLevel level)
    {
        string upper = name.ToUpperInvariant();
        int index = Array.IndexOf(_names, upper);
        level = (LogLevel)Math.Max(index, 0);
        return index >= 0
            ? null
            : $"Invalid log level: {upper}. Valid log levels are: [TRACE DEBUG INFO WARN ERR]";
    }
}
