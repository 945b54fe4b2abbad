using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Looks for missing events that later events from the same sender are waiting for
/// (<see cref="ReorderBuffer"/>). It asks the members in turn, the sender first, and does not wait for silent
/// members. An event is considered lost when all reachable members have reported that they lack it.
/// </summary>
internal sealed class GapRecovery(
    NodeContext node,
    UserEventState eventState,
    StoreWriter writer,
    ReorderBuffer reorderBuffer,
    EventFetcher fetcher,
    IMemberView members,
    PeerClient peers)
    : NodePart(node)
{
    // Gossip rounds in which a message reaches all members without eager gossip.
    private const int TickCount = 5;

    // Time between two requests.
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);

    // The interval between requests after the first few quick ones. When gossip is slow, some event is
    // always missing, and each request asks for all of them.
    private static readonly TimeSpan _steadyInterval = TimeSpan.FromSeconds(1);

    // How long an event must be missing before it can be considered lost. Until then it may still be in
    // flight to the members that were asked.
    private static readonly TimeSpan _shortTimeout = TimeSpan.FromSeconds(1);

    // How long the search waits for silent members, and for a sender that has failed. A short network failure
    // or a restart is over by then.
    private static readonly TimeSpan _longTimeout = TimeSpan.FromSeconds(30);

    // Enough answers: if this many members lack an event, it has not spread, and only its sender may have
    // it.
    private const int ResponseCountMax = 16;

    // Lamport times that are asked for together, because events usually go missing in groups.
    private const int GroupSize = 64;

    // Groups that one member is asked for in a row. Longer gaps are left to CatchUp.
    private const int FetchCountMax = 16;

    private readonly Dictionary<ClusterMember, GapRequests> _requests = [];

    // The live members, and the senders of missing events by the hash of their names.
    private List<ClusterMember> _reachable = [];
    private readonly Dictionary<uint, ClusterMember> _senders = [];
    private Instant _dueAt = new(long.MinValue);
    private Instant _lastAt = Instant.LongAgo;
    private Instant _searchingSince;

    // The requests so far use up the steady rate until this time.
    private Instant _rateUsedUntil = Instant.LongAgo;

    // The search begins after this time, because gossip repeats a lost message sooner.
    private readonly TimeSpan _askDelay =
        node.Swim.Options.GossipInterval * (node.Swim.Options.EagerGossip ? 1 : TickCount);

    public override Instant Deadline => reorderBuffer.Count > 0 ? _dueAt : Instant.Never;

    public override void Advance(Instant now)
    {
        _dueAt = now + _interval;
        if (eventState.IsCatchingUp)
        {
            return;
        }

        if (now - _lastAt > _shortTimeout)
        {
            // The node was paused or catching up in the meantime, and has not asked any member.
            _searchingSince = now;
        }

        _lastAt = now;
        reorderBuffer.ReleaseReady();
        List<WaitingEvents> waiting = reorderBuffer.Waiting.FindAll(one => IsDue(one, now));
        if (waiting.Count == 0)
        {
            return;
        }

        if (fetcher.IsFlowing(now))
        {
            waiting.ForEach(one => one.CountedFrom = Instant.Max(one.CountedFrom, _searchingSince) + _interval);
            return;
        }

        FindMembers(waiting);
        Instant answered = AnsweredAt();
        waiting.RemoveAll(one => TryGiveUp(one, answered, now));
        if (_rateUsedUntil - now >= ResponseCountMax * _steadyInterval)
        {
            _dueAt = now + (_steadyInterval / 2);
        }
        else if (!fetcher.IsBusy(now))
        {
            Ask(waiting, answered, now);
        }
    }

    public override void Verify() => reorderBuffer.Verify();

    /// <summary>
    /// The disk has refused an event. That may have been an event that the search found, so discard earlier
    /// answers.
    /// </summary>
    public void Restart() => _lastAt = Instant.LongAgo;

    // Before that, gossip is expected to bring the event.
    private bool IsDue(WaitingEvents waiting, Instant now) => waiting.Since + _askDelay <= now;

    // Only answers to later requests count for the event that is missing.
    private Instant WantedSince(WaitingEvents waiting, Instant now) =>
        Instant.Max(waiting.WantedSince(now), _searchingSince);

    private static uint HashOf(ClusterMember member) => EventOrigin.HashOf(member.Name.Span);

    // The members that can be asked, and the senders of the missing events.
    private void FindMembers(List<WaitingEvents> waiting)
    {
        HashSet<uint> senders = [.. waiting.Select(static one => one.Sender)];
        _reachable = members.FindOthers(static member => member.Status == MemberStatus.Alive);
        foreach (ClusterMember erased in _requests.Keys.Where(static member => member.IsErased).ToList())
        {
            _requests.Remove(erased);
        }

        _senders.Clear();
        foreach (ClusterMember sender in members.FindOthers(one => senders.Contains(HashOf(one))))
        {
            _senders[HashOf(sender)] = sender;
        }
    }

    /// <returns>Enough members have answered a request that was sent at this time or later. They lack the
    /// events that were missing then.</returns>
    private Instant AnsweredAt()
    {
        // A node that cannot reach any other member is partitioned, and cannot know yet whether an event is
        // lost.
        List<Instant> responses = _reachable.ConvertAll(member => RequestsTo(member)?.AnsweredAt ?? Instant.LongAgo);
        responses.Sort();
        return responses.Count == 0
            ? Instant.LongAgo
            : responses[Math.Max(0, responses.Count - ResponseCountMax)];
    }

    /// <summary>Releases the waiting events if the event that they wait for is lost.</summary>
    private bool TryGiveUp(WaitingEvents waiting, Instant answered, Instant now)
    {
        Instant since = WantedSince(waiting, now);
        TimeSpan time = now - Instant.Max(waiting.CountedFrom, _searchingSince);
        bool isLate = time >= _longTimeout;
        bool isUnavailable = time >= _shortTimeout && answered >= since && !MayComeFromSender(waiting, since);
        if (!isLate && !isUnavailable)
        {
            return false;
        }

        string reason = isLate
            ? $"was not found in {_longTimeout.TotalSeconds} s"
            : "was not found on any reachable member";
        Node.ThrottledLog.Write(
            now,
            isLate ? LogLevel.Warn : LogLevel.Info,
            $"serf: The user event of time {waiting.MissingTime} {reason}. "
                + $"Handlers continue with later events from its sender");
        CountLoss(waiting);
        reorderBuffer.GiveUp(waiting.Sender);
        return true;
    }

    // A catch-up trusts a store that reaches back far enough, although that store may have missed the same events.
    // An event that names one of them as its predecessor proves the loss.
    private void CountLoss(WaitingEvents waiting)
    {
        // The gap detector watches the times since this node's first contact.
        if (waiting.MissingTime >= eventState.ContactedAt)
        {
            return;
        }

        // Earlier events were not meant for this node, or the buffer cannot tell whether they have come.
        ulong first = Math.Max(OwnSince(), eventState.Floor);

        // The lost event may have named lost ones in turn, back to the sender's last event that was kept.
        first = Math.Max(first, reorderBuffer.LastOf(waiting.Sender) + 1);
        ulong end = waiting.MissingTime + 1;
        ulong from = end;
        while (from > first && !eventState.Buffer.Holds(from - 1) && !eventState.Missed.Contains(from - 1))
        {
            from--;
        }

        if (from < end)
        {
            eventState.Missed.AddUnfound(from, end);
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: user events were missed: no member still has the events from time {from} to {end - 1}");
        }
    }

    /// <param name="since">When the event was first missing.</param>
    private bool MayComeFromSender(WaitingEvents waiting, Instant since)
    {
        // While packets arrive in one direction only, a node that has restarted gets events of members that
        // it cannot meet. The sender may therefore be unknown here.
        if (!_senders.TryGetValue(waiting.Sender, out ClusterMember? sender))
        {
            return true;
        }

        if (sender.Status == MemberStatus.Left)
        {
            return false;
        }

        return RequestsTo(sender) is not { } asked || asked.AnsweredAt < since;
    }

    private void Ask(List<WaitingEvents> waiting, Instant answered, Instant now)
    {
        Instant latest = Instant.LongAgo;
        foreach (WaitingEvents one in waiting)
        {
            Instant since = WantedSince(one, now);
            latest = Instant.Max(latest, since);
            if (_senders.TryGetValue(one.Sender, out ClusterMember? sender)
                && sender.Status == MemberStatus.Alive && MayAsk(sender, since, now))
            {
                if (sender.SharedSince is null && RequestsTo(sender)?.Token is null
                    && one.MissingTime >= OwnSince() && reorderBuffer.LastOf(one.Sender) > 0)
                {
                    // The sender has a store, or its event would not name the previous event. No state
                    // exchange is needed to find that out. But if this is its first event here, it may be of a cluster
                    // that has just merged with this one, and whose past stays separate.
                    sender.SharedSince = OwnSince();
                }

                Ask(sender, now);
                return;
            }
        }

        // Members that are known to run this program come first. Other members may run it without showing it,
        // and have a store too.
        ClusterMember? next = null;
        int start = _reachable.Count > 0 ? Node.Random.Next(_reachable.Count) : 0;
        for (int step = 0; step < _reachable.Count && answered < latest; step++)
        {
            ClusterMember member = _reachable[(start + step) % _reachable.Count];
            if (!MayAsk(member, latest, now))
            {
                continue;
            }

            if (member.MayKeepEvents)
            {
                next = member;
                break;
            }

            next ??= member;
        }

        if (next is not null)
        {
            Ask(next, now);
        }
    }

    private GapRequests? RequestsTo(ClusterMember member) => _requests.GetValueOrDefault(member);

    /// <param name="since">When the event was first missing.</param>
    private bool MayAsk(ClusterMember member, Instant since, Instant now)
    {
        if (RequestsTo(member) is not { } asked)
        {
            return true;
        }

        return asked.AnsweredAt < since && asked.RepeatAt <= now;
    }

    private void Ask(ClusterMember member, Instant now)
    {
        if (!Node.Requests.MayDial(now))
        {
            return;
        }

        _rateUsedUntil = Instant.Max(_rateUsedUntil, now) + _steadyInterval;
        GapRequests requests = RequestsTo(member) ?? new GapRequests();
        _requests[member] = requests;
        requests.RepeatAt = now + Node.Requests.StallTimeoutOf(member.Address);
        if (member.SharedSince is { } since && requests.Token is null)
        {
            Begin(member, requests, since, now);
            return;
        }

        // A state exchange reveals whether the member has a store, and what part of its past is shared with
        // this node.
        member.SharedSince = null;
        peers.Exchange(member.Address, now, (outcome, at) =>
        {
            if (outcome.Error is null && member.SharedSince is { } shared)
            {
                Begin(member, requests, shared, at);
            }
            else if (outcome.Error is null)
            {
                requests.RecordAnswer(now);
            }
            else
            {
                RecordFailure(member, requests, at);
            }
        });
    }

    private ulong OwnSince() => Math.Max(eventState.TimeMin, StoreLineages.MergedAt(writer.Lineages));

    private void Begin(ClusterMember member, GapRequests requests, ulong from, Instant now)
    {
        requests.Begin(from, Node.Random.NextUInt64(), now);
        AskForNext(member, requests, now);
    }

    // Ask one at a time: an event that is found may itself lack a predecessor.
    private void AskForNext(ClusterMember member, GapRequests requests, Instant now)
    {
        foreach (WaitingEvents one in reorderBuffer.Waiting)
        {
            ulong group = one.MissingTime / GroupSize;
            if (!IsDue(one, now) || one.MissingTime < requests.From || requests.Tried.Count >= FetchCountMax)
            {
                continue;
            }

            if (requests.Tried.Add(group))
            {
                // A member that leaves out known events is asked for all later ones too. That fills further gaps,
                // and finds the end of a burst, whose loss nothing else reveals.
                ulong end = member.Release.IsSupported ? ulong.MaxValue : (group + 1) * GroupSize;
                AskFor(member, requests, one, (Math.Max(StartOfGap(one), requests.From), end), now);
                return;
            }
        }

        requests.Token = null;
        if (requests.Tried.Count < FetchCountMax)
        {
            requests.RecordAnswer(requests.BegunAt);
        }
        else
        {
            // A long range is missing. The exchange makes CatchUp compare both stores and fetch the range
            // from its start.
            peers.Exchange(member.Address, now, static (_, _) => { });
        }
    }

    // Goes back from the missing event, while each group has a time without any event.
    private ulong StartOfGap(WaitingEvents waiting)
    {
        ulong start = waiting.MissingTime / GroupSize * GroupSize;
        ulong first = Math.Max(reorderBuffer.LastOf(waiting.Sender) + 1, eventState.Floor);
        for (ulong time = start; time > first && time + GroupSize > start; time--)
        {
            if (!eventState.Buffer.Holds(time - 1))
            {
                start = time - 1;
            }
        }

        return start;
    }

    private void AskFor(
        ClusterMember member, GapRequests requests, WaitingEvents waiting, (ulong From, ulong To) range, Instant now)
    {
        ulong? token = requests.Token;
        requests.RepeatAt = now + Node.Requests.StallTimeoutOf(member.Address);
        RangeRequest request = new(member, range.From, range.To)
        {
            TakenFrom = Math.Max(requests.From, eventState.TimeMin),
            OnTaken = Continue,
            OnFailed = at => RecordFailure(member, requests, at),
        };
        fetcher.Ask(request, now);

        void Continue(RangeRequest taken, Instant at)
        {
            if (requests.Token != token)
            {
                return;
            }

            bool isMissingLater = waiting.Count > 0 && waiting.MissingTime >= taken.Next;
            bool wantsMore = taken.HasEvents || isMissingLater;
            if (wantsMore && taken.Next > range.From && taken.Next < range.To)
            {
                AskFor(member, requests, waiting, (taken.Next, range.To), at);
            }
            else
            {
                AskForNext(member, requests, at);
            }
        }
    }

    private void RecordFailure(ClusterMember member, GapRequests requests, Instant now)
    {
        requests.FailureCount++;
        requests.RepeatAt = now + Node.Requests.RetryDelay(member.Address, requests.FailureCount);
    }
}

/// <summary>The requests of <see cref="GapRecovery"/> to one member, sent one at a time.</summary>
internal sealed class GapRequests
{
    /// <summary>The member is not asked again before this time.</summary>
    public Instant RepeatAt { get; set; } = Instant.LongAgo;

    /// <summary>The requests that have failed in a row.</summary>
    public int FailureCount { get; set; }

    /// <summary>The member lacks all events that were missing at this time.</summary>
    public Instant AnsweredAt { get; private set; } = Instant.LongAgo;

    /// <summary>Belongs to the current requests. Null if the member has answered all of them.</summary>
    public ulong? Token { get; set; }

    public Instant BegunAt { get; private set; }

    /// <summary>Earlier events are not fetched.</summary>
    public ulong From { get; private set; }

    /// <summary>All groups of Lamport times that were asked for.</summary>
    public HashSet<ulong> Tried { get; } = [];

    public void RecordAnswer(Instant askedAt)
    {
        AnsweredAt = Instant.Max(AnsweredAt, askedAt);
        RepeatAt = Instant.LongAgo;
        FailureCount = 0;
    }

    public void Begin(ulong from, ulong token, Instant now)
    {
        From = from;
        Token = token;
        BegunAt = now;
        Tried.Clear();
    }
}
