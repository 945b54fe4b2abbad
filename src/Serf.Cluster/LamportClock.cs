using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// A logical clock (Lamport, 1978; <c>docs/protocol/cluster.md#lamport-clocks</c>). Received times are
/// checked with <see cref="NodeContext.IsPlausible"/> before the clock witnesses them, so that it cannot
/// overflow.
/// </summary>
internal sealed class LamportClock
{
    /// <summary>
    /// A higher clock in a push/pull is clamped to this number. From here on, a single message may raise a
    /// clock only by <see cref="NodeContext.LamportHighStepMax"/>. Half of all times remain for a cluster whose clock a
    /// forger has driven up to here.
    /// </summary>
    public const ulong ValueMax = 1UL << 62;

    /// <summary>The time of the next message.</summary>
    public ulong Time { get; private set; }

    /// <summary>Moves the clock past a time that was seen.</summary>
    public void Witness(ulong time)
    {
        Invariant.Holds(time < Limits.LamportTimeMax);
        if (time >= Time)
        {
            Time = time + 1;
        }
    }

    /// <summary>Moves the clock up to the clock of a peer, as a state exchange reports it.</summary>
    /// <remarks>
    /// A clock above <see cref="ValueMax"/> is clamped to that limit instead of being refused.
    /// Forged messages may have driven up the clock of a cluster. A node that joins must come near enough to
    /// accept the cluster's messages, which then raise its clock further.
    /// </remarks>
    public void WitnessClock(ulong clock)
    {
        if (clock > 0)
        {
            Witness(Believed(clock) - 1);
        }
    }

    /// <summary>Leaves out the next time, and this many after it.</summary>
    /// <remarks>A snapshot may have put the clock at the end of its range, so these are no times to witness.</remarks>
    public void Skip(uint count) => Time += count + 1UL;

    /// <summary>Returns the time for a message of this node and moves past it.</summary>
    public ulong Increment() => Time++;

    internal static ulong Believed(ulong clock) => ulong.Min(clock, ValueMax);
}
