using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.PushPull;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Simulation.Checkers;

/// <summary>
/// Nodes that agree have the same digest, and a state exchange between two of them carries nothing but clocks,
/// unless the names of two members that are gone share a bucket.
/// </summary>
internal static class RestChecker
{
    /// <param name="hosts">By slot; null where no process runs.</param>
    /// <param name="excuses">Gets the excuses if there is no difference.</param>
    /// <returns>The first difference, or null.</returns>
    public static string? Observe(IReadOnlyList<SimHost?> hosts, ExcuseTally excuses)
    {
        ExcuseTally used = new();
        SimHost? last = null;
        foreach (SimHost? host in hosts)
        {
            if (host is null)
            {
                continue;
            }

            if (last is not null && (Difference(last, host, used) ?? Difference(host, last, used)) is { } difference)
            {
                return $"{last} and {host} have {difference}";
            }

            last = host;
        }

        excuses.Add(used);
        return null;
    }

    /// <returns>
    /// A number that is equal on all nodes that agree on members and intents
    /// (<c>docs/protocol/gossip.md#exchange-by-difference</c>).
    /// </returns>
    public static ulong StateSum(SerfNode node)
    {
        ulong sum = 0;
        for (int bucket = 0; bucket < BucketChecksums.Count; bucket++)
        {
            sum = (sum * 31) + node.Swim.StateSums[bucket];
            sum = (sum * 31) + node.StatusSums.Present[bucket];
        }

        return sum;
    }

    private static string? Difference(SimHost asker, SimHost host, ExcuseTally used)
    {
        if (StateSum(asker.Serf) != StateSum(host.Serf))
        {
            return "different digests";
        }

        if (!((ISwimObserver)asker.Serf).ComparesStates(host.Serf.Swim.Self)
            || !((ISwimObserver)host.Serf).ComparesStates(host.Serf.Swim.Self))
        {
            return null;
        }

        using ByteBuffer state = new();
        using ByteBuffer digest = new();
        using ByteBuffer answer = new();
        using ByteBuffer wanted = new();
        ((ISwimObserver)asker.Serf).WriteDigest(state, digest);
        if (!((ISwimObserver)host.Serf).CompareState(state.Written, digest.Written, answer, wanted)
            || WireCodec.Read(answer.Written[1..], out SerfPushPullView view) != ReadStatus.Ok)
        {
            return "states that cannot be compared";
        }

        // A node that leaves out old events may have some of the same times, and cannot know whether it has all of
        // them.
        ulong from = Math.Max(asker.Serf.EventTimeMin, host.Serf.EventTimeMin);
        if (Left(asker).Intersect(Failed(host), ByteString.Comparer).Any())
        {
            return "a member that has left for one, and failed for the other";
        }

        // The sums cannot tell that dispute from two members in one bucket, of which each node remembers one.
        ulong shared = (Buckets(Left(asker)) & Buckets(Failed(host))) | (Buckets(Failed(asker)) & Buckets(Left(host)));
        bool remembersOthers = !Gone(asker).SetEquals(Gone(host));
        used.Count(NodeExcuses.Comparisons);
        if (BinaryPrimitives.TryReadUInt64LittleEndian(wanted.Written, out ulong buckets) && buckets != 0)
        {
            used.Use(NodeExcuses.SharedBucket);
        }

        return Wanted(wanted.Written, remembersOthers ? shared : 0, from) ?? Told(view.Events, from);
    }

    private static IEnumerable<ByteString> Left(SimHost host) => With(MemberStatus.Left, host);

    private static IEnumerable<ByteString> Failed(SimHost host) =>
        With(MemberStatus.Failed, host).Concat(host.Serf.LostPeers().Select(peer => peer.Name));

    private static HashSet<ByteString> Gone(SimHost host) => new(Left(host).Concat(Failed(host)), ByteString.Comparer);

    private static IEnumerable<ByteString> With(MemberStatus status, SimHost host) =>
        host.Serf.Members().Where(member => member.Status == status).Select(member => member.Name);

    private static ulong Buckets(IEnumerable<ByteString> names) =>
        names.Aggregate(0UL, (buckets, name) => buckets | (1UL << BucketChecksums.BucketOf(name.Span)));

    /// <param name="allowed">A bit for each bucket whose intents may be requested although the nodes agree.</param>
    private static string? Wanted(ReadOnlySpan<byte> wanted, ulong allowed, ulong from)
    {
        if (wanted.IsEmpty)
        {
            return null;
        }

        List<ulong> times = [];
        return (BinaryPrimitives.ReadUInt64LittleEndian(wanted) & ~allowed) != 0 ? "different intents"
            : !EventDelta.TryReadTimes(wanted[sizeof(ulong)..], times) ? "a damaged request"
            : times.Exists(time => time >= from) ? $"an event of time {times.Find(time => time >= from)} to ask for" : null;
    }

    private static string? Told(ReadOnlySpan<byte> events, ulong from)
    {
        ListReader<EventBucketElement> buckets = new(events);
        while (buckets.TryNext(out EventBucketElement bucket))
        {
            if (bucket.Time >= from)
            {
                return $"an event of time {bucket.Time} to tell";
            }
        }

        return null;
    }
}
