using System;
using System.Text;

namespace Serf.Hosts;

/// <summary>
/// Decodes base64 with padding, the form of keys. The original's message includes the offset of an error,
/// which the base library does not report. The text is therefore checked first.
/// </summary>
internal static class Base64Text
{
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    /// <returns>Null, or <c>illegal base64 data at input byte 3</c>.</returns>
    public static string? Decode(string text, out byte[] bytes)
    {
        int error = ErrorIn(Encoding.UTF8.GetBytes(text));
        bytes = error < 0 ? Convert.FromBase64String(text) : [];
        return error < 0 ? null : $"illegal base64 data at input byte {error}";
    }

    /// <returns>The offset in the original's error, or -1.</returns>
    private static int ErrorIn(ReadOnlySpan<byte> source)
    {
        // Counts for the last group. The two add up to four.
        int digits = 0;
        int padding = 0;
        for (int position = 0; position < source.Length; position++)
        {
            byte next = source[position];
            if (next is (byte)'\r' or (byte)'\n')
            {
                continue;
            }

            if (padding > 0 && digits + padding < 4 && next != '=')
            {
                // The original reports the byte before the wrong one.
                return position - 1;
            }

            bool isWrong = next == '=' ? digits < 2 : !Alphabet.Contains((char)next);
            if (isWrong || digits + padding == 4)
            {
                return position;
            }

            if (next == '=')
            {
                padding++;
            }
            else
            {
                digits = (digits + 1) % 4;
            }
        }

        return (digits + padding) % 4 == 0 ? -1
            : padding > 0 ? source.Length
            : source.Length - digits;
    }
}
