using System;

namespace Serf.Cluster.Signing;

/// <summary>
/// When a run may begin, in milliseconds since 1970. If this node's clock is far outside, that clock may be what is
/// wrong, so the event is <i>in doubt</i> (<c>docs/protocol/signatures.md#wrong-clocks</c>).
/// </summary>
internal readonly record struct Validity(long From, long Until)
{
    public static Validity Always => new(long.MinValue, long.MaxValue);

    public static Validity Of(Signature signature) =>
        new(signature.SignedAt - SignatureGate.LeadMillisecondsMax, signature.ExpiresAt);

    public Validity EndingBy(long until) => this with { Until = Math.Min(Until, until) };

    public bool IsEarlyAt(long wallTime) => wallTime < From;

    /// <summary>It has ended longer ago than clocks may differ.</summary>
    public bool IsLongOverAt(long wallTime) => wallTime - SignatureGate.LeadMillisecondsMax > Until;

    public bool IsInDoubtAt(long wallTime) => IsEarlyAt(wallTime) || IsLongOverAt(wallTime);
}
