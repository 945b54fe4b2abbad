using System;
using Serf.Primitives;

namespace Serf.Rpc.Server;

/// <summary>
/// The memory that the current request of one RPC connection has, or waits for (<c>docs/protocol/rpc.md#limits</c>).
/// </summary>
internal sealed class RequestMemory(Allowance bodies)
{
    /// <summary>A request up to this size needs no turn, so no plain event does.</summary>
    public const int SmallSizeMax = 16 * 1024;

    // While others wait, another SmallSizeMax bytes must arrive within this time.
    private static readonly TimeSpan _stallTime = TimeSpan.FromSeconds(10);

    private Allowance.Share? _share;
    private (int Size, Instant At) _progress;

    /// <summary>The connection must not be read yet.</summary>
    public bool IsQueued => _share is { IsGranted: false };

    /// <summary>A part of a request has arrived. Nothing says how long the rest is.</summary>
    public void RecordPart(int size, int sizeMax, Instant now)
    {
        if (_share is null && size > SmallSizeMax)
        {
            _share = bodies.Ask(sizeMax);
            _progress = (size, now);
        }
        else if (size >= _progress.Size + SmallSizeMax)
        {
            _progress = (size, now);
        }
    }

    /// <summary>Call this regularly while any request waits for memory.</summary>
    /// <returns>False if the request has stalled, and must give way.</returns>
    public bool TryKeep(Instant now)
    {
        // The time for the request to arrive begins with its turn.
        if (IsQueued)
        {
            _progress.At = now;
        }

        return _share is null || bodies.QueuedCount == 0 || now - _progress.At <= _stallTime;
    }

    /// <summary>The request is whole, and needs only its own size from now on.</summary>
    public void RecordWhole(int size) => _share?.Shrink(size);

    /// <returns>Null for a small request. The caller returns it when it has answered.</returns>
    public Allowance.Share? Detach()
    {
        Allowance.Share? share = _share;
        _share = null;
        return share;
    }
}
