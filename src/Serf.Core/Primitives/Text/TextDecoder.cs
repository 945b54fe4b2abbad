using System;
using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Serf.Primitives.Text;

/// <summary>
/// Turns text as people save it into plain UTF-8, piece by piece. A byte-order mark is dropped. UTF-16 and
/// UTF-32 are converted, UTF-16 also without a mark. Everything else passes unchanged and uncopied.
/// </summary>
internal sealed class TextDecoder
{
    private const int DecidingSize = 4;

    // UTF-32 comes before UTF-16, because its mark begins with that of UTF-16.
    private static readonly Encoding[] _marked =
    [
        Encoding.UTF8, Encoding.UTF32, new UTF32Encoding(true, true), Encoding.Unicode,
        Encoding.BigEndianUnicode,
    ];

    private readonly byte[] _held = new byte[DecidingSize];
    private int _heldCount;
    private bool _isDecided;
    private Decoder? _decoder;

    /// <summary>Whether the text differs from the bytes that were read.</summary>
    public bool HasConverted { get; private set; }

    /// <summary>The whole text at once.</summary>
    public static ReadOnlySpan<byte> Decode(ReadOnlySpan<byte> bytes) =>
        new TextDecoder().Decode(bytes, isLast: true);

    /// <returns>The offset of the first byte that is not UTF-8, or -1.</returns>
    public static int ErrorIn(ReadOnlySpan<byte> text)
    {
        if (Utf8.IsValid(text))
        {
            return -1;
        }

        int offset = 0;
        while (Rune.DecodeFromUtf8(text[offset..], out _, out int size) == OperationStatus.Done)
        {
            offset += size;
        }

        return offset;
    }

    /// <param name="piece">The next bytes. The first few may be held back until more follow.</param>
    /// <param name="isLast">Nothing follows.</param>
    public ReadOnlySpan<byte> Decode(ReadOnlySpan<byte> piece, bool isLast)
    {
        if (!_isDecided)
        {
            if (_heldCount > 0)
            {
                piece = (byte[])[.. _held.AsSpan(0, _heldCount), .. piece];
                _heldCount = 0;
            }

            if (!isLast && piece.Length < DecidingSize && MayBeginOther(piece))
            {
                piece.CopyTo(_held);
                _heldCount = piece.Length;
                return default;
            }

            _isDecided = true;
            Encoding? encoding = EncodingOf(piece, out int markSize);
            _decoder = encoding?.GetDecoder();
            HasConverted = markSize > 0 || _decoder is not null;
            piece = piece[markSize..];
        }

        return _decoder is null ? piece : Convert(_decoder, piece, isLast);
    }

    private static bool MayBeginOther(ReadOnlySpan<byte> start) =>
        !start.IsEmpty && (start[0] is 0 or 0xEF or 0xFE or 0xFF
        || (start.Length == 1 ? start[0] != '\n' : start[1] == 0));

    // Null for input that is treated as UTF-8.
    private static Encoding? EncodingOf(ReadOnlySpan<byte> start, out int markSize)
    {
        markSize = 0;
        foreach (Encoding encoding in _marked)
        {
            if (start.StartsWith(encoding.Preamble))
            {
                markSize = encoding.Preamble.Length;
                return encoding == Encoding.UTF8 ? null : encoding;
            }
        }

        // Two ASCII letters in UTF-16 are recognised by their zeros, which no UTF-8 text contains.
        return start.Length < DecidingSize ? null
            : start[0] != 0 && start[1] == 0 && start[2] != 0 && start[3] == 0 ? Encoding.Unicode
            : start[0] == 0 && start[1] != 0 && start[2] == 0 && start[3] != 0 ? Encoding.BigEndianUnicode
            : null;
    }

    private static byte[] Convert(Decoder decoder, ReadOnlySpan<byte> piece, bool isLast)
    {
        char[] text = new char[decoder.GetCharCount(piece, isLast)];
        int length = decoder.GetChars(piece, text, isLast);
        return Encoding.UTF8.GetBytes(text, 0, length);
    }
}
