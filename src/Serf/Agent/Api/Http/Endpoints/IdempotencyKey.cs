using System;
using Serf.Cluster;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;

namespace Serf.Agent.Api.Http.Endpoints;

/// <summary>
/// The header <c>Idempotency-Key</c> of one event. Earlier releases ignore it, so a key that cannot be used is no
/// error: the event is sent without it, and the answer has a warning.
/// </summary>
internal sealed class IdempotencyKey(HttpRequest request)
{
    private EventRejection? _unusable = RejectionOf(request);

    /// <summary>The event was sent with the key, or is a repeat by it.</summary>
    public bool IsUsed => request.KeyCount > 0 && _unusable is null;

    /// <inheritdoc cref="IClientAgent.Publish"/>
    public void Publish(IClientAgent agent, EventRequest order, Action<EventReceipt, EventRejection?> sent)
    {
        if (!IsUsed)
        {
            agent.Publish(order, sent);
            return;
        }

        agent.Publish(order with { Key = request.Key }, (receipt, rejection) =>
        {
            if (rejection is { Kind: EventRejectionKind.UnusableKey })
            {
                _unusable = rejection;
                agent.Publish(order, sent);
            }
            else
            {
                sent(receipt, rejection);
            }
        });
    }

    /// <param name="warning">Null for none.</param>
    public string? AddWarningTo(string? warning)
    {
        if (_unusable is null)
        {
            return warning;
        }

        string own = "a repeat would be sent again, because " + _unusable.Text;
        return warning is null ? own : $"{warning}; {own}";
    }

    private static EventRejection? RejectionOf(HttpRequest request)
    {
        if (request.KeyCount > 1)
        {
            return EventRejection.OfKey("the header Idempotency-Key comes twice");
        }

        if (request.KeyCount == 1 && request.Key.IsEmpty)
        {
            return EventRejection.OfKey("the header Idempotency-Key is empty");
        }

        return null;
    }
}
