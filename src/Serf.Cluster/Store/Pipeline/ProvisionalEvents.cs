using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// When a cluster of new nodes finds an older one, sends it copies of the events that this node has sent so far
/// (<c>docs/protocol/events.md#provisional-clusters</c>). Later events of this node wait for the copies. The
/// store shows which events have a copy, so a restart neither loses nor repeats any.
/// </summary>
/// <param name="sender">This node, as in <see cref="EventOrigin.Sender"/>.</param>
/// <param name="sendCopy">Writes and sends the copy of an event. Calls back if it was not written.</param>
internal sealed class ProvisionalEvents(
    NodeContext node,
    UserEventState eventState,
    StoreWriter writer,
    UnsentEvents unsent,
    IMemberView members,
    uint sender,
    Action<UserEvent, Action<Instant>> sendCopy)
    : NodePart(node)
{
    // The events are read into memory together, and the later events of this node wait for their copies.
    private const int CopyCountMax = 4096;

    // Members that are told of the older cluster at once. Each of them tells those that it has met.
    private const int ToldCountMax = 16;

    // How long the node waits for its early events to be sent, or for the disk.
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(1);

    // The lineages that need no more copies, and what was known of their ages. The writer replaces its list when they
    // change.
    private (List<StoreLineage> Lineages, int AgesVersion)? _settled;

    // Calls that wait for the copies; null while none are being made.
    private List<Action<Instant>>? _waitingCalls;
    private List<UserEvent>? _found;
    private ulong _toldUntil;

    /// <summary>Whether a call that sends an event must go through <see cref="RunAfterCopies"/>.</summary>
    public bool HoldsCalls(Instant now)
    {
        Check(now);
        return _waitingCalls is { Count: < Limits.StoreWaitingCountMax };
    }

    public void RunAfterCopies(Action<Instant> call) => _waitingCalls!.Add(call);

    /// <summary>The store may have adopted a lineage.</summary>
    public void Check(Instant now)
    {
        if (_settled == (writer.Lineages, writer.Ages.Version) || _waitingCalls is not null || !eventState.IsContacted)
        {
            return;
        }

        ulong until = StoreLineages.ProvisionalUntil(writer.Lineages, writer.Ages);
        if (until > _toldUntil)
        {
            TellCompanions(until);
        }

        if (until > 0 && unsent.IsHolding)
        {
            DueAt = Instant.Min(DueAt, now + _retryInterval);
            return;
        }

        _settled = (writer.Lineages, writer.Ages.Version);
        if (until > 0)
        {
            _waitingCalls = [];
            FindUncopied(until);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (_found is { } found)
        {
            found.RemoveAll(original => Node.Queues.IsQueue(original.Name));
            if (found.Count > 0)
            {
                Node.Log.Write(LogLevel.Info, $"serf: Found an older cluster. Sending it {found.Count} user events");
            }

            found.ForEach(original => sendCopy(original, Retry));
            List<Action<Instant>> calls = _waitingCalls!;
            _found = null;
            _waitingCalls = null;
            calls.ForEach(call => call(now));
        }

        Check(now);
    }

    public override void Verify()
    {
        if (_found is not null)
        {
            Invariant.Holds(_waitingCalls is not null, "later events wait for the copies");
            Invariant.Holds(DueAt != Instant.Never, "the copies will be sent");
        }
    }

    // Until they know of the older cluster, they send no copies, and use times that this node may refuse.
    private void TellCompanions(ulong until)
    {
        _toldUntil = until;
        List<ClusterMember> met = members.FindOthers(
            member => member.Status == MemberStatus.Alive && member.SharedSince < until);
        foreach (ClusterMember member in met[..Math.Min(met.Count, ToldCountMax)])
        {
            Node.Later(now => Node.Swim.PushPull(member.Address, join: false, now));
        }
    }

    // A method of its own, so that other events allocate no closure.
    private void FindUncopied(ulong until) => writer.Follow((_, _) => writer.Run((store, _) =>
    {
        List<UserEvent> found = store.FindUncopied(sender, until, CopyCountMax, out bool isCut);
        return at => HandleFound(found, isCut, at);
    }));

    private void HandleFound(List<UserEvent> found, bool isCut, Instant now)
    {
        List<ClusterMember> others = members.FindOthers(static member => member.Status == MemberStatus.Alive);
        if (found.Count > 0 && others.Find(static member => !member.MayKeepEvents) is { } storeless)
        {
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: Found an older cluster. It does not get {found.Count} earlier user events of this node, "
                + $"because {storeless.Name} could run them twice");
            found.Clear();
        }
        else if (found.Count > 0 && isCut)
        {
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: Found an older cluster. It gets only the last {CopyCountMax} user events of this node");
        }

        _found = found;
        DueAt = now;
    }

    private void Retry(Instant now)
    {
        _settled = null;
        DueAt = Instant.Min(DueAt, now + _retryInterval);
    }
}
