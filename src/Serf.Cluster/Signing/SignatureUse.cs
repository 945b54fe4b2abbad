using Serf.Primitives;

namespace Serf.Cluster.Signing;

/// <summary>A record of <see cref="UsedSignatures"/>, with the four fields of its file.</summary>
/// <param name="last">The expiry, which only a request needs; or else see <see cref="StoredAt"/>.</param>
internal sealed class SignatureUse(ulong fingerprint, ulong place, long signedAt, long last)
{
    /// <summary>In a place: the event was in doubt. Releases before 1.20 therefore take it for a replay.</summary>
    public const ulong DoubtBit = 1UL << 62;

    /// <summary>In a place: it is the hash of a job's ID. No store has that many events.</summary>
    public const ulong JobBit = 1UL << 63;

    // In the last field: it is a position.
    private const long StoredBit = 1L << 62;

    // The expired signature of a request is kept this long, in case the clock is set back.
    private const long GraceMilliseconds = 24 * 60 * 60 * 1000;

    public ulong Fingerprint => fingerprint;

    public ulong Position => WasInDoubt ? place & ~DoubtBit : place;

    public bool WasInDoubt => place != Store.EventStore.NoPosition && (place & DoubtBit) != 0;

    public long SignedAt => signedAt;

    /// <summary>Where the event store has or had the event; null for nowhere.</summary>
    public ulong? StoredAt
    {
        get
        {
            if (last >= StoredBit)
            {
                return last == long.MaxValue ? null : (ulong)(last - StoredBit);
            }

            return place < JobBit ? Position : null;
        }

        set => last = value is { } position ? StoredBit + (long)position : long.MaxValue;
    }

    /// <summary>See <see cref="NameFloors"/>. The file does not have it.</summary>
    public int Group { get; init; }

    /// <summary>The agent's run time when it got the signature; 0 if an earlier agent did.</summary>
    public long KnownSince { get; init; }

    // The signature of an event stays after its expiry, or a retry could renew its replay as a job.
    private bool IsOfRequest =>
        place == Store.EventStore.NoPosition && last - signedAt <= Signature.RequestLimit.TotalMilliseconds;

    // The monotonic clock must agree, because a wall clock that is ahead will be set back.
    public bool IsObsolete(long wallTime, long runTime) => IsOfRequest && last + GraceMilliseconds <= wallTime
        && runTime - KnownSince >= last - signedAt + SignatureGate.LeadMillisecondsMax;

    public void Write(ByteBuffer output)
    {
        Varint.WriteFixed(fingerprint, sizeof(ulong), output);
        Varint.WriteFixed(place, sizeof(ulong), output);
        Varint.WriteFixed((ulong)signedAt, sizeof(ulong), output);
        Varint.WriteFixed((ulong)last, sizeof(ulong), output);
    }
}
