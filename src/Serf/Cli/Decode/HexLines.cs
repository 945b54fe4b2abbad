using System;
using Serf.Cli.Parsing;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Decode;

/// <summary>
/// Converts lines of hexadecimal digits (either case) to bytes. Bytes may be separated by spaces, tabs,
/// colons, commas or dashes, and prefixed with <c>0x</c> or <c>\x</c>. After an error or the size limit,
/// the rest of the line is skipped.
/// </summary>
/// <param name="decoder">Receives each line as soon as it is complete.</param>
internal sealed class HexLines(LineDecoder decoder, int sizeMax) : IDisposable
{
    private const int None = -1;

    // Bytes per line in the output of "xxd -p", which wraps longer packets.
    private const int WrappedSize = 30;

    private readonly ByteBuffer _line = new();
    private string? _error;
    private int _high = None;
    private long _column;

    // The line has nothing but digits so far.
    private bool _isPlain = true;

    // The next character begins the line or follows a separator; the next character follows a backslash.
    private bool _isApart = true;
    private bool _isEscape;

    /// <param name="input">The next chunk of input; empty at the end of the input.</param>
    public void Feed(ReadOnlySpan<char> input)
    {
        foreach (char character in input)
        {
            if (character == '\n')
            {
                End();
                continue;
            }

            _column++;
            if (_error is null)
            {
                Feed(character);
            }
        }

        if (input.IsEmpty && _column > 0)
        {
            // The last line has no newline.
            End();
        }
    }

    public void Dispose() => _line.Dispose();

    private void End()
    {
        _error ??= _high == None ? null : "odd number of hexadecimal digits";

        // This may be the first part of a wrapped line.
        bool mayGoOn = _isPlain && _error is null && _line.Length == WrappedSize;
        decoder.HandleLine(_line.Written, _error, mayGoOn);
        if (_line.Length > Limits.PacketSizeMax)
        {
            _line.Dispose();
        }

        _line.Clear();
        _error = null;
        _high = None;
        _column = 0;
        _isPlain = true;
        _isApart = true;
        _isEscape = false;
    }

    private void Feed(char character)
    {
        uint digit = GoInteger.DigitOf(character);
        if (digit > 15)
        {
            FeedOther(character);
            return;
        }

        _isEscape = false;
        if (_high == None)
        {
            _high = (int)digit;
        }
        else if (_line.Length == sizeMax)
        {
            _error = $"longer than {sizeMax} bytes";
            _high = None;
        }
        else
        {
            _line.WriteByte((byte)((_high << 4) | (int)digit));
            _high = None;
            _isApart = false;
        }
    }

    private void FeedOther(char character)
    {
        // The "0" of the prefix was already read as a digit.
        bool isPrefix = character is 'x' or 'X'
            && (_isEscape || (_isApart && _high == 0));
        bool parts = " \t:,-\\".Contains(character, StringComparison.Ordinal);
        _isPlain &= character == '\r';
        if (isPrefix || (_high == None && (parts || character == '\r')))
        {
            _high = None;
            _isApart = parts;
            _isEscape = character == '\\';
            return;
        }

        string shown = GoText.Quote(character.ToString());
        _error = $"no hexadecimal digit at column {_column}: {shown}";
        _high = None;
    }
}
