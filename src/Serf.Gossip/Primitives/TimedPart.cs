namespace Serf.Primitives;

/// <summary>
/// One part of a node. It owns its state and its timers; the node only asks when work is due. This is a class
/// and not an interface for speed, because the node asks all parts after each packet.
/// </summary>
internal abstract class TimedPart
{
    /// <summary>When <see cref="Advance"/> next has work; <see cref="Instant.Never"/> when idle.</summary>
    public virtual Instant Deadline => Instant.Never;

    /// <summary>
    /// Does the work that is due. Afterwards <see cref="Deadline"/> is later than <paramref name="now"/>,
    /// unless the work itself created more work.
    /// </summary>
    public virtual void Advance(Instant now)
    {
    }
}
