using System;

namespace Serf.Cluster.Signing;

/// <summary>
/// The time limit of an event's signature, which also tells whether its sender has set a deadline: a default limit
/// is a number of whole days, and a deadline never is (<c>docs/protocol/signatures.md#renewing-a-job</c>).
/// </summary>
internal static class SignatureLimit
{
    /// <summary>The limit of a signature that nobody has asked for.</summary>
    /// <param name="storeAge">How long the event store keeps events.</param>
    public static TimeSpan Covering(TimeSpan storeAge) =>
        TimeSpan.FromDays(Math.Clamp(Math.Ceiling(storeAge.TotalDays), 1, Signature.LimitMax.Days));

    /// <summary>The limit for <c>-expires</c>.</summary>
    public static TimeSpan OfDeadline(TimeSpan time) => IsWholeDays(time) ? time - TimeSpan.FromSeconds(1) : time;

    /// <summary>The limit for a delayed job. It is a number of whole days only if the given one is.</summary>
    /// <param name="limit">That of the same job without a delay.</param>
    /// <returns>Only a deadline can exceed <see cref="Signature.LimitMax"/>.</returns>
    public static TimeSpan WithDelay(TimeSpan limit, TimeSpan delay)
    {
        if (delay == TimeSpan.Zero)
        {
            return limit;
        }

        TimeSpan sum = limit + delay;
        return IsWholeDays(limit) ? Covering(sum) : OfDeadline(TimeSpan.FromSeconds(Math.Ceiling(sum.TotalSeconds)));
    }

    /// <summary>Whether a signed retry starts the time limit of a job again.</summary>
    public static bool IsRenewable(UserEvent job)
    {
        if (job.Signature is not { } signature || job.Origin.Lifetime > 0)
        {
            return false;
        }

        // Only the library signs a sender mark, and it has one limit for all its jobs.
        return IsWholeDays(signature.Limit) || SenderMark.IsIn(job.WireName.Span);
    }

    private static bool IsWholeDays(TimeSpan time) => time.Ticks % TimeSpan.TicksPerDay == 0;
}
