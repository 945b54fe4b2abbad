using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>
/// Polls all members for the results of their handlers for one event, until all handlers have ended
/// (<c>docs/protocol/extensions.md#results</c>).
/// </summary>
internal sealed class RunDesk(
    NodeContext node, IMemberView members, RecentIntents early, LostPeers lost, PeerCalls peers)
    : NodePart(node)
{
    /// <summary>
    /// For this long, a node that peers mention may be about to join. After that it is treated as failed.
    /// </summary>
    public static readonly TimeSpan JoinTime = TimeSpan.FromSeconds(3);

    private readonly List<RunWatch> _watches = [];
    private readonly Dictionary<EventId, EventId> _renamed = [];

    public RunAnswers Answers => field ??= new RunAnswers(Node, members, peers, HearOwn);

    public override Instant Deadline =>
        Instant.Min(
            Answers.Deadline, Earliest(_watches, static watch => Instant.Min(watch.NextAt, watch.End)));

    /// <param name="id">The event.</param>
    /// <param name="follows">
    /// If true, asks until all handlers have ended; otherwise until every node has answered.
    /// </param>
    /// <param name="only">The one member to ask; empty for all.</param>
    /// <returns>Null, or the reason why the event is not watched. The sink is not called then.</returns>
    public string? Watch(
        EventId id, bool follows, RetryOrder retry, int outputSizeMax, TimeSpan limit, IRunSink sink,
        Instant now, ByteString only)
    {
        if (_watches.Count >= Limits.RunWatchCountMax)
        {
            return "too many events are waited for";
        }

        // The client may ask after the event was sent again.
        while (follows && _renamed.TryGetValue(id, out EventId again))
        {
            id = again;
        }

        RunWatch watch = new(id, Node.Chance.NextUInt64(), sink)
        {
            Follows = follows,
            Retry = retry,

            // Longer answers would each need a connection.
            OutputSizeMax = follows && members.Count > Limits.RunBurstCountMax
                ? Math.Min(outputSizeMax, Limits.RunBurstOutputSizeMax)
                : outputSizeMax,
            End = now + limit,
            NextAt = now,
            JoinsUntil = now + JoinTime,
            IsForOne = !only.IsEmpty,
        };
        foreach (ClusterMember member in members.All)
        {
            if (member.Status is MemberStatus.Alive or MemberStatus.Failed)
            {
                watch.Add(member.Name);
            }
        }

        // A node that has just started hears only of alive members. The remaining members failed before it
        // started.
        foreach (ByteString name in early.Strangers(Instant.Never))
        {
            // Some peers still name a member when other peers have just reaped it.
            bool isReaped = lost.Find(name.Span) is { } peer
                && now - peer.LeaveTime > Node.Options.ReconnectTimeout;
            if (!isReaped && members.Find(name.Span) is null)
            {
                watch.Add(name);
            }
        }

        if (watch.IsForOne)
        {
            watch.KeepOnly(name => name == only);
        }

        _watches.Add(watch);
        return null;
    }

    /// <summary>An event of this node was resent. Its watchers now wait for the new event.</summary>
    public void Rename(EventId sent, EventId again, Instant now)
    {
        if (_renamed.Count >= Limits.RenamedEventCountMax)
        {
            _renamed.Clear();
        }

        _renamed[sent] = again;
        foreach (RunWatch watch in _watches)
        {
            if (watch.Id == sent && watch.Follows)
            {
                watch.Restart(again, Node.Chance.NextUInt64(), now);
            }
        }
    }

    public void Abandon(IRunSink sink) => _watches.RemoveAll(watch => watch.Sink == sink);

    /// <summary>A member asks about this node.</summary>
    public void Hear(in RunsRequest request)
    {
        // Only members get answers. Otherwise a forged request could direct them at a victim.
        if (members.Find(request.Node) is { } member)
        {
            Answers.Answer(member, request.Token, request.Id, request.Retry, request.OutputSizeMax);
        }
    }

    /// <summary>A member has answered.</summary>
    public void Hear(EventReport report, ulong token, ReadOnlySpan<byte> from, Instant now)
    {
        if (_watches.Find(watch => watch.Token == token) is { } watch && members.Find(from) is { } member)
        {
            member.KeepsEvents = report.KeepsEvents;
            Take(watch, member.Name, report, now);
        }
    }

    public override void Advance(Instant now)
    {
        if (Answers.Deadline <= now)
        {
            Answers.Advance(now);
        }

        foreach (RunWatch watch in _watches.ToArray())
        {
            if (watch.End <= now)
            {
                End(watch);
            }
            else if (watch.NextAt <= now)
            {
                Ask(watch, now);
            }
        }
    }

    // This node is asked first, because it knows the event's target. The other nodes follow in small groups,
    // so that their answers do not arrive all at once.
    private void Ask(RunWatch watch, Instant now)
    {
        if (watch.Unasked.Count == 0)
        {
            (watch.IsBegun ? watch.Open() : [Node.Name]).ForEach(watch.Unasked.Enqueue);
        }

        for (int count = Math.Min(watch.Unasked.Count, Limits.RunBurstCountMax); count > 0; count--)
        {
            ByteString name = watch.Unasked.Dequeue();
            if (members.Find(name.Span) is not { Status: MemberStatus.Alive } member)
            {
                continue;
            }

            if (name == Node.Name)
            {
                Answers.Answer(member, watch.Token, watch.Id, watch.Retry, watch.OutputSizeMax);
            }
            else if (member.Release == default)
            {
                Take(watch, name, new EventReport(RunState.Foreign, []), now);
            }
            else
            {
                Ask(watch, member);
            }
        }

        watch.Postpone(now);
        EndIfComplete(watch, now);
    }

    private void Ask(RunWatch watch, ClusterMember member)
    {
        using ByteBuffer message = new();
        message.WriteByte((byte)SerfMessageType.RunsRequest);
        new RunsRequest
        {
            Token = watch.Token,
            Id = watch.Id,
            Retry = member.Release.KnowsSignatures ? watch.Retry : new(watch.Retry.Number),
            OutputSizeMax = watch.OutputSizeMax,
            Node = Node.Name.Span,
        }.Write(message);
        Node.Swim.SendUserMessage(member.Address, message.Written, checksum: false);
    }

    private void HearOwn(EventReport report, ulong token, Instant now)
    {
        if (_watches.Find(watch => watch.Token == token) is { HasOwnReport: false } watch)
        {
            watch.HasOwnReport = true;
            watch.NextAt = now;
            if (report.Target is { } target)
            {
                Narrow(watch, target);
            }
        }

        Hear(report, token, Node.Name.Span, now);
    }

    private void Narrow(RunWatch watch, EventTarget target)
    {
        // The sender expects a result from each member that it has named, even from one that has left.
        foreach (ByteString name in watch.IsForOne ? [] : target.Nodes)
        {
            if (members.Find(name.Span) is { Status: MemberStatus.Leaving or MemberStatus.Left })
            {
                watch.Add(name);
            }
        }

        // A live member that is named is always asked, because its handler may have changed its tags by now.
        watch.KeepOnly(name => members.Find(name.Span) is not { } member
            ? target.Selects(name, Tags.Empty)
            : target.Selects(name, member.Tags)
                || (member.Status == MemberStatus.Alive && target.Names(name)));
    }

    private void Take(RunWatch watch, ByteString name, EventReport report, Instant now)
    {
        if (_watches.Contains(watch) && watch.Take(name, report))
        {
            watch.Sink.Reported(name, report);
            EndIfComplete(watch, now);
        }
    }

    private void EndIfComplete(RunWatch watch, Instant now)
    {
        // A member that is down may stay down for days. It can be asked for its results when it is back.
        foreach (ByteString name in watch.Open())
        {
            ClusterMember? member = members.Find(name.Span);
            if (member is null ? now < watch.JoinsUntil : member.Status == MemberStatus.Alive)
            {
                return;
            }
        }

        watch.End = default;
    }

    private void End(RunWatch watch)
    {
        _watches.Remove(watch);
        foreach (ByteString name in watch.Open())
        {
            ClusterMember? member = members.Find(name.Span);
            bool isAlive = member is { Status: MemberStatus.Alive };
            EventReport last = watch.LastOf(name)
                ?? new EventReport(RunState.Silent, [], member is { KeepsEvents: true });

            // An item needs no particular node.
            bool isSpare = watch.IsItem && (last.IsItem || last.State is RunState.Silent or RunState.Unknown);
            watch.Sink.Reported(
                name,
                isSpare && !(isAlive && last.IsItem) ? last with { State = RunState.Elsewhere, Results = [] }
                    : isAlive ? last
                    : last with { State = RunState.Down });
        }

        watch.Sink.Ended();
    }
}

/// <summary>One event whose handlers are followed on all nodes.</summary>
internal sealed class RunWatch(EventId id, ulong token, IRunSink sink)
{
    private static readonly TimeSpan _pauseMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _pauseMax = TimeSpan.FromSeconds(1);

    // The pause between two groups of nodes.
    private static readonly TimeSpan _burstPause = TimeSpan.FromMilliseconds(5);

    private readonly Dictionary<ByteString, EventReport?> _reports = new(ByteString.Comparer);
    private TimeSpan _pause = _pauseMin;

    public EventId Id { get; private set; } = id;

    public ulong Token { get; private set; } = token;

    public IRunSink Sink { get; } = sink;

    /// <summary>Asks until all handlers have ended.</summary>
    public required bool Follows { get; init; }

    public required RetryOrder Retry { get; init; }

    public required int OutputSizeMax { get; init; }

    public required Instant End { get; set; }

    /// <summary>When the nodes are asked next.</summary>
    public required Instant NextAt { get; set; }

    /// <summary>Until then, a node that is not a member may become one.</summary>
    public Instant JoinsUntil { get; init; }

    /// <summary>Only one member's results are wanted.</summary>
    public bool IsForOne { get; init; }

    /// <summary>Some node has reported the event as an item.</summary>
    public bool IsItem { get; private set; }

    /// <summary>This node itself has been asked.</summary>
    public bool IsBegun { get; private set; }

    public bool HasOwnReport { get; set; }

    /// <summary>Nodes that are still to be asked in the current round.</summary>
    public Queue<ByteString> Unasked { get; } = new();

    public void Add(ByteString name) => _reports.TryAdd(name, null);

    public void KeepOnly(Predicate<ByteString> isWanted) => new List<ByteString>(_reports.Keys)
        .FindAll(name => !isWanted(name))
        .ForEach(name => _reports.Remove(name));

    /// <summary>Follows another event from now on.</summary>
    /// <param name="token">A new token, which answers about the first event do not carry.</param>
    public void Restart(EventId id, ulong token, Instant now)
    {
        (Id, Token) = (id, token);
        (_pause, NextAt) = (_pauseMin, now);
        foreach (ByteString name in new List<ByteString>(_reports.Keys))
        {
            _reports[name] = null;
        }
    }

    public EventReport? LastOf(ByteString name) => _reports[name];

    /// <summary>The nodes whose last report has not come yet.</summary>
    public List<ByteString> Open()
    {
        List<ByteString> names = [];
        foreach ((ByteString name, EventReport? report) in _reports)
        {
            if (report is null || (Follows && !IsLast(report)))
            {
                names.Add(name);
            }
        }

        return names;
    }

    /// <returns>Whether the report is new.</returns>
    public bool Take(ByteString name, EventReport report)
    {
        if (!_reports.TryGetValue(name, out EventReport? last) || (last is not null && IsLast(last))
            || (last is not null && last.State == report.State && AreSame(last.Results, report.Results)))
        {
            return false;
        }

        _reports[name] = report;
        IsItem |= report.IsItem;
        return true;
    }

    // A node that has reached its limit of results drops an old result for each new one.
    private static bool AreSame(IReadOnlyList<HandlerResult> last, IReadOnlyList<HandlerResult> now) =>
        last.Count == now.Count && (now.Count == 0 || last[^1].EndedAt == now[^1].EndedAt);

    // An event whose handlers run again was sent long ago. A node that does not know it will never receive
    // it.
    private bool IsLast(EventReport report) =>
        report.IsFinal || (Retry.Number != 0 && report.State == RunState.Unknown);

    public void Postpone(Instant now)
    {
        if (Unasked.Count > 0 || !IsBegun)
        {
            NextAt = now + (IsBegun ? _burstPause : _pauseMin);
            IsBegun = true;
            return;
        }

        // In a large cluster a round costs more, and is needed only for lost packets and earlier releases.
        TimeSpan least = TimeSpan.FromMilliseconds(_reports.Count);
        NextAt = now + (_pause > least ? _pause : least);
        _pause = _pause < _pauseMax / 2 ? _pause * 2 : _pauseMax;
    }
}
