using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Handlers;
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
    NodeContext node, IMemberView members, PeerClient peers, OutputResponder own, IOutputSink sink)
    : NodePart(node), IResultSink
{
    // Calls over TCP that are open. Each may bring OutputResponder.StreamSize bytes that the sink has no room for.
    private const int CallCountMax = 8;

    // A live node that leaves this many requests for the rest unanswered is given up.
    private const int AskCountMax = 15;

    private static readonly Backoff _repetition = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1));
    private static readonly Backoff _fullSink = new(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(250));
    private static readonly TimeSpan _burstDelay = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan _callTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _callPause = TimeSpan.FromSeconds(15);

    // Lines that follow each other within this time share a response.
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(25);

    // Requests for new output follow each other at this distance. The more nodes print, the longer each one waits.
    private static readonly TimeSpan _turn = TimeSpan.FromMicroseconds(250);

    // Many nodes may print at one moment. Their responses are spread over this time for each, so that they do not
    // overflow the receive buffer.
    private static readonly TimeSpan _spread = TimeSpan.FromMicroseconds(50);

    private readonly MemberSender _sender = new(node, peers);
    private readonly Dictionary<ByteString, OutputSource> _sources = new(ByteString.Comparer);
    private readonly Queue<OutputSource> _uncalled = new();

    // Those that are not done, in the order of their turns.
    private readonly List<OutputSource> _open = [];
    private Instant _lastTurn;
    private int _callCount;
    private int _fullCount;
    private bool _hasAllReports;

    public IOutputSink Sink => sink;

    /// <summary>The watch whose reports come here. Set before the first one.</summary>
    public PendingResults Watch { get; set; } = null!;

    /// <summary>The sink gets no more calls.</summary>
    public bool IsOver { get; set; }

    private bool IsLarge => Watch.NodeCount > ResultCollector.BurstCountMax;

    public void Reported(ByteString name, EventReport report)
    {
        EventId id = report.ReplacedBy ?? Watch.Id;
        if (!_sources.TryGetValue(name, out OutputSource? source))
        {
            _sources.Add(name, source = new OutputSource(name, id));
            _open.Add(source);
        }

        if (source.Id != id)
        {
            (source.Id, source.Offset, source.Size, source.End, source.Token) = (id, 0, 0, null, 0);
        }

        bool canServe = name == Node.Name || members.Find(name.Span) is { Release.RunsCommands: true };
        if (source.IsDone || !report.IsFinal)
        {
            sink.Reported(name, report);
            Schedule(source, isWanted: canServe && source is { IsDone: false, Token: 0 });
            return;
        }

        source.Held = report;
        if (source.Offset == 0 && (!canServe || RunsOf(report).TrueForAll(IsWhole)))
        {
            Finish(source, isComplete: false);
        }
        else
        {
            BeginEnd(source);
        }
    }

    public void Ended()
    {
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
        if (_open.Count > 0 && !sink.HasRoomForOutput)
        {
            DueAt = now + _fullSink.DelayAfter(_fullCount++ / 4);
            return;
        }

        _fullCount = 0;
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
        if (_hasAllReports && _open.Count == 0 && !IsOver)
        {
            IsOver = true;
            sink.Ended();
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
        result.Output.Length < Watch.OutputSizeMax && result.Failure != RunOutcome.Interrupted.Failure;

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
        (source.IsEnding, source.End) = (true, null);
        Renew(source, default);
    }

    private void Renew(OutputSource source, Instant askAt)
    {
        (source.Token, source.AskCount) = (Node.Random.NextUInt64() | 1, 0);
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
        source.AskAt = now + PauseOf(_repetition.DelayAfter(source.AskCount++), factor: isImmediate ? 1 : 8);
        OutputRequest request = new(source.Token, source.Id, StartOf(source), isImmediate, Node.Name);
        if (source.Name == Node.Name)
        {
            own.HandleRequest(request);
        }
        else if (member is not null && source.Size - request.Offset > 2 * OutputResponder.PacketSize
            && now >= source.CallsFrom)
        {
            (source.IsCalled, source.AskAt) = (true, Instant.Never);
            _uncalled.Enqueue(source);
        }
        else if (member is not null)
        {
            _sender.SendPacket(member, IsLarge ? request with { Spread = _spread * Watch.NodeCount } : request);
        }
    }

    private void Call(OutputSource source, Instant now)
    {
        using ByteBuffer request = new();
        new OutputRequest(source.Token, source.Id, StartOf(source), IsImmediate: true).Write(Node.Name.Span, request);
        _callCount++;
        if (source.IsDone || members.Find(source.Name.Span) is not { } member
            || !peers.Call(member.Address, request.Written, _callTimeout, now, OnCompleted))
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
            (source.IsCalled, source.AskAt, DueAt) = (false, at, at);
            if (response is null || response.Node != source.Name)
            {
                source.CallsFrom = at + _callPause;
            }
            else
            {
                _ = TryHandle(response, at);
            }
        }
    }

    private void Take(OutputSource source, OutputPiece piece, Instant now)
    {
        if (piece.Offset < source.Offset)
        {
            // The node has lost the output, or has begun a new one for a retry.
            sink.Printed(source.Name, IOutputSink.UnknownSize, default);
            (source.Offset, source.Size, source.End) = (0, piece.Size, null);
            Renew(source, now + _pause);
            return;
        }

        long end = piece.Offset + piece.Bytes.Length;
        bool hasProgress = end > source.Offset;
        if (hasProgress)
        {
            sink.Printed(source.Name, piece.Offset - source.Offset, piece.Bytes.Span);
        }

        (source.Offset, source.Size) = (end, piece.Size);
        source.End ??= source.IsEnding ? piece.Size : null;
        if (end >= source.End)
        {
            Finish(source, isComplete: end > 0);
        }
        else
        {
            Renew(source, hasProgress && piece.Size > end ? now : NextTurn(now));
        }
    }

    /// <param name="isComplete">All output has been read from the node. If not, its results have the end.</param>
    private void Finish(OutputSource source, bool isComplete)
    {
        (source.IsDone, DueAt) = (true, _hasAllReports ? default : DueAt);
        _open.Remove(source);
        if (!isComplete && source.Offset > 0)
        {
            sink.Printed(source.Name, IOutputSink.UnknownSize, default);
        }
        else if (!isComplete && source.Held is { } report)
        {
            List<HandlerResult> runs = RunsOf(report).FindAll(static run => run.Output.Length > 0);
            for (int index = 0; index < runs.Count; index++)
            {
                sink.Printed(source.Name, IsWhole(runs[index]) ? 0 : IOutputSink.UnknownSize, runs[index].Output);
                if (index < runs.Count - 1 && runs[index].Output[^1] != '\n')
                {
                    sink.Printed(source.Name, 0, "\n"u8);
                }
            }
        }

        if (source.Held is { } held)
        {
            source.Held = null;
            sink.Reported(source.Name, held);
        }
    }
}
