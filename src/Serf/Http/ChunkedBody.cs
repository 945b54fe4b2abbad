using System;
using System.Buffers;
using System.Globalization;
using Serf.Primitives;

namespace Serf.Http;

/// <summary>
/// Decodes one body in chunks (RFC 9112, 7.1) as it arrives. The framing is removed from the input, so it takes no
/// memory, and no byte is decoded twice.
/// </summary>
internal sealed class ChunkedBody
{
    /// <summary>The line with the size and the extensions of a chunk, or with a trailer, and its ending.</summary>
    public const int LineSizeMax = 4096;

    private static readonly SearchValues<byte> _digits = SearchValues.Create("0123456789abcdefABCDEF"u8);

    private Part _next;

    // The bytes of the current chunk that are still to come.
    private int _missingSize;
    private int _trailerSize;

    private enum Part : byte
    {
        SizeLine,
        Data,
        DataEnd,
        Trailer,
        Nothing,
    }

    /// <summary>The bytes that are decoded so far.</summary>
    public int Size { get; private set; }

    public bool IsWhole => _next == Part.Nothing;

    /// <summary>Decodes what has arrived. The input then has the body so far, and then the undecoded rest.</summary>
    /// <param name="start">Where the body begins in the input.</param>
    /// <returns>Null unless the body is refused.</returns>
    public HttpError? Decode(ByteBuffer input, int start)
    {
        Span<byte> body = input.WrittenForUpdate[start..];
        Span<byte> rest = body[Size..];
        while (!IsWhole && !rest.IsEmpty)
        {
            if (_next == Part.Data)
            {
                int size = Math.Min(_missingSize, rest.Length);
                rest[..size].CopyTo(body[Size..]);
                rest = rest[size..];
                Size += size;
                _missingSize -= size;
                _next = _missingSize == 0 ? Part.DataEnd : Part.Data;
                continue;
            }

            int end = rest[..Math.Min(rest.Length, LineSizeMax)].IndexOf((byte)'\n');
            if (end < 0 && rest.Length < LineSizeMax)
            {
                break;
            }

            if ((end < 0 ? Malformed("a line is too long") : ReadLine(rest[..end])) is { } error)
            {
                return error;
            }

            rest = rest[(end + 1)..];
        }

        rest.CopyTo(body[Size..]);
        input.Truncate(start + Size + rest.Length);
        return null;
    }

    private static HttpError Malformed(string reason) => new(400, "the chunks of the body are malformed: " + reason);

    /// <param name="line">Without its line feed.</param>
    private HttpError? ReadLine(ReadOnlySpan<byte> line)
    {
        // A proxy may take a lone CR or LF for something else, and so see another end of the request.
        if (!line.EndsWith("\r"u8) || HttpHead.HasControlCharacters(line[..^1]))
        {
            return Malformed("a line must end with CR LF, and have no other control characters");
        }

        line = line[..^1];
        switch (_next)
        {
            case Part.SizeLine:
                return ReadSize(line);
            case Part.DataEnd:
                _next = Part.SizeLine;
                return line.IsEmpty ? null : Malformed("a chunk is longer than its size says");
            default:
                return SkipTrailer(line);
        }
    }

    private HttpError? ReadSize(ReadOnlySpan<byte> line)
    {
        int mark = line.IndexOf((byte)';');
        ReadOnlySpan<byte> digits = (mark < 0 ? line : line[..mark]).TrimEnd(" \t"u8);
        if (digits.IsEmpty || digits.ContainsAnyExcept(_digits))
        {
            return Malformed("the size of a chunk is not a hexadecimal number");
        }

        if (!uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint size)
            || size > HttpHead.BodySizeMax - Size)
        {
            return HttpHead.LongBody;
        }

        _missingSize = (int)size;
        _next = size == 0 ? Part.Trailer : Part.Data;
        return null;
    }

    private HttpError? SkipTrailer(ReadOnlySpan<byte> line)
    {
        if (line.IsEmpty)
        {
            _next = Part.Nothing;
            return null;
        }

        if (!HttpHead.HasHeaderName(line))
        {
            return Malformed("a trailer has no proper name");
        }

        _trailerSize += line.Length;
        return _trailerSize > HttpHead.SizeMax ? new HttpError(431, "the trailers are too long") : null;
    }
}
