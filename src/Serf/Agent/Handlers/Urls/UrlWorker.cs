using System;
using System.Diagnostics;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Http;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers.Urls;

/// <summary>
/// A handler that is a URL (<c>docs/protocol/urls.md</c>). It posts one event at a time on one connection. While the
/// application does not listen, it takes no events, and dials until it gets through.
/// </summary>
internal sealed class UrlWorker : IWorker
{
    private const int RequestTimeoutStatus = 408;

    // Before an event without a store is repeated. The store has pauses of its own.
    private const int RepeatMilliseconds = 1000;

    // A dial costs little, so a returning application soon gets its events.
    private static readonly Backoff _dialBackoff = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(2));

    private readonly HandlerQueue _queue;
    private readonly IHandlerObserver _observer;
    private readonly Action<Action> _post;
    private readonly long _silentMilliseconds;
    private readonly UrlConnection _connection;
    private readonly UrlRequest _writer;
    private readonly ByteBuffer _request = new();
    private HandlerInvocation? _invocation;
    private RunOutcome? _outcome;

    // Null until the request has a connection.
    private ResponseReader? _response;
    private int _sentSize;
    private bool _isSending;

    // The connection has had a response, so the application may close it as idle at any moment.
    private bool _isUsed;
    private long _started;
    private long _timeout;
    private long _endsAt;
    private long _silentAt;

    // The end of the pause after a failed dial or a lost connection; 0 for none.
    private long _pauseEndsAt;
    private int _failedDialCount;

    /// <param name="variables">See <see cref="UrlRequest"/>.</param>
    /// <param name="silentMilliseconds">Time after which a request without a response is logged.</param>
    /// <param name="post">Schedules work on the handler thread.</param>
    public UrlWorker(
        HandlerQueue queue, IHandlerObserver observer, HandlerEnvironment variables, long silentMilliseconds,
        Action<Action> post)
    {
        HandlerUrl url = HandlerUrl.Parse(queue.Command);
        (_queue, _observer, _silentMilliseconds, _post) = (queue, observer, silentMilliseconds, post);
        _connection = new UrlConnection(url, post);
        _writer = new UrlRequest(url, variables);
    }

    public int Process => 0;

    public bool HasNotRead => _sentSize == 0;

    public long Deadline
    {
        get
        {
            if (_outcome is not null)
            {
                return 0;
            }

            if (_invocation is not null)
            {
                return Math.Min(_connection.Deadline, Math.Min(_endsAt, _silentAt));
            }

            return _pauseEndsAt == 0 ? _connection.Deadline : _pauseEndsAt;
        }
    }

    public bool CanRest => _invocation is null && _queue.Outage is null && _pauseEndsAt == 0;

    public int IdleDescriptor => _connection.Descriptor;

    // A query or a retry on request cannot wait, and nobody may ever listen at a URL that was removed.
    public bool IsFree(long now) =>
        (_queue.Outage is null && now >= _pauseEndsAt) || _queue.NextLine == _queue.AwaitedLine
        || _queue.Filters.Count == 0;

    public void Begin(HandlerInvocation invocation, long now, long timeout)
    {
        (_invocation, _timeout, _sentSize) = (invocation, timeout, 0);
        _started = Stopwatch.GetTimestamp();
        _endsAt = timeout > 0 ? now + timeout : long.MaxValue;
        _silentAt = now + _silentMilliseconds;
        if (!_writer.TryWrite(invocation, _request))
        {
            Fail(new RunOutcome("a name or a tag contains NUL"));
            return;
        }

        _pauseEndsAt = 0;
        if (_connection.IsOpen)
        {
            ReadIdle();
        }

        if (_connection.IsOpen)
        {
            BeginRequest();
        }
        else if (_connection.IsClosed)
        {
            Dial(now);
        }
    }

    // The application decides when it has new code, and ends its connections then.
    public void MarkOutdated()
    {
    }

    // A server with one thread would wait for the first request, and serve nobody else.
    public void OnIdle(long now)
    {
        _writer.Prepare(null);
        if (_connection.IsOpen && !_isUsed)
        {
            Disconnect();
        }
    }

    public bool TryLeave(long now)
    {
        Disconnect();
        return true;
    }

    public bool TryTakeOutcome(out RunOutcome outcome)
    {
        outcome = _outcome ?? default;
        bool isThere = _outcome is not null;
        _outcome = null;
        return isThere;
    }

    public void Describe(Span<PollEntry> entries)
    {
        bool reads = _connection.IsOpen && _response?.NeedsMore != false;
        bool writes = !_connection.IsOpen || _isSending;
        entries[..IWorker.PollCount].Fill(new() { Descriptor = -1 });
        entries[0].Descriptor = _connection.Descriptor;
        entries[0].Events = (short)((reads ? Libc.PollIn : 0) | (writes ? Libc.PollOut : 0));
    }

    // Bytes that no request has asked for end the connection too.
    public void ReadIdle()
    {
        if (_connection.Receive(stackalloc byte[1]) != 0)
        {
            Disconnect();
        }
    }

    public void Serve(ReadOnlySpan<PollEntry> entries, Span<byte> scratch, long now)
    {
        bool isReady = entries[0].Returned != 0;
        if (!_connection.IsOpen && !_connection.IsClosed)
        {
            _connection.GoOnDialing(isReady, now);
            CheckDial(now);
        }
        else if (isReady && _response is not null)
        {
            Exchange(scratch, now);
        }
        else if (isReady)
        {
            ReadIdle();
        }

        if (_invocation is not null)
        {
            CheckTime(now);
        }
        else if (_pauseEndsAt != 0 && now >= _pauseEndsAt)
        {
            _pauseEndsAt = 0;
            if (_queue.Outage is not null)
            {
                Dial(now);
            }
        }
    }

    public void Close()
    {
        Disconnect();
        if (_invocation is not null)
        {
            Finish(HasNotRead ? new RunOutcome(FailureText.ShuttingDown, IsAttempt: false) : RunOutcome.Interrupted);
        }
    }

    public bool TryClose(bool isOver) => true;

    private void Dial(long now)
    {
        _connection.Dial(now);
        CheckDial(now);
    }

    private void CheckDial(long now)
    {
        if (_connection.IsClosed)
        {
            _pauseEndsAt = now + _dialBackoff.MillisecondsAfter(_failedDialCount++);
            RecordOutage(_connection.DialError!, now);
        }
        else if (_connection.IsOpen)
        {
            EndOutage(now);
            if (_invocation is not null)
            {
                BeginRequest();
            }
        }
    }

    private void RecordOutage(string reason, long now)
    {
        if (_queue.Outage is null)
        {
            Report(LogLevel.Warn, $"cannot connect, trying again until it can: {reason}");
        }

        if (_queue.Outage?.Reason != reason)
        {
            SetOutage(new HandlerOutage(_queue.Outage?.Since ?? now, reason), restartAt: HandlerOutage.UnknownEnd);
        }

        if (_invocation is not null)
        {
            string failure = $"{FailureText.CannotConnect}: {reason}";
            Finish(RunOutcome.NotStarted(failure, $"{FailureText.CannotStart}: {failure}"));
        }
    }

    private void EndOutage(long now)
    {
        _failedDialCount = 0;
        if (_queue.Outage is not null)
        {
            Report(LogLevel.Info, "has connected");
            SetOutage(null, restartAt: now);
        }
    }

    private void SetOutage(HandlerOutage? outage, long restartAt)
    {
        (_queue.Outage, _queue.RestartAt) = (outage, restartAt);

        // After any message, the loop shows the handlers' states anew.
        _post(static () => { });
    }

    private void BeginRequest()
    {
        _response = new ResponseReader();
        Send();

        // While the application works. After its response, it would wait for this.
        _writer.Prepare(_queue.GuessNext());
    }

    // After an error, the response may still be there: a server can refuse a request without reading it.
    private void Send()
    {
        int size = _connection.Send(_request.Written[_sentSize..]);
        _sentSize += Math.Max(size, 0);
        _isSending = size >= 0 && _sentSize < _request.Length;
    }

    // One read for each turn, so that an endless response delays no other handler.
    private void Exchange(Span<byte> scratch, long now)
    {
        ResponseReader response = _response!;
        if (_isSending)
        {
            Send();
        }

        int size = response.NeedsMore ? _connection.Receive(scratch) : 0;
        if (size > 0)
        {
            response.Add(scratch[..size]);
        }
        else if (size < 0)
        {
            response.End();
        }

        // An application that says 200 before it has read the payload must still get all of it.
        bool isPending = response.NeedsMore ? size >= 0 : response.IsWhole && IsSuccess(response.Status) && _isSending;
        if (isPending)
        {
            return;
        }

        // The request may have crossed the close of an idle connection, which some servers announce with a status.
        if (_isUsed && (!response.HasBegun || response.Status == RequestTimeoutStatus))
        {
            Disconnect();
            _sentSize = 0;
            Dial(now);
            return;
        }

        Judge(response, now);
    }

    private void Judge(ResponseReader response, long now)
    {
        RunOutcome outcome = OutcomeOf(response, _invocation!.Options);
        if (outcome.IsDisconnected && _invocation.Source is null)
        {
            _pauseEndsAt = now + RepeatMilliseconds;
        }

        // With no-repeat, a request that crosses the close of an idle connection could not be sent again.
        _isUsed = true;
        if (!response.KeepsOpen || _sentSize < _request.Length || _queue.IsOnce)
        {
            Disconnect();
        }

        if (outcome.IsSuccess)
        {
            Finish(outcome);
        }
        else
        {
            Fail(outcome);
        }
    }

    private static RunOutcome OutcomeOf(ResponseReader response, HandlerOptions options)
    {
        byte[]? body = response.Body.IsEmpty ? null : UrlSecret.Hide(options.Auth, response.Body);
        if (response.Status != 0 && !IsSuccess(response.Status))
        {
            RunOutcome refusal = new(FailureText.HttpStatus(response.Status)) { Output = body };

            // The last line of an error page says nothing.
            if (response.Body.TrimEnd(" \r\n"u8).EndsWith(">"u8))
            {
                refusal = refusal with { Reason = refusal.Failure };
            }

            return response.Status == options.Fatal ? refusal.AsFatal() : refusal;
        }

        if (response.Error is { } error)
        {
            return new RunOutcome($"{FailureText.BadResponse}: {error}");
        }

        return response.IsWhole
            ? RunOutcome.Success with { Output = body }
            : RunOutcome.Disconnected with { Failure = FailureText.NoResponse };
    }

    private static bool IsSuccess(int status) => status is >= 200 and <= 299;

    private void CheckTime(long now)
    {
        if (now >= _endsAt && _response is null)
        {
            // The dial goes on, so that slow lookups do not pile up.
            RecordOutage("no connection before the handler's timeout", now);
        }
        else if (now >= _endsAt)
        {
            Disconnect();
            Fail(new RunOutcome(RunOutcome.LimitText(_timeout)));
        }
        else if (now >= _silentAt)
        {
            _silentAt = long.MaxValue;
            string time = GoDuration.ToText(TimeSpan.FromMilliseconds(_silentMilliseconds));
            Report(LogLevel.Warn, $"has not answered in {time} for {Worker.Describe(_invocation!.Event)}");
        }
    }

    private void Disconnect()
    {
        _connection.Close();
        _isUsed = false;
        EndRequest();
    }

    private void EndRequest()
    {
        _response?.Dispose();
        _response = null;
        _isSending = false;
    }

    private void Fail(RunOutcome outcome)
    {
        Report(LogLevel.Err, $"failed for {Worker.Describe(_invocation!.Event)}: {outcome.Failure}");
        Finish(outcome);
    }

    private void Finish(RunOutcome outcome)
    {
        _outcome = outcome with { Duration = Stopwatch.GetElapsedTime(_started) };
        _invocation = null;
        _request.Dispose();
        EndRequest();
    }

    private void Report(LogLevel level, string text) =>
        _observer.Report(level, $"agent: Handler '{_queue.Command}' {text}");
}
