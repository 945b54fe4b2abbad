using System;
using System.Text;

namespace Serf.Primitives.Text;

/// <summary>Shortens a text for a table or a note.</summary>
internal static class ShortText
{
    private const int SizeMax = 100;

    /// <summary>The start of a text, on one line. Bytes that are not UTF-8 are replaced.</summary>
    public static string Of(ReadOnlySpan<byte> text)
    {
        string start = Encoding.UTF8.GetString(text[..Math.Min(text.Length, SizeMax)]).Replace('\n', ' ');
        return text.Length > SizeMax ? start.TrimEnd('\uFFFD') + "..." : start.Trim();
    }
}
