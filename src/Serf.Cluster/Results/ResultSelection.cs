using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results;

/// <summary>
/// Decides which nodes owe a result for an event (<c>docs/protocol/results.md#selected-nodes</c>). The
/// member list shows the present, so its changes are compared with the event's Lamport time.
/// </summary>
internal sealed class ResultSelection(
    NodeContext node, IMemberView members, AbsentMembers absent, UserEventState eventState)
{
    private const int DepartureCountMax = 1024;

    // The last members that have failed or left, oldest first. The member list forgets when that was if an operator
    // removes one, but the node may have failed an event before.
    private readonly List<Departure> _departures = [];

    public void OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now)
    {
        _departures.RemoveAll(old => now - old.At > node.Options.ReconnectTimeout);
        if (kind is SerfEventKind.MemberFailed or SerfEventKind.MemberLeave && member.GoneAt > member.KnownAt
            && member.Lifetime != NodeLifetime.Ephemeral)
        {
            _departures.RemoveAll(old => old.Name == member.Name && old.KnownAt >= member.KnownAt);
            _departures.Add(new(member.Name, member.Tags, member.KnownAt, member.TaggedAt, member.GoneAt, now));
            _departures.RemoveRange(0, Math.Max(_departures.Count - DepartureCountMax, 0));
        }
    }

    /// <summary>This node, which is no member, is known to be gone. Otherwise it may be joining.</summary>
    public bool IsGone(ByteString name) =>
        !absent.MayBeJoining(name) || _departures.Exists(one => one.Name == name);

    /// <summary>Makes the watch wait for the selected nodes, and for no others.</summary>
    public void Apply(PendingResults pending, Instant now)
    {
        List<ByteString> selected =
            [.. members.All.Where(member => IsSelected(pending, member)).Select(static member => member.Name)];
        List<ByteString> unseen = absent.Unseen(now);
        if (ConcernsOverdue(pending))
        {
            unseen.AddRange(absent.Overdue(now));
        }

        unseen.AddRange(absent.UnseenLeft().FindAll(name => absent.DescriptionOf(name) is { } gone
            && CountsAsLeft(pending, name, gone.Lifetime == NodeLifetime.Ephemeral ? 0 : gone.GoneAt)));
        selected.AddRange(
            unseen.FindAll(name => MayMatch(pending, name, absent.DescriptionOf(name)?.Tags, hasChanged: false)));
        selected.AddRange(Removed(pending));
        selected.RemoveAll(name => !pending.Sink.Wants(name));
        pending.Select(selected.FindAll(name => pending.Only.IsEmpty || name == pending.Only));
    }

    /// <summary>A node fails if it runs an older event of the name later.</summary>
    public static bool ChecksOrder(PendingResults pending) =>
        pending is { Follows: true, NeedsOneNode: false, Rules.IsImmediate: false };

    /// <summary>The member was asked only because its tags have changed, and had no part.</summary>
    public static bool IsBystander(PendingResults pending, ClusterMember member, EventReport report) =>
        report.State is RunState.NoHandler or RunState.JoinedLater
        && pending.Target is { Nodes.Count: 0 } target && !target.Selects(member.Name, member.Tags)
        && !WasDeselected(pending, member);

    /// <summary>
    /// A node that has lost its disk believes that it is new, and a new node may not know that it is. This
    /// node's own list decides, if it reaches back to the event. If not, only a new event store is evidence:
    /// a node without one seems new after every restart.
    /// </summary>
    public EventReport Review(PendingResults pending, ClusterMember member, EventReport report)
    {
        if (pending.Rules.Overrule(pending, member, report) is { } overruled)
        {
            return overruled;
        }

        // The member has got the event in a state exchange, which does not carry the flag.
        if (report.AllowsAnyOrder && pending.IsCoalesced)
        {
            report = report with { AllowsAnyOrder = false };
        }

        // The replacement of a node has fetched the event. Its refusal would claim that the run has not begun.
        if (pending.HasBegun(member.Name) && report.Results is [{ Kind: FailureKind.RefusedByNewAgent }])
        {
            return EventReport.FailureOfCommand(FailureText.NewAgent);
        }

        // A handler that was waiting for the event has been removed.
        bool hasLostHandler = pending.LastOf(member.Name) is { State: RunState.Waiting, ReplacedBy: null };
        if (report.State == RunState.NoHandler && (hasLostHandler || WasDeselected(pending, member)))
        {
            return report with { State = RunState.NotRun, Nearest = "" };
        }

        if (report.State is not (RunState.Unknown or RunState.JoinedLater))
        {
            bool hasEvent = report.State != RunState.NoHandler && !HandlerProbe.IsProbe(pending.Id);
            if (hasEvent)
            {
                member.KnownAt = ulong.Min(member.KnownAt, pending.Id.Time);
            }

            return report;
        }

        if (HasJoinedLater(pending, member, report))
        {
            return report with { State = RunState.JoinedLater, Results = [] };
        }

        // This is no refusal, because the agent before may have started the run.
        bool neverReceives = report.NeverReceives || report.State == RunState.JoinedLater;
        if (pending.Rules.IsImmediate && neverReceives)
        {
            return EventReport.FailureOfCommand(FailureText.NewAgent);
        }

        return report with { State = RunState.Unknown };
    }

    /// <summary>A short-lived node went before it could say that it has anything to do.</summary>
    public bool HasVanished(PendingResults pending, ByteString name, Instant now) =>
        pending.IsUnheard(name) && pending.Only.IsEmpty && pending.Target?.Names(name) != true
        && absent.HasVanished(name, now);

    /// <summary>The member has an event store, and was gone before the event was sent.</summary>
    public bool WillReceive(PendingResults pending, ClusterMember? member) =>
        !pending.Rules.IsImmediate && member is { KeepsEvents: true } && WasPresent(pending)
        && member.GoneAt <= pending.Id.Time;

    /// <summary>Asserts the limit of the departures, and that each has a time in which it was a member.</summary>
    public void Verify()
    {
        Invariant.Holds(_departures.Count <= DepartureCountMax);
        Invariant.Holds(_departures.TrueForAll(static one => one.KnownAt < one.GoneAt));
    }

    // An overdue server has missed the event for good, unless another node can handle it.
    private static bool ConcernsOverdue(PendingResults pending) =>
        !pending.NeedsOneNode && !HandlerProbe.IsProbe(pending.Id);

    // The member has reported that it does not know the event.
    private bool HasJoinedLater(PendingResults pending, ClusterMember member, EventReport report)
    {
        if (report.State == RunState.Unknown)
        {
            // Right after the send, the event may still be on its way to a member that has just become known.
            // A new member that has restarted no longer knows that it was new, but says that the event never arrives.
            if (pending.Retry.Number == 0 && !report.NeverReceives)
            {
                return false;
            }

            // A renamed node seems new, but its store says that it will fetch the event.
            if (report is { KeepsEvents: true, NeverReceives: false })
            {
                return false;
            }
        }

        if (pending.Target?.Names(member.Name) == true)
        {
            return false;
        }

        // This node's list does not reach back to the event.
        if (!WasPresent(pending))
        {
            return report is { State: RunState.JoinedLater, KeepsEvents: true };
        }

        return member.KnownAt > pending.Id.Time && !Removed(pending).Contains(member.Name);
    }

    // Nodes that were selected when the event was sent, whatever the member list says now. A retry is for the
    // remaining members, and a plain list of results shows only those.
    private List<ByteString> Removed(PendingResults pending)
    {
        bool isPlainList = !pending.Follows && !pending.Rules.IsImmediate;
        if (isPlainList || pending.Retry.Number != 0)
        {
            return [];
        }

        if (pending.Target is { Nodes.Count: > 0 } target)
        {
            return [.. target.Nodes];
        }

        return [.. _departures.Where(one => WasSelected(pending, one)).Select(static one => one.Name)];
    }

    private bool WasSelected(PendingResults pending, Departure gone)
    {
        ulong sentAt = pending.Id.Time;
        if (gone.GoneAt <= sentAt)
        {
            return false;
        }

        // It has both come and gone since the event.
        if (WasPresent(pending) && gone.KnownAt > sentAt)
        {
            return false;
        }

        return MayMatch(pending, gone.Name, gone.Tags, hasChanged: gone.TaggedAt > sentAt);
    }

    private static bool WasDeselected(PendingResults pending, ClusterMember member) =>
        FormerTags.Deselect(member.FormerTags, member, pending.Target, pending.Id.Time);

    private bool WasPresent(PendingResults pending) => eventState.ContactedAt <= pending.Id.Time;

    private bool IsSelected(PendingResults pending, ClusterMember member)
    {
        ulong sentAt = pending.Id.Time;
        bool isRetry = pending.Retry.Number != 0;
        bool isNew = WasPresent(pending) && member.KnownAt > sentAt;
        bool counts = absent.Of(member) switch
        {
            Presence.Present => true,
            Presence.Expected => !(isRetry && isNew),
            _ => CountsAsLeft(
                pending, member.Name, isNew || member.Lifetime == NodeLifetime.Ephemeral ? 0 : member.GoneAt),
        };
        return counts && MayMatch(pending, member.Name, member.Tags, member.TaggedAt > sentAt);
    }

    private static bool CountsAsLeft(PendingResults pending, ByteString name, ulong goneAt)
    {
        if (!pending.Only.IsEmpty || HandlerProbe.IsProbe(pending.Id))
        {
            return false;
        }

        // It may have failed the event before it left.
        return pending.Target?.Names(name) == true || goneAt > pending.Id.Time;
    }

    private bool MayMatch(PendingResults pending, ByteString name, Tags? tags, bool hasChanged)
    {
        if (pending.Target is { Nodes.Count: > 0 } named)
        {
            return named.Names(name);
        }

        if (pending.Rules.Excuses(pending, name, tags))
        {
            return false;
        }

        if (pending.Target is not { } target)
        {
            return true;
        }

        // The tags at the event's time are not known. A handler may change the very tags that have selected its node.
        if (tags is null || hasChanged || !WasPresent(pending))
        {
            return true;
        }

        return target.Selects(name, tags);
    }

    private sealed record Departure(
        ByteString Name, Tags Tags, ulong KnownAt, ulong TaggedAt, ulong GoneAt, Instant At);
}
