using System;
using System.Text;

namespace Serf.Cluster.History;

internal static class ShortText
{
    private const int TextSizeMax = 100;

    /// <summary>The start of a text, on one line. Bytes that are not UTF-8 are replaced.</summary>
    public static string Shorten(ReadOnlySpan<byte> text)
    {
        string start = Encoding.UTF8.GetString(text[..Math.Min(text.Length, TextSizeMax)]).Replace('\n', ' ');
        return text.Length > TextSizeMax ? start.TrimEnd('\uFFFD') + "..." : start.Trim();
    }
}
