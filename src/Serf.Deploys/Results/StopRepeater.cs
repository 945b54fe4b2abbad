using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Deploys.Results;

/// <summary>
/// Repeats each <see cref="PendingStop"/>. A node that is cut off counts as failed, and may be reachable again before
/// this node knows that.
/// </summary>
internal sealed class StopRepeater(NodeContext node, IMemberView members, ResultParts results) : NodePart(node)
{
    // The oldest makes room for a new one.
    private const int StopCountMax = 64;

    private readonly List<PendingStop> _stops = [];
    private readonly List<PendingResults> _unwatched = [];

    public override Instant Deadline => _unwatched.Count > 0 ? default : Earliest(_stops, static stop => stop.SendAt);

    /// <inheritdoc cref="ResultCollector.OnClosed"/>
    public void OnClosed(PendingResults watch)
    {
        if (watch.Retry.Stop is not null)
        {
            _unwatched.Add(watch);
        }
    }

    /// <inheritdoc cref="ResultCollector.OnAnswered"/>
    public void OnAnswered(ulong token, ReadOnlySpan<byte> from) =>
        _stops.Find(stop => stop.Watch.Token == token)?.Nodes.Remove(ByteString.Copy(from));

    public override void Advance(Instant now)
    {
        foreach (PendingResults watch in _unwatched)
        {
            _stops.Add(new PendingStop(watch, now, Node.Effects.WallTime));
        }

        _unwatched.Clear();
        _stops.RemoveAll(stop => stop.Nodes.Count == 0 || stop.End <= now);
        _stops.RemoveRange(0, Math.Max(_stops.Count - StopCountMax, 0));
        foreach (PendingStop stop in _stops.FindAll(one => one.SendAt <= now))
        {
            stop.Postpone(results.Router.PollDelay(null, attempt: 1), now);
            foreach (ByteString name in stop.Nodes.ToArray())
            {
                if (members.Find(name.Span) is { Status: not MemberStatus.Left, Release.IsSupported: true } member)
                {
                    results.Collector.Ask(stop.Watch, member, now);
                }
            }
        }
    }

    public override void Verify()
    {
        Invariant.Holds(_stops.Count <= StopCountMax);
        foreach (PendingResults watch in _unwatched.Concat(_stops.Select(static stop => stop.Watch)))
        {
            Invariant.Holds(watch.Retry.Stop is not null, "only a stop is repeated without a client");
            Invariant.Holds(!results.Collector.IsWatching(open => open == watch));
        }
    }
}
