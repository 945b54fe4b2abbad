using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Delivery;

/// <summary>The decisions of an extension about its own events, which are not for handlers.</summary>
internal interface IDeliveryRules
{
    /// <summary>Checks the signature of an event that has just arrived.</summary>
    /// <returns>Null if it needs none.</returns>
    Admission? AdmitArrival(SignatureGate gate, UserEvent userEvent, Instant now);

    /// <summary>Checks the signature of an event that was read from the store.</summary>
    /// <returns>Null if it needs none.</returns>
    Admission? AdmitStored(SignatureGate gate, UserEvent userEvent);

    /// <param name="userEvent">It is for this node, and has no rejection.</param>
    /// <returns>Null for the kind that an event for handlers would have.</returns>
    DeliveryKind? DeliveryOf(UserEvent userEvent);

    /// <summary>The store cannot write an event of another node, which waits for room on the disk.</summary>
    void OnUnwritten(UserEvent userEvent, string error);
}
