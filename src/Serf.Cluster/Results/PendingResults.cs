using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Gossip;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>One event whose handlers are followed on all nodes.</summary>
internal sealed class PendingResults(EventId id, ulong token, IResultSink sink, Instant begunAt)
    : PendingRequest(token, begunAt)
{
    // The pause between two groups of nodes.
    private static readonly TimeSpan _burstDelay = TimeSpan.FromMilliseconds(5);

    // A success that is older than this at the end is verified.
    private static readonly TimeSpan _successLifetime = TimeSpan.FromMilliseconds(100);

    private readonly List<(ByteString Name, Instant At)> _successes = [];
    private readonly Dictionary<ByteString, EventReport?> _reports = new(ByteString.Comparer);

    // Nodes whose last report has come, and nodes that turned out not to be selected.
    private readonly HashSet<ByteString> _finished = new(ByteString.Comparer);
    private readonly HashSet<ByteString> _dismissed = new(ByteString.Comparer);

    // Nodes that have reported a run as under way.
    private readonly HashSet<ByteString> _begun = new(ByteString.Comparer);
    private bool _isVerifying;
    private Instant _limitsFrom = begunAt;

    public EventId Id { get; private set; } = id;

    public IResultSink Sink { get; } = sink;

    public WatchRules Rules { get; set; } = WatchRules.Plain;

    /// <summary>Asks until all handlers have ended.</summary>
    public required bool Follows { get; init; }

    public required RetryRequest Retry { get; init; }

    public required int OutputSizeMax { get; init; }

    public required Instant End { get; set; }

    /// <summary>Each further report is the last one of its node.</summary>
    public bool IsEnded { get; set; }

    /// <summary>Until then, a node that is not a member may become one.</summary>
    public Instant JoinsUntil { get; init; }

    /// <summary>The one member whose results are wanted; empty for all.</summary>
    public ByteString Only { get; init; }

    /// <summary>The nodes that the event is for; null for all, and if this node does not know.</summary>
    public EventTarget? Target { get; set; }

    /// <inheritdoc cref="EventReport.IsPlanned"/>
    public bool IsPlanned { get; set; }

    /// <inheritdoc cref="EventReport.Name"/>
    public ByteString Name { get; set; }

    /// <inheritdoc cref="EventReport.IsCoalesced"/>
    public bool IsCoalesced { get; set; }

    /// <summary>From then on, a node that does not know the event, or has never answered, is not waited for.</summary>
    public Instant UnknownUntil { get; set; } = Instant.Never;

    /// <summary>Comparisons of the member list that are under way.</summary>
    public int ComparisonCount { get; set; }

    /// <summary>The longest that a dead peer delays the comparisons, and the verification.</summary>
    public TimeSpan CheckTimeout { get; init; }

    public Instant ComparesUntil { get; set; }

    public Instant BegunAt { get; } = begunAt;

    /// <summary>Until then, events may arrive from a node that was out of reach.</summary>
    public Instant SettlesAt { get; set; }

    /// <summary>Any one node can handle the event, as a report or the <see cref="Rules"/> have said.</summary>
    public bool NeedsOneNode { get; set; }

    /// <summary>This node itself has been asked.</summary>
    public bool IsBegun { get; private set; }

    public bool HasOwnReport { get; set; }

    /// <summary>The selected nodes.</summary>
    public int NodeCount => _reports.Count;

    /// <summary>Nodes that are still to be asked in the current round.</summary>
    public Queue<ByteString> Unasked { get; } = new();

    /// <summary>Nodes with an unanswered request, and when its answer is overdue.</summary>
    public Dictionary<ByteString, Instant> Awaited { get; } = new(ByteString.Comparer);

    /// <summary>Nodes that are asked again at the end, and have not answered yet.</summary>
    public List<ByteString> Unverified { get; } = [];

    /// <summary>
    /// All nodes have reported. Those that succeeded early may have received an older event since.
    /// </summary>
    public void BeginVerification(Instant now)
    {
        if (!_isVerifying)
        {
            _isVerifying = true;
            Unverified.AddRange(_successes
                .FindAll(one => one.At + _successLifetime < now)
                .ConvertAll(static one => one.Name));
            End = Instant.Min(End, now + CheckTimeout);
            SendAnew(now);
        }
    }

    /// <summary>Waits for these nodes, and for those that have already reported.</summary>
    public void Select(List<ByteString> names)
    {
        HashSet<ByteString> selected = new(names, ByteString.Comparer);
        foreach (ByteString name in _reports.Keys.Where(name => IsUnheard(name) && !selected.Contains(name)).ToList())
        {
            _reports.Remove(name);
        }

        foreach (ByteString name in names)
        {
            if (!_dismissed.Contains(name))
            {
                _reports.TryAdd(name, null);
            }
        }
    }

    /// <summary>Stops waiting for a node. If it has reported before, it must get a last report.</summary>
    /// <returns>False if the node has reported before.</returns>
    public bool TryDismiss(ByteString name)
    {
        bool isUnheard = _reports.GetValueOrDefault(name) is null;
        if (isUnheard)
        {
            _reports.Remove(name);
            _dismissed.Add(name);
        }

        return isUnheard;
    }

    /// <summary>Follows another event from now on.</summary>
    /// <param name="token">A new token, which answers about the first event do not carry.</param>
    public void Restart(EventId id, ulong token, Instant now)
    {
        Id = id;
        Token = token;
        SendAnew(now);
        Awaited.Clear();
        _finished.Clear();
        _successes.Clear();
        Unverified.Clear();
        foreach (ByteString name in new List<ByteString>(_reports.Keys))
        {
            _reports[name] = null;
        }
    }

    /// <summary>The first round goes to the selected nodes, and not to this one.</summary>
    public void SkipOwnReport() => (IsBegun, HasOwnReport) = (true, true);

    /// <summary>Passes a report on to the client.</summary>
    public void Tell(ByteString name, EventReport report)
    {
        if (report.State == RunState.NoHandler && !IsPlanned && Target?.Names(name) == true)
        {
            report = report with { IsNamed = true };
        }

        Sink.Reported(name, Rules.Present(report));
    }

    /// <summary>Begins a new round at once.</summary>
    public void AskAnew(Instant now)
    {
        Unasked.Clear();
        SendAnew(now);
    }

    public bool HasBegun(ByteString name) => _begun.Contains(name);

    public EventReport? LastOf(ByteString name) => _reports.GetValueOrDefault(name);

    /// <summary>The node is selected, and has not reported yet.</summary>
    public bool IsUnheard(ByteString name) =>
        _reports.TryGetValue(name, out EventReport? last) && last is null;

    /// <summary>The nodes whose last report has not come yet.</summary>
    public List<ByteString> Open()
    {
        List<ByteString> names = [];
        foreach ((ByteString name, EventReport? report) in _reports)
        {
            bool awaitsEnd = Follows && !_finished.Contains(name);
            if (report is null || awaitsEnd)
            {
                names.Add(name);
            }
        }

        return names;
    }

    /// <returns>Whether the report is new.</returns>
    public bool AddReport(ByteString name, EventReport report, bool isFinal, Instant now)
    {
        bool wasUnverified = Unverified.Remove(name);
        if (wasUnverified && report is { State: RunState.Ended, OutOfOrderWith: not null })
        {
            _reports[name] = report;
            return true;
        }

        if (!_reports.TryGetValue(name, out EventReport? last) || _finished.Contains(name))
        {
            return false;
        }

        if (report.State == RunState.Waiting)
        {
            _begun.Add(name);
        }

        // An event whose handlers run again was sent long ago. A node that does not know it will never
        // receive it.
        bool neverReceives = Retry.Number != 0 && report.State == RunState.Unknown;
        if (isFinal || report.IsFinal || neverReceives)
        {
            _finished.Add(name);
        }

        if (report is { IsSuccess: true, OutOfOrderWith: null })
        {
            _successes.Add((name, now));
        }

        if (last is not null && AreSame(last, report))
        {
            return false;
        }

        _reports[name] = report;
        if (report.IsJob)
        {
            NeedsOneNode = true;
        }

        Rules.OnNewReport(report, now);

        // On a loaded cluster, the confirmations of a stop take long. Its limits count from the latest one.
        bool isConfirmation = last is null || report.IsFinal;
        if (Retry.Stop is not null && isConfirmation && now < End)
        {
            RestartLimits(now);
        }

        return true;
    }

    /// <summary>Asserts that a node is let off only for a report of its own.</summary>
    public void Verify()
    {
        foreach ((ByteString name, EventReport? report) in _reports)
        {
            Invariant.Holds(!_dismissed.Contains(name), "a node is selected or dismissed, and only one of these");
            Invariant.Holds(Only.IsEmpty || name == Only);
            Invariant.Holds(report is not { IsFinal: true } || _finished.Contains(name), "a final report is the last");
            Invariant.Holds(report is not { IsJob: true } || NeedsOneNode);
        }

        Invariant.Holds(_finished.All(name => LastOf(name) is not null), "a finished node has reported");
        Invariant.Holds(_successes.TrueForAll(one => LastOf(one.Name) is { State: RunState.Ended }));
        foreach (ByteString name in Unverified)
        {
            Invariant.Holds(_isVerifying && LastOf(name) is { IsSuccess: true }, "only a success is asked for again");
        }
    }

    private static bool AreSame(EventReport last, EventReport now)
    {
        if (last.State != now.State || last.ReplacedBy != now.ReplacedBy || last.Fetched != now.Fetched
            || last.Holder != now.Holder || last.Unfinished != now.Unfinished
            || last.Results.Count != now.Results.Count)
        {
            return false;
        }

        // A node that has reached its limit of results drops an old result for each new one.
        return now.Results.Count == 0 || last.Results[^1].EndedAt == now.Results[^1].EndedAt;
    }

    private void RestartLimits(Instant now)
    {
        TimeSpan delay = now - _limitsFrom;
        _limitsFrom = now;
        End += delay;
        if (UnknownUntil != Instant.Never)
        {
            UnknownUntil += delay;
        }
    }

    public void Postpone(TimeSpan delay, Instant now)
    {
        if (Unasked.Count > 0 || !IsBegun)
        {
            SendAt = now + (IsBegun ? _burstDelay : delay);
            IsBegun = true;
            return;
        }

        // In a large cluster a round costs more, and is needed only for lost packets.
        TimeSpan least = TimeSpan.FromMilliseconds(_reports.Count);
        ScheduleRepeat(Instant.Max(now + least, now + delay));
    }
}
