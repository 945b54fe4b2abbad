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
    NodeContext node, IMemberView members, RunSelection selection, EventHistory history, PeerCalls peers,
    ItemDesk jobs)
    : NodePart(node)
{
    /// <summary>
    /// For this long, a node that peers mention may be about to join. After that it is treated as failed.
    /// </summary>
    public static readonly TimeSpan JoinTime = TimeSpan.FromSeconds(3);

    // The member list is compared with this many peers. A dead peer delays the result by the timeout at most.
    private const int ComparisonCount = 3;
    private static readonly TimeSpan _comparisonTimeout = TimeSpan.FromSeconds(1);

    // Calls in quick succession share one comparison.
    private static readonly TimeSpan _comparisonLifetime = TimeSpan.FromMilliseconds(250);

    // Exchanges by difference leave out failed members that only one side knows. Whole states cost more.
    private static readonly TimeSpan _wholeStateLifetime = TimeSpan.FromSeconds(10);

    // A first answer that takes longer is late. The wait then lasts this much longer.
    private static readonly TimeSpan _settleTime = TimeSpan.FromMilliseconds(500);

    private readonly List<RunWatch> _watches = [];
    private readonly Dictionary<EventId, EventId> _renamed = [];
    private Instant _comparedAt = Swim.Member.LongAgo;
    private Instant _wholeStateAt = Swim.Member.LongAgo;

    /// <summary>Read-only clients get only half of the watches, so that they cannot block a deploy.</summary>
    public bool HasRoomForReader => _watches.Count < Limits.RunWatchCountMax / 2;

    public RunSelection Selection => selection;

    public RunAnswers Answers => field ??= new RunAnswers(Node, members, history, peers, HearOwn);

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
            BegunAt = now,
            SettlesAt = now,
            JoinsUntil = now + JoinTime,
            Only = only,
        };
        selection.Apply(watch, now);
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
            jobs.NoteReport(watch.Id, member, report, now);
            AwaitDelayedEvents(watch, member, now);

            // A new member may be about to fetch the job.
            if (report.State is RunState.Unknown or RunState.JoinedLater && AwaitsJob(watch))
            {
                return;
            }

            if (RunSelection.IsBystander(watch, member, report) && watch.TryDismiss(member.Name))
            {
                EndIfComplete(watch, now);
            }
            else
            {
                Take(watch, member.Name, selection.Review(watch, member, report), report.IsFinal, now);
            }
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
            // A node that joins later may take the job.
            if (watch is { IsItem: true, Follows: true })
            {
                selection.Apply(watch, now);
            }

            List<ByteString> names = watch.IsBegun ? [.. watch.Open(), .. watch.Unverified] : [Node.Name];
            names.ForEach(watch.Unasked.Enqueue);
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
                Take(watch, name, new EventReport(RunState.Foreign, []), isFinal: true, now);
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
            watch.Target = report.Target;
            selection.Apply(watch, now);
            bool isDecisive = watch.Follows || HandlerProbe.IsProbe(watch.Id);
            if (isDecisive && report.Target is not { Nodes.Count: > 0 })
            {
                CompareMembers(watch, now);
            }
        }

        Hear(report, token, Node.Name.Span, now);
    }

    // This node may have missed the gossip about a new member, or about new tags.
    private void CompareMembers(RunWatch watch, Instant now)
    {
        if (now < _comparedAt + _comparisonLifetime)
        {
            return;
        }

        watch.ComparesUntil = now + _comparisonTimeout;
        bool isWhole = now >= _wholeStateAt + _wholeStateLifetime;
        watch.ComparisonCount = peers.CompareWithSome(ComparisonCount, isWhole, now, (outcome, at) =>
        {
            watch.ComparisonCount--;
            if (outcome.Error is null && _watches.Contains(watch))
            {
                _comparedAt = watch.ComparisonCount == 0 ? now : _comparedAt;
                _wholeStateAt = watch.ComparisonCount == 0 && isWhole ? now : _wholeStateAt;
                selection.Apply(watch, at);
            }

            EndIfComplete(watch, at);
        });
    }

    private void Take(RunWatch watch, ByteString name, EventReport report, bool isFinal, Instant now)
    {
        if (!_watches.Contains(watch))
        {
            return;
        }

        bool isVerified = watch.Unverified.Contains(name);
        bool isNew = watch.Take(name, report, isFinal, now);
        if (isNew)
        {
            watch.Sink.Reported(name, report);
        }

        if (isNew || isVerified)
        {
            EndIfComplete(watch, now);
        }
    }

    // A node that was out of reach may have sent an event of the same name that the others still lack.
    private void AwaitDelayedEvents(RunWatch watch, ClusterMember member, Instant now)
    {
        bool isLate = now > watch.BegunAt + _settleTime && watch.IsUnheard(member.Name);
        if (isLate && watch is { Follows: true, IsItem: false } && watch.SettlesAt <= now)
        {
            watch.SettlesAt = now + _settleTime;
            peers.Exchange(member.Address, now, static (_, _) => { });
        }
    }

    private bool AwaitsJob(RunWatch watch) => watch.Follows && jobs.IsOpen(watch.Id);

    private void EndIfComplete(RunWatch watch, Instant now)
    {
        if (watch.ComparisonCount > 0 && now < watch.ComparesUntil)
        {
            return;
        }

        if (MayAnswer(watch, now))
        {
            return;
        }

        if (now < watch.SettlesAt)
        {
            watch.NextAt = watch.SettlesAt;
            return;
        }

        // A worker may have joined since the last round, and may even have finished the job.
        if (watch is { IsItem: true, Follows: true } || AwaitsJob(watch))
        {
            selection.Apply(watch, now);
        }

        if (!MayAnswer(watch, now))
        {
            watch.BeginVerification(now);
            bool isVerified = !watch.Unverified.Exists(
                name => members.Find(name.Span) is { Status: MemberStatus.Alive });
            watch.End = isVerified ? default : watch.End;
        }
    }

    // A member that is down may stay down for days. It can be asked for its results when it is back.
    private bool MayAnswer(RunWatch watch, Instant now) => watch.Open().Exists(
        name => members.Find(name.Span) is { } member
            ? member.Status == MemberStatus.Alive
            : now < watch.JoinsUntil && !selection.IsGone(name));

    private void End(RunWatch watch)
    {
        _watches.Remove(watch);
        foreach (ByteString name in watch.Open())
        {
            ClusterMember? member = members.Find(name.Span);
            bool isAlive = member is { Status: MemberStatus.Alive };
            EventReport? told = watch.LastOf(name);
            EventReport last = told ?? new EventReport(RunState.Silent, [], member is { KeepsEvents: true });
            bool willReceive = told is null && selection.WillReceive(watch, member);

            // An item needs no particular node.
            bool isSpare = watch.IsItem && (last.IsItem || last.State is RunState.Silent or RunState.Unknown);
            watch.Sink.Reported(
                name,
                isSpare && !(isAlive && last.IsItem) ? last with { State = RunState.Elsewhere, Results = [] }
                    : isAlive ? last
                    : last with { State = RunState.Down, KeepsEvents = willReceive });
        }

        watch.Sink.Ended();
    }
}
