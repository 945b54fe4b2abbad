using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.FailureDetection;

namespace Serf.Cluster.Delivery;

/// <summary>
/// Tells whether this node was down for the sender of a command, at the signing or later
/// (<c>docs/protocol/run.md#cut-off</c>). A sender cannot exclude a node that it does not know, or that fails later.
/// </summary>
internal sealed class CutOffDetector(NodeContext node, IMemberView members)
{
    // A sender that has just restarted may be faster than the news of its return, and clocks differ a little.
    private static readonly TimeSpan _returnTolerance = TimeSpan.FromSeconds(2);

    // By both clocks: the monotonic one stands still while the machine is suspended, and the other may be set back.
    // Null while no answer is expected.
    private (long WallTime, Instant At)? _answered = (0, Instant.LongAgo);
    private Instant _silentUntil = Instant.LongAgo;
    private Instant _firstAnswerAt = Instant.Never;

    /// <summary>A member has answered a probe of this node.</summary>
    public void OnProbeAnswered(Instant now)
    {
        (_silentUntil, _answered) = (SilentUntil(now), (node.WallTime, now));
        _firstAnswerAt = Instant.Min(_firstAnswerAt, now);
    }

    /// <summary>Members that are alive now may have gone on without this node at some later time.</summary>
    public bool WasSilentAfter(Instant since, Instant now) =>
        members.HasOtherAlive && SilentUntil(now) > Instant.Max(since, _firstAnswerAt);

    /// <summary>
    /// Nobody has answered this node for long, although it may still list the member as alive. A node that is cut off
    /// from a large cluster takes many minutes to declare each member failed.
    /// </summary>
    public bool IsOutOfReach(ClusterMember member, Instant now) =>
        _answered is { } last && member.JoinedAt < last.At && now > last.At + SilenceLimit();

    /// <summary>A node whose peers have all left is alone, but not cut off.</summary>
    public void OnMemberLeft()
    {
        if (!members.HasOtherAlive && members.Failed.Count == 0)
        {
            _answered = null;
        }
    }

    public bool WasCutOff(UserEvent command, Instant now)
    {
        long lateAtWallTime = command.Signature!.SignedAt + (long)_returnTolerance.TotalMilliseconds;
        Instant lateAt = now + TimeSpan.FromMilliseconds(lateAtWallTime - node.WallTime);

        // Nodes that were cut off together answer each other's probes, and never saw a new sender fail.
        bool WasAway(ClusterMember? sender) =>
            sender is null || sender.FailedUntil > lateAt || sender.ChangedAt > lateAt;

        // An exchange of state does not name the sender, so it may be any member.
        return command.Sender != node.Name && now > lateAt && (SilentUntil(now) > lateAt
            || (command.Sender.IsEmpty
                ? members.FindOthers(WasAway).Count > 0
                : WasAway(members.Find(command.Sender.Span))));
    }

    // The end of the last time without answers that was long enough for the members to declare this node failed.
    private Instant SilentUntil(Instant now)
    {
        TimeSpan limit = SilenceLimit();
        bool isSilent = _answered is { } last
            && (node.WallTime - last.WallTime > limit.TotalMilliseconds || now > last.At + limit);
        return isSilent ? now : _silentUntil;
    }

    /// <summary>The time after which the members declare a silent node failed.</summary>
    public TimeSpan SilenceLimit()
    {
        SwimOptions options = node.Swim.Options;
        return options.ProbeInterval
            + Suspicion.MinTimeout(options.SuspicionMultiplier, node.Swim.AliveCount, options.ProbeInterval);
    }
}
