using System;
using System.Buffers.Text;
using System.Text;
using Serf.Primitives;

namespace Serf.Http;

/// <summary>
/// Reads one response of HTTP/1.0 or 1.1 as it arrives (RFC 9112, 6.3). How the bytes are divided does not change the
/// result.
/// </summary>
internal sealed class ResponseReader : IDisposable
{
    /// <summary>The status lines and headers, with those of interim responses.</summary>
    public const int HeadSizeMax = 64 * 1024;

    /// <summary>All bytes. That allows a whole body in chunks of one byte, but no endless chunk extensions.</summary>
    public const int WireSizeMax = 8 * HttpHead.BodySizeMax;

    public const string LongBody = "the body is longer than 1 MiB";

    private const int NoLength = -1;

    // The heads, then the body so far, then the bytes that are not decoded.
    private readonly ByteBuffer _input = new();
    private ChunkedBody? _chunks;
    private int _headSize;
    private int _wireSize;
    private long _length = NoLength;

    // That of the head in progress; 0 before its first line.
    private int _status;
    private bool _isOld;
    private bool _saysClose;
    private bool _saysKeepAlive;

    /// <summary>0 until the head of the final response has been read.</summary>
    public int Status { get; private set; }

    public bool IsWhole { get; private set; }

    /// <summary>Why the response is refused; otherwise null.</summary>
    public string? Error { get; private set; }

    public bool HasBegun => _wireSize > 0;

    public bool NeedsMore => !IsWhole && Error is null;

    /// <summary>Empty unless the response is whole.</summary>
    public ReadOnlySpan<byte> Body => IsWhole ? _input.Written.Slice(_headSize, BodySize) : default;

    /// <summary>The connection can take another request. Surplus bytes would pass for the next response.</summary>
    public bool KeepsOpen => IsWhole && !_saysClose && (!_isOld || _saysKeepAlive)
        && _input.Length == _headSize + BodySize;

    private int BodySize => _chunks?.Size ?? (int)_length;

    public void Add(ReadOnlySpan<byte> bytes)
    {
        Invariant.Holds(NeedsMore);
        _wireSize += bytes.Length;
        _input.Write(bytes);
        Error = ReadHeads();
        if (Error is null && Status != 0)
        {
            Error = ReadBody();
        }
    }

    /// <summary>The connection has ended, which completes a body that has neither a length nor chunks.</summary>
    public void End()
    {
        _saysClose = true;
        if (NeedsMore && Status != 0 && _chunks is null && _length == NoLength)
        {
            _length = _input.Length - _headSize;
            IsWhole = true;
        }
    }

    public void Dispose() => _input.Dispose();

    private string? ReadHeads()
    {
        while (Status == 0)
        {
            ReadOnlySpan<byte> rest = _input.Written[_headSize..Math.Min(_input.Length, HeadSizeMax)];

            // A server of another protocol may never send the end of a line.
            if (_status == 0 && !rest.StartsWith("HTTP/1."u8) && !"HTTP/1."u8.StartsWith(rest))
            {
                return "it is not HTTP/1.1";
            }

            int end = rest.IndexOf((byte)'\n');
            if (end < 0)
            {
                return _input.Length >= HeadSizeMax ? "the headers are longer than 64 KiB" : null;
            }

            // Servers pass on the lines of CGI scripts, which often lack the carriage return.
            _headSize += end + 1;
            if (ReadLine(rest[..end].TrimEnd((byte)'\r')) is { } error)
            {
                return error;
            }
        }

        return null;
    }

    private string? ReadLine(ReadOnlySpan<byte> line)
    {
        if (HttpHead.HasControlCharacters(line))
        {
            return "a header contains control characters";
        }

        if (_status == 0)
        {
            return ReadStatus(line);
        }

        return line.IsEmpty ? EndHead() : ReadHeader(line);
    }

    // HTTP/1.1 200 OK
    private string? ReadStatus(ReadOnlySpan<byte> line)
    {
        ReadOnlySpan<byte> rest = line["HTTP/1."u8.Length..];
        if (rest is not [(byte)'0' or (byte)'1', (byte)' ', >= (byte)'1' and <= (byte)'9', _, _, ..]
            || !TryReadNumber(rest[2..5], out long status) || rest[5..] is not ([] or [(byte)' ', ..]))
        {
            return "the status line is malformed";
        }

        _status = (int)status;
        _isOld = rest[0] == '0';
        return null;
    }

    private string? ReadHeader(ReadOnlySpan<byte> line)
    {
        if (!HttpHead.HasHeaderName(line))
        {
            return "a header has no proper name";
        }

        int colon = line.IndexOf((byte)':');
        ReadOnlySpan<byte> name = line[..colon];
        ReadOnlySpan<byte> value = line[(colon + 1)..].Trim(" \t"u8);
        if (Ascii.EqualsIgnoreCase(name, "content-length"u8))
        {
            if (!TryReadNumber(value, out long length) || (_length != NoLength && _length != length))
            {
                return "Content-Length is not one number";
            }

            _length = length;
        }
        else if (Ascii.EqualsIgnoreCase(name, "transfer-encoding"u8))
        {
            if (_chunks is not null || !Ascii.EqualsIgnoreCase(value, "chunked"u8))
            {
                return "the only Transfer-Encoding is chunked";
            }

            _chunks = new ChunkedBody();
        }
        else if (Ascii.EqualsIgnoreCase(name, "connection"u8))
        {
            _saysClose |= HttpHead.HasWord(value, "close"u8);
            _saysKeepAlive |= HttpHead.HasWord(value, "keep-alive"u8);
        }

        return null;
    }

    private string? EndHead()
    {
        // These have no body, whatever their headers say.
        if (_status is < 200 or 204 or 304)
        {
            (_chunks, _length) = (null, 0);
        }

        // An interim response, such as 103 Early Hints. After 101, the connection speaks another protocol.
        if (_status is < 200 and not 101)
        {
            (_status, _length) = (0, NoLength);
            return null;
        }

        Status = _status;
        _saysClose |= Status == 101;
        return _chunks is not null && _length != NoLength ? "it has both Content-Length and chunks" : null;
    }

    private string? ReadBody()
    {
        if (_chunks is null)
        {
            int size = _input.Length - _headSize;
            if ((_length == NoLength ? size : _length) > HttpHead.BodySizeMax)
            {
                return LongBody;
            }

            IsWhole = _length != NoLength && size >= _length;
            return null;
        }

        if (_chunks.Decode(_input, _headSize) is { } error)
        {
            return error == HttpHead.LongBody ? LongBody : error.Text;
        }

        IsWhole = _chunks.IsWhole;
        return !IsWhole && _wireSize > WireSizeMax ? "the framing of the chunks is too long" : null;
    }

    private static bool TryReadNumber(ReadOnlySpan<byte> digits, out long number) =>
        Utf8Parser.TryParse(digits, out number, out _) && !digits.ContainsAnyExceptInRange((byte)'0', (byte)'9');
}
