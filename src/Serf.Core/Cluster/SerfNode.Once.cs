using System;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

// The calls and messages of `serf once`.
public sealed partial class SerfNode
{
    private readonly OnceDesk _once;

    /// <summary>Asks the voters which call may start the command of a key.</summary>
    /// <returns>Null, or the reason why the call was refused. The client gets no result then.</returns>
    public string? BeginOnce(in OnceOrder order, OnceClient client, Instant now) =>
        _once.Begin(order, client, now);

    /// <returns>False if the message cannot be decoded.</returns>
    private bool TryHandleVote(SerfMessageType type, ReadOnlySpan<byte> body)
    {
        switch (type)
        {
            case SerfMessageType.VoteRequest when VoteRequest.Read(body) is { } request:
                _once.Hear(request);
                return true;
            case SerfMessageType.VoteAnswer when VoteAnswer.Read(body) is { } answer:
                _once.Hear(answer);
                return true;
            default:
                return false;
        }
    }
}
