using System;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Once;

/// <summary>A job of <c>serf once</c> that has periods. Times are milliseconds since 1970.</summary>
/// <param name="Name">See <see cref="OnceEnd.Name"/>.</param>
/// <param name="FirstSeenAt">When the node first heard of the job.</param>
internal sealed record OnceJob(string Name, long FirstSeenAt)
{
    /// <summary>No key is kept for longer.</summary>
    public static readonly TimeSpan PeriodMax = TimeSpan.FromDays(3650);

    private const long TimeMax = long.MaxValue / 2;

    // Long enough for somebody to see the alert, as for a failure.
    private static readonly TimeSpan _alertTime = TimeSpan.FromDays(7);

    /// <summary>Zero if it is not known.</summary>
    public TimeSpan Period { get; init; }

    /// <summary>When the node last heard of a call or a success.</summary>
    public long SeenAt { get; init; }

    /// <summary>0 for never.</summary>
    public long SucceededAt { get; init; }

    public static OnceJob Read(ref VarintReader fields) =>
        new(ByteText.FromBytes(fields.Text()), (long)fields.Number(TimeMax))
        {
            Period = TimeSpan.FromSeconds((long)fields.Number((ulong)PeriodMax.TotalSeconds)),
            SeenAt = (long)fields.Number(TimeMax),
            SucceededAt = (long)fields.Number(TimeMax),
        };

    /// <summary>A node cannot tell a job that was removed from one that is no longer started.</summary>
    public bool HasExpired(long now) => ((2 * Period) + _alertTime).TotalMilliseconds < now - SeenAt;

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(ByteText.ToBytes(Name), output);
        Varint.Write((ulong)FirstSeenAt, output);
        Varint.Write((ulong)Period.TotalSeconds, output);
        Varint.Write((ulong)SeenAt, output);
        Varint.Write((ulong)SucceededAt, output);
    }
}
