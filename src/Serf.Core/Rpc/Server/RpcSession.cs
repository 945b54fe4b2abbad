using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Serf.Cluster;
using Serf.Cluster.Queries;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;

namespace Serf.Rpc.Server;

/// <summary>
/// Server side of one RPC connection: handshake, authentication, dispatch, streams
/// (<c>docs/protocol/rpc.md</c>). The commands of a connection run one after another. Only <c>publish</c>,
/// <c>rotate-keys</c>, <c>once</c>, the wait for a job and an event that waits for the disk do not block later
/// commands. Stream records may come between the replies.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Closed gives all back")]
internal sealed partial class RpcSession : IClientSession
{
    /// <summary>
    /// The same limit before the handshake, and before authentication if a token is required.
    /// </summary>
    public const int EarlyRequestSizeMax = 64 * 1024;

    private readonly IClientAgent _agent;
    private readonly IRpcOutput _output;
    private readonly TokenGuard _guard;
    private readonly RpcInput _input = new();
    private readonly ByteBuffer _unit = new();
    private readonly List<OpenQuery> _openQueries = [];
    private readonly List<RecordStream> _recordStreams = [];
    private RequestHeader _header;
    private (RpcCommand? Command, CommandWork? Run) _command;

    // Null until the client sends a batch.
    private QueryRollout? _rollout;

    // The files of the last piece that the client has uploaded.
    private ByteString _uploadId;

    // The files of the client's last upload or event.
    private ByteString _heldId;

    // The time of the request that is handled.
    private Instant _now;
    private ByteString _heldToken;
    private bool _isBodyNext;
    private bool _isRejected;

    // The command of `serf once` inherits the connection, and may have fewer rights than its caller.
    private bool _isForRun;
    private bool _isHandshakeDone;
    private ClientAccess _granted;
    private bool _isClosed;
    private bool _isLeft;
    private bool _isProcessing;

    // An asynchronous command is in progress.
    private bool _isRunning;

    // The agent is handling an event or a query of this client, which has no reply yet.
    private bool _isReplyDue;

    // The agent had no room for the client's last event. It decides that before it takes the next request.
    private bool _wasEventTooMany;

    // Events that later commands wait for (IClientAgent.KeepsReplyOrder), and whether a command does so now.
    private int _unansweredCount;
    private bool _awaitsEvents;

    // The last of those events until it has its reply, and the one that has got its reply before its end.
    private UnansweredEvent? _lastUnanswered;
    private UnansweredEvent? _answeredEarly;

    // That command has no body, so no further input starts it.
    private bool _isCommandHeld;

    private int _requestSize;

    /// <param name="guard">Shared by all sessions of an agent.</param>
    public RpcSession(IClientAgent agent, IRpcOutput output, TokenGuard guard)
    {
        _agent = agent;
        _output = output;
        _guard = guard;
    }

    /// <summary>
    /// False while a command is running, while a token waits for its check, and while the client is not
    /// reading its answers. The connection need not be read meanwhile. When the value is true again,
    /// <see cref="Receive"/> without bytes continues with commands that came in before. After a leave the
    /// value stays false, because the agent is shutting down.
    /// </summary>
    public bool WantsInput =>
        !_isClosed && !_isLeft && !_isRunning && !_awaitsEvents && NextDeadline == Instant.Never && _output.HasRoom;

    /// <summary>The client waits for results or for the history.</summary>
    public bool AwaitsRecords => _recordStreams.Count > 0;

    public bool AwaitsLeave => _isLeft && _isRunning;

    /// <summary>The client may only reload the agent, and needs no token for that.</summary>
    public bool IsForReload { get; init; }

    /// <summary>
    /// Called once, at the first sign that the client is more than a health check, which only makes the
    /// handshake and asks whether the node is ready.
    /// </summary>
    public Action? FirstUse { get; set; }

    /// <summary>When <see cref="Advance"/> has something to do.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>Whether the client has made the handshake, and has sent the token if there is one.</summary>
    public bool IsGreeted => _isHandshakeDone && Access != ClientAccess.None;

    private ClientAccess Access => _agent.AuthKey.IsEmpty || IsForReload ? ClientAccess.Full : _granted;

    public void Receive(ReadOnlySpan<byte> bytes, Instant now)
    {
        if (_isClosed)
        {
            return;
        }

        _input.Add(bytes);
        Process(now);

        // The input gets this long only if the connection is read while WantsInput is false.
        if (!_isClosed && _input.Length > 4 * Limits.RpcRequestSizeMax)
        {
            Fail("failed to decode request header: too many requests waiting");
        }
    }

    /// <summary>Checks the token whose check was delayed.</summary>
    public void Advance(Instant now)
    {
        if (_isClosed || now < NextDeadline)
        {
            return;
        }

        NextDeadline = Instant.Never;
        ByteString token = _heldToken;
        _heldToken = default;
        Compare(token, now);
        Process(now);
    }

    /// <summary>Ends the session: detaches it from the agent, and frees its memory.</summary>
    public void Closed()
    {
        if (_isClosed)
        {
            return;
        }

        _isClosed = true;
        _heldToken = default;
        NextDeadline = Instant.Never;
        DetachAll();
        _input.Dispose();
        _unit.Dispose();
    }

    private void Process(Instant now)
    {
        // A command that ends at once calls this method from within the loop, which continues by itself.
        if (_isProcessing)
        {
            return;
        }

        _isProcessing = true;
        _now = now;
        if (_isCommandHeld && WantsInput)
        {
            _isCommandHeld = false;
            TakeBody(default);
        }

        while (WantsInput && TryTakeObject(out ReadOnlySpan<byte> value))
        {
            if (_isBodyNext)
            {
                TakeBody(value);
            }
            else
            {
                TakeHeader(value);
            }
        }

        _isProcessing = false;
        if (!_isClosed)
        {
            _input.Forget();
        }
    }

    private bool TryTakeObject(out ReadOnlySpan<byte> value)
    {
        RpcCommand? command = IsGreeted && _requestSize > 0 ? _command.Command : null;
        int limit = IsGreeted ? RpcCommands.RequestSizeMaxOf(command) : EarlyRequestSizeMax;
        ReadStatus status = _input.Take(limit - _requestSize, out value);
        _requestSize += value.Length;
        if (status is not (ReadStatus.Ok or ReadStatus.NeedMore))
        {
            FailDecoding(status);
        }

        return status == ReadStatus.Ok;
    }

    private void TakeHeader(ReadOnlySpan<byte> value)
    {
        ReadStatus status = WireCodec.Read(value, out _header);
        if (status != ReadStatus.Ok)
        {
            FailDecoding(status);
            return;
        }

        _command = _commands.GetValueOrDefault(_header.Command);
        if (IsForReload && _command.Command != RpcCommands.Handshake
            && _command.Command != RpcCommands.Reload)
        {
            _command = default;
        }

        RpcCommand? command = _command.Command;
        if (command != RpcCommands.Handshake && command != RpcCommands.Ready)
        {
            ReportUse();
        }

        if (!_isHandshakeDone && command != RpcCommands.Handshake)
        {
            Reply(RpcNames.HandshakeRequired);
            Fail("Failed to evaluate request: " + RpcNames.HandshakeRequired);
            return;
        }

        _agent.Metrics.Add(Metric.RpcCommand, 1);

        // The body of a refused command is read and discarded, or it would be mistaken for the next header.
        _isRejected = _isHandshakeDone && Access == ClientAccess.None
            && command != RpcCommands.Auth && command != RpcCommands.Handshake
            && command != RpcCommands.Ready;
        if (_isRejected)
        {
            _agent.Log.Write(LogLevel.Warn, "agent.ipc: Client sending commands before auth");
            Reply(RpcNames.AuthenticationRequired);
        }
        else if (command is null)
        {
            Reply(RpcNames.UnsupportedCommand);
            Fail("Failed to evaluate request: command '" + _header.Command + "' not recognized");
            return;
        }
        else if (_isForRun && command != RpcCommands.OnceRun)
        {
            _isRejected = true;
            Reject("this connection belongs to the command of a once call");
        }
        else if (Access == ClientAccess.ReadOnly && !command.IsReadOnly)
        {
            _isRejected = true;
            RejectReader();
        }

        _isBodyNext = command is { HasBody: true };
        _awaitsEvents = _unansweredCount > 0 && command != RpcCommands.Event;
        _isCommandHeld = _awaitsEvents && !_isBodyNext;
        if (!_isBodyNext && !_isCommandHeld)
        {
            TakeBody(default);
        }
    }

    private void ReportUse()
    {
        FirstUse?.Invoke();
        FirstUse = null;
    }

    private void TakeBody(ReadOnlySpan<byte> body)
    {
        _isBodyNext = false;
        _requestSize = 0;
        ReadStatus status = _isRejected ? ReadStatus.Ok : _command.Run!(this, body);
        if (status != ReadStatus.Ok)
        {
            FailBody(status);
        }
    }

    private void Handshake(int version)
    {
        Reply(version != RpcNames.Version ? "Unsupported IPC version"
            : _isHandshakeDone ? "Handshake already performed"
            : "");
        _isHandshakeDone |= version == RpcNames.Version;
    }

    private void Authenticate(ByteString token)
    {
        // A client with full access has nothing to guess.
        Instant admission = Access == ClientAccess.Full ? _now : _guard.Admission(_now);
        if (admission <= _now)
        {
            Compare(token, _now);
            return;
        }

        _heldToken = token;
        NextDeadline = admission;
    }

    private void Compare(ByteString token, Instant now)
    {
        ClientAccess found = TokenGuard.AccessOf(token.Span, _agent.AuthKey, _agent.ReadAuthKey);
        if (found == ClientAccess.None && Access != ClientAccess.Full && _guard.Missed(token.Span, now))
        {
            _agent.Log.Write(
                LogLevel.Warn, "agent.ipc: Many invalid authentication tokens: delaying further attempts");
        }

        _granted = found > _granted ? found : _granted;
        Reply(found == ClientAccess.None ? RpcNames.InvalidToken : "");
    }

    private void RejectReader()
    {
        _agent.Log.Write(
            LogLevel.Warn,
            $"agent.ipc: Refused '{_header.Command}' from {_output.ClientText}: the token is read-only");
        Reject(RpcNames.ReadOnlyToken);
    }

    // Existing clients expect the command's body after any error that they do not know.
    private void Reject(string error)
    {
        if (_command.Command?.Response == RpcResponseForm.Body)
        {
            Reply(error, default(EmptyReply));
        }
        else
        {
            Reply(error);
        }
    }

    /// <summary>Begins an asynchronous command. Later commands wait for it.</summary>
    /// <param name="reply">Called with the error and the number. Without it, the reply has no body.</param>
    private CallCompleted Begin(Action<string?, int>? reply = null)
    {
        _isRunning = true;
        return (error, count, now) =>
        {
            // The client may have disconnected in the meantime.
            if (!_isClosed)
            {
                _isRunning = false;
                reply ??= (error, _) => Reply(error);
                reply(error, count);
                Process(now);
            }
        };
    }

    /// <summary>Begins an asynchronous command that has a result of its own type.</summary>
    private Action<TResult> Begin<TResult>(Action<TResult> reply)
    {
        TResult result = default!;
        CallCompleted onCompleted = Begin((_, _) => reply(result));
        return value =>
        {
            result = value;
            onCompleted(null, 0, _agent.Clock);
        };
    }

    /// <summary>Replies to the current command, without a body.</summary>
    private void Reply(string? error) => Reply(error, _header.Sequence);

    private void Reply<TBody>(string? error, scoped in TBody body)
        where TBody : struct, IRecord, allows ref struct => Send(error, _header.Sequence, body);

    private void Reply(string? error, ulong sequence, string? warning = null)
    {
        if (!_isClosed)
        {
            _unit.Clear();
            RpcCodec.Write(_unit, new ResponseHeader(error ?? "", sequence) { Warning = warning });
            _output.Send(_unit.Written, record: false);
        }
    }

    /// <summary>Sends a reply with a body, or a record.</summary>
    private void Send<TBody>(string? error, ulong sequence, scoped in TBody body, bool isRecord = false)
        where TBody : struct, IRecord, allows ref struct
    {
        if (!_isClosed)
        {
            _unit.Clear();
            RpcCodec.Write(_unit, new ResponseHeader(error ?? "", sequence));
            RpcCodec.Write(_unit, body);
            _output.Send(_unit.Written, isRecord);
        }
    }

    private void ReplyOnce(string? error, string? warning = null)
    {
        if (_isReplyDue)
        {
            _isReplyDue = false;
            Reply(error, _header.Sequence, warning);
        }
    }

    private void FailDecoding(ReadStatus status)
    {
        if (_isBodyNext)
        {
            FailBody(status);
        }
        else
        {
            Fail("failed to decode request header: " + Describe(status));
        }
    }

    private void FailBody(ReadStatus status)
    {
        // The original has no such limit, so its clients cannot guess why the connection ends.
        if (status == ReadStatus.TooLarge && !_isRejected)
        {
            Reject(RpcNames.RequestTooLarge);
        }

        Fail("Failed to evaluate request: decode failed: " + Describe(status));
    }

    private void Fail(string reason)
    {
        ReportUse();
        _agent.Log.Write(LogLevel.Err, "agent.ipc: " + reason);

        // The line may have gone to this client's own monitor, which may have ended the session.
        if (!_isClosed)
        {
            Closed();
            _output.Close();
        }
    }

    private static string Describe(ReadStatus status) => status switch
    {
        ReadStatus.TooLarge => "request too large or too deeply nested",
        ReadStatus.NeedMore => "unexpected end of value",
        _ => "unexpected kind of value",
    };

    private readonly struct EmptyReply : IRecord
    {
        void IRecord.Visit<TFields>(ref TFields fields)
        {
        }
    }
}
