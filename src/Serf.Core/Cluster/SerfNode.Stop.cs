using System;
using Serf.Primitives;

namespace Serf.Cluster;

// The last step before a shutdown (docs/operations.md#stop-an-agent).
internal sealed partial class SerfNode
{
    /// <summary>
    /// The event store takes no further event of this node. Without that, an event would run although its sender has
    /// lost the connection, and is going to send it again. Call this once, also if the node has shut itself down.
    /// </summary>
    /// <param name="onClosed">Runs when each call of <see cref="SendUserEvent"/> so far has completed.</param>
    public void CloseEvents(Action onClosed, Instant now)
    {
        _signedSender.Close(now);
        _largeJobs.FirstCopies.Close();
        _deposits.Close();
        if (_events.Stored is { } stored)
        {
            _delayedSender.Close(now);
            _keyedSender.Close(now);
            stored.Close(onClosed, now);
        }
        else
        {
            onClosed();
        }
    }
}
