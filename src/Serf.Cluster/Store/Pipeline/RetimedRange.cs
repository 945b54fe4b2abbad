namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// Early events of this node that other nodes know under later Lamport times. The records that say so for
/// each event can be lost with a file. The head keeps the range, so that the node still recognises them.
/// </summary>
/// <param name="Sender">This node at that time, as in <see cref="EventOrigin.Sender"/>.</param>
/// <param name="From">The first time, as other nodes know it.</param>
/// <param name="End">The first time after the range.</param>
/// <param name="Shift">See <see cref="UnsentRange.Shift"/>. At most <paramref name="From"/>.</param>
internal readonly record struct RetimedRange(uint Sender, ulong From, ulong End, ulong Shift)
{
    /// <summary>Whether other nodes know this stored event under a time in the range.</summary>
    public bool Covers(UserEvent stored) =>
        stored.Origin.Sender == Sender && stored.LamportTime >= From - Shift && stored.LamportTime < End - Shift;

    /// <returns>The event as this node has stored it; null if it is not in the range.</returns>
    public UserEvent? AsStored(UserEvent sent) =>
        sent.Origin.Sender == Sender && sent.LamportTime >= From && sent.LamportTime < End
            ? new UserEvent(sent.LamportTime - Shift, sent.WireName, sent.Payload, sent.Coalesce)
            {
                Origin = sent.Origin,
                Sender = sent.Sender,
                AcceptedAt = sent.AcceptedAt,
            }
            : null;
}
