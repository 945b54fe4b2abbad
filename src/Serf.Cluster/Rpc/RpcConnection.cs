using System;
using System.Diagnostics.CodeAnalysis;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Cluster.Rpc;

/// <summary>
/// One RPC connection as its commands see it: the request that is handled, and the ways to answer. Nothing is sent
/// after its end.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "MarkClosed gives all back")]
internal abstract class RpcConnection(IClientHost host, IRpcOutput output)
{
    private readonly ByteBuffer _unit = new();

    public IClientHost Host => host;

    /// <inheritdoc cref="IRpcOutput.ClientText"/>
    public string ClientText => output.ClientText;

    /// <summary>The number of the current command.</summary>
    public ulong Sequence { get; protected set; }

    /// <summary>The time of the current command.</summary>
    public Instant Now { get; protected set; }

    public bool IsClosed { get; private set; }

    /// <summary>Null if the client has sent none, or an unknown one.</summary>
    protected RpcCommand? Command { get; set; }

    /// <summary>Converts a time of a request. One that is not zero must not round to zero, the default.</summary>
    public static TimeSpan Duration(long nanoseconds)
    {
        long ticks = nanoseconds / TimeSpan.NanosecondsPerTick;
        return new TimeSpan(ticks == 0 ? Math.Sign(nanoseconds) : ticks);
    }

    /// <summary>From now on, any other command is answered with <paramref name="refusal"/>.</summary>
    public abstract void AllowOnly(RpcCommand command, string refusal);

    /// <summary>Begins an asynchronous command. Later commands wait for it.</summary>
    /// <param name="reply">Called with the error and the number. Without it, the reply has no body.</param>
    public abstract CallCompleted Begin(Action<string?, int>? reply = null);

    /// <summary>Begins an asynchronous command that has a result of its own type.</summary>
    public Action<TResult> Begin<TResult>(Action<TResult> reply)
    {
        TResult result = default!;
        CallCompleted onCompleted = Begin((_, _) => reply(result));
        return value =>
        {
            result = value;
            onCompleted(null, 0, host.Clock);
        };
    }

    /// <summary>Replies to the current command, without a body.</summary>
    public void Reply(string? error) => Reply(error, Sequence);

    public void Reply<TBody>(string? error, scoped in TBody body)
        where TBody : struct, IRecord, allows ref struct => Send(error, Sequence, body);

    /// <summary>Refuses the current command. Clients expect its body after any error that they do not know.</summary>
    public void Reject(string error)
    {
        if (Command?.Response == RpcResponseForm.Body)
        {
            Reply(error, default(EmptyReply));
        }
        else
        {
            Reply(error);
        }
    }

    /// <summary>Sends a reply with a body, or a record.</summary>
    public void Send<TBody>(string? error, ulong sequence, scoped in TBody body, bool isRecord = false)
        where TBody : struct, IRecord, allows ref struct
    {
        if (!IsClosed)
        {
            _unit.Clear();
            RpcWriter.Write(_unit, new ResponseHeader(error ?? "", sequence));
            RpcWriter.Write(_unit, body);
            output.Send(_unit.Written, isRecord);
        }
    }

    protected void Reply(string? error, ulong sequence, string? warning = null)
    {
        if (!IsClosed)
        {
            _unit.Clear();
            RpcWriter.Write(_unit, new ResponseHeader(error ?? "", sequence) { Warning = warning });
            output.Send(_unit.Written, record: false);
        }
    }

    protected void MarkClosed()
    {
        IsClosed = true;
        _unit.Dispose();
    }

    private readonly struct EmptyReply : IRecord
    {
        void IRecord.Visit<TFields>(ref TFields fields)
        {
        }
    }
}
