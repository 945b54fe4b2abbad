using System;
using Serf.Primitives;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>What the current request of one connection has of the <see cref="HttpRoom"/>, or waits for.</summary>
internal sealed class HttpTurn(HttpRoom room)
{
    private Allowance.Share? _wait;
    private Allowance.Share? _body;
    private Instant _waitEnd;

    /// <summary>The request must not be read or answered yet.</summary>
    public bool IsQueued => _wait is { IsGranted: false } || _body is { IsGranted: false };

    public bool HasLargeBody => _body is { IsGranted: true };

    /// <param name="wait">How long the request wants to follow the runs of an event.</param>
    public void AskForWait(TimeSpan wait, Instant now)
    {
        _wait = room.Waits.Ask(1);

        // The sum of a longer time could overflow.
        _waitEnd = now + (wait < TimeSpan.FromDays(1) ? wait : TimeSpan.FromDays(1));
    }

    /// <summary>The request has spent its whole wait in the queue, or the queue is too long.</summary>
    public bool IsRefused(Instant now) => _wait is { IsGranted: false } && (now >= _waitEnd || room.HasTooManyWaits);

    /// <summary>Asks for memory, unless the request has done so. It holds none while it is queued for a wait.</summary>
    public void AskForBody(int size)
    {
        if (!IsQueued)
        {
            _body ??= room.Bodies.Ask(size);
        }
    }

    /// <summary>The body is no longer in memory.</summary>
    public void EndBody()
    {
        _body?.Return();
        _body = null;
    }

    public void End()
    {
        EndBody();
        _wait?.Return();
        _wait = null;
    }
}
