using System;

namespace Serf.Cli.Parsing;

/// <summary>Parses integer flag values; see docs/protocol/commands.md#flag-values.</summary>
internal static class GoInteger
{
    private const string ParseError = "parse error";

    /// <returns>Null, or the error as HashiCorp Serf words it.</returns>
    // number = [ sign ] ( decimal | "0" ( "x" | "o" | "b" | "" ) digits ) ; an underscore may appear between
    // two digits or between prefix and digit
    public static string? Parse(ReadOnlySpan<char> text, out long value)
    {
        value = 0;
        bool negative = text.StartsWith('-');
        if (negative || text.StartsWith('+'))
        {
            text = text[1..];
        }

        (uint numberBase, int prefix) = text switch
        {
            ['0', 'x' or 'X', ..] => (16u, 2),
            ['0', 'o' or 'O', ..] => (8u, 2),
            ['0', 'b' or 'B', ..] => (2u, 2),
            ['0', _, ..] => (8u, 1),
            _ => (10u, 0),
        };

        // An underscore may follow a prefix, or the leading 0 of an octal number.
        bool afterDigit = prefix != 0;
        text = text[prefix..];
        if (text.IsEmpty)
        {
            return ParseError;
        }

        UInt128 magnitude = 0;
        foreach (char character in text)
        {
            if (character == '_' && afterDigit)
            {
                afterDigit = false;
                continue;
            }

            uint digit = DigitOf(character);
            if (digit >= numberBase)
            {
                return ParseError;
            }

            afterDigit = true;
            magnitude = UInt128.Min((magnitude * numberBase) + digit, ulong.MaxValue);
        }

        ulong magnitudeMax = negative ? 1UL << 63 : long.MaxValue;
        if (!afterDigit || magnitude > magnitudeMax)
        {
            return afterDigit ? "value out of range" : ParseError;
        }

        value = negative ? unchecked(-(long)(ulong)magnitude) : (long)magnitude;
        return null;
    }

    /// <returns>The value of a digit in any base up to 16. Other characters have the highest value.</returns>
    public static uint DigitOf(char character) =>
        (uint)"0123456789abcdef".IndexOf(char.ToLowerInvariant(character), StringComparison.Ordinal);
}
