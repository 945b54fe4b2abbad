using System;
using System.Buffers;
using System.Globalization;
using System.Text;
using Serf.Formats.Json;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Logging;

/// <summary>
/// A line of stdout as JSON:
/// <c>{"time":"2026-11-21T00:52:07.123+01:00","level":"INFO","subsystem":"serf","message":"text"}</c>.
/// </summary>
internal static class JsonLine
{
    private const string Agent = "agent";

    private static readonly SearchValues<char> _subsystemLetters =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyz.");

    /// <param name="text">The text of a log line, which may begin with the subsystem.</param>
    public static string OfLog(DateTime time, LogLevel level, string text)
    {
        int length = text.AsSpan().IndexOfAnyExcept(_subsystemLetters);
        return length > 0 && text.AsSpan(length).StartsWith(": ")
            ? Format(time, level, text[..length], text[(length + 2)..])
            : Format(time, level, Agent, text);
    }

    /// <param name="text">The text of another line, without its prefix.</param>
    public static string OfOutput(DateTime time, LogLevel level, string text) =>
        Format(time, level, Agent, text.TrimStart(' '));

    private static string Format(DateTime time, LogLevel level, string subsystem, string message)
    {
        StringBuilder line = new();
        line.Append(
            CultureInfo.InvariantCulture,
            $"{{\"time\":\"{new DateTimeOffset(time):yyyy-MM-dd'T'HH:mm:ss.fffzzz}\"");
        line.Append(",\"level\":\"").Append(LogLevels.NameOf(level)).Append("\",\"subsystem\":");
        line.Append(JsonWriter.Quote(subsystem));
        line.Append(",\"message\":");
        line.Append(JsonWriter.Quote(message.TrimEnd('\n')));
        return JsonWriter.EscapeControls(line.Append('}').ToString());
    }
}

/// <summary>
/// The formats of lines on stdout: text is the original's, and JSON has an object for each line. Monitors and
/// syslog always receive text.
/// </summary>
internal static class LogFormats
{
    /// <param name="name">In upper or lower case.</param>
    public static bool IsKnown(string name) =>
        IsJson(name) || name.Equals("text", StringComparison.OrdinalIgnoreCase);

    public static bool IsJson(string name) => name.Equals("json", StringComparison.OrdinalIgnoreCase);
}
