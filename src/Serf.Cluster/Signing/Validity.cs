using System;

namespace Serf.Cluster.Signing;

/// <summary>
/// When a run may begin, in milliseconds since 1970. If this node's clock is far outside, that clock may be what is
/// wrong, so the event is <i>in doubt</i> (<c>docs/protocol/signatures.md#wrong-clocks</c>).
/// </summary>
/// <param name="SentAt">When the time that ends at <paramref name="Until"/> has begun, by the sender's clock.</param>
internal readonly record struct Validity(long From, long Until, long SentAt)
{
    public static Validity Always => new(long.MinValue, long.MaxValue, long.MaxValue);

    public static Validity Of(Signature signature) =>
        new(signature.SignedAt - SignatureGate.LeadMillisecondsMax, signature.ExpiresAt, signature.SignedAt);

    /// <summary>A retry may wait in its queue for as long as its job, so its own short limit ends nothing.</summary>
    /// <param name="retry">The signature of the job's last retry; null for none.</param>
    public static Validity OfJob(UserEvent job, Signature? retry)
    {
        if (job.Signature is not { } signature)
        {
            return Always;
        }

        if (retry is null || retry.SignedAt < signature.SignedAt)
        {
            return Of(signature);
        }

        long renewedUntil = Math.Max(retry.SignedAt + (long)signature.Limit.TotalMilliseconds, retry.ExpiresAt);
        return SignatureLimit.IsRenewable(job)
            ? Of(retry) with { Until = renewedUntil }
            : Of(signature) with { From = Of(retry).From };
    }

    public Validity EndingBy(long until, long sentAt) => until < Until ? new(From, until, sentAt) : this;

    public bool IsEarlyAt(long wallTime) => wallTime < From;

    /// <summary>It has ended, and the event seems older than clocks may differ, as it would to a fast clock.</summary>
    public bool IsEndInDoubtAt(long wallTime) =>
        wallTime > Until && wallTime - SignatureGate.LeadMillisecondsMax > SentAt;

    public bool IsInDoubtAt(long wallTime) => IsEarlyAt(wallTime) || IsEndInDoubtAt(wallTime);
}
