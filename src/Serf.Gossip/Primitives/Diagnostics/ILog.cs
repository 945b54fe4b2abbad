using System;

namespace Serf.Primitives.Diagnostics;

/// <summary>
/// Receives log lines. The text begins with the subsystem, as in <c>serf: EventMemberJoin: n1 127.0.0.1</c>.
/// It does not contain the level. Called on the node thread only.
/// </summary>
internal interface ILog
{
    void Write(LogLevel level, string text);

    /// <summary>Writes a line whose text the log may build later, on any thread, or never.</summary>
    void Write(LogLevel level, Func<string> text) => Write(level, text());

    /// <summary>
    /// Writes a multi-line message, such as a list of errors. <see cref="Write(LogLevel, string)"/> would join it
    /// into one line.
    /// </summary>
    void WriteLines(LogLevel level, string text) => Write(level, text);
}

/// <summary>Levels of a log line, lowest first.</summary>
internal enum LogLevel : byte
{
    Trace,
    Debug,
    Info,
    Warn,
    Err,
}
