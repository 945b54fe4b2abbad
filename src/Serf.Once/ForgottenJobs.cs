using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>What has become of an order to forget a job.</summary>
/// <param name="Error">Null unless it was refused.</param>
/// <param name="WasKnown">This node knew the job. Others may know it anyway.</param>
internal sealed record ForgetResult(string? Error, bool WasKnown)
{
    public static ForgetResult Refused(string error) => new(error, false);
}

/// <summary>Spreads the orders of <c>serf once -forget</c> (<c>docs/protocol/once.md#forgotten-jobs</c>).</summary>
internal sealed class ForgottenJobs(NodeContext node, IMemberView members, OncePeers peers) : NodePart(node)
{
    // Nobody confirms a list, so a node exchanges its own with a few members, a few times.
    private const int PeerCount = 3;
    private const int RoundCount = 3;

    private static readonly TimeSpan _roundInterval = TimeSpan.FromSeconds(2);

    private int _roundsLeft;

    private OnceResults? Results => Node.Effects.OnceResults;

    private List<ClusterMember> Receivers => members.FindOthers(OncePeers.IsLive);

    public ForgetResult Forget(string name, Instant now)
    {
        long time = Node.Effects.WallTime;
        bool wasKnown = Results?.Knows(name, time) == true;
        OnceMark order = new(name, Node.Random.NextUInt64(), time);
        _ = Results?.Forget(order, time);
        Node.Effects.Audit(new HistoryEntry(time, HistoryEntry.Once, name, Detail: $"forgotten on {Node.Name}"));
        Receivers.ForEach(member => peers.Send(member.Name, new ForgetOrders(false, time, [order]), now));
        Exchange(now);
        return new(null, wasKnown);
    }

    /// <summary>This node or another may have missed an order.</summary>
    public void Exchange(Instant now)
    {
        if (Results?.IsEmpty(Node.Effects.WallTime) == false)
        {
            _roundsLeft = RoundCount;
            DueAt = Instant.Min(DueAt, now + _roundInterval);
        }
    }

    public void Handle(ForgetOrders message, ClusterMember from, Instant now)
    {
        if (Results is not { } results)
        {
            return;
        }

        long time = Node.Effects.WallTime;
        foreach (OnceMark order in message.Orders)
        {
            // Only the age counts, because the two clocks may differ.
            long age = Math.Max(message.SentAt - order.At, 0);
            if (results.Forget(order with { At = Math.Max(time - age, 0) }, time))
            {
                Exchange(now);
            }
        }

        List<OnceMark> lacking =
            [.. results.Forgotten.All.Where(own => !message.Orders.Exists(one => one.Id == own.Id))];
        if (message.WantsReply && lacking.Count > 0)
        {
            peers.Send(from.Name, new ForgetOrders(false, time, lacking), now);
        }
    }

    public override void Advance(Instant now)
    {
        ForgetOrders own = new(true, Node.Effects.WallTime, [.. Results?.Forgotten.All ?? []]);
        _roundsLeft--;
        DueAt = _roundsLeft > 0 ? now + _roundInterval : Instant.Never;
        peers.Some(Receivers, PeerCount).ForEach(member => peers.Send(member.Name, own, now));
    }

    public override void Verify() => Invariant.Holds((_roundsLeft > 0) == (DueAt != Instant.Never));
}
