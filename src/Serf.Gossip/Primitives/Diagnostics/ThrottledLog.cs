using System;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Serf.Primitives.Diagnostics;

/// <summary>
/// Log lines that a peer can cause at will. A few per second are written; the rest are counted, and their
/// number is written later.
/// </summary>
internal sealed class ThrottledLog(ILog log, string subsystem)
{
    /// <summary>
    /// Log lines about refused input in one second; more are counted and reported as a number.
    /// </summary>
    public const int RefusalLogCountMax = 5;

    private static readonly TimeSpan _window = TimeSpan.FromSeconds(1);
    private Instant _windowEnd = new(long.MinValue);
    private int _count;
    private long _suppressed;

    /// <summary>
    /// Counts one line. Ask before the text is built, because most lines of a flood are not written.
    /// </summary>
    public bool Allows(Instant now)
    {
        if (now >= _windowEnd)
        {
            Report(now);
            _windowEnd = now + _window;
            _count = 0;
        }

        if (_count < RefusalLogCountMax)
        {
            _count++;
            return true;
        }

        _suppressed++;
        return false;
    }

    public void Write(LogLevel level, string text) => log.Write(level, text);

    /// <summary>Writes a line if this second has room for it. The text is built only then.</summary>
    public void Write(
        Instant now, LogLevel level, [InterpolatedStringHandlerArgument("", "now")] ref ThrottledText text)
    {
        if (text.IsAllowed)
        {
            log.Write(level, text.ToStringAndClear());
        }
    }

    /// <summary>Writes the number of lines that were suppressed, once their second is over.</summary>
    public void Report(Instant now)
    {
        if (_suppressed > 0 && now >= _windowEnd)
        {
            log.Write(
                LogLevel.Warn, $"{subsystem}: {_suppressed} more lines about refused input were suppressed");
            _suppressed = 0;
        }
    }
}

/// <summary>
/// The text of a line for <see cref="ThrottledLog"/>. The compiler makes one from <c>$"..."</c>; if the log has
/// no room, nothing in the braces is evaluated.
/// </summary>
[InterpolatedStringHandler]
internal ref struct ThrottledText
{
    private DefaultInterpolatedStringHandler _text;

    public ThrottledText(
        int literalLength, int formattedCount, ThrottledLog log, Instant now, out bool isAllowed)
    {
        isAllowed = log.Allows(now);
        IsAllowed = isAllowed;
        _text = isAllowed ? new(literalLength, formattedCount, CultureInfo.InvariantCulture) : default;
    }

    public bool IsAllowed { get; }

    public void AppendLiteral(string text) => _text.AppendLiteral(text);

    public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

    public string ToStringAndClear() => _text.ToStringAndClear();
}
