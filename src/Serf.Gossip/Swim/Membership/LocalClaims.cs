using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.FailureDetection;
using Serf.Swim.Gossip;
using Serf.Swim.PushPull;
using Serf.Wire.Messages;

namespace Serf.Swim.Membership;

/// <summary>The claims of this node about itself: announcements, refutations and its leave
/// (<c>docs/protocol/membership.md#incarnations</c>).</summary>
internal sealed class LocalClaims(
    SwimContext node,
    GossipQueue queue,
    ClaimApplier accepted,
    OutgoingPacket packet,
    LocalHealth health,
    PushPullScheduler exchanges)
{
    // The last announcement that the layer above has asked for and peers can hear.
    private int _lastAwaited;

    public uint Incarnation { get; set; }

    public bool IsLeaving { get; private set; }

    /// <summary>The node will announce itself at another address in a moment.</summary>
    public bool IsMoving { get; set; }

    private bool HasPeers => node.Members.AliveCount > (node.Self.IsGone ? 0 : 1);

    /// <summary>Announces this node with the next incarnation and the current metadata.</summary>
    public void Announce(Instant now, Action<bool>? onCompleted = null)
    {
        Incarnation++;
        ReadOnlySpan<byte> meta = node.Observer.LocalMeta;
        Invariant.Holds(meta.Length <= Limits.MetaSizeMax);
        SwimMember self = node.Self;
        accepted.AcceptAlive(
            self, Incarnation, self.Address, meta.IsEmpty ? default : meta, self.Versions, now, onCompleted);
    }

    /// <returns>True if there are peers to hear the announcement.</returns>
    public bool UpdateMeta(Instant now)
    {
        // Peers ignore news of a node that has left. A node that moves announces its metadata at the new
        // address.
        if (IsLeaving || IsMoving || Incarnation == uint.MaxValue)
        {
            return false;
        }

        bool isHeard = HasPeers;
        Announce(now, Await(isHeard));
        return isHeard;
    }

    /// <returns>As <see cref="UpdateMeta"/>.</returns>
    public bool Leave(Instant now)
    {
        if (IsLeaving)
        {
            return false;
        }

        IsLeaving = true;
        bool isHeard = HasPeers;
        SwimMember self = node.Self;
        Dead left = new() { Incarnation = self.Incarnation, Node = self.Name.Span, From = self.Name.Span };
        accepted.AcceptDead(self, left, now, Await(isHeard));

        // Gossip may take long in a small cluster, or with a full queue.
        foreach (SwimMember target in node.Sampler.Pick([], node.Options.GossipNodes, PickRule.Alive, now))
        {
            packet.Send(target, node.Encode(left));
        }

        return isHeard;
    }

    /// <summary>A peer claims that this node is alive, possibly as it was before a restart.</summary>
    public void HandleAlive(in Alive alive, NodeVersions versions, Instant now)
    {
        SwimMember self = node.Self;
        bool isTrue = alive.Incarnation == self.Incarnation && versions == self.Versions
            && alive.Meta.SequenceEqual(self.Meta);
        if (!isTrue && CanRefute(alive.Incarnation, now))
        {
            node.ThrottledLog.Write(
                now,
                LogLevel.Warn,
                $"memberlist: Refuting an alive message for '{self.Name}' ({self.Address})");
            Refute(alive.Incarnation);
            node.Metrics.Add(Metric.AliveTaken, 1);
        }
    }

    /// <summary>A peer claims that this node has failed.</summary>
    /// <param name="kind">The name of the claim, for the log.</param>
    public void HandleAccusation(string kind, uint incarnation, ReadOnlySpan<byte> from, Instant now)
    {
        if (!CanRefute(incarnation, now))
        {
            return;
        }

        if (IsMoving)
        {
            // The accused address is being left. The announcement of the new one refutes the claim.
            Incarnation = Math.Max(Incarnation, incarnation);
            return;
        }

        // A dead message from this node itself is the leave before its restart.
        LogLevel level = kind == "dead" && from.SequenceEqual(node.Self.Name.Span) ? LogLevel.Debug : LogLevel.Warn;
        node.ThrottledLog.Write(now, level, $"memberlist: Refuting a {kind} message (from: {SwimContext.Shown(from)})");
        Refute(incarnation);
        RepeatRefutation();
        exchanges.CatchUp(now);
    }

    /// <summary>Answers a member that accuses this node, or passes an accusation on. Only members get an
    /// answer, because it is longer than the accusation.</summary>
    public void RepeatRefutation()
    {
        if (!IsLeaving && !IsMoving && node.Members.FindAt(node.Packet.Source) is { } accuser)
        {
            packet.Send(accuser, node.EncodeAlive(node.Self));
        }
    }

    /// <returns>
    /// False if one of the incarnations is the highest, because then no incarnation can be higher.
    /// </returns>
    public bool CanRefute(uint accused, Instant now)
    {
        if (accused != uint.MaxValue && Incarnation != uint.MaxValue)
        {
            return true;
        }

        node.ThrottledLog.Write(
            now, LogLevel.Warn, $"memberlist: Ignoring a claim about this node with incarnation {accused}");
        return false;
    }

    /// <returns>
    /// The function to call at the end of the next announcement. It does not report an announcement that a
    /// later one replaced.
    /// </returns>
    private Action<bool>? Await(bool isHeard)
    {
        int number = isHeard ? ++_lastAwaited : 0;
        return !isHeard ? null : _ =>
        {
            if (number == _lastAwaited)
            {
                node.Observer.AnnouncementFinished();
            }
        };
    }

    private void Refute(uint accused)
    {
        Incarnation = Math.Max(Incarnation, accused) + 1;
        node.Self.Incarnation = Incarnation;
        node.Members.CountChange(node.Self);
        health.Apply(1);

        // The sender of the accusation needs the refutation most.
        node.Packet.ForgetSource();
        queue.Add(node.EncodeAlive(node.Self), node.Self.Name);
    }
}
