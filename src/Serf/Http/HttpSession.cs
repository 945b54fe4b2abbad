using System;
using System.Globalization;
using System.Text;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>
/// One connection of the HTTP port: reads requests, one after another, and writes the answers
/// (<c>docs/http.md</c>). Node thread only.
/// </summary>
internal sealed class HttpSession(HttpRouter site, IRpcOutput output, Instant now) : IClientSession
{
    /// <summary>Empty lines that are ignored before an HTTP request.</summary>
    private const int EmptyLineCountMax = 4;

    /// <summary>Requests of one connection that are answered before the node does something else.</summary>
    public const int TurnCountMax = 8;

    private static readonly TimeSpan _requestTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _idleTime = TimeSpan.FromMinutes(2);

    // Proxies end a connection that is idle for too long: nginx after a minute.
    private static readonly TimeSpan _silenceTime = TimeSpan.FromSeconds(30);

    private static readonly HttpError _tooManyWaits =
        new(503, "too many requests wait for results, so this one has done nothing", "Retry-After: 1\r\n");

    private readonly ByteBuffer _input = new();
    private readonly HttpTurn _turn = new(site.Room);

    // Null unless the body of the request that is arriving comes in chunks.
    private ChunkedBody? _chunks;

    // Time of the last answer, or of the first byte of the request that is arriving.
    private Instant _since = now;
    private IHttpFeed? _feed;

    // Keepalive padding for a streaming response; empty if no response is streaming.
    private string _filler = "";
    private Instant _fillAt;
    private bool _hasSent;
    private int _probeCount;
    private Instant _admission = Instant.Never;
    private int _turnCount;
    private int _emptyLineCount;
    private bool _isAdmitted;
    private bool _isChecked;
    private bool _hasContinued;

    // The request has had to wait for its turn, and has not been looked at since.
    private bool _isQueued;
    private bool _isOld;
    private bool _keepsOpen;

    // The last answer is on its way.
    private bool _isEnding;
    private bool _isClosed;

    /// <summary>The connection ends after one answer, because the port has too many that stay open.</summary>
    public bool IsBrief { get; init; }

    // The input is limited too: a request is taken from it as soon as it is whole, or refused if it is too long.
    public bool WantsInput => !IsOver && _admission == Instant.Never && !IsTurnOver && output.HasRoom
        && !_turn.IsQueued && (_feed is null || _input.Length == 0);

    public int ReadSizeMax => _turn.HasLargeBody ? int.MaxValue : HttpRoom.SmallBodySizeMax;

    public Instant NextDeadline => IsTurnOver ? default : _admission;

    public bool IsGreeted => _feed is not null || _turn.IsQueued;

    public bool AwaitsLeave => _feed is HttpRequest { IsLeave: true };

    /// <inheritdoc cref="IRpcOutput.ClientText"/>
    public string ClientText => output.ClientText;

    /// <inheritdoc cref="HttpGate.CallerOf(bool)" path="/summary"/>
    public HttpCaller Caller { get; init; }

    /// <summary>The client wants the head of the answer only.</summary>
    public bool IsHead { get; private set; }

    /// <summary>Whether more may be streamed.</summary>
    public bool HasRoom => output.PendingSize < Limits.RpcStreamSizeKept && output.HasRoom;

    /// <summary>The kernel has all that was sent.</summary>
    public bool IsFlushed => output.PendingSize == 0;

    private bool IsOver => _isEnding || _isClosed;

    // Many requests that arrive together must not stall the node.
    private bool IsTurnOver => _turnCount >= TurnCountMax;

    public void Receive(ReadOnlySpan<byte> bytes, Instant now)
    {
        if (IsOver)
        {
            return;
        }

        _since = _input.Length == 0 ? now : _since;
        _input.Write(bytes);
        _turnCount = 0;
        Process(now);
    }

    public void Advance(Instant now)
    {
        _turnCount = 0;
        if (_admission <= now)
        {
            _admission = Instant.Never;
            _isAdmitted = true;
            Process(now);
        }

        if (IsOver || _admission != Instant.Never)
        {
            return;
        }

        if (_feed is not null)
        {
            _feed.Advance(now);
            Fill(now);
        }
        else if (_turn.IsRefused(now))
        {
            RejectAndClose(_tooManyWaits);
        }
        else if (_isQueued)
        {
            // The time for the request to arrive begins with its turn.
            _since = now;
        }
        else if (_input.Length > 0 && now - _since > _requestTime && output.HasRoom)
        {
            RejectAndClose(new HttpError(408, "the request has not arrived within 10 seconds"));
        }
        else if (now - _since > _idleTime)
        {
            Close();
        }
    }

    public bool SendLate(Instant now) => _feed is null || _feed.SendLate(now);

    public bool EndInput()
    {
        // The client may be gone, or may only have closed its side. If it is gone, the second write fails.
        _keepsOpen = false;
        _probeCount = 2;
        return _feed is not null;
    }

    public void AgentStopping()
    {
        _keepsOpen = false;
        if (_feed is not null)
        {
            _feed.AgentStopping();
        }
        else if (_turn.IsQueued)
        {
            Reject(new HttpError(503, "the agent stops, so this request has done nothing"));
        }
    }

    public void Closed()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            IHttpFeed? feed = _feed;
            _feed = null;
            _input.Dispose();
            _turn.End();
            feed?.Abandoned();
        }
    }

    /// <summary>Answers the request, and continues with the next request.</summary>
    /// <param name="type">The media type of the body.</param>
    /// <param name="headers">More headers, each with its line ending.</param>
    public void Reply(int status, string type, ReadOnlySpan<byte> body, string headers = "")
    {
        if (IsOver)
        {
            return;
        }

        ByteBuffer response = site.Scratch;
        WriteHead(response, status, type, $"Content-Length: {body.Length}\r\n{headers}");
        response.Write(IsHead ? default : body);
        output.Send(response.Written, record: false);
        EndResponse();
    }

    /// <summary>The answer comes later: by <see cref="Reply"/> or <see cref="Reject"/>.</summary>
    public void Hold(IHttpFeed feed)
    {
        _feed = feed;
        if (feed is not HttpRequest)
        {
            _turn.EndBody();
        }
    }

    public void Reject(HttpError error)
    {
        string text = new JsonWriter().BeginObject().Text("error"u8, error.Text).EndObject() + "\n";
        Reply(error.Status, HttpRouter.JsonType, Encoding.UTF8.GetBytes(text), error.Headers);
    }

    /// <summary>Begins a streaming response, until <see cref="End"/>.</summary>
    /// <param name="headers">More headers, each with its line ending.</param>
    /// <returns>False if the client wants the head only.</returns>
    public bool Begin(string type, IHttpFeed feed, string headers = "")
    {
        ByteBuffer response = site.Scratch;
        _keepsOpen &= !_isOld;

        // Otherwise nginx buffers several kilobytes first.
        WriteHead(
            response,
            200,
            type,
            "X-Accel-Buffering: no\r\n" + headers + (_isOld ? "" : "Transfer-Encoding: chunked\r\n"));
        output.Send(response.Written, record: false);
        if (IsHead)
        {
            EndResponse();
            return false;
        }

        Hold(feed);

        // A comment in a stream of events. Readers of JSON skip a space before the next value.
        _filler = type is HttpRouter.JsonType or HttpRouter.LinesType ? " " : ": \n\n";
        _hasSent = true;
        return true;
    }

    /// <summary>Sends one chunk of the response.</summary>
    public void Send(ReadOnlySpan<byte> piece)
    {
        if (IsOver || _feed is null || piece.IsEmpty)
        {
            return;
        }

        _hasSent = true;
        ByteBuffer chunk = site.Scratch;
        chunk.Clear();
        if (_isOld)
        {
            chunk.Write(piece);
        }
        else
        {
            Span<byte> size = chunk.GetSpan(16);
            _ = piece.Length.TryFormat(size, out int written, "x", CultureInfo.InvariantCulture);
            chunk.Advance(written);
            chunk.Write("\r\n"u8);
            chunk.Write(piece);
            chunk.Write("\r\n"u8);
        }

        output.Send(chunk.Written, record: true);
    }

    /// <summary>
    /// Asks for <see cref="IHttpFeed.SendLate"/> once the client has read the queued output.
    /// </summary>
    public void AwaitRoom() => output.AwaitRoom();

    /// <summary>Ends a streaming response.</summary>
    public void End()
    {
        if (!IsOver && _feed is not null)
        {
            output.Send(_isOld ? default : "0\r\n\r\n"u8, record: false);
            EndResponse();
        }
    }

    private void Fill(Instant now)
    {
        if (_filler.Length > 0 && HasRoom && (_probeCount > 0 || (!_hasSent && now >= _fillAt)))
        {
            _probeCount = Math.Max(_probeCount - 1, 0);
            Send(ByteText.ToBytes(_filler));
        }

        // Before the head, only an interim response can show whether the client is gone.
        if (_feed is { IsHeld: true } && _probeCount > 0 && !_isOld)
        {
            _probeCount--;
            output.Send("HTTP/1.1 100 Continue\r\n\r\n"u8, record: false);
        }

        _fillAt = _hasSent ? now + _silenceTime : _fillAt;
        _hasSent = false;
    }

    private void Process(Instant now)
    {
        while (!IsOver && SkipEmptyLines() && _feed is null && !IsTurnOver && output.HasRoom
            && TryTakeNext(now))
        {
        }
    }

    // RFC 9112, 2.2: some clients end a body with an extra line ending. Returns whether a request has begun.
    private bool SkipEmptyLines()
    {
        while (_emptyLineCount < EmptyLineCountMax && _input.Written.StartsWith("\r\n"u8))
        {
            _input.Consume(2);
            _emptyLineCount++;
        }

        return _input.Written is not ([] or [(byte)'\r']);
    }

    private bool TryTakeNext(Instant now)
    {
        if (!HttpHead.TryRead(_input.Written, out HttpHead head, out HttpError? error))
        {
            if (error is not null)
            {
                RejectAndClose(error);
            }

            return false;
        }

        if (!TryAdmit(head, now))
        {
            return false;
        }

        if (_isChecked || TryCheck(head, now))
        {
            if (!TryReadBody(head, now))
            {
                return false;
            }

            site.Respond(this, head, _input.Written.Slice(head.Size, _chunks?.Size ?? head.BodySize), now);
        }

        if (IsOver)
        {
            return false;
        }

        _input.Consume(head.Size + (_chunks?.Size ?? head.BodySize));
        if (_input.Length == 0)
        {
            // Thousands of connections may be idle.
            _input.Dispose();
        }

        _chunks = null;
        _isAdmitted = false;
        _isChecked = false;
        _hasContinued = false;
        _emptyLineCount = 0;
        _since = now;
        _turnCount++;
        return true;
    }

    // After many wrong tokens, every request with a token has to wait.
    private bool TryAdmit(in HttpHead head, Instant now)
    {
        if (_isAdmitted || head.Token.IsEmpty)
        {
            return true;
        }

        Instant admission = site.Guard.Admission(now);
        _admission = admission > now ? admission : Instant.Never;
        return admission <= now;
    }

    /// <returns>False if the request has been refused.</returns>
    private bool TryCheck(in HttpHead head, Instant now)
    {
        IsHead = head.Method.SequenceEqual("HEAD"u8);
        _isOld = head.IsOld;
        _keepsOpen = head.KeepsOpen && !IsBrief;
        if (site.Check(this, head, now) is { } error)
        {
            // The rest of a body would be read as the next request.
            _keepsOpen &= head.BodySize == 0 && !head.IsChunked;
            Reject(error);
            return false;
        }

        _isChecked = true;
        _chunks = head.IsChunked ? new ChunkedBody() : null;
        if (site.WaitOf(head) is { Ticks: > 0 } wait)
        {
            _turn.AskForWait(wait, now);
        }

        return true;
    }

    /// <returns>Whether the request is whole, and has its turn.</returns>
    private bool TryReadBody(in HttpHead head, Instant now)
    {
        if ((_turn.IsRefused(now) ? _tooManyWaits : _chunks?.Decode(_input, head.Size)) is { } error)
        {
            RejectAndClose(error);
            return false;
        }

        bool isWhole = _chunks?.IsWhole ?? _input.Length >= head.Size + head.BodySize;
        bool isLarge = (_chunks?.Size ?? head.BodySize) > HttpRoom.SmallBodySizeMax;
        if (isLarge && !site.TakesBody(head))
        {
            RejectAndClose(new HttpError(400, HttpRoute.UnwantedBody));
            return false;
        }

        if (isLarge && !isWhole)
        {
            _turn.AskForBody(head.IsChunked ? HttpHead.BodySizeMax : head.BodySize);
        }

        _isQueued = _turn.IsQueued;
        if (!isWhole && !_isQueued && head.AwaitsContinue && !_hasContinued)
        {
            _hasContinued = true;
            output.Send("HTTP/1.1 100 Continue\r\n\r\n"u8, record: false);
        }

        return isWhole && !_isQueued;
    }

    private void RejectAndClose(HttpError error)
    {
        _keepsOpen = false;
        Reject(error);
    }

    private void WriteHead(ByteBuffer response, int status, string type, string headers)
    {
        response.Clear();
        string close = _keepsOpen ? _isOld ? "Connection: keep-alive\r\n" : "" : "Connection: close\r\n";
        response.Write(ByteText.ToBytes(
            $"HTTP/1.1 {status.ToString(CultureInfo.InvariantCulture)} {HttpError.ReasonOf(status)}\r\n"
            + $"Date: {DateTimeOffset.UtcNow:R}\r\nContent-Type: {type}\r\nCache-Control: no-store\r\n"
            + $"X-Content-Type-Options: nosniff\r\n{close}{headers}\r\n"));
    }

    private void EndResponse()
    {
        _feed = null;
        _filler = "";
        _turn.End();
        if (!_keepsOpen)
        {
            Close();
            return;
        }

        // If the next request has arrived meanwhile, the idle connection continues with it.
        _since = site.Now;
    }

    private void Close()
    {
        _isEnding = true;
        output.Close();
    }
}

/// <summary>The source of a streaming response.</summary>
internal interface IHttpFeed
{
    /// <summary>It sends nothing until its end, which may be hours away.</summary>
    bool IsHeld => false;

    /// <summary>Called about once a second.</summary>
    void Advance(Instant now)
    {
    }

    /// <summary>The client has read what it was sent.</summary>
    /// <returns>False if it has become too slow again.</returns>
    bool SendLate(Instant now) => true;

    /// <summary>A member has changed. Called for those in <see cref="Endpoints.EventFeeds.Others"/>.</summary>
    void MembersChanged()
    {
    }

    /// <summary>The connection closes after this call, so it is the last chance for an answer.</summary>
    void AgentStopping()
    {
    }

    /// <summary>The client has disconnected. Nothing more is sent.</summary>
    void Abandoned();
}
