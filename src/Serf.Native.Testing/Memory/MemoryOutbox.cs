using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Native.Front;
using Serf.Primitives;

namespace Serf.Native.Memory;

/// <summary>The events that a <see cref="MemoryAgent"/> sends for hosted handlers, one after the other.</summary>
internal sealed class MemoryOutbox(MemoryHost host, SerfNode node)
{
    private static readonly TimeSpan _overloadPause = TimeSpan.FromMilliseconds(10);

    private readonly Queue<(OutgoingEvent Event, Action<Exception?> End)> _waiting = [];

    public Instant NextDeadline { get; private set; } = Instant.Never;

    public bool IsEmpty => _waiting.Count == 0;

    /// <param name="end">Receives null, or why the event was not sent.</param>
    public void Add(OutgoingEvent outgoing, Action<Exception?> end)
    {
        if (IsEmpty)
        {
            NextDeadline = host.Now;
        }

        _waiting.Enqueue((outgoing, end));
    }

    public void Advance(Instant now)
    {
        if (NextDeadline <= now)
        {
            NextDeadline = Instant.Never;
            OutgoingEvent next = _waiting.Peek().Event;
            ByteString name = next.Target?.AddTo(next.Name) ?? next.Name;
            node.SendUserEvent(name.Span, next.Payload, next.Coalesce, lifetime: 0, OnSent, now);
        }
    }

    /// <summary>The agent has ended.</summary>
    public void Close()
    {
        while (!IsEmpty)
        {
            _waiting.Dequeue().End(new ClusterException(ClusterError.NodeFailed, "The node's agent has ended."));
        }
    }

    private void OnSent(EventId id, EventRejection? rejection)
    {
        if (rejection is { Kind: EventRejectionKind.Overload })
        {
            NextDeadline = host.Now + _overloadPause;
            return;
        }

        (OutgoingEvent sent, Action<Exception?> end) = _waiting.Dequeue();
        NextDeadline = IsEmpty ? Instant.Never : host.Now;
        end(rejection is null ? null : ClusterErrors.Invalid(sent, rejection.Text));
    }
}
