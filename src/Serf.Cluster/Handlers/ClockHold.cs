using System;
using Serf.Cluster.Signing;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Decides whether a run waits because this node's clock may be wrong
/// (<c>docs/protocol/signatures.md#wrong-clocks</c>). A run that does not wait still gets all checks.
/// </summary>
/// <param name="ageMax">No run begins for an older event; zero for no limit.</param>
/// <param name="wallTime">Milliseconds since 1970.</param>
/// <param name="isOutvoted">See <see cref="SignatureGate.IsClockOutvoted"/>.</param>
internal readonly struct ClockHold(TimeSpan ageMax, long wallTime, bool isOutvoted, IRunRules? rules = null)
{
    // Either this node's clock or the signer's is wrong, and somebody may have to set it.
    private static readonly TimeSpan _earlyMax = TimeSpan.FromHours(1);

    // Most such events have truly expired. This is enough for a clock that is set over the network after a boot.
    private static readonly TimeSpan _lateMax = TimeSpan.FromMinutes(10);

    // Another machine's clock, or a backlog of expired events, must not hold up the events that can run.
    private static readonly TimeSpan _blockingMax = TimeSpan.FromSeconds(20);

    public bool Doubts(UserEvent userEvent) => ValidityOf(userEvent).IsInDoubtAt(wallTime);

    /// <inheritdoc cref="IRunRules.IsUrgent"/>
    public bool IsUrgent(UserEvent userEvent) => rules?.IsUrgent(userEvent) == true;

    /// <summary>Whether an event that other nodes can run goes back to them.</summary>
    /// <param name="age">By the monotonic clock; the highest value if only the wall clock can tell.</param>
    public bool HoldsShared(UserEvent userEvent, TimeSpan age)
    {
        Validity validity = ValidityOf(userEvent);
        if (validity.IsEndInDoubtAt(wallTime))
        {
            return age.TotalMilliseconds < validity.Until - userEvent.AgesFrom;
        }

        return validity.IsEarlyAt(wallTime);
    }

    /// <summary>
    /// Whether urgent events run ahead of the held event. They are never held, so they say nothing about the clock.
    /// </summary>
    public static bool LetsUrgentPass(TimeSpan heldFor) => heldFor >= _blockingMax;

    /// <summary>Whether a stored event that is in doubt goes on waiting, with the handler's later events.</summary>
    /// <param name="heldFor">How long the handler has been waiting for the clock.</param>
    public bool HoldsStored(UserEvent userEvent, StoredEventQueue queue, TimeSpan heldFor)
    {
        bool isEarly = ValidityOf(userEvent).IsEarlyAt(wallTime);
        if (heldFor >= (isEarly ? _earlyMax : _lateMax))
        {
            return false;
        }

        // A clock that most members contradict cannot tell which of the later events are valid.
        if (heldFor < _blockingMax || isOutvoted)
        {
            return true;
        }

        // After a long downtime, valid events follow the expired ones that fill the memory.
        if (!isEarly && queue.IsBehind)
        {
            return false;
        }

        foreach (HandlerInvocation later in queue.Waiting)
        {
            if (IsValid((UserEvent)later.Event))
            {
                return false;
            }
        }

        return true;
    }

    // The time of an unsigned event says as much about the clocks as that of a signed one.
    private bool IsValid(UserEvent later)
    {
        if (later.Admission is { Rejection: not null, IsInDoubt: false })
        {
            return false;
        }

        // An urgent event that cannot pass replaces an earlier event of its name.
        if (IsUrgent(later))
        {
            return true;
        }

        return !Doubts(later) && later.SentAt <= wallTime + SignatureGate.LeadMillisecondsMax;
    }

    private Validity ValidityOf(UserEvent userEvent)
    {
        // No clock helps an event that is refused for another reason.
        if (userEvent is { Admission: { Rejection: not null, IsInDoubt: false } })
        {
            return Validity.Always;
        }

        long sentAt = userEvent.AgesFrom;
        Validity validity = (userEvent.Admission?.Validity ?? Validity.Always).EndingBy(userEvent.ExpiresAt, sentAt);
        return ageMax > TimeSpan.Zero && sentAt != 0
            ? validity.EndingBy(sentAt + (long)ageMax.TotalMilliseconds, sentAt)
            : validity;
    }
}
