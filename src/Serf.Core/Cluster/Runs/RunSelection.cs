using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>
/// Decides which nodes owe a result for an event (<c>docs/protocol/extensions.md#selected-nodes</c>). The
/// member list shows the present, so its changes are compared with the event's Lamport time.
/// </summary>
internal sealed class RunSelection(
    NodeContext node, IMemberView members, RecentIntents early, LostPeers lost, EventHistory history)
{
    /// <summary>Nodes that peers list as members, and that this node has not seen alive.</summary>
    public List<ByteString> Unseen(Instant now) => early.Strangers(Instant.Never).FindAll(name =>
        members.Find(name.Span) is null

        // Some peers still name a member when other peers have just reaped it.
        && !(lost.Find(name.Span) is { } peer && now - peer.LeaveTime > node.Options.ReconnectTimeout));

    /// <summary>Nodes that peers list as left, and that this node has not seen alive.</summary>
    public List<ByteString> UnseenLeft() => early.Left().FindAll(name => members.Find(name.Span) is null);

    /// <summary>A peer has said that this unseen node is gone. Otherwise it may be joining.</summary>
    public bool IsGone(ByteString unseen) => early.Gone(unseen) is not null;

    /// <summary>Makes the watch wait for the selected nodes, and for no others.</summary>
    public void Apply(RunWatch watch, Instant now)
    {
        List<ByteString> selected = new List<ClusterMember>(members.All)
            .FindAll(member => IsSelected(watch, member))
            .ConvertAll(static member => member.Name);
        List<ByteString> unseen = Unseen(now);
        unseen.AddRange(UnseenLeft().FindAll(name => CountsAsLeft(watch, name, early.Gone(name)!.GoneAt)));
        selected.AddRange(
            unseen.FindAll(name => MayMatch(watch, name, early.Gone(name)?.Tags, hasChanged: false)));
        watch.Select(selected.FindAll(name => watch.Only.IsEmpty || name == watch.Only));
    }

    /// <summary>The member was asked only because its tags have changed, and had no part.</summary>
    public static bool IsBystander(RunWatch watch, ClusterMember member, EventReport report) =>
        report.State is RunState.NoHandler or RunState.JoinedLater
        && watch.Target is { Nodes.Count: 0 } target && !target.Selects(member.Name, member.Tags)
        && !WasDeselected(watch, member);

    /// <summary>
    /// A node that has lost its disk believes that it is new, and a new node may not know that it is. This
    /// node's own list decides, if it reaches back to the event. If not, only a new event store is evidence:
    /// a node without one seems new after every restart.
    /// </summary>
    public EventReport Review(RunWatch watch, ClusterMember member, EventReport report)
    {
        // A handler that was waiting for the event has been removed.
        bool hasLostHandler = watch.LastOf(member.Name) is { State: RunState.Waiting, ReplacedBy: null };
        if (report.State == RunState.NoHandler && (hasLostHandler || WasDeselected(watch, member)))
        {
            return report with { State = RunState.NotRun, Nearest = "" };
        }

        if (report.State is not (RunState.Unknown or RunState.JoinedLater))
        {
            bool hasEvent = report.State != RunState.NoHandler && !HandlerProbe.IsProbe(watch.Id);
            member.KnownAt = hasEvent ? ulong.Min(member.KnownAt, watch.Id.Time) : member.KnownAt;
            return report;
        }

        // Right after the send, the event may still be on its way to a member that has just become known.
        bool mayBeNew = report.State == RunState.JoinedLater || watch.Retry.Number != 0;
        bool isNew = mayBeNew && watch.Target?.Names(member.Name) != true && (WasPresent(watch)
            ? member.KnownAt > watch.Id.Time
            : report is { State: RunState.JoinedLater, KeepsEvents: true });
        return report with { State = isNew ? RunState.JoinedLater : RunState.Unknown };
    }

    /// <summary>The member has an event store, and was gone before the event was sent.</summary>
    public bool WillReceive(RunWatch watch, ClusterMember? member) =>
        member is { KeepsEvents: true } && WasPresent(watch) && member.GoneAt <= watch.Id.Time;

    private static bool WasDeselected(RunWatch watch, ClusterMember member) =>
        FormerTags.Deselect(member.FormerTags, member, watch.Target, watch.Id.Time);

    private bool WasPresent(RunWatch watch) => history.ContactedAt <= watch.Id.Time;

    private bool IsSelected(RunWatch watch, ClusterMember member)
    {
        ulong sentAt = watch.Id.Time;
        bool isRetry = watch.Retry.Number != 0;
        bool isNew = WasPresent(watch) && member.KnownAt > sentAt;
        bool counts = member.Status switch
        {
            MemberStatus.Alive => true,
            MemberStatus.Failed => !(isRetry && isNew),
            _ => CountsAsLeft(watch, member.Name, isNew ? 0 : member.GoneAt),
        };
        return counts && MayMatch(watch, member.Name, member.Tags, member.TaggedAt > sentAt);
    }

    // It may have failed the event before it left.
    private static bool CountsAsLeft(RunWatch watch, ByteString name, ulong goneAt) =>
        watch.Only.IsEmpty && !HandlerProbe.IsProbe(watch.Id)
        && (watch.Target?.Names(name) == true || goneAt > watch.Id.Time);

    // A handler may change the very tags that have selected its node.
    private bool MayMatch(RunWatch watch, ByteString name, Tags? tags, bool hasChanged) =>
        watch.Target is not { } target || (target.Nodes.Count > 0
            ? target.Names(name)
            : tags is null || hasChanged || !WasPresent(watch) || target.Selects(name, tags));
}
