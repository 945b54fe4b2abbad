using System;
using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Serf.Primitives.Text;

/// <summary>
/// Converts bytes to text and back without loss. Each byte that is not UTF-8 becomes a lone low surrogate,
/// U+DC80 to U+DCFF, which no valid text contains. Names and payloads that are not UTF-8 therefore pass
/// through arguments, log lines and the terminal unchanged.
/// </summary>
internal static class ByteText
{
    private const char EscapeFirst = '\uDC80';
    private const char EscapeLast = '\uDCFF';
    private const int EscapeBase = 0xDC00;

    public static string FromBytes(ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes))
        {
            return Encoding.UTF8.GetString(bytes);
        }

        StringBuilder text = new(bytes.Length);
        while (!bytes.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(bytes, out Rune rune, out int size) == OperationStatus.Done)
            {
                text.Append(rune.ToString());
            }
            else
            {
                text.Append((char)(EscapeBase + bytes[0]));
                size = 1;
            }

            bytes = bytes[size..];
        }

        return text.ToString();
    }

    /// <summary>
    /// Whether the text may contain bytes that are not UTF-8. It is never false for a string that does.
    /// </summary>
    public static bool HoldsBytes(string text) => text.AsSpan().ContainsAnyInRange(EscapeFirst, EscapeLast);

    public static byte[] ToBytes(string text)
    {
        if (!HoldsBytes(text))
        {
            return Encoding.UTF8.GetBytes(text);
        }

        ByteBuffer bytes = new();
        ReadOnlySpan<char> rest = text;
        while (!rest.IsEmpty)
        {
            OperationStatus status = Rune.DecodeFromUtf16(rest, out Rune rune, out int size);
            if (status != OperationStatus.Done && rest[0] is >= EscapeFirst and <= EscapeLast)
            {
                bytes.WriteByte((byte)(rest[0] - EscapeBase));
            }
            else
            {
                bytes.Advance(rune.EncodeToUtf8(bytes.GetSpan(4)));
            }

            rest = rest[size..];
        }

        byte[] result = bytes.Written.ToArray();
        bytes.Dispose();
        return result;
    }
}
