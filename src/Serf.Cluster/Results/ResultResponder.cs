using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Results;

/// <summary>
/// Reports the results of this node's handlers for an event (<c>docs/protocol/results.md</c>). If
/// they have not ended, the last member that asked receives another answer when they end. That is only a
/// shortcut: members ask again, so this state need not survive a restart.
/// </summary>
/// <param name="store">Null without an event store.</param>
/// <param name="loopback">Receives the answers for this node itself, with their tokens.</param>
internal sealed class ResultResponder(
    NodeContext node, IMemberView members, PersistedMembers persisted, UserEventState eventState, MemberSender sender,
    ResultRouter router, FileExchange files, StoreWriter? store, Action<EventReport, ulong, Instant> loopback)
    : NodePart(node)
{
    /// <summary>Answers about runs that are looked up at the same time, and answers that are sent over TCP.</summary>
    private const int ResponseCountMax = 64;

    /// <summary>A shortened answer keeps at least this much of each command, failure and output.</summary>
    private const int TextSizeMin = 64;

    /// <summary>A connection that takes longer than these and a poll may be waiting for a firewall.</summary>
    private const int RoundTripsPerStream = 4;

    // In a large cluster all handlers may end at one moment. Their answers are spread over this time for each
    // member, so that they do not overflow the receive buffer of the asking node.
    private static readonly TimeSpan _spread = TimeSpan.FromMicroseconds(100);

    private readonly List<OpenStream> _streams = [];
    private readonly Dictionary<EventId, Requester> _requesters = [];

    // Requesters whose events have new results.
    private readonly List<Requester> _due = [];
    private readonly RecentSet<EventId> _unwritable = new(Limits.RunWatchCountMax);
    private int _responseCount;

    /// <summary>A member waits for the results of some event.</summary>
    public bool IsAwaited => _requesters.Count > 0;

    /// <summary>Whether this node has answered that it cannot store the event.</summary>
    public bool HasReportedUnwritable(EventId id) => _unwritable.Contains(id);

    public void HandleRequest(
        ClusterMember member, ulong token, EventId id, RetryRequest retry, int outputSizeMax,
        ClusterMember? relay = null, IncomingCall? call = null)
    {
        if (_requesters.Count >= Limits.RunWatchCountMax)
        {
            _requesters.Clear();
        }

        Requester requester = new(member, token, id, outputSizeMax) { Relay = relay };
        _requesters[id] = requester;
        FindAndSend(requester, retry, isAsked: true, call);
    }

    /// <summary>The handlers have received the event, or one of them has ended.</summary>
    public void OnResultsChanged(EventId id, Instant now)
    {
        if (_requesters.TryGetValue(id, out Requester? requester) && !_due.Contains(requester))
        {
            _due.Add(requester);
            bool isLarge = members.Count > ResultCollector.BurstCountMax;
            DueAt = Instant.Min(DueAt, now + (isLarge ? Node.Random.NextDelay(_spread * members.Count) : default));
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        _due.ForEach(requester => FindAndSend(requester, retry: default, isAsked: false));
        _due.Clear();
    }

    public override void Verify()
    {
        Invariant.Holds(_responseCount >= 0, "a lookup ends once");
        Invariant.Holds(_streams.Count <= ResponseCountMax);
        Invariant.Holds(_requesters.Count <= Limits.RunWatchCountMax);
        Invariant.Holds((_due.Count > 0) == (DueAt != Instant.Never), "an answer is due while new results wait");
    }

    // One message stands for four requests. A stop is answered with a report.
    private static void Ask(IHandlerResultStore runs, EventId id, RetryRequest retry, Action<EventReport> found)
    {
        if (retry.Stop is { } signature)
        {
            runs.Stop(id, signature);
        }

        if (HandlerProbe.IsProbe(id))
        {
            runs.Probe(id, found);
        }
        else if (retry.Number != 0)
        {
            runs.Retry(id, retry, found);
        }
        else
        {
            runs.Report(id, found);
        }
    }

    private void FindAndSend(Requester requester, RetryRequest retry, bool isAsked, IncomingCall? call = null)
    {
        bool isSelf = requester.Member.Name == Node.Name;
        if (Node.Effects.Runs is not { } runs)
        {
            return;
        }

        // The member will ask again.
        if (!isSelf && _responseCount >= ResponseCountMax)
        {
            return;
        }

        _responseCount++;
        Ask(runs, requester.Id, retry, found => Node.Later(
            now => AddDiskError(requester.Id, Review(found, requester.Id), Respond, now)));

        void Respond(EventReport report, Instant now)
        {
            if (!report.IsFinal && files.FetchedOf(report.ReplacedBy ?? requester.Id) is { } fetched)
            {
                report = report with { Fetched = fetched };
            }

            if (report.IsFinal && _requesters.GetValueOrDefault(requester.Id) == requester)
            {
                _requesters.Remove(requester.Id);
            }

            _responseCount--;
            if (isSelf)
            {
                loopback(report, requester.Token, now);
            }
            else if (isAsked || report.IsFinal)
            {
                Send(requester, report, call, now);
            }
        }
    }

    // The status stays "unknown": the event may still run here.
    private void AddDiskError(EventId id, EventReport report, Action<EventReport, Instant> respond, Instant now)
    {
        if (report is not { State: RunState.Unknown, NeverReceives: false } || store?.Error is null)
        {
            respond(report, now);
            return;
        }

        store.Retry((error, _) => Node.Later(at =>
        {
            List<HandlerResult> results = [];
            if (error is not null)
            {
                _unwritable.Add(id);
                results.Add(new HandlerResult("", 1, FailureText.Unwritable(error), default, 0, [], IsOver: false));
            }

            respond(report with { Results = results }, at);
        }));
    }

    private EventReport Review(EventReport report, EventId id)
    {
        if (report.State == RunState.Unknown)
        {
            return ReviewUnknown(report, id);
        }

        // The member that asks may never have known the tags that this node had when the event was sent.
        if (report.State == RunState.NoHandler && persisted.IsLoaded
            && FormerTags.Deselect(persisted.OwnTags, members.Find(Node.Name.Span)!, report.Target, id.Time))
        {
            return report with { State = RunState.NotRun, Nearest = "" };
        }

        return report;
    }

    private EventReport ReviewUnknown(EventReport report, EventId id)
    {
        if (id.Time < eventState.NewSince)
        {
            return report with { State = RunState.JoinedLater };
        }

        bool isTooOldToFetch = report.KeepsEvents && id.Time < eventState.TimeMin;
        if (id.Time < eventState.EmptyBefore || isTooOldToFetch)
        {
            return report with { NeverReceives = true };
        }

        return report;
    }

    private void Send(Requester requester, EventReport report, IncomingCall? call, Instant now)
    {
        ResultResponse response = new(requester.Token, report, requester.OutputSizeMax);
        if (call is not null)
        {
            call.Respond(Node.Name, response);
            return;
        }

        if (router.TryRespond(requester.Member, requester.Relay, response, Node.Options.QueryResponseSizeMax))
        {
            return;
        }

        TimeSpan travel = RoundTripsPerStream * Node.Requests.RoundTripTo(requester.Member.Address);
        OpenStream stream = new(requester.Token, now + ResultRouter.PollInterval + travel, report.IsFinal);
        bool isStuck = _streams.Exists(open => open.Token == requester.Token && open.StuckAt <= now);
        if (requester.Relay is not null || isStuck)
        {
            SendShortened(requester, report);
            return;
        }

        // A second copy would only share the link with the first.
        if (_streams.Exists(open => open.Token == requester.Token && open.IsFinal == report.IsFinal))
        {
            return;
        }

        if (_streams.Count < ResponseCountMax && sender.TryStream(requester.Member, response, now, OnCompleted))
        {
            _streams.Add(stream);
        }
        else
        {
            SendShortened(requester, report);
        }

        void OnCompleted(PeerOutcome outcome, Instant at)
        {
            _streams.Remove(stream);
            if (outcome.Error is not null)
            {
                SendShortened(requester, report);
            }
        }
    }

    // The outcome must arrive without TCP too. It depends only on the last run of each handler.
    private void SendShortened(Requester requester, EventReport report)
    {
        List<HandlerResult> last = report.LastResults;
        for (int size = Limits.RunOutputSizeMax; size >= TextSizeMin; size /= 2)
        {
            if (TrySend([.. last], size))
            {
                return;
            }
        }

        // There are too many handlers. One failure decides.
        if (last.Count > 0)
        {
            TrySend([last.Find(static one => !one.IsSuccess) ?? last[^1]], TextSizeMin);
        }

        bool TrySend(List<HandlerResult> results, int size)
        {
            for (int index = 0; index < results.Count; index++)
            {
                // Handlers are told apart by their commands.
                HandlerResult one = results[index];
                results[index] = one with
                {
                    Command = one.Command.Length > size ? $"{one.Command[..size]}... #{index + 1}" : one.Command,
                    Failure = one.Failure.Length > size ? one.Failure[..size] + "..." : one.Failure,
                    IsShortened = true,
                };
            }

            int outputSizeMax = Math.Min(size, requester.OutputSizeMax);
            ResultResponse response = new(requester.Token, report with { Results = results }, outputSizeMax);
            return router.TryRespond(requester.Member, requester.Relay, response, MemberSender.PacketSizeMax);
        }
    }

    private sealed class OpenStream(ulong token, Instant stuckAt, bool isFinal)
    {
        public ulong Token => token;

        public Instant StuckAt => stuckAt;

        public bool IsFinal => isFinal;
    }

    private sealed class Requester(ClusterMember member, ulong token, EventId id, int outputSizeMax)
    {
        public ClusterMember Member { get; } = member;

        public ClusterMember? Relay { get; init; }

        public ulong Token { get; } = token;

        public EventId Id { get; } = id;

        public int OutputSizeMax { get; } = outputSizeMax;
    }
}
