using System;

namespace Serf.Cli.Files;

/// <summary>Recognizes scripts that were saved on Windows. The shell's errors do not name that cause.</summary>
internal static class ScriptHint
{
    private static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    /// <param name="start">The first bytes of the file.</param>
    /// <returns>Null, or what is wrong with it.</returns>
    public static string? For(string name, ReadOnlySpan<byte> start)
    {
        bool hasMark = start.StartsWith(ByteOrderMark);
        start = hasMark ? start[ByteOrderMark.Length..] : start;
        if (!start.StartsWith("#!"u8) && name[Math.Max(name.LastIndexOf('.'), 0)..] is not (".sh" or ".bash" or ".env"))
        {
            return null;
        }

        if (start is [0xFF, 0xFE, ..])
        {
            return "is in UTF-16, which a shell cannot read";
        }

        // An installer has an archive after its text.
        int end = start.IndexOf((byte)0);
        bool hasReturns = (end < 0 ? start : start[..end]).IndexOf("\r\n"u8) >= 0;
        return (hasMark, hasReturns) switch
        {
            (true, true) => "has a byte-order mark and Windows line ends (CRLF), which a shell takes as part of words",
            (true, false) => "begins with a byte-order mark (BOM), which a shell takes as part of the first word",
            (false, true) => "has Windows line ends (CRLF), so a shell adds \\r to the last word of each line",
            _ => null,
        };
    }
}
