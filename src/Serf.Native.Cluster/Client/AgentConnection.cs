using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;

namespace Serf.Native.Client;

/// <summary>Receives the records of a stream or query on the connection's thread. It must not block.</summary>
/// <returns>False if no more records are wanted.</returns>
internal delegate bool RecordReader(byte[] body);

/// <summary>
/// One connection to an agent. Any thread may send. A thread of its own reads, because HashiCorp Serf silently drops
/// the records of a client that waits for a busy thread pool. No code of the application runs on that thread.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The thread releases everything when it ends")]
internal sealed class AgentConnection
{
    // How often a silent connection looks at the time, and at bytes that did not fit into the socket.
    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private readonly IAgentSocket _socket;
    private readonly AgentAddress _address;
    private readonly RpcClientProtocol _protocol = new();
    private readonly ByteBuffer _unsent = new();
    private readonly Dictionary<ulong, TaskCompletionSource<RpcResponse>> _replies = [];
    private readonly Dictionary<ulong, RecordReader> _readers = [];
    private readonly TaskCompletionSource<ClusterException> _closed =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private ClusterException? _failure;
    private long _silenceTicksMax;

    private AgentConnection(IAgentSocket socket, AgentAddress address)
    {
        (_socket, _address) = (socket, address);
        new Thread(Run) { IsBackground = true, Name = "Serf client" }.UnsafeStart();
    }

    /// <summary>Ends with the reason, after the last record has been passed on.</summary>
    public Task<ClusterException> Closed => _closed.Task;

    /// <summary>Connects, makes the handshake, and authenticates if there is a token.</summary>
    public static async Task<AgentConnection> OpenAsync(
        AgentAddress address, string token, TimeSpan timeout, CancellationToken cancel)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout);
        AgentConnection? connection = null;
        try
        {
            connection = new(await address.ConnectAsync(limit.Token).ConfigureAwait(false), address);
            AgentErrors.Check(await connection.Call(RpcCommands.Handshake, new(RpcNames.Version))
                .WaitAsync(limit.Token).ConfigureAwait(false));
            if (token.Length > 0)
            {
                AgentErrors.Check(await connection.Call(RpcCommands.Auth, new(ByteString.FromText(token)))
                    .WaitAsync(limit.Token).ConfigureAwait(false));
            }

            return connection;
        }
        catch (Exception exception)
        {
            connection?.Close();
            cancel.ThrowIfCancellationRequested();
            if (exception is SocketException or OperationCanceledException)
            {
                string reason = exception is SocketException failure ? address.Describe(failure) : NoAnswer(timeout);
                throw AgentErrors.Unreachable($"Cannot connect to the agent at {address}: {reason}", exception);
            }

            throw;
        }
    }

    /// <exception cref="ClusterException">The body is not a <typeparamref name="TRecord"/>.</exception>
    public static TRecord Read<TRecord>(byte[] body)
        where TRecord : struct, IRecord =>
        WireCodec.Read(body, out TRecord record) == ReadStatus.Ok ? record : throw AgentErrors.InvalidBody();

    /// <summary>
    /// From now on, closes the connection if the agent stays silent although it is asked. Only for a connection
    /// without slow commands, which would delay the question.
    /// </summary>
    public void WatchAgent(TimeSpan timeout) => Volatile.Write(ref _silenceTicksMax, timeout.Ticks);

    /// <returns>The reply, which may be an error. The task fails if the connection ends first.</returns>
    public Task<RpcResponse> Call(RpcCommand command)
    {
        lock (_lock)
        {
            return _failure is null ? Await(_protocol.Send(command), null) : Failed();
        }
    }

    /// <inheritdoc cref="Call(RpcCommand)"/>
    /// <param name="reader">Receives the records that follow the reply.</param>
    public Task<RpcResponse> Call<TRequest>(
        RpcCommand<TRequest> command, in TRequest request, RecordReader? reader = null)
        where TRequest : struct, IRecord
    {
        AgentErrors.CheckSize(command, request);
        lock (_lock)
        {
            return _failure is null ? Await(_protocol.Send(command, request), reader) : Failed();
        }
    }

    /// <summary>Stops a stream. Its reader gets no more records.</summary>
    public Task<RpcResponse> Stop(ulong stream)
    {
        lock (_lock)
        {
            _readers.Remove(stream);
            return Call(RpcCommands.Stop, new(stream));
        }
    }

    /// <summary>Does nothing in the agent. The reply shows that all earlier commands have taken effect.</summary>
    public Task<RpcResponse> Ping() => Stop(0);

    public void Close() => Close("it was closed");

    private static string NoAnswer(TimeSpan timeout) =>
        FormattableString.Invariant($"no answer within {timeout.TotalSeconds:0.###} s");

    // Callers that have stopped waiting must not cause an UnobservedTaskException in the application.
    private static void Fail(TaskCompletionSource<RpcResponse> reply, ClusterException failure)
    {
        reply.SetException(AgentErrors.Unreachable(failure.Message, failure.InnerException));
        _ = reply.Task.Exception;
    }

    private Task<RpcResponse> Failed()
    {
        TaskCompletionSource<RpcResponse> reply = new();
        Fail(reply, _failure!);
        return reply.Task;
    }

    private Task<RpcResponse> Await(ulong sequence, RecordReader? reader)
    {
        TaskCompletionSource<RpcResponse> reply = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _replies.Add(sequence, reply);
        if (reader is not null)
        {
            _readers.Add(sequence, reader);
        }

        // Behind bytes that did not fit, the thread sends.
        bool isFirst = _unsent.Length == 0;
        _unsent.Write(_protocol.Outgoing);
        _protocol.Sent();
        if (isFirst)
        {
            Flush();
        }

        return reply.Task;
    }

    private void Flush()
    {
        if (_failure is null && _unsent.Length > 0)
        {
            _unsent.Consume(_socket.Send(_unsent.Written, out SocketError error));
            if (error is not (SocketError.Success or SocketError.WouldBlock))
            {
                Close(new SocketException((int)error).Message);
            }
        }
    }

    private void Close(string reason, Exception? cause = null)
    {
        lock (_lock)
        {
            if (_failure is not null)
            {
                return;
            }

            _failure = AgentErrors.Unreachable($"The connection to the agent at {_address} has ended: {reason}", cause);
            try
            {
                // Wakes the thread.
                _socket.Shutdown();
            }
            catch (SocketException)
            {
                // The agent has reset the connection.
            }
        }
    }

    private void Run()
    {
        try
        {
            Receive();
        }
        catch (Exception exception)
        {
            // An exception that left this thread would end the application.
            Close(exception.Message, exception);
        }

        lock (_lock)
        {
            foreach (TaskCompletionSource<RpcResponse> reply in _replies.Values)
            {
                Fail(reply, _failure!);
            }

            _replies.Clear();
            _readers.Clear();
            _socket.Dispose();
            _protocol.Dispose();
            _unsent.Dispose();
        }

        _closed.SetResult(_failure!);
    }

    private void Receive()
    {
        byte[] buffer = new byte[64 * 1024];

        // Counts only the time in which this thread has listened, so a pause of this process blames no agent.
        TimeSpan silence = TimeSpan.Zero;
        bool isAsked = false;
        while (Volatile.Read(ref _failure) is null)
        {
            long start = Stopwatch.GetTimestamp();
            if (_socket.Poll(_tick))
            {
                (silence, isAsked) = (TimeSpan.Zero, false);
                int size = _socket.Receive(buffer, out SocketError error);
                if (size > 0)
                {
                    Take(buffer.AsSpan(0, size));
                }
                else if (error != SocketError.WouldBlock)
                {
                    bool isEnd = error == SocketError.Success;
                    Close(isEnd ? "the agent closed it" : new SocketException((int)error).Message);
                }
            }
            else if (new TimeSpan(Volatile.Read(ref _silenceTicksMax)) is { Ticks: > 0 } timeout)
            {
                silence += new TimeSpan(Math.Min(Stopwatch.GetElapsedTime(start).Ticks, 2 * _tick.Ticks));
                if (isAsked && silence >= timeout)
                {
                    Close(NoAnswer(timeout));
                }
                else if (!isAsked && silence >= timeout / 4)
                {
                    (silence, isAsked) = (TimeSpan.Zero, true);
                    _ = Ping();
                }
            }

            lock (_lock)
            {
                Flush();
            }
        }
    }

    private void Take(ReadOnlySpan<byte> bytes)
    {
        lock (_lock)
        {
            _protocol.Receive(bytes);
        }

        while (TakeRecord(out RecordReader? reader) is { } record)
        {
            // Outside the lock, because readers take other locks.
            if (!reader!(record.Body))
            {
                lock (_lock)
                {
                    _readers.Remove(record.Sequence);
                }
            }
        }

        if (_protocol.Error is { } error)
        {
            Close(error);
        }
    }

    // Completes the calls whose replies come before the next wanted record.
    private RpcResponse? TakeRecord(out RecordReader? reader)
    {
        lock (_lock)
        {
            while (_protocol.TryTake(out RpcResponse? response))
            {
                if (response!.IsRecord)
                {
                    if (_readers.TryGetValue(response.Sequence, out reader))
                    {
                        return response;
                    }
                }
                else if (_replies.Remove(response.Sequence, out TaskCompletionSource<RpcResponse>? reply))
                {
                    if (response.Error.Length > 0)
                    {
                        _readers.Remove(response.Sequence);
                    }

                    reply.SetResult(response);
                }
            }

            reader = null;
            return null;
        }
    }
}
