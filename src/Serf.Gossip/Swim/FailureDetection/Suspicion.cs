using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Swim.FailureDetection;

/// <summary>The time that a suspect has left (<c>docs/protocol/membership.md#suspicion-timer</c>). It shrinks
/// with every independent accuser.</summary>
internal sealed class Suspicion : DeadlineEntry
{
    private readonly List<ByteString> _accusers = [];
    private readonly int _confirmationCountMax;
    private readonly TimeSpan _min;
    private readonly TimeSpan _max;
    private readonly TimeSpan _noticeTime;
    private Instant _start;
    private LagExtension _allowance;

    public Suspicion(
        SwimMember member, ReadOnlySpan<byte> from, int nodeCount, SwimOptions options, LocalLag lag, Instant now)
    {
        Member = member;
        _confirmationCountMax = ConfirmationsExpected(options.SuspicionMultiplier, nodeCount);
        _min = MinTimeout(options.SuspicionMultiplier, nodeCount, options.ProbeInterval);
        _max = _min * Math.Max(1, options.SuspicionMaxTimeoutMultiplier);
        _noticeTime = options.WatchesNeighbour ? options.ProbeTimeout : TimeSpan.Zero;
        NoticeEnd = _noticeTime > TimeSpan.Zero ? null : now;
        _start = now;
        _allowance = new LagExtension(lag, _max);
        _accusers.Add(ByteString.Copy(from));
    }

    public SwimMember Member { get; }

    public int ConfirmationCount => _accusers.Count - 1;

    /// <summary>Fewer members have confirmed the suspicion than the shortest time needs.</summary>
    public bool IsShort => ConfirmationCount < _confirmationCountMax;

    /// <summary>
    /// Another address at which a node with the suspect's name answers, or none. It outweighs any accuser.
    /// </summary>
    public NodeAddress Rival { get; set; }

    /// <summary>When the suspect is to be declared dead.</summary>
    public Instant Due => _confirmationCountMax < 1 || !Rival.IsNone
        ? _start + _min
        : _start + Remaining(ConfirmationCount, _confirmationCountMax, TimeSpan.Zero, _min, _max);

    /// <summary>
    /// The end of the suspect's last chance to refute; null until that has begun. Without it, a late
    /// confirmation would end the suspicion at once, even while the refutation is on its way.
    /// </summary>
    public Instant? NoticeEnd { get; private set; }

    /// <summary>When the last chance begins, and after that, when the timer expires.</summary>
    public Instant NextAt => NoticeEnd is { } end ? Instant.Max(Due, end) : Due + -_noticeTime;

    public void BeginNotice(Instant now) => NoticeEnd = now + _noticeTime;

    /// <summary>Called when the timer expires.</summary>
    /// <returns>True if the suspect gets more time, because this node may have missed its
    /// refutation.</returns>
    public bool Extend()
    {
        TimeSpan extension = _allowance.Take();
        _start += extension;
        return extension > TimeSpan.Zero;
    }

    public bool IsBegunBy(ByteString name) => _accusers[0] == name;

    /// <returns>True if the accuser is a new one, and shortens the time.</returns>
    public bool Confirm(ReadOnlySpan<byte> from)
    {
        if (!IsShort || Includes(from))
        {
            return false;
        }

        _accusers.Add(ByteString.Copy(from));
        return true;
    }

    public bool Includes(ReadOnlySpan<byte> accuser)
    {
        foreach (ByteString known in _accusers)
        {
            if (known.Equals(accuser))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The remaining time of a suspicion; zero or less once it has expired.</summary>
    public static TimeSpan Remaining(int count, int countMax, TimeSpan elapsed, TimeSpan min, TimeSpan max)
    {
        double share = Math.Log(count + 1.0) / Math.Log(countMax + 1.0);
        double seconds = max.TotalSeconds - (share * (max.TotalSeconds - min.TotalSeconds));

        // Whole milliseconds, as peers compute it. A finer value would expire here first.
        TimeSpan timeout = new((long)Math.Floor(1000.0 * seconds) * TimeSpan.TicksPerMillisecond);
        return (timeout < min ? min : timeout) - elapsed;
    }

    /// <summary>
    /// The confirmations needed to reach the minimum timeout; 0 in a cluster with too few members for them.
    /// </summary>
    public static int ConfirmationsExpected(int multiplier, int nodeCount)
    {
        int expected = multiplier - 2;
        return nodeCount - 2 < expected ? 0 : Math.Max(0, expected);
    }

    /// <summary>The shortest time of a suspicion in a cluster of <paramref name="nodeCount"/>.</summary>
    public static TimeSpan MinTimeout(int multiplier, int nodeCount, TimeSpan probeInterval)
    {
        double scale = Math.Max(1.0, Math.Log10(Math.Max(1.0, nodeCount)));
        Int128 ticks = (Int128)multiplier * (long)Math.Floor(1000.0 * scale) * probeInterval.Ticks / 1000;
        return new TimeSpan((long)Int128.Min(ticks, TimeSpan.MaxValue.Ticks / 1024));
    }
}
