using System;
using Serf.Primitives;

namespace Serf.Cluster;

// The steps before a shutdown, in their order (docs/operations.md#stop-an-agent).
internal abstract partial class ClusterNode
{
    /// <summary>
    /// Takes no further work, and waits until the extensions have finished theirs or handed it over. Call this before
    /// a leave or a shutdown, or work may run again, or stay behind on this node.
    /// </summary>
    /// <param name="limit">How long to wait for the handlers.</param>
    /// <param name="onCompleted">Runs at once if there is nothing to wait for.</param>
    /// <param name="retires">See <see cref="BeginLeave"/>.</param>
    public void FinishWork(TimeSpan limit, Action<Instant> onCompleted, Instant now, bool retires = false)
    {
        _node.IsStopping = true;
        _membership.Intents.BeginStop(now);
        InTurn((extension, next, at) => extension.FinishWork(limit, retires, next, at), onCompleted, now);
    }

    /// <summary>An extension keeps the stopping node up, whatever the others have finished.</summary>
    public bool StaysUp(Instant now) => Array.Exists(_extensions, extension => extension.KeepsNodeUp(now));

    /// <param name="retires">The node will not return. Otherwise its lifetime decides whether it is expected.</param>
    public void BeginLeave(CallCompleted onCompleted, Instant now, bool retires = false)
    {
        InTurn(
            static (extension, next, at) => extension.BeforeLeave(next, at),
            start => _operations.Leave.Begin(retires, OnLeft, start), now);

        void OnLeft(string? error, int count, Instant left) => InTurn(
            static (extension, next, at) => extension.AfterLeave(next, at),
            end => onCompleted(error, count, end), left);
    }

    /// <summary>
    /// The event store takes no further event of this node. Without that, an event would run although its sender has
    /// lost the connection, and is going to send it again. Call this once, also if the node has shut itself down.
    /// </summary>
    /// <param name="onClosed">Runs when each call of <see cref="Send"/> so far has completed.</param>
    public void CloseEvents(Action onClosed, Instant now)
    {
        _sender.Close(now);
        if (_events.Stored is { } stored)
        {
            stored.Close(onClosed, now);
        }
        else
        {
            onClosed();
        }
    }

    // Each extension begins its step when the one before it has ended its own.
    private void InTurn(
        Action<INodeExtension, Action<Instant>, Instant> step, Action<Instant> onCompleted, Instant now, int index = 0)
    {
        if (index == _extensions.Length)
        {
            onCompleted(now);
            return;
        }

        step(_extensions[index], at => InTurn(step, onCompleted, at, index + 1), now);
    }
}
