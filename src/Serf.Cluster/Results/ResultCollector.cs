using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// Asks the members for the results of their handlers for one event, until all handlers have ended
/// (<c>docs/protocol/results.md</c>).
/// </summary>
internal sealed class ResultCollector(
    NodeContext node, IMemberView members, MembershipParts membership, UserEventState eventState, PeerClient peers,
    ResultRouter router, FileExchange files, OutputExchange outputs, StoreWriter? store, List<IProbeAnswerer> answerers)
    : NodePart(node)
{
    /// <summary>
    /// Nodes that are asked for results at one moment. Their answers fit into a small receive buffer.
    /// </summary>
    public const int BurstCountMax = 64;

    /// <summary>Events of this node that were sent again, and that a client may still ask for.</summary>
    private const int RenamedEventCountMax = 256;

    private const string TooManyWatches = "too many events are waited for";

    // The member list is compared with this many peers.
    private const int ComparisonCount = 3;

    // A connection, slow start and the messages of a state exchange.
    private const int RoundTripsPerExchange = 6;

    // Calls in quick succession share one comparison.
    private static readonly TimeSpan _comparisonLifetime = TimeSpan.FromMilliseconds(250);

    // Exchanges by difference leave out failed members that only one side knows. Whole states cost more.
    private static readonly TimeSpan _wholeStateLifetime = TimeSpan.FromSeconds(10);

    // A first answer is late this long after its round trip. The wait then lasts this long beyond an exchange.
    private static readonly TimeSpan _settleTime = TimeSpan.FromMilliseconds(500);

    private readonly List<PendingResults> _watches = [];
    private readonly Dictionary<EventId, EventId> _renamed = [];
    private Instant _comparedAt = Instant.LongAgo;
    private Instant _wholeStateAt = Instant.LongAgo;

    /// <summary>Read-only clients get only half of the watches, so that they cannot block the others.</summary>
    public bool HasRoomForReader => _watches.Count < Limits.RunWatchCountMax / 2;

    /// <summary>An extension may set this and the next two while it is constructed.</summary>
    public IQueueResults Queues { get; set; } = new NoQueueResults();

    /// <summary>A watch has ended, or its client has gone.</summary>
    public Action<PendingResults> OnClosed { get; set; } = static _ => { };

    /// <summary>Gets the token and the member of each answer, also after the end of its watch.</summary>
    public Action<ulong, ReadOnlySpan<byte>> OnAnswered { get; set; } = static (_, _) => { };

    public ResultSelection Selection { get; } = new(node, members, membership.Absent, eventState);

    public ResultResponder Responder => field ??= new ResultResponder(
        Node, members, membership.Persisted, eventState, new MemberSender(Node, peers), router, files, store,
        HandleOwnReport);

    public override Instant Deadline => Instant.Min(
        Responder.Deadline, Earliest(_watches, static pending => Instant.Min(pending.SendAt, pending.End)));

    /// <param name="id">The event.</param>
    /// <param name="follows">
    /// If true, asks until all handlers have ended; otherwise until every node has answered.
    /// </param>
    /// <param name="only">The one member to ask; empty for all.</param>
    /// <param name="unknownLimit">How long an unaware or silent node is waited for; null for no limit.</param>
    /// <returns>Null, or the reason why the event is not watched. The sink is not called then.</returns>
    public string? Watch(
        EventId id, bool follows, RetryRequest retry, int outputSizeMax, TimeSpan limit, IResultSink sink,
        Instant now, ByteString only, TimeSpan? unknownLimit)
    {
        if (_watches.Count >= Limits.RunWatchCountMax)
        {
            return TooManyWatches;
        }

        OutputFollower? follower = null;
        if (sink is IOutputSink { WantsOutput: true } reader)
        {
            follower = outputs.Follow(reader);
            if (follower is null)
            {
                return TooManyWatches;
            }
        }

        // The client may ask after the event was sent again.
        while (follows && _renamed.TryGetValue(id, out EventId again))
        {
            id = again;
        }

        PendingResults pending = new(id, Node.Random.NextUInt64(), follower ?? sink, now)
        {
            Follows = follows,
            Retry = retry,
            OutputSizeMax = OutputSizeToAsk(outputSizeMax, follows, hasFollower: follower is not null),
            End = now + limit,
            SettlesAt = now,
            JoinsUntil = now + RecentIntents.JoinTime,
            Only = only,
            CheckTimeout = ResultRouter.PollInterval + (RoundTripsPerExchange * LongestRoundTrip()),
            UnknownUntil = unknownLimit is { } wait ? now + wait : Instant.Never,
        };

        // This node's own report would cost a search of its store, only to learn whom to ask.
        if (!only.IsEmpty && sink.IsOfUntargeted)
        {
            pending.SkipOwnReport();
        }

        pending.Rules = Queues.RulesFor(pending);
        follower?.Begin(pending);
        Selection.Apply(pending, now);
        _watches.Add(pending);
        return null;
    }

    /// <summary>Whether a client with full access waits for results or output of such a watch.</summary>
    public bool IsWatching(Predicate<PendingResults> isMeant) =>
        outputs.IsFollowing(isMeant) || _watches.Exists(watch =>
            watch is { Follows: true, Sink: not (OutputFollower or IOutputSink { IsReadOnly: true }) }
            && isMeant(watch));

    /// <summary>An event of this node was resent. Its watchers now wait for the new event.</summary>
    public void Rename(EventId sent, EventId again, Instant now)
    {
        if (_renamed.Count >= RenamedEventCountMax)
        {
            _renamed.Clear();
        }

        _renamed[sent] = again;
        foreach (PendingResults pending in _watches)
        {
            if (pending.Id == sent && pending.Follows)
            {
                pending.Restart(again, Node.Random.NextUInt64(), now);
            }
        }
    }

    /// <summary>An extension knows more about the event.</summary>
    public void OnChanged(EventId id, Instant now)
    {
        foreach (PendingResults pending in _watches)
        {
            if (pending.Id == id && pending.Rules.MayInfer)
            {
                pending.AskAnew(now);
            }
        }
    }

    public void Abandon(IResultSink sink)
    {
        IResultSink direct = outputs.Abandon(sink) ?? sink;
        _watches.FindAll(pending => pending.Sink == direct).ForEach(OnClosed);
        _watches.RemoveAll(pending => pending.Sink == direct);
    }

    /// <summary>Sends the request of a watch once.</summary>
    public void Ask(PendingResults pending, ClusterMember member, Instant now)
    {
        if (member.Name == Node.Name)
        {
            Responder.HandleRequest(member, pending.Token, pending.Id, pending.Retry, pending.OutputSizeMax);
            return;
        }

        ResultRequest request = new()
        {
            Token = pending.Token,
            Id = pending.Id,
            Retry = pending.Retry,
            OutputSizeMax = pending.OutputSizeMax,
        };
        router.RequestResults(member, request, now);
    }

    /// <summary>A member asks about this node.</summary>
    public void HandleRequest(in ResultRequest request, ClusterMember? relay, IncomingCall? call = null)
    {
        // Only members get answers. Otherwise a forged request could direct them at a victim.
        // A supported release shows no number if its tags leave no room.
        if (members.Find(request.Node.Span) is { Release: { IsSupported: true } or { IsKnown: false } } member)
        {
            Responder.HandleRequest(
                member, request.Token, request.Id, request.Retry, request.OutputSizeMax, relay, call);
        }
    }

    /// <summary>A member has answered.</summary>
    public void HandleReport(EventReport report, ulong token, ReadOnlySpan<byte> from, Instant now)
    {
        OnAnswered(token, from);
        if (_watches.Find(pending => pending.Token == token) is { } pending && members.Find(from) is { } member)
        {
            EventReport? reviewed = pending.Rules.Review(member, report);
            pending.Awaited.Remove(member.Name);
            member.KeepsEvents = report.KeepsEvents;
            AwaitDelayedEvents(pending, member, now);

            // Gossip may be unable to bring it the event.
            if (report.State == RunState.Unknown && pending.Follows && member.Relay is null
                && router.NeedsStream(member, now))
            {
                peers.Exchange(member.Address, now, static (_, _) => { });
            }

            if (reviewed is null)
            {
                return;
            }

            report = reviewed;
            if (ResultSelection.IsBystander(pending, member, report) && pending.TryDismiss(member.Name))
            {
                EndIfComplete(pending, now);
            }
            else
            {
                bool isFinal = report.IsFinal || (report.State == RunState.Unknown && now >= pending.UnknownUntil);
                AddReport(pending, member.Name, Selection.Review(pending, member, report), isFinal, now);
            }
        }
    }

    public override void Advance(Instant now)
    {
        if (Responder.Deadline <= now)
        {
            Responder.Advance(now);
        }

        foreach (PendingResults pending in _watches.ToArray())
        {
            if (pending.End <= now)
            {
                End(pending, now);
            }
            else if (pending.SendAt <= now)
            {
                Ask(pending, now);
            }
        }
    }

    public override void Verify()
    {
        Selection.Verify();
        Responder.Verify();
        Invariant.Holds(_watches.Count <= Limits.RunWatchCountMax);
        foreach (PendingResults watch in _watches)
        {
            Invariant.Holds(!watch.IsEnded, "a client gets no report after the end");
            Invariant.Holds(watch.SendAt != Instant.Never, "a watch has a time for its next round");
            Invariant.Holds(watch.ComparisonCount is >= 0 and <= ComparisonCount);
            watch.Verify();
        }

        Invariant.Holds(_renamed.Count <= RenamedEventCountMax);
        foreach ((EventId sent, EventId again) in _renamed)
        {
            Invariant.Holds(again.Time > sent.Time, "a chain of resent events ends");
        }
    }

    private int OutputSizeToAsk(int wanted, bool follows, bool hasFollower)
    {
        // A follower fetches the rest. It must be able to tell a run without output from one whose output was left out.
        if (hasFollower)
        {
            return Math.Clamp(wanted, 1, Limits.RunBurstOutputSizeMax);
        }

        // Longer answers would each need a connection, which a firewall may block.
        if (follows && members.Count > BurstCountMax)
        {
            return Math.Min(wanted, Limits.RunBurstOutputSizeMax);
        }

        return wanted;
    }

    private TimeSpan LongestRoundTrip()
    {
        long ticks = 0;
        foreach (ClusterMember member in members.FindOthers(static one => one.Status == MemberStatus.Alive))
        {
            ticks = Math.Max(ticks, Node.Requests.RoundTripTo(member.Address).Ticks);
        }

        return new TimeSpan(ticks);
    }

    // This node is asked first, because it knows the event's target. The other nodes follow in small groups,
    // so that their answers do not arrive all at once.
    private void Ask(PendingResults pending, Instant now)
    {
        if (pending.Unasked.Count == 0)
        {
            // A node that joins later may take the event.
            if (pending is { NeedsOneNode: true, Follows: true })
            {
                Selection.Apply(pending, now);
            }

            List<ByteString> names = pending.IsBegun ? [.. pending.Open(), .. pending.Unverified] : [Node.Name];
            names.ForEach(pending.Unasked.Enqueue);
        }

        if (pending.Rules.BeginRound())
        {
            CompareMembers(pending, now);
        }

        int count = 0;
        while (count < BurstCountMax && pending.Unasked.TryDequeue(out ByteString name))
        {
            if (members.Find(name.Span) is not { Status: MemberStatus.Alive } member)
            {
                continue;
            }

            if (TryInfer(pending, member, now))
            {
                continue;
            }

            count++;
            if (name != Node.Name && !member.Release.IsSupported)
            {
                AddReport(pending, name, new EventReport(RunState.Foreign, []), isFinal: true, now);
            }
            else if (TryAwait(pending, member, now))
            {
                Ask(pending, member, now);
            }
        }

        pending.Postpone(router.PollDelay(null, pending.SendCount), now);
        EndIfComplete(pending, now);
    }

    /// <returns>False if the member must be asked.</returns>
    private static bool TryInfer(PendingResults pending, ClusterMember member, Instant now)
    {
        if (!pending.Rules.TryInfer(member, now, out EventReport? report))
        {
            return false;
        }

        if (report is not null && pending.AddReport(member.Name, report, report.IsFinal, now))
        {
            pending.Tell(member.Name, report);
        }

        return true;
    }

    // One request is open at a time. Polling a node that has reported is no retry, and needs no budget.
    private bool TryAwait(PendingResults pending, ClusterMember member, Instant now)
    {
        // This node's own answer needs no packet, and a stop must not wait.
        if (member.Name == Node.Name || pending.Retry.Stop is not null)
        {
            return true;
        }

        bool isOpen = pending.Awaited.TryGetValue(member.Name, out Instant overdueAt);
        if (isOpen && now < overdueAt)
        {
            return false;
        }

        int attempt = isOpen && pending.IsUnheard(member.Name) ? pending.SendCount : 0;
        if (!router.MaySend(member, attempt, now))
        {
            return false;
        }

        pending.Awaited[member.Name] = now + Node.Requests.TimeoutOf(member.Address);
        return true;
    }

    private void HandleOwnReport(EventReport report, ulong token, Instant now)
    {
        if (_watches.Find(pending => pending.Token == token) is { HasOwnReport: false } pending)
        {
            pending.HasOwnReport = true;
            pending.SendAt = now;
            pending.Name = report.Name;
            pending.Target = report.Target;
            pending.IsPlanned = report.IsPlanned;
            pending.IsCoalesced = report.IsCoalesced;
            pending.Rules = report.Rules ?? pending.Rules;
            pending.Rules.OnOwnReport(report, now);
            Selection.Apply(pending, now);
            bool isDecisive = pending.Follows
                || (HandlerProbe.IsProbe(pending.Id) && !answerers.Exists(one => one.Owns(pending.Id)));
            if (isDecisive && !pending.Rules.DefersComparison && pending.Only.IsEmpty
                && report.Target is not { Nodes.Count: > 0 })
            {
                CompareMembers(pending, now);
            }
        }

        HandleReport(report, token, Node.Name.Span, now);
    }

    // This node may have missed the gossip about a new member, or about new tags.
    private void CompareMembers(PendingResults pending, Instant now)
    {
        if (now < _comparedAt + _comparisonLifetime)
        {
            return;
        }

        pending.ComparesUntil = now + pending.CheckTimeout;
        bool isWhole = now >= _wholeStateAt + _wholeStateLifetime;
        pending.ComparisonCount = peers.CompareWithSome(ComparisonCount, isWhole, now, (outcome, at) =>
        {
            pending.ComparisonCount--;
            if (outcome.Error is null && _watches.Contains(pending))
            {
                if (pending.ComparisonCount == 0)
                {
                    RecordComparison(isWhole, begunAt: now);
                }

                Selection.Apply(pending, at);
            }

            EndIfComplete(pending, at);
        });
    }

    private void RecordComparison(bool isWhole, Instant begunAt)
    {
        _comparedAt = begunAt;
        if (isWhole)
        {
            _wholeStateAt = begunAt;
        }
    }

    private void AddReport(PendingResults pending, ByteString name, EventReport report, bool isFinal, Instant now)
    {
        if (!_watches.Contains(pending))
        {
            return;
        }

        bool wasUnverified = pending.Unverified.Contains(name);
        bool isNew = pending.AddReport(name, report, isFinal, now);
        if (isNew)
        {
            pending.Tell(name, report);
        }

        if (isNew || wasUnverified || now >= pending.UnknownUntil)
        {
            EndIfComplete(pending, now);
        }
    }

    // A node that was out of reach may have sent an event of the same name that the others still lack.
    private void AwaitDelayedEvents(PendingResults pending, ClusterMember member, Instant now)
    {
        TimeSpan roundTrip = Node.Requests.RoundTripTo(member.Address);
        bool isLate = now > pending.BegunAt + _settleTime + roundTrip && pending.IsUnheard(member.Name);
        if (isLate && ResultSelection.ChecksOrder(pending) && pending.SettlesAt <= now)
        {
            pending.SettlesAt = now + _settleTime + (RoundTripsPerExchange * roundTrip);
            peers.Exchange(member.Address, now, static (_, _) => { });
        }
    }

    private void EndIfComplete(PendingResults pending, Instant now)
    {
        if (pending.ComparisonCount > 0 && now < pending.ComparesUntil)
        {
            return;
        }

        if (MayRespond(pending, now))
        {
            return;
        }

        if (now < pending.SettlesAt)
        {
            pending.SendAt = pending.SettlesAt;
            return;
        }

        // A node may have joined since the last round, and may even have finished the event.
        if (pending is { NeedsOneNode: true, Follows: true } || pending.Rules.IsOpen)
        {
            Selection.Apply(pending, now);
        }

        if (MayRespond(pending, now) || pending.Rules.IsUndecided)
        {
            return;
        }

        if (ResultSelection.ChecksOrder(pending))
        {
            pending.BeginVerification(now);
        }

        if (!pending.Unverified.Exists(name => members.Find(name.Span) is { Status: MemberStatus.Alive }))
        {
            pending.End = default;
        }
    }

    private bool MayRespond(PendingResults pending, Instant now) =>
        pending.Open().Exists(name => MayRespond(pending, name, now));

    private bool MayRespond(PendingResults pending, ByteString name, Instant now)
    {
        // The node may be about to become a member.
        if (members.Find(name.Span) is not { } member)
        {
            return now < pending.JoinsUntil && !Selection.IsGone(name);
        }

        // A member that is down may stay down for days. It can be asked for its results when it is back.
        if (member.Status != MemberStatus.Alive)
        {
            return pending.Rules.AwaitsAbsent(name);
        }

        // A disk may stay broken as long. The node is still asked while the others are waited for.
        if (pending.LastOf(name) is { HasDiskError: true })
        {
            return false;
        }

        return now < pending.UnknownUntil || !pending.IsUnheard(name);
    }

    private void End(PendingResults pending, Instant now)
    {
        Invariant.Holds(!pending.IsEnded, "a watch ends once");
        _watches.Remove(pending);
        pending.IsEnded = true;
        OnClosed(pending);
        foreach (ByteString name in pending.Open().FindAll(name => !Selection.HasVanished(pending, name, now)))
        {
            pending.Tell(name, ReportOfUnfinished(pending, name, now));
        }

        if (pending.Rules.Fate() is { } fate)
        {
            pending.Sink.Concluded(fate);
        }

        pending.Sink.Ended();
    }

    private EventReport ReportOfUnfinished(PendingResults pending, ByteString name, Instant now)
    {
        ClusterMember? member = members.Find(name.Span);
        EventReport? told = pending.LastOf(name);
        EventReport last = told ?? new EventReport(RunState.Silent, [], member is { KeepsEvents: true });
        if (pending.Rules.ReportOfUnfinished(name, member, last, now) is { } known)
        {
            return known;
        }

        if (member is { Status: MemberStatus.Alive })
        {
            return last;
        }

        bool willReceive = told is null && Selection.WillReceive(pending, member);
        return last with { State = RunState.Down, KeepsEvents = willReceive };
    }
}
