using System;
using System.Collections.Generic;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>One reply or stream record.</summary>
/// <param name="Sequence">The number of the command that it belongs to.</param>
/// <param name="Error">The server's error message; empty on success.</param>
/// <param name="IsRecord">Whether it is a stream record and not the reply.</param>
/// <param name="Body">The value after the header; empty if there is none.</param>
internal sealed record RpcResponse(ulong Sequence, string Error, bool IsRecord, byte[] Body)
{
    /// <inheritdoc cref="ResponseHeader.Warning"/>
    public string? Warning { get; init; }
}

/// <summary>
/// The client's side of one connection. It numbers requests from 1, writes them, and matches each answer to
/// its request (<c>docs/protocol/rpc.md#order-of-replies</c>). The caller sends and receives the bytes.
/// A query or <c>runs</c> is forgotten at its last record, and a stream at the reply to <c>stop</c>. Later records
/// are skipped.
/// </summary>
internal sealed class RpcClientProtocol : IDisposable
{
    private readonly Dictionary<ulong, OpenCall> _open = [];
    private readonly RpcInput _input = new();
    private readonly ByteBuffer _output = new();
    private ResponseHeader? _header;
    private ulong _sequenceLast;

    // The highest number of a forgotten query or stream. Up to it, an unknown number belongs to a late record.
    private ulong _forgottenMax;

    /// <summary>Why the server can no longer be understood; null while all is well.</summary>
    public string? Error { get; private set; }

    /// <summary>Requests without a reply, and open queries and streams.</summary>
    public int OpenCount => _open.Count;

    /// <summary>Requests written and not yet sent.</summary>
    public ReadOnlySpan<byte> Outgoing => _output.Written;

    /// <summary><see cref="Outgoing"/> has been sent.</summary>
    public void Sent() => _output.Clear();

    public void Dispose()
    {
        _input.Dispose();
        _output.Dispose();
    }

    /// <param name="command">Has no body.</param>
    /// <returns>The number of the request.</returns>
    public ulong Send(RpcCommand command)
    {
        Invariant.Holds(!command.HasBody);
        return Begin(command, 0);
    }

    /// <inheritdoc cref="Send"/>
    public ulong Send<TRequest>(RpcCommand<TRequest> command, in TRequest request)
        where TRequest : struct, IRecord
    {
        ulong sequence = Begin(command, request is StopRequest stop ? stop.Sequence : 0);
        RpcWriter.Write(_output, request);
        return sequence;
    }

    public void Receive(ReadOnlySpan<byte> bytes) => _input.Add(bytes);

    /// <summary>
    /// Takes the next complete answer, if there is one. After a <see cref="Error"/>, no more answers are
    /// returned.
    /// </summary>
    public bool TryTake(out RpcResponse? response)
    {
        response = null;
        while (Error is null && response is null && TryTakeObject(out ReadOnlySpan<byte> value))
        {
            if (_header is { } header)
            {
                _header = null;
                response = TakeBody(header, value);
            }
            else
            {
                response = TakeHeader(value);
            }
        }

        if (response is null)
        {
            _input.Forget();
        }

        return response is not null;
    }

    private RpcResponse? TakeBody(ResponseHeader header, ReadOnlySpan<byte> body)
    {
        if (!_open.TryGetValue(header.Sequence, out OpenCall? call))
        {
            return null;
        }

        bool isRecord = call.Next == RpcResponseForm.Record;
        if (!isRecord)
        {
            _open.Remove(header.Sequence);
        }
        else if (call.Command == RpcCommands.Query
            && WireCodec.Read(body, out QueryRecord record) == ReadStatus.Ok
            && record.Kind == RpcNames.Done)
        {
            Forget(header.Sequence);
        }
        else if (call.Command == RpcCommands.Runs
            && WireCodec.Read(body, out RunsRecord runs) == ReadStatus.Ok
            && string.IsNullOrEmpty(runs.State))
        {
            Forget(header.Sequence);
        }

        return new(header.Sequence, header.Error, isRecord, body.ToArray());
    }

    private RpcResponse? TakeHeader(ReadOnlySpan<byte> value)
    {
        if (WireCodec.Read(value, out ResponseHeader header) != ReadStatus.Ok)
        {
            Error = "invalid response header";
            return null;
        }

        if (!_open.TryGetValue(header.Sequence, out OpenCall? call))
        {
            bool isLate = header.Sequence > 0 && header.Sequence <= _forgottenMax;
            _header = isLate ? header : null;
            Error = isLate ? null : "response to no request";
            return null;
        }

        RpcResponseForm expected = call.Next;
        bool hasBody = expected is RpcResponseForm.Body or RpcResponseForm.Record
            && !RpcNames.IsHeaderOnly(header.Error);
        if (hasBody)
        {
            _header = header;
            return null;
        }

        if (header.Error.Length == 0 && _open.TryGetValue(call.Stopped, out OpenCall? stopped)
            && (stopped.Command == RpcCommands.Stream || stopped.Command == RpcCommands.Monitor))
        {
            Forget(call.Stopped);
        }

        if (expected == RpcResponseForm.Opening && header.Error.Length == 0)
        {
            call.Next = RpcResponseForm.Record;
        }
        else
        {
            _open.Remove(header.Sequence);
        }

        return new(header.Sequence, header.Error, false, []) { Warning = header.Warning };
    }

    private bool TryTakeObject(out ReadOnlySpan<byte> value)
    {
        ReadStatus status = _input.Take(Limits.RpcResponseSizeMax, out value);
        Error = status is ReadStatus.Ok or ReadStatus.NeedMore ? null : "invalid response";
        return status == ReadStatus.Ok;
    }

    private void Forget(ulong sequence)
    {
        _open.Remove(sequence);
        _forgottenMax = Math.Max(_forgottenMax, sequence);
    }

    private ulong Begin(RpcCommand command, ulong stopped)
    {
        _sequenceLast++;
        _open.Add(_sequenceLast, new OpenCall(command, stopped));
        RpcWriter.Write(_output, new RequestHeader(command.Name, _sequenceLast));
        return _sequenceLast;
    }

    private sealed class OpenCall(RpcCommand command, ulong stopped)
    {
        public RpcCommand Command => command;

        /// <summary>The stream that the request stops; 0 for none.</summary>
        public ulong Stopped => stopped;

        public RpcResponseForm Next { get; set; } = command.Response;
    }
}
