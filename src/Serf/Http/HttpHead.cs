using System;
using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Serf.Primitives;

namespace Serf.Http;

/// <summary>
/// The first line and the headers of a request, without copies: it lives as long as its bytes. Anything that
/// two programs could read in two ways is refused.
/// </summary>
internal ref struct HttpHead
{
    /// <summary>The request line and headers of an HTTP request, as in other servers.</summary>
    public const int SizeMax = 16 * 1024;

    /// <summary>The body of an HTTP request: the largest payload of the RPC port.</summary>
    public const int BodySizeMax = Limits.RpcRequestSizeMax;

    public static readonly HttpError LongBody = new(413, "the body is too long: it can have 1 MiB");

    private static readonly SearchValues<byte> _nameBytes = SearchValues.Create(
        "!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"u8);

    /// <summary>A header that is missing is nil (<see cref="NilSpan"/>), not empty.</summary>
    public ReadOnlySpan<byte> Host;

    public ReadOnlySpan<byte> Origin;

    /// <summary>The header <c>Serf-Page</c> of the dashboard: its token, or 1 while it has none.</summary>
    public ReadOnlySpan<byte> Page;

    private ReadOnlySpan<byte> _authorization;

    // The host of a target such as http://web1/v1/members; empty for a path.
    private ReadOnlySpan<byte> _authority;
    private bool _hasLength;
    private bool _keepsOpen;
    private bool _closes;

    /// <summary>Empty for none. Other kinds of <c>Authorization</c>, such as a password, are for a proxy.</summary>
    public readonly ReadOnlySpan<byte> Token
    {
        get
        {
            if (!Page.IsEmpty && !Page.SequenceEqual("1"u8))
            {
                return Page;
            }

            return Begins(_authorization, "bearer "u8) ? _authorization["bearer "u8.Length..] : default;
        }
    }

    /// <summary>The host and port in <see cref="Origin"/>; empty if it has none.</summary>
    public readonly ReadOnlySpan<byte> Site =>
        Origin.IndexOf("://"u8) is > 0 and int end ? Origin[(end + 3)..] : default;

    /// <summary>A header says that a proxy has passed the request on.</summary>
    public bool IsForwarded { get; private set; }

    /// <summary>Such as GET.</summary>
    public ReadOnlySpan<byte> Method { get; private set; }

    public readonly bool IsOptions => Method.SequenceEqual("OPTIONS"u8);

    /// <summary><c>OPTIONS *</c>, which asks about the port as a whole.</summary>
    public readonly bool IsForServer => IsOptions && Path.SequenceEqual("*"u8);

    /// <summary>As it was sent, with its percent signs.</summary>
    public ReadOnlySpan<byte> Path { get; private set; }

    /// <summary>The part after the question mark.</summary>
    public ReadOnlySpan<byte> Query { get; private set; }

    public ReadOnlySpan<byte> LastEventId { get; private set; }

    /// <summary>The value of the last header <c>Idempotency-Key</c>.</summary>
    public ReadOnlySpan<byte> Key { get; private set; }

    /// <summary>How often that header comes. Earlier releases ignore it, so no form of it is refused.</summary>
    public int KeyCount { get; private set; }

    /// <summary>The value of the last header <c>traceparent</c>.</summary>
    public ReadOnlySpan<byte> Trace { get; private set; }

    /// <summary>The client waits for <c>100 Continue</c> before it sends the body.</summary>
    public bool AwaitsContinue { get; private set; }

    /// <summary>HTTP/1.0, which has no chunks and closes the connection by default.</summary>
    public bool IsOld { get; private set; }

    /// <summary>More requests may follow on the connection.</summary>
    public readonly bool KeepsOpen => !_closes && (!IsOld || _keepsOpen);

    /// <summary>Bytes of the head.</summary>
    public int Size { get; private set; }

    /// <summary>Bytes that follow the head; 0 if they come in chunks.</summary>
    public int BodySize { get; private set; }

    /// <summary>A <see cref="ChunkedBody"/> follows the head.</summary>
    public bool IsChunked { get; private set; }

    public static bool HasHeaderName(ReadOnlySpan<byte> line) =>
        line.IndexOf((byte)':') is > 0 and int colon && !line[..colon].ContainsAnyExcept(_nameBytes);

    /// <summary>A tab does not count.</summary>
    public static bool HasControlCharacters(ReadOnlySpan<byte> text) =>
        text.ContainsAnyInRange((byte)0, (byte)8) || text.ContainsAnyInRange((byte)10, (byte)31)
        || text.Contains((byte)0x7F);

    /// <summary>Whether a value with commas lists a word, in any case.</summary>
    public static bool HasWord(ReadOnlySpan<byte> value, ReadOnlySpan<byte> word)
    {
        foreach (Range part in value.Split((byte)','))
        {
            if (Is(value[part].Trim(" \t"u8), word))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Reads the head at the beginning of the input.</summary>
    /// <param name="error">Why the head is refused; null while more bytes are needed.</param>
    public static bool TryRead(ReadOnlySpan<byte> input, out HttpHead head, out HttpError? error)
    {
        head = default;
        error = ErrorInBeginning(input);
        int end = input.IndexOf("\r\n\r\n"u8);
        bool isTooLong = (end < 0 ? input.Length - 3 : end) > SizeMax;
        if (error is not null || end < 0 || isTooLong)
        {
            error ??= isTooLong ? new HttpError(431, "the headers are too long") : null;
            return false;
        }

        int lineEnd = input.IndexOf("\r\n"u8);
        head.Size = end + 4;
        error = head.ReadLine(input[..lineEnd]);
        ReadOnlySpan<byte> rest = lineEnd == end ? default : input[(lineEnd + 2)..(end + 2)];
        while (error is null && !rest.IsEmpty)
        {
            int size = rest.IndexOf("\r\n"u8);
            error = head.ReadHeader(rest[..size]);
            rest = rest[(size + 2)..];
        }

        if (error is null && head.Host.IsNil() && !head.IsOld)
        {
            error = new HttpError(400, "the header Host is missing");
        }

        // RFC 9112, 6.1: a proxy may see another end of such a request.
        if (error is null && head.IsChunked && (head._hasLength || head.IsOld))
        {
            error = new HttpError(400, "a body in chunks needs HTTP/1.1, and no header Content-Length");
        }

        // RFC 9112, 3.2.2: the host in the target overrides the header.
        head.Host = head._authority.IsEmpty ? head.Host : head._authority;
        return error is null;
    }

    // A client of another protocol must not wait for an end that never comes.
    private static HttpError? ErrorInBeginning(ReadOnlySpan<byte> input)
    {
        int size = input.IndexOfAnyExceptInRange((byte)'A', (byte)'Z');
        bool isMethod = size < 0 ? input.Length <= 16 : size is > 0 and <= 16 && input[size] == ' ';
        return isMethod ? null : new HttpError(400, "this port speaks HTTP/1.1");
    }

    // GET /path?query HTTP/1.1
    private HttpError? ReadLine(ReadOnlySpan<byte> line)
    {
        int first = line.IndexOf((byte)' ');
        int last = line.LastIndexOf((byte)' ');
        if (first <= 0 || last == first || line[..first].ContainsAnyExceptInRange((byte)'A', (byte)'Z'))
        {
            return new HttpError(400, "the request line is malformed");
        }

        ReadOnlySpan<byte> target = line[(first + 1)..last];
        ReadOnlySpan<byte> version = line[(last + 1)..];
        IsOld = version.SequenceEqual("HTTP/1.0"u8);
        if (!IsOld && !version.SequenceEqual("HTTP/1.1"u8))
        {
            return version.StartsWith("HTTP/"u8)
                ? new HttpError(505, "this port speaks HTTP/1.1")
                : new HttpError(400, "the request line is malformed");
        }

        bool isPrintable = !target.ContainsAnyExceptInRange((byte)'!', (byte)'~');
        Method = line[..first];
        int mark = target.IndexOf((byte)'?');
        Path = WithoutHost(mark < 0 ? target : target[..mark]);
        Query = mark < 0 ? default : target[(mark + 1)..];
        return isPrintable && (Path.StartsWith("/"u8) || IsForServer)
            ? null
            : new HttpError(400, "the path must begin with / and contain only printable ASCII");
    }

    // Clients send an absolute URL if they treat the port as a proxy. A URL with a user name is left
    // unchanged.
    private ReadOnlySpan<byte> WithoutHost(ReadOnlySpan<byte> target)
    {
        int mark = target.IndexOf("://"u8);
        if (mark < 0 || !(Is(target[..mark], "http"u8) || Is(target[..mark], "https"u8)))
        {
            return target;
        }

        ReadOnlySpan<byte> rest = target[(mark + 3)..];
        int slash = rest.IndexOf((byte)'/');
        _authority = slash < 0 ? rest : rest[..slash];
        return _authority.IsEmpty || _authority.Contains((byte)'@') ? target
            : slash < 0 ? "/"u8
            : rest[slash..];
    }

    private HttpError? ReadHeader(ReadOnlySpan<byte> line)
    {
        if (!HasHeaderName(line))
        {
            return new HttpError(400, "a header has no proper name");
        }

        int colon = line.IndexOf((byte)':');
        ReadOnlySpan<byte> name = line[..colon];
        ReadOnlySpan<byte> value = line[(colon + 1)..].Trim(" \t"u8);
        if (HasControlCharacters(value))
        {
            return new HttpError(400, "a header contains control characters");
        }

        IsForwarded |= Is(name, "forwarded"u8) || Begins(name, "x-forwarded-"u8) || Is(name, "x-real-ip"u8)
            || Is(name, "via"u8);
        return name.Length switch
        {
            4 when Is(name, "host"u8) => TakeOnce("Host", value, ref Host),
            6 when Is(name, "origin"u8) => TakeOnce("Origin", value, ref Origin),
            6 when Is(name, "expect"u8) => TakeExpect(value),
            9 when Is(name, "serf-page"u8) => TakeOnce("Serf-Page", value, ref Page),
            10 when Is(name, "connection"u8) => TakeConnection(value),
            11 when Is(name, "traceparent"u8) => TakeTrace(value),
            13 when Is(name, "authorization"u8) => TakeOnce("Authorization", value, ref _authorization),
            13 when Is(name, "last-event-id"u8) => TakeLastEvent(value),
            14 when Is(name, "content-length"u8) => TakeLength(value),
            15 when Is(name, "idempotency-key"u8) => TakeKey(value),
            16 when Is(name, "content-encoding"u8) => CheckContentEncoding(value),
            17 when Is(name, "transfer-encoding"u8) => TakeTransferEncoding(value),
            _ => null,
        };
    }

    private static bool Is(ReadOnlySpan<byte> name, ReadOnlySpan<byte> lower) =>
        Ascii.EqualsIgnoreCase(name, lower);

    private static bool Begins(ReadOnlySpan<byte> text, ReadOnlySpan<byte> lower) =>
        text.Length >= lower.Length && Is(text[..lower.Length], lower);

    private static HttpError Twice(string name) => new(400, $"the header {name} comes twice");

    private static HttpError? TakeOnce(
        string name, ReadOnlySpan<byte> value, ref ReadOnlySpan<byte> header)
    {
        HttpError? error = header.IsNil() ? null : Twice(name);
        header = value;
        return error;
    }

    private HttpError? TakeLastEvent(ReadOnlySpan<byte> value)
    {
        LastEventId = value;
        return null;
    }

    // A worker would get the packed bytes, and nothing would tell it so.
    private static HttpError? CheckContentEncoding(ReadOnlySpan<byte> value) => value.IsEmpty || Is(value, "identity"u8)
        ? null
        : new HttpError(
            415,
            "the agent does not unpack bodies: send it unpacked, or without Content-Encoding to keep it packed",
            "Accept-Encoding: identity\r\n");

    private HttpError? TakeTransferEncoding(ReadOnlySpan<byte> value)
    {
        if (IsChunked)
        {
            return Twice("Transfer-Encoding");
        }

        IsChunked = Is(value, "chunked"u8);
        return IsChunked ? null : new HttpError(501, "the only Transfer-Encoding is chunked");
    }

    private HttpError? TakeTrace(ReadOnlySpan<byte> value)
    {
        Trace = value;
        return null;
    }

    private HttpError? TakeKey(ReadOnlySpan<byte> value)
    {
        Key = value;
        KeyCount++;
        return null;
    }

    private HttpError? TakeExpect(ReadOnlySpan<byte> value)
    {
        // HTTP/1.0 has no such header, and its clients would mistake "100 Continue" for the response.
        AwaitsContinue = !IsOld && Is(value, "100-continue"u8);
        return AwaitsContinue || IsOld
            ? null
            : new HttpError(417, "the header Expect asks for something unknown");
    }

    private HttpError? TakeConnection(ReadOnlySpan<byte> value)
    {
        _closes |= HasWord(value, "close"u8);
        _keepsOpen |= HasWord(value, "keep-alive"u8);
        return null;
    }

    private HttpError? TakeLength(ReadOnlySpan<byte> value)
    {
        bool isNumber = !value.IsEmpty && !value.ContainsAnyExceptInRange((byte)'0', (byte)'9');
        if (_hasLength || !isNumber)
        {
            return _hasLength
                ? Twice("Content-Length")
                : new HttpError(400, "Content-Length is not a number");
        }

        _hasLength = true;
        bool fits = Utf8Parser.TryParse(value, out int size, out _) && size <= BodySizeMax;
        BodySize = fits ? size : 0;
        return fits ? null : LongBody;
    }
}
