using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Gossip;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results.Output;

/// <summary>
/// Stands between the results of one event and their sink, and adds the output of each node that reports
/// (<c>docs/protocol/run.md#output</c>). It asks for output only while the sink has room, so a slow reader costs no
/// memory here and no time on the nodes.
/// </summary>
internal sealed class OutputFollower(
    NodeContext node, IMemberView members, PeerClient peers, ResultRouter router, OutputResponder own, IOutputSink sink)
    : NodePart(node), IResultSink
{
    // Calls over TCP that are open. Each may bring OutputResponder.StreamSize bytes that the sink has no room for.
    private const int CallCountMax = 8;

    // A live node that has sent nothing of the rest after this many requests is given up.
    private const int AskCountMax = 15;

    // Several times what a node keeps. Only a faulty one has a longer rest.
    private const long RestSizeMax = 64 << 20;

    private static readonly Backoff _fullSink = new(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(250));
    private static readonly TimeSpan _burstDelay = TimeSpan.FromMilliseconds(5);

    // After a call over TCP has failed, the node is asked in packets for this long.
    private static readonly TimeSpan _callPause = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan _busyPause = TimeSpan.FromSeconds(1);

    // The rest must arrive this long after the time limit of the watch. Time without room in the sink does not count.
    private static readonly TimeSpan _grace = TimeSpan.FromMinutes(1);

    // Lines that follow each other within this time share a response.
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(25);

    // Requests for new output follow each other at this distance. The more nodes print, the longer each one waits.
    private static readonly TimeSpan _turn = TimeSpan.FromMicroseconds(250);

    // Many nodes may print at one moment. Their responses are spread over this time for each, so that they do not
    // overflow the receive buffer.
    private static readonly TimeSpan _spread = TimeSpan.FromMicroseconds(50);

    private readonly Dictionary<ByteString, OutputSource> _sources = new(ByteString.Comparer);
    private readonly Queue<OutputSource> _uncalled = new();

    // Those that are not done, in the order of their turns.
    private readonly List<OutputSource> _open = [];
    private Instant _lastTurn;
    private int _callCount;
    private int _fullCount;
    private bool _hasAllReports;
    private EventFate? _fate;
    private Instant _endsAt;
    private Instant _fullAt;
    private Instant _remindAt;

    public IOutputSink Sink => sink;

    /// <summary>The watch whose reports come here.</summary>
    public PendingResults Watch { get; private set; } = null!;

    /// <summary>The sink gets no more calls.</summary>
    public bool IsOver { get; set; }

    private bool IsLarge => Watch.NodeCount > ResultCollector.BurstCountMax;

    public void Begin(PendingResults watch)
    {
        Watch = watch;
        _endsAt = watch.End + _grace;
    }

    public void Reported(ByteString name, EventReport report)
    {
        if (report.ReplacedBy is not null && !sink.FollowsReplacement)
        {
            if (_sources.GetValueOrDefault(name) is { IsDone: false } own)
            {
                Finish(own, isComplete: true);
            }

            sink.Reported(name, report);
            return;
        }

        OutputSource source = SourceOf(name, report.ReplacedBy ?? Watch.Id);
        bool canServe = name == Node.Name || members.Find(name.Span) is { Release.IsSupported: true };
        if (source.IsDone || !(report.IsFinal || Watch.IsEnded))
        {
            sink.Reported(name, report);

            // A worker has no output of a job that it has not taken.
            bool isIdle = report is { State: RunState.Queued, Results.Count: 0 };
            Schedule(source, isWanted: canServe && !isIdle && source is { IsDone: false, Token: 0 });
            return;
        }

        source.Held = report;
        if (MayHaveRest(source, report, canServe))
        {
            BeginEnd(source);
        }
        else
        {
            Finish(source, isComplete: false);
        }
    }

    public void Concluded(EventFate fate) => _fate = fate;

    public void Ended()
    {
        Invariant.Holds(!_hasAllReports, "a watch ends once");
        _hasAllReports = true;
        foreach (OutputSource source in _open.ToArray())
        {
            if (source.Token == 0)
            {
                Finish(source, isComplete: true);
            }
            else if (!source.IsEnding)
            {
                BeginEnd(source);
            }
        }

        DueAt = default;
    }

    /// <returns>False if the response is not for this follower.</returns>
    public bool TryHandle(OutputResponse response, Instant now)
    {
        if (IsOver || _sources.GetValueOrDefault(response.Node) is not { IsDone: false } source
            || source.Token != response.Token || source.Token == 0)
        {
            return false;
        }

        Take(source, response.Piece, now);
        return true;
    }

    public override void Advance(Instant now)
    {
        if (_fullCount > 0)
        {
            _endsAt += now - _fullAt;
        }

        if (_open.Count > 0 && !sink.HasRoomForOutput)
        {
            _fullAt = now;
            Remind(_open, now);
            DueAt = now + _fullSink.DelayAfter(_fullCount++ / 4);
            return;
        }

        _fullCount = 0;
        while (_hasAllReports && now >= _endsAt && _open is [{ } late, ..])
        {
            Finish(late, isComplete: false);
        }

        List<OutputSource> due = _open.FindAll(source => source.AskAt <= now);
        bool isCut = due.Count > ResultCollector.BurstCountMax;
        if (isCut)
        {
            due.Sort(static (one, other) => one.AskAt.CompareTo(other.AskAt));
        }

        due[..Math.Min(due.Count, ResultCollector.BurstCountMax)].ForEach(source => Ask(source, now));
        while (_callCount < CallCountMax && _uncalled.TryDequeue(out OutputSource? next))
        {
            Call(next, now);
        }

        DueAt = isCut ? now + _burstDelay : Earliest(_open, static source => source.AskAt);
        if (_hasAllReports)
        {
            DueAt = Instant.Min(DueAt, _endsAt);
        }

        if (_uncalled.Count > 0)
        {
            Remind(_uncalled, now);
            DueAt = Instant.Min(DueAt, _remindAt);
        }

        if (_hasAllReports && _open.Count == 0 && !IsOver)
        {
            IsOver = true;
            if (_fate is not null)
            {
                sink.Concluded(_fate);
            }

            sink.Ended();
        }
    }

    public override void Verify()
    {
        Invariant.Holds(_open.Count == _sources.Values.Count(static source => !source.IsDone));
        Invariant.Holds(
            _sources.Values.All(static source => source.Held is null || source is { IsEnding: true, IsDone: false }),
            "a last report waits only for the rest of its node's output");
        foreach (OutputSource source in _open)
        {
            Invariant.Holds(!source.IsDone && _sources[source.Name] == source);
            Invariant.Holds(!_hasAllReports || source.IsEnding, "after the last report, only rests are fetched");
            bool hasRequest = source.AskAt != Instant.Never;
            Invariant.Holds(hasRequest == (source.Token != 0 && !source.IsCalled), "an output has a request or a call");
            Invariant.Holds(!hasRequest || DueAt != Instant.Never);
        }

        Invariant.Holds(_callCount is >= 0 and <= CallCountMax);
        Invariant.Holds(_uncalled.All(static source => source.IsCalled));
        Invariant.Holds(_open.Count(static source => source.IsCalled) <= _callCount + _uncalled.Count);
        if (_hasAllReports && _open.Count == 0)
        {
            Invariant.Holds(IsOver || DueAt != Instant.Never, "the client is told of the end");
        }
    }

    private static bool IsRunning(EventReport report) => report.State is RunState.Waiting or RunState.Taken;

    // The event may have been sent again, or replaced on the node. That is another output.
    private OutputSource SourceOf(ByteString name, EventId id)
    {
        OutputSource? source = _sources.GetValueOrDefault(name);
        if (source?.Id == id)
        {
            return source;
        }

        if (source is { IsDone: false })
        {
            Finish(source, isComplete: false);
        }

        source = new OutputSource(name, id);
        _sources[name] = source;
        _open.Add(source);
        return source;
    }

    // A stopping agent leaves when nobody asks about its event any more.
    private void Remind(IEnumerable<OutputSource> waiting, Instant now)
    {
        if (now < _remindAt)
        {
            return;
        }

        _remindAt = now + PauseOf(ResultRouter.PollInterval * 0.75, factor: 4);

        // An agent stays only for such events, and not for read-only clients.
        if (!Watch.Rules.IsImmediate || sink.IsReadOnly)
        {
            return;
        }

        foreach (OutputSource source in waiting)
        {
            if (source.IsEnding && source.Name != Node.Name
                && members.Find(source.Name.Span) is { Status: MemberStatus.Alive } member)
            {
                router.Request(member, OutputRequest.ReminderOf(source.Id), now, mayBeHeld: true);
            }
        }
    }

    private long StartOf(OutputSource source) => Math.Max(source.Offset, source.Size - sink.TailSize);

    private TimeSpan PauseOf(TimeSpan least, int factor = 1) =>
        _turn * (factor * Watch.NodeCount) is { } round && round > least ? round : least;

    private Instant NextTurn(Instant now) => _lastTurn = Instant.Max(_lastTurn + _turn, now + _pause);

    // After a retry, the output of the earlier runs is gone.
    private List<HandlerResult> RunsOf(EventReport report) =>
        Watch.Retry.Number == 0 ? [.. report.Results] : report.LastResults.FindAll(static run => run.Attempt > 1);

    // The result of a run that an earlier agent has begun lacks its output.
    private bool IsWhole(HandlerResult result) =>
        result.Output.Length < Watch.OutputSizeMax && !result.IsShortened
        && result.Kind != FailureKind.Interrupted;

    private bool HasAllOutput(EventReport report) =>
        report.Results.Count < Limits.RunResultCountMax && RunsOf(report).TrueForAll(IsWhole);

    private bool MayHaveRest(OutputSource source, EventReport last, bool canServe)
    {
        // The output in the results would repeat what the sink has.
        if (source.HasPrinted)
        {
            return true;
        }

        if (!canServe)
        {
            return false;
        }

        return IsRunning(last) || !HasAllOutput(last);
    }

    // On many nodes, a short command has ended before its node is asked, and its result has all of the output.
    private void Schedule(OutputSource source, bool isWanted)
    {
        if (isWanted)
        {
            Renew(source, IsLarge ? NextTurn(Watch.BegunAt) : default);
        }
    }

    private void BeginEnd(OutputSource source)
    {
        source.IsEnding = true;
        source.End = null;
        source.AskCount = 0;
        Renew(source, default);
    }

    private void Renew(OutputSource source, Instant askAt)
    {
        source.Token = Node.Random.NextUInt64() | 1;
        source.AskAt = source.IsCalled ? Instant.Never : askAt;
        DueAt = Instant.Min(DueAt, source.AskAt);
    }

    private void Ask(OutputSource source, Instant now)
    {
        ClusterMember? member = members.Find(source.Name.Span) is { Status: MemberStatus.Alive } alive ? alive : null;
        if (source.IsEnding && (member is null || source.AskCount >= AskCountMax))
        {
            Finish(source, isComplete: false);
            return;
        }

        // A request for output that is not there yet has no response for as long as the command is silent.
        bool isImmediate = source.IsEnding || source.Size > source.Offset;
        source.AskAt = now + PauseOf(router.PollDelay(member, source.AskCount++), factor: isImmediate ? 1 : 8);
        OutputRequest request = new(source.Token, source.Id, StartOf(source), isImmediate, Node.Name);
        if (source.Name == Node.Name)
        {
            own.HandleRequest(request);
            return;
        }

        if (member is null)
        {
            return;
        }

        if (NeedsCall(source, member, now))
        {
            source.IsCalled = true;
            source.AskAt = Instant.Never;
            _uncalled.Enqueue(source);
            return;
        }

        if (isImmediate && !router.MaySend(member, source.AskCount - 1, now))
        {
            // A node is given up only for requests that were sent.
            source.AskCount--;
            return;
        }

        if (IsLarge)
        {
            request = request with { Spread = _spread * Watch.NodeCount };
        }

        router.Request(member, request, now, mayBeHeld: !isImmediate);
    }

    private bool NeedsCall(OutputSource source, ClusterMember member, Instant now)
    {
        // The direct link is broken, or the last call has brought nothing.
        if (member.Relay is not null || now < source.CallsFrom)
        {
            return false;
        }

        return source.Size - StartOf(source) > 2 * OutputResponder.PacketSize || router.NeedsStream(member, now);
    }

    private void Call(OutputSource source, Instant now)
    {
        using ByteBuffer request = new();
        new OutputRequest(source.Token, source.Id, StartOf(source), IsImmediate: true).Write(Node.Name.Span, request);
        _callCount++;
        if (source.IsDone || members.Find(source.Name.Span) is not { } member
            || !peers.Call(member, request.Written, now, (outcome, at) => OnCompleted(outcome.Response, at)))
        {
            OnCompleted(null, now);
        }

        void OnCompleted(ByteBuffer? message, Instant at)
        {
            using ByteBuffer? owned = message;
            OutputResponse? response =
                message is not null && message.Written is [(byte)SerfMessageType.OutputResponse, ..]
                    ? OutputResponse.Read(message.WrittenMemory[1..])
                    : null;
            _callCount--;
            source.IsCalled = false;
            source.AskAt = at;
            DueAt = at;
            if (response is null || response.Node != source.Name)
            {
                source.CallsFrom = at + _callPause;
            }
            else
            {
                // The node has too many calls, but may have room for packets.
                source.CallsFrom = response.Piece.Bytes.IsEmpty ? at + _busyPause : at;
                TryHandle(response, at);
            }
        }
    }

    private void Take(OutputSource source, OutputPiece piece, Instant now)
    {
        if (!piece.Bytes.IsEmpty && !piece.IsOwn && !sink.TakesSharedOutput)
        {
            // Without a last report, no results can stand in for the output.
            if (source.Held is null)
            {
                MarkGap(source);
            }

            Finish(source, isComplete: false);
            return;
        }

        bool isOther = piece.Series != source.Series && source.Offset > piece.SeriesStart;
        source.Series = piece.Series;
        source.Size = piece.Size;
        if (isOther || piece.Offset < source.Offset)
        {
            // The node has lost the output, or has begun a new one for a retry.
            MarkGap(source);
            source.Offset = Math.Min(piece.SeriesStart, source.Offset);
            source.End = null;
            Renew(source, now + _pause);
            return;
        }

        // A gap is passed on with the bytes after it, so that the sink can drop the rest of a cut line.
        long end = piece.Offset + piece.Bytes.Length;
        bool hasProgress = end > source.Offset && (!piece.Bytes.IsEmpty || end == piece.Size);
        if (hasProgress)
        {
            sink.Printed(source.Name, piece.Offset - source.Offset, piece.Bytes.Span);
            source.Offset = end;
            source.AskCount = 0;
            source.HasPrinted = true;
            source.EndsWithGap = false;
            if (source.IsEnding)
            {
                source.RestSize += piece.Bytes.Length;
            }
        }

        if (source.IsEnding)
        {
            source.End ??= piece.Size;
        }

        if (source.Offset >= source.End || source.RestSize > RestSizeMax)
        {
            Finish(source, isComplete: source.Offset >= source.End && source.Offset > 0);
        }
        else if (!hasProgress)
        {
            Renew(source, now + PauseOf(router.PollDelay(members.Find(source.Name.Span), source.AskCount - 1)));
        }
        else
        {
            Renew(source, piece.Size > end ? now : NextTurn(now));
        }
    }

    /// <param name="isComplete">All output has been read from the node. If not, its results have the end.</param>
    private void Finish(OutputSource source, bool isComplete)
    {
        source.IsDone = true;
        _open.Remove(source);
        if (_hasAllReports)
        {
            DueAt = default;
        }

        if (!isComplete)
        {
            PrintInPlaceOfRest(source);
        }

        if (source.Held is { } held)
        {
            source.Held = null;
            sink.Reported(source.Name, held);
        }
    }

    private void PrintInPlaceOfRest(OutputSource source)
    {
        if (source.HasPrinted)
        {
            MarkGap(source);
            return;
        }

        if (source.Held is not { } report)
        {
            return;
        }

        PrintResults(source.Name, report);

        // A run in progress has no result, and the node has not said that it has printed nothing.
        if (IsRunning(report) && source.End != 0)
        {
            MarkGap(source);
        }
    }

    private void MarkGap(OutputSource source)
    {
        if (!source.EndsWithGap)
        {
            source.EndsWithGap = true;
            sink.Printed(source.Name, IOutputSink.UnknownSize, default);
        }
    }

    private void PrintResults(ByteString name, EventReport report)
    {
        if (report.Results.Count >= Limits.RunResultCountMax)
        {
            sink.Printed(name, IOutputSink.UnknownSize, default);
        }

        List<HandlerResult> runs = RunsOf(report).FindAll(run => run.Output.Length > 0 || !IsWhole(run));
        runs.RemoveAll(run => run.MayQuoteOthers && !sink.TakesSharedOutput);
        for (int index = 0; index < runs.Count; index++)
        {
            sink.Printed(name, IsWhole(runs[index]) ? 0 : IOutputSink.UnknownSize, runs[index].Output);
            if (index < runs.Count - 1 && runs[index].Output is [.., not (byte)'\n'])
            {
                sink.Printed(name, 0, "\n"u8);
            }
        }
    }
}
