using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Serf.Cluster;
using Serf.Cluster.Queries;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;

namespace Serf.Rpc.Server;

/// <summary>
/// Server side of one RPC connection: handshake, authentication, dispatch, streams
/// (<c>docs/protocol/rpc.md</c>). The commands of a connection run one after another. Only <c>publish</c>,
/// <c>rotate-keys</c>, an event that waits for the disk and the long waits of extensions do not block later commands.
/// Stream records may come between the replies.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Closed gives all back")]
internal sealed partial class RpcSession : RpcConnection, IClientSession
{
    /// <summary>
    /// The same limit before the handshake, and before authentication if a token is required.
    /// </summary>
    public const int EarlyRequestSizeMax = 64 * 1024;

    private readonly IClientAgent _agent;
    private readonly IRpcOutput _output;
    private readonly TokenGuard _guard;
    private readonly RpcInput _input = new();
    private readonly IRpcCommands[] _extensions;
    private readonly List<OpenQuery> _openQueries = [];
    private readonly List<RecordStream> _recordStreams = [];

    // The name of the current command, its work, and this session or the extension that does it.
    private ByteString _name;
    private RpcWork? _run;
    private object? _owner;

    // Null until the client sends a batch.
    private QueryRollout? _rollout;

    // The files of the last piece that the client has uploaded.
    private ByteString _uploadId;

    // The files of the client's last upload or event.
    private ByteString _heldId;
    private ByteString _heldToken;
    private bool _isBodyNext;
    private bool _isRejected;

    // Null unless an extension has limited the connection to one command.
    private (RpcCommand Command, string Refusal)? _only;
    private bool _isHandshakeDone;
    private ClientAccess _granted;
    private bool _isLeft;
    private bool _isProcessing;

    // An asynchronous command is in progress.
    private bool _isRunning;

    // The agent is handling an event or a query of this client, which has no reply yet.
    private bool _isReplyDue;

    // The agent had no room for the client's last event. It decides that before it takes the next request.
    private bool _wasEventTooMany;

    // Plain events that later commands wait for, and whether a command does so now.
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
        : base(agent, output)
    {
        _agent = agent;
        _output = output;
        _guard = guard;
        _extensions = RpcExtensions.Of(this, agent);
    }

    /// <summary>
    /// False while a command is running, while a token waits for its check or a request for memory, and while the
    /// client is not reading its answers. The connection need not be read meanwhile. When the value is true again,
    /// <see cref="Receive"/> without bytes continues with commands that came in before. After a leave the
    /// value stays false, because the agent is shutting down.
    /// </summary>
    public bool WantsInput => !IsClosed && !_isLeft && !_isRunning && !_awaitsEvents && NextDeadline == Instant.Never
        && _output.HasRoom && Memory is not { IsQueued: true };

    /// <summary>Null if the clients are a part of this process, whose memory needs no limit.</summary>
    public RequestMemory? Memory { get; init; }

    /// <summary>The port has too many clients. The answer to the first request says so, and is the last.</summary>
    public bool IsRefused { get; init; }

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

    private int RequestSizeMax =>
        IsGreeted ? RpcCommands.RequestSizeMaxOf(_requestSize > 0 ? Command : null) : EarlyRequestSizeMax;

    public void Receive(ReadOnlySpan<byte> bytes, Instant now)
    {
        if (IsClosed)
        {
            return;
        }

        _input.Add(bytes);
        Process(now);

        // The input gets this long only if the connection is read while WantsInput is false.
        if (!IsClosed && _input.Length > 4 * Limits.RpcRequestSizeMax)
        {
            Fail("failed to decode request header: too many requests waiting");
        }
    }

    /// <summary>Ends a request that has stalled, and checks the token whose check was delayed.</summary>
    public void Advance(Instant now)
    {
        if (Memory?.TryKeep(now) == false)
        {
            if (_isBodyNext && !_isRejected)
            {
                Reject(RpcNames.RequestStalled);
            }

            Fail("Failed to evaluate request: " + RpcNames.RequestStalled);
        }

        if (IsClosed || now < NextDeadline)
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
        if (IsClosed)
        {
            return;
        }

        MarkClosed();
        _heldToken = default;
        NextDeadline = Instant.Never;
        DetachAll();
        Memory?.Detach()?.Return();
        _input.Dispose();
    }

    private void Process(Instant now)
    {
        // A command that ends at once calls this method from within the loop, which continues by itself.
        if (_isProcessing)
        {
            return;
        }

        _isProcessing = true;
        Now = now;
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
        if (!IsClosed)
        {
            _input.Forget();
        }

        // A stranger must not hold the memory of others, and has a lower limit.
        if (WantsInput && IsGreeted)
        {
            Memory?.RecordPart(_requestSize + _input.Length, RequestSizeMax, now);
        }
    }

    private bool TryTakeObject(out ReadOnlySpan<byte> value)
    {
        ReadStatus status = _input.Take(RequestSizeMax - _requestSize, out value);
        _requestSize += value.Length;
        if (status is not (ReadStatus.Ok or ReadStatus.NeedMore))
        {
            FailDecoding(status);
        }

        return status == ReadStatus.Ok;
    }

    private void TakeHeader(ReadOnlySpan<byte> value)
    {
        ReadStatus status = WireCodec.Read(value, out RequestHeader header);
        if (status != ReadStatus.Ok)
        {
            FailDecoding(status);
            return;
        }

        _name = header.Command;
        Sequence = header.Sequence;
        if (IsRefused)
        {
            Reply(RpcNames.TooManyClients);
            End();
            return;
        }

        FindCommand();
        RpcCommand? command = Command;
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
            Fail("Failed to evaluate request: command '" + _name + "' not recognized");
            return;
        }
        else if (_only is { } only && command != only.Command)
        {
            _isRejected = true;
            Reject(only.Refusal);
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

    private void FindCommand()
    {
        _owner = this;
        (Command, _run) = _commands.GetValueOrDefault(_name);
        for (int index = 0; Command is null && index < _extensions.Length; index++)
        {
            _owner = _extensions[index];
            (Command, _run) = _extensions[index].Table.GetValueOrDefault(_name);
        }

        if (IsForReload && Command != RpcCommands.Handshake && Command != RpcCommands.Reload)
        {
            Command = null;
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
        Memory?.RecordWhole(_requestSize);
        _requestSize = 0;
        ReadStatus status = _isRejected ? ReadStatus.Ok : _run!(_owner!, body);

        // A command that answers later has detached the memory.
        Memory?.Detach()?.Return();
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
        Instant admission = Access == ClientAccess.Full ? Now : _guard.Admission(Now);
        if (admission <= Now)
        {
            Compare(token, Now);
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
            $"agent.ipc: Refused '{_name}' from {_output.ClientText}: the token is read-only");
        Reject(RpcNames.ReadOnlyToken);
    }

    public override void AllowOnly(RpcCommand command, string refusal) => _only = (command, refusal);

    public override CallCompleted Begin(Action<string?, int>? reply = null)
    {
        _isRunning = true;
        Allowance.Share? share = Memory?.Detach();
        return (error, count, now) =>
        {
            share?.Return();

            // The client may have disconnected in the meantime.
            if (!IsClosed)
            {
                _isRunning = false;
                reply ??= (error, _) => Reply(error);
                reply(error, count);
                Process(now);
            }
        };
    }

    private void ReplyOnce(string? error, string? warning = null)
    {
        if (_isReplyDue)
        {
            _isReplyDue = false;
            Reply(error, Sequence, warning);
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
        End();
    }

    private void End()
    {
        // A log line may have gone to this client's own monitor, which may have ended the session.
        if (!IsClosed)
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
}
