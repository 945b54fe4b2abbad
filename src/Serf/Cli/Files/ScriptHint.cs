using System;
using System.IO;
using System.Text;
using Serf.Primitives.Text;

namespace Serf.Cli.Files;

/// <summary>Recognizes scripts that were saved on Windows. The shell's errors do not name that cause.</summary>
internal static class ScriptHint
{
    private static ReadOnlySpan<byte> ByteOrderMark => Encoding.UTF8.Preamble;

    /// <summary>
    /// Whether the file is a shell script with a byte-order mark. A shell fails on its first line and goes on, without
    /// the <c>set -e</c> or the interpreter that the line has named.
    /// </summary>
    /// <inheritdoc cref="For" path="/param"/>
    public static bool LosesFirstLine(string name, ReadOnlySpan<byte> start)
    {
        bool hasShellName = Path.GetExtension(name) is ".sh" or ".bash";
        if (!start.StartsWith(ByteOrderMark))
        {
            return hasShellName && start is [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..];
        }

        ReadOnlySpan<byte> text = start[ByteOrderMark.Length..];
        if (hasShellName || text.StartsWith("set -"u8))
        {
            return true;
        }

        return text.StartsWith("#!"u8) && Array.Exists(
            ByteText.FromBytes(text).Split('\n', 2)[0].Split(' ', '\t', '\r', '/'),
            static word => word is "sh" or "bash" or "dash" or "ash" or "ksh" or "zsh");
    }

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
