using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;
using Serf.Deploys.Records;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// Asks the members for the results of their handlers for one event, until all handlers have ended
/// (<c>docs/protocol/results.md</c>).
/// </summary>
internal sealed class ResultCollector(
    NodeContext node, IMemberView members, MembershipParts membership, UserEventState eventState, PeerClient peers,
    ResultRouter router, WorkQueueCoordinator workQueue, FileExchange files, OutputExchange outputs, StoreWriter? store)
    : NodePart(node)
{
    /// <summary>
    /// Nodes that are asked for results at one moment. Their answers fit into a small receive buffer.
    /// </summary>
    public const int BurstCountMax = 64;

    /// <summary>Events of this node that were sent again, and that a client may still ask for.</summary>
    private const int RenamedEventCountMax = 256;

    /// <summary>Stops that are repeated without a client. The oldest makes room for a new one.</summary>
    private const int StopCountMax = 64;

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

    // For a node that does not know a job that has ended, if this node has no event for it either.
    private static readonly TimeSpan _forgottenJobTimeout = TimeSpan.FromSeconds(3);

    private readonly List<PendingResults> _watches = [];
    private readonly List<PendingStop> _stops = [];
    private readonly List<PendingResults> _unwatched = [];
    private readonly Dictionary<EventId, EventId> _renamed = [];
    private readonly InferredReports _inferred = new(node, workQueue.Tracker);
    private Instant _comparedAt = Instant.LongAgo;
    private Instant _wholeStateAt = Instant.LongAgo;

    /// <summary>Read-only clients get only half of the watches, so that they cannot block a deploy.</summary>
    public bool HasRoomForReader => _watches.Count < Limits.RunWatchCountMax / 2;

    public ResultSelection Selection { get; } = new(node, members, membership.Absent, eventState);

    public ResultResponder Responder => field ??= new ResultResponder(
        Node, members, membership.Persisted, eventState, new MemberSender(Node, peers), router, files, store,
        HandleOwnReport);

    public override Instant Deadline => _unwatched.Count > 0 ? default : Instant.Min(
        Instant.Min(Responder.Deadline, Earliest(_stops, static stop => stop.SendAt)),
        Earliest(_watches, static pending => Instant.Min(pending.SendAt, pending.End)));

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
            HasFailedBefore = workQueue.Tracker.HasFailed(id),
            CheckTimeout = ResultRouter.PollInterval + (RoundTripsPerExchange * LongestRoundTrip()),
            UnknownUntil = unknownLimit is { } wait ? now + wait : Instant.Never,
        };

        // This node's own report would cost a search of its store, only to learn whom to ask.
        if (!only.IsEmpty && (sink.IsOfUntargeted || _inferred.HasEndedOn(id, only)))
        {
            pending.SkipOwnReport();
        }

        RecognizeJob(pending);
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

    /// <summary>A job has a new state, or has left the table.</summary>
    public void OnJobChanged(EventId id, Instant now)
    {
        foreach (PendingResults pending in _watches)
        {
            if (pending.Id == id && pending.MayInfer)
            {
                pending.AskAnew(now);
            }
        }
    }

    public void Abandon(IResultSink sink)
    {
        IResultSink direct = outputs.Abandon(sink) ?? sink;
        _unwatched.AddRange(_watches.FindAll(pending => pending.Sink == direct && pending.Retry.Stop is not null));
        _watches.RemoveAll(pending => pending.Sink == direct);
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
        if (_stops.Find(stop => stop.Watch.Token == token) is { } answered)
        {
            answered.Nodes.Remove(ByteString.Copy(from));
        }

        if (_watches.Find(pending => pending.Token == token) is { } pending && members.Find(from) is { } member)
        {
            RecognizeJob(pending);
            pending.Awaited.Remove(member.Name);
            member.KeepsEvents = report.KeepsEvents;
            AwaitDelayedEvents(pending, member, now);

            // Gossip may be unable to bring it the event.
            if (report.State == RunState.Unknown && pending.Follows && member.Relay is null
                && router.NeedsStream(member, now))
            {
                peers.Exchange(member.Address, now, static (_, _) => { });
            }

            // A new member may be about to fetch the job.
            if (report.State is RunState.Unknown or RunState.JoinedLater && AwaitsJob(pending))
            {
                return;
            }

            report = _inferred.Update(pending, member, report);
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

        RepeatStops(now);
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

        Invariant.Holds(_stops.Count <= StopCountMax);
        foreach (PendingResults watch in _unwatched.Concat(_stops.Select(static stop => stop.Watch)))
        {
            Invariant.Holds(watch.Retry.Stop is not null, "only a stop is repeated without a client");
            Invariant.Holds(!_watches.Contains(watch));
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

    // A node that is cut off counts as failed, and may be reachable again before this node knows that.
    private void RepeatStops(Instant now)
    {
        foreach (PendingResults watch in _unwatched)
        {
            _stops.Add(new PendingStop(watch, now, Node.Effects.WallTime));
        }

        _unwatched.Clear();
        _stops.RemoveAll(stop => stop.Nodes.Count == 0 || stop.End <= now);
        _stops.RemoveRange(0, Math.Max(_stops.Count - StopCountMax, 0));
        foreach (PendingStop stop in _stops)
        {
            if (stop.SendAt <= now)
            {
                stop.Postpone(router.PollDelay(null, attempt: 1), now);
                foreach (ByteString name in stop.Nodes.ToArray())
                {
                    if (members.Find(name.Span) is { Status: not MemberStatus.Left, Release.IsSupported: true } member)
                    {
                        Ask(stop.Watch, member, now);
                    }
                }
            }
        }
    }

    // This node is asked first, because it knows the event's target. The other nodes follow in small groups,
    // so that their answers do not arrive all at once.
    private void Ask(PendingResults pending, Instant now)
    {
        if (pending.Unasked.Count == 0)
        {
            // A node that joins later may take the job.
            if (pending is { IsJob: true, Follows: true })
            {
                Selection.Apply(pending, now);
            }

            List<ByteString> names = pending.IsBegun ? [.. pending.Open(), .. pending.Unverified] : [Node.Name];
            names.ForEach(pending.Unasked.Enqueue);
        }

        // The job may have run on a member that this node has missed.
        FirstTurn? turn = _inferred.TurnOf(pending);
        if (turn is null && pending.OwesComparison)
        {
            pending.OwesComparison = false;
            CompareMembers(pending, now);
        }

        int count = 0;
        while (count < BurstCountMax && pending.Unasked.TryDequeue(out ByteString name))
        {
            if (members.Find(name.Span) is not { Status: MemberStatus.Alive } member)
            {
                continue;
            }

            if (turn is { } first && TryInfer(pending, first, member, now))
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
    private bool TryInfer(PendingResults pending, FirstTurn turn, ClusterMember member, Instant now)
    {
        if (!_inferred.TryInfer(pending, turn, member, now, out EventReport? report))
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

    private void Ask(PendingResults pending, ClusterMember member, Instant now)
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

    private void HandleOwnReport(EventReport report, ulong token, Instant now)
    {
        if (_watches.Find(pending => pending.Token == token) is { HasOwnReport: false } pending)
        {
            pending.HasOwnReport = true;
            pending.SendAt = now;
            pending.Name = report.Name;
            pending.Target = report.Target;
            pending.IsOfRollout = report.IsOfRollout;
            pending.Command = report.Command;
            pending.IsCoalesced = report.IsCoalesced;
            pending.StartsUntil = report.StartsUntil;

            // Nodes that have forgotten an old job would use up the whole wait.
            if (report.State is RunState.Unknown or RunState.JoinedLater && FateOf(pending) is not null)
            {
                pending.UnknownUntil = Instant.Min(pending.UnknownUntil, now + _forgottenJobTimeout);
            }

            Selection.Apply(pending, now);
            bool isDecisive = pending.Follows || (HandlerProbe.IsProbe(pending.Id) && !RecordProbe.IsProbe(pending.Id));
            if (_inferred.NeedsOnlyWorker(pending))
            {
                pending.OwesComparison = true;
            }
            else if (isDecisive && pending.Only.IsEmpty && report.Target is not { Nodes.Count: > 0 })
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

    // The reports cannot be relied on for that: a node with other handlers, or without the event, names no job.
    private void RecognizeJob(PendingResults pending)
    {
        if (pending.IsForJob || !pending.Only.IsEmpty)
        {
            return;
        }

        // Once the job has ended, a list of results is about all handlers, and a retry about the other ones.
        bool hasEnded = pending is { Follows: true, Retry.Number: 0 }
            && workQueue.Administration.FindEnd(pending.Id) is not null;
        bool hasFailed = pending.Follows && workQueue.Tracker.HasFailed(pending.Id);
        if (hasEnded || hasFailed || workQueue.IsOpen(pending.Id))
        {
            pending.FollowJob();
        }
    }

    private bool AwaitsJob(PendingResults pending) => pending.Follows && workQueue.IsOpen(pending.Id);

    // The job stays in its queue, so this worker or another will still run it.
    private bool OutlastsWorker(PendingResults pending, ByteString name) =>
        pending.Only.IsEmpty && pending.LastOf(name) is { IsJob: true } && AwaitsJob(pending);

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

        // A worker may have joined since the last round, and may even have finished the job.
        if (pending is { IsJob: true, Follows: true } || AwaitsJob(pending))
        {
            Selection.Apply(pending, now);
        }

        if (MayRespond(pending, now))
        {
            return;
        }

        // All nodes may have finished their other handlers, while the job waits for a worker.
        if (pending is { IsForJob: true, IsJobDecided: false } && AwaitsJob(pending))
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
            return OutlastsWorker(pending, name)
                || (pending.Follows && workQueue.Leaving.AwaitsResult(pending.Id, name));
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
        if (pending.Retry.Stop is not null)
        {
            _unwatched.Add(pending);
        }

        foreach (ByteString name in pending.Open().FindAll(name => !Selection.HasVanished(pending, name, now)))
        {
            pending.Tell(name, ReportOfUnfinished(pending, name, now));
        }

        if (FateOf(pending) is { } fate)
        {
            pending.Sink.JobEnded(fate);
        }

        pending.Sink.Ended();
    }

    // A retry is about new runs, and a request for one node about that node's runs.
    private JobFate? FateOf(PendingResults pending) =>
        pending is { Follows: true, Retry.Number: 0, Only.IsEmpty: true }
            ? JobFate.Of(pending.Id, workQueue, members)
            : null;

    private EventReport ReportOfUnfinished(PendingResults pending, ByteString name, Instant now)
    {
        ClusterMember? member = members.Find(name.Span);
        bool isAlive = member is { Status: MemberStatus.Alive };
        EventReport? told = pending.LastOf(name);
        EventReport last = told ?? new EventReport(RunState.Silent, [], member is { KeepsEvents: true });

        // A member that was not asked is not silent.
        if (isAlive && told is null && _inferred.TurnOf(pending) is { } turn
            && _inferred.TryInfer(pending, turn, member!, now, out EventReport? inferred))
        {
            return inferred!;
        }

        // A live worker's own word on the job stands.
        if (isAlive && last.IsJob)
        {
            return last;
        }

        // A worker that has left cannot be asked, but has told all members why its job has failed.
        if (last.IsJob && member is { Status: MemberStatus.Left }
            && JobReports.FailureInQueue(workQueue.Administration, pending.Id, name) is { } result)
        {
            return last with { State = RunState.Ended, Results = [result] };
        }

        // The worker has gone, and the job still waits.
        if (OutlastsWorker(pending, name))
        {
            return last with { State = RunState.Queued };
        }

        // A job needs no particular node.
        bool hasOtherHandlers = !last.IsJob && last.State is not (RunState.Silent or RunState.Unknown);
        if (pending.IsJob && !hasOtherHandlers)
        {
            return last with { State = RunState.Elsewhere, Results = [] };
        }

        if (isAlive)
        {
            return last;
        }

        bool willReceive = told is null && Selection.WillReceive(pending, member);
        return last with { State = RunState.Down, KeepsEvents = willReceive };
    }
}
