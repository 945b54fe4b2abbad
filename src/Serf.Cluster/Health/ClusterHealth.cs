using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Swim;
using Fault = System.Collections.Generic.KeyValuePair<string, string>;

namespace Serf.Cluster.Health;

/// <summary>
/// Which members have a wrong clock, or cannot write, by their acks
/// (<c>docs/protocol/detection.md#clocks-and-disks</c>). It is shown to operators and signers, and can prolong the wait
/// for a clock (<see cref="SignatureGate.IsClockOutvoted"/>), but never allows a run.
/// </summary>
/// <param name="store">Null without an event store.</param>
internal sealed class ClusterHealth(NodeContext node, IMemberView members, MemberClocks clocks, StoreWriter? store)
{
    // Beyond that, a node stops its delayed jobs. It is far above the error of a measurement.
    private const long ToleranceMilliseconds = MemberClocks.ToleranceMilliseconds;

    // Of two clocks that disagree, either may be the wrong one.
    private const int ClockCountMin = 3;

    // An ack must fit into its packet. The end of an error has the cause.
    private const int ErrorSizeMax = 200;

    private readonly Dictionary<ByteString, string> _diskErrors = new(ByteString.Comparer);
    private List<Fault> _logged = [];

    /// <summary>Why this node cannot write its event store; null if it can, or has none.</summary>
    public string? OwnDiskError => store?.Error is { } error ? FailureText.Unwritable(error) : null;

    public NodeHealth Own => new(node.WallTime, store?.Error is { } error ? EndOf(ByteText.ToBytes(error)) : default);

    /// <inheritdoc cref="IPartObserver.HasOtherWorkingStore"/>
    public bool HasOtherWorkingStore
    {
        get
        {
            // By index, because this runs for each batch of jobs.
            for (int index = 0; index < members.All.Count; index++)
            {
                if (members.All[index] is { Status: MemberStatus.Alive, AnnouncesStore: true } member
                    && member.Name != node.Name && !_diskErrors.ContainsKey(member.Name))
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <inheritdoc cref="StoreWriter.RecordStateError"/>
    public void RecordStateError(string error, Instant now) => store?.RecordStateError(error, now);

    /// <summary>A member has answered a ping.</summary>
    public void Record(ByteString name, TimeSpan roundTrip, NodeHealth health, Instant now)
    {
        if (!clocks.Record(name, roundTrip, health.WallTime, now))
        {
            Forget(name);
            return;
        }

        if (health.DiskError.IsEmpty)
        {
            _diskErrors.Remove(name);
        }
        else
        {
            _diskErrors[name] = FailureText.Unwritable(ByteText.FromBytes(EndOf(health.DiskError)));
        }

        long offset = clocks.OffsetOf(name, now) ?? 0;
        if (node.Effects.Gate is { } gate && (IsFar(offset) || gate.IsClockOutvoted))
        {
            gate.IsClockOutvoted = 2 * clocks.Offsets(now).Count(IsFar) > clocks.Offsets(now).Count() + 1;
        }

        // Two clocks within half the tolerance of this node's are within the tolerance of each other.
        if (Math.Abs(offset) > ToleranceMilliseconds / 2 || _logged.Count > 0)
        {
            LogWrongClocks(now);
        }
    }

    public void Forget(ByteString name)
    {
        clocks.Forget(name);
        _diskErrors.Remove(name);
    }

    /// <summary>The members that cannot write, this node included, each with its error. Ordered by name.</summary>
    public List<Fault> DiskErrors()
    {
        List<Fault> errors = [];
        foreach (ClusterMember member in members.All)
        {
            if ((member.Name == node.Name ? OwnDiskError : _diskErrors.GetValueOrDefault(member.Name)) is { } error)
            {
                errors.Add(new Fault(member.Name.ToString(), VisibleText.Of(error)));
            }
        }

        return errors;
    }

    /// <summary>
    /// The members whose clocks are far from the median, this node included, each with a sentence. Ordered by name.
    /// </summary>
    public List<Fault> WrongClocks(Instant now)
    {
        List<ClusterMember> reporting = [.. members.All.Where(MayReport)];
        List<Clock> known = [];
        foreach (ClusterMember member in reporting)
        {
            if ((member.Name == node.Name ? 0 : clocks.OffsetOf(member.Name, now)) is { } offset)
            {
                known.Add(new Clock(member.Name.ToString(), offset));
            }
        }

        if (known.Count < Math.Clamp(reporting.Count, 2, ClockCountMin))
        {
            return [];
        }

        Clock median = MedianOf(known);
        List<Clock> wrong = known.FindAll(clock => Math.Abs(clock.Offset - median.Offset) > ToleranceMilliseconds);
        string reference = 2 * wrong.Count < known.Count ? "most members" : VisibleText.Of(median.Name);
        return wrong.ConvertAll(clock => new Fault(clock.Name, Describe(clock.Offset - median.Offset, reference)));
    }

    /// <summary>The present times of the other members that have reported one, in no order.</summary>
    public IEnumerable<long> OtherClocks(Instant now)
    {
        long own = node.WallTime;
        return clocks.Offsets(now).Select(offset => own + offset);
    }

    /// <returns>The present time of another member; null if it has reported none.</returns>
    public long? ClockOf(ByteString member, Instant now) => node.WallTime + clocks.OffsetOf(member, now);

    private static bool IsFar(long offset) => Math.Abs(offset) > SignatureGate.LeadMillisecondsMax;

    private static ReadOnlySpan<byte> EndOf(ReadOnlySpan<byte> error) =>
        error[Math.Max(error.Length - ErrorSizeMax, 0)..];

    // Of two clocks in the middle, the one that is nearer to this node's counts.
    private static Clock MedianOf(List<Clock> known)
    {
        List<Clock> sorted = [.. known.OrderBy(static clock => clock.Offset)];
        Clock lower = sorted[(sorted.Count - 1) / 2];
        Clock upper = sorted[sorted.Count / 2];
        return Math.Abs(lower.Offset) < Math.Abs(upper.Offset) ? lower : upper;
    }

    private static string Describe(long offset, string reference) =>
        $"the clock is {WrongClock.Describe(offset)} that of {reference}";

    private bool MayReport(ClusterMember member) =>
        member.Name == node.Name || member is { Status: MemberStatus.Alive, Release.IsSupported: true };

    private void LogWrongClocks(Instant now)
    {
        List<Fault> wrong = WrongClocks(now);
        HashSet<string> logged = [.. _logged.Select(static fault => fault.Key)];
        foreach ((string name, string text) in wrong.Where(fault => !logged.Contains(fault.Key)))
        {
            node.Log.Write(LogLevel.Warn, $"serf: Wrong clock on {VisibleText.Of(name)}: {text}");
        }

        _logged = wrong;
    }

    private sealed record Clock(string Name, long Offset);
}
