using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Hosts.History;

/// <summary>
/// Collects the runs of another node for a history. It reads the last events of this node's history, and
/// asks the other node for its results, newest event first. Node thread only.
/// </summary>
/// <param name="post">Does work on the node's thread, later.</param>
/// <param name="collected">Receives the runs in chronological order.</param>
internal sealed class RemoteRuns(
    SerfNode node, string member, IPastEvents past, HistoryRequest request, IHostClock clock, Action<Action> post,
    Action<List<HistoryEntry>> collected)
    : IResultSink
{
    // Each event costs a round trip, and the client waits for all of them.
    private const int EventCountMax = 200;
    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(5);

    private readonly NewestEntries _events = new(
        past, new(request.Since, request.Name, Follow: false) { OnlyEvents = true, Last = EventCountMax })
    {
        CountsOlder = true,
    };

    private readonly List<HistoryEntry> _runs = [];
    private int _askedCount;
    private Instant _end;
    private EventReport? _report;

    bool IResultSink.IsOfUntargeted =>
        _events.Found[_askedCount] is { Kind: HistoryEntry.Event, Target: "", WholeTarget.IsEmpty: true };

    public void Begin() => _events.Find(() =>
    {
        _end = clock.Now + _limit;
        post(AskNext);
    });

    /// <summary>The client has disconnected.</summary>
    public void Abandon() => _events.IsAbandoned = true;

    void IResultSink.Reported(ByteString name, EventReport report) => _report = report;

    void IResultSink.Ended()
    {
        // A node that the event does not target is not asked, so there is no report.
        if (_report?.State is RunState.Silent or RunState.Down or RunState.Foreign)
        {
            string reason = _report.State == RunState.Foreign ? "runs another program" : "does not answer";
            post(() => Finish($"{member} {reason}"));
            return;
        }

        HistoryEntry serfEvent = _events.Found[_askedCount++];
        foreach (HandlerResult result in _report is { ReplacedBy: null } ? _report.Results : [])
        {
            // A result without a time is no run, but says why a node has not taken a record.
            if (HistoryEntry.Of(serfEvent.Id, result, serfEvent.Name) is { At: > 0 } run)
            {
                _runs.Add(run with { SenderName = member });
            }
        }

        post(AskNext);
    }

    private void AskNext()
    {
        Instant now = clock.Now;
        _report = null;

        // All are asked even if only the newest entries are wanted: the newest run may be a retry of the oldest event.
        if (_events.IsAbandoned || _askedCount == _events.Found.Count)
        {
            Finish($"{member} is asked only about the last {EventCountMax}");
        }
        else if (node.BeginRunWatch(
            _events.Found[_askedCount].Id, false, default, Limits.RunBurstOutputSizeMax, _end - now, this, now,
            ByteString.FromText(member)) is { } rejection)
        {
            Finish(rejection);
        }
    }

    private void Finish(string reason)
    {
        _runs.Sort(static (one, other) => one.At.CompareTo(other.At));
        if (_events.Found.Count - _askedCount + _events.OlderCount is > 0 and long count)
        {
            _runs.Insert(0, new HistoryEntry(
                _runs.Count > 0 ? _runs[0].At : clock.WallTime,
                HistoryEntry.Gap,
                count.ToString(CultureInfo.InvariantCulture),
                Detail: "the runs of this many events are missing: " + reason));
        }

        if (!_events.IsAbandoned)
        {
            collected(_runs);
        }
    }
}
