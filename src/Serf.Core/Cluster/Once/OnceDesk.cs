using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// <c>serf once</c> on a node (<c>docs/protocol/once.md</c>). It makes the parts of this directory, and
/// passes them the calls of clients and the messages of members.
/// </summary>
internal sealed class OnceDesk : NodePart
{
    private const string NoStore = "the agent has nowhere to store votes: start it with -event-store";

    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(5);

    // Votes expire by the time that the agents have run. A restart loses at most this much of it.
    private static readonly TimeSpan _clockInterval = TimeSpan.FromMinutes(10);

    private readonly OncePeers _peers;
    private readonly OnceRuns _runs;

    // Null without an event store. The node then only says so, and records the runs of others.
    private readonly Voting? _voting;
    private readonly NodePart[] _parts;
    private Instant _savedAt;

    public OnceDesk(
        NodeContext node, IMemberView members, RecentIntents early, PeerCalls calls)
        : base(node)
    {
        _peers = new OncePeers(node, members, calls) { Loopback = Hear };
        VoteBook? book = node.Effects.Votes;
        _runs = new OnceRuns(node, members, book, _peers);
        _parts = [_runs];
        node.Once = this;
        if (book is null)
        {
            return;
        }

        book.Id = book.Id != 0 ? book.Id : node.Chance.NextUInt64() | 1;
        LegacyVoters legacy = new(node, book, members, early);
        VoterGossip gossip = new(node, book, _peers, legacy) { Adopted = NoteSet };
        OnceProposer proposer = new(node, book, _peers, gossip, legacy, _runs);
        _voting = new Voting(
            book,
            legacy,
            gossip,
            proposer,
            new OnceAcceptor(node, book, _peers, gossip, legacy, proposer),
            new VoteTransfer(node, book, _peers, gossip, legacy) { Ready = NoteSet },
            new VoterFounder(node, book, _peers, gossip, legacy, members),
            new VoterPlanner(node, book, _peers, gossip, proposer));
        legacy.Loopback = request => node.Later(_ => Hear(request));
        _runs.IsCalling = proposer.Has;
        _parts = [legacy, gossip, _voting.Founder, _voting.Transfer, _voting.Planner, proposer, _runs];
    }

    public override Instant Deadline
    {
        get
        {
            Instant next = _voting?.Book is not { } book ? Instant.Never
                : book.Fault is not null ? _savedAt + _retryInterval
                : book.Count > 0 ? _savedAt + _clockInterval
                : Instant.Never;
            foreach (NodePart part in _parts)
            {
                next = Instant.Min(next, part.Deadline);
            }

            return next;
        }
    }

    // Other members see the release only in this node's metadata.
    private bool Agrees => _peers.Find(Node.Name) is { Release.AgreesOnVoters: true };

    /// <summary>The section <c>once</c> of <c>serf info</c>; empty if there is nothing to say.</summary>
    public List<KeyValuePair<string, string>> Stats()
    {
        List<ByteString> missing = _voting?.Book is { Set: null } or { HasEarlierVoters: true }
            ? _voting!.Legacy.Missing()
            : [];
        missing.Sort(static (left, right) => left.CompareTo(right));
        return missing is [{ } first, ..]
                ? [new("voters", $"not agreed, until {first} is upgraded, back or removed")]
            : _voting?.Book is { Set: { } set } book
                ? [new("epoch", $"{set.Epoch}"), new("keys", $"{book.Count}"), new("voters", $"{set}")]
            : [];
    }

    /// <summary>A member has changed. This is first called for the node itself, at its start.</summary>
    public void NoteMember(SerfEventKind kind, ClusterMember member, Instant now)
    {
        (_runs.StartedAt, _savedAt) =
            _runs.StartedAt == Instant.Never ? (now, now) : (_runs.StartedAt, _savedAt);
        if (kind is SerfEventKind.MemberJoin or SerfEventKind.MemberReap)
        {
            _peers.Forget(member.Name);
        }

        bool wasLegacy = _voting?.Book.HasEarlierVoters == true;
        _voting?.Legacy.Note(kind, member, now);
        if (_voting is null || !Agrees)
        {
            return;
        }

        if (wasLegacy && !_voting.Book.HasEarlierVoters)
        {
            _voting.Gossip.OfferVotes(now);
        }

        _voting.Transfer.Wake(now);
        _voting.Proposer.Wake();
        _voting.Founder.NoteMember(now);
        if (member.Name != Node.Name)
        {
            _voting.Planner.NoteMember(now);
            if (OncePeers.IsLive(member))
            {
                _voting.Gossip.NoteAlive(member.Name, now);
            }
        }
    }

    /// <summary>A node has announced that it leaves, or was forced to. It may not be a member.</summary>
    public void NoteLeave(ReadOnlySpan<byte> name, bool isMember, Instant now)
    {
        if (!isMember)
        {
            _voting?.Book.SetVoter(ByteString.Copy(name), isVoter: false);
        }

        if (Agrees)
        {
            _voting?.Founder.NoteMember(now);
            _voting?.Planner.Wake(now);
        }
    }

    /// <inheritdoc cref="VoterPlanner.HandOver"/>
    public void HandOver(Action<Instant> ended, Instant now)
    {
        if (_voting is null)
        {
            ended(now);
        }

        _voting?.Planner.HandOver(ended, now);
    }

    /// <returns>Null, or the reason why the call was refused. The client gets no result then.</returns>
    public string? Begin(in OnceOrder order, OnceClient client, Instant now)
    {
        string? fault = FaultOf(order)
            ?? (!Node.IsAlive ? "the agent is leaving"
                : _voting!.Proposer.Count >= Limits.OnceCallCountMax ? "too many calls wait for votes"
                : _voting.Legacy.IsInUse && _voting.Book.Voters.Count >= Limits.OnceVoterCountMax
                    ? "there are too many voters"
                : null);
        if (fault is null)
        {
            _voting!.Legacy.Advance(now);
            if (Agrees)
            {
                _voting.Founder.NoteCall(order, now);
            }

            Winner proposal = new(Node.Chance.NextUInt64() | 1, Vote.Shorten(Node.Name.Span));
            _voting.Proposer.Begin(new OnceCall(proposal, order, client, now), now);
        }

        return fault;
    }

    /// <inheritdoc cref="SerfNode.ReportOnceRun"/>
    public string? Report(
        in OnceOrder order, OnceTicket ticket, RunNews news, string detail, Func<bool> isThere, Instant now)
    {
        string? fault = FaultOf(order)
            ?? (ticket.Instance is < 0 or > Limits.OnceInstanceCountMax ? "no such run" : null);
        if (fault is null && news == RunNews.Running)
        {
            _runs.Resume(order, ticket, isThere, now);
        }
        else if (fault is null)
        {
            _runs.End(order, ticket, hasStarted: news != RunNews.Released, detail, now);
        }

        return fault;
    }

    /// <inheritdoc cref="SerfNode.BeginVoterReset"/>
    public void BeginReset(Action<string?, string> ended, Instant now)
    {
        if (_voting is null || !Agrees)
        {
            ended(_voting is null ? NoStore : "the agent cannot vote", "");
            return;
        }

        _voting.Founder.BeginReset(ended, now);
    }

    /// <returns>False if the message cannot be decoded.</returns>
    public bool Hear(ReadOnlySpan<byte> body, Instant now)
    {
        // Only members get answers. Otherwise a forged request could direct them at a victim.
        OnceMessage? message = OnceMessage.Read(body, out ReadOnlySpan<byte> name);
        if (message is not null && Agrees && !Node.Name.Equals(name)
            && _peers.Find(ByteString.Copy(name)) is { Release.AgreesOnVoters: true } from)
        {
            Hear(message, from, now);
        }

        return message is not null;
    }

    public void Hear(VoteRequest request)
    {
        if (_peers.Find(request.Node) is not { } from)
        {
            return;
        }

        _voting?.Acceptor.Take(request, from);
        if (_voting is null && !request.Wanted.IsFinal)
        {
            OnceAcceptor.Answer(
                Node, from, new VoteAnswer(request.Wanted.Promised.Call, default, 0, Node.Name));
        }
    }

    public void Hear(VoteAnswer answer)
    {
        if (_peers.Find(answer.Node) is { } from)
        {
            _voting?.Acceptor.Take(answer, from);
        }
    }

    public override void Advance(Instant now)
    {
        if (_voting?.Book is { } book
            && _savedAt + (book.Fault is null ? _clockInterval : _retryInterval) <= now)
        {
            _savedAt = now;
            if (book.Fault is not null)
            {
                _voting.Gossip.TellVoters(now);
                book.Save(() => Node.Later(_voting.Gossip.TellVoters));
            }
            else
            {
                book.Save();
            }
        }

        foreach (NodePart part in _parts)
        {
            if (part.Deadline <= now)
            {
                part.Advance(now);
            }
        }
    }

    private string? FaultOf(in OnceOrder order) => _voting is null ? NoStore
        : !_peers.Find(Node.Name)!.Release.SharesWork
            ? "the agent cannot vote: disable_eager_gossip is set, or its tags are too long"
        : order.Key.Length is 0 or > Limits.OnceKeySizeMax ? $"a key has 1 to {Limits.OnceKeySizeMax} bytes"
        : order.NameSize < 0 || order.NameSize > order.Key.Length ? "the name is not a part of the key"
        : order.Timeout <= TimeSpan.Zero || order.Timeout.TotalSeconds > Limits.OnceWaitSecondsMax
            ? "the timeout must be above 0 and at most 1h"
        : order.Keep <= TimeSpan.Zero || order.Keep.TotalSeconds > Limits.OnceKeepSecondsMax
            ? "a key is kept for more than 0 and at most 87600h"
        : null;

    private void NoteSet(Instant now)
    {
        _voting!.Transfer.Wake(now);
        _voting.Planner.NoteSet(now);
        _voting.Proposer.Wake();
    }

    private void Hear(OnceMessage message, ClusterMember from, Instant now)
    {
        switch (message)
        {
            case RunNote note:
                _runs.Take(note, from, now);
                _voting?.Proposer.Wake();
                break;
            case VoterStatus status when _voting is not null:
                _voting.Gossip.Take(status, from, now);
                _voting.Legacy.NoteVoter(from, isVoter: status.Id != 0);
                _voting.Transfer.Take(status, from.Name, now);
                _voting.Founder.Take(hasStore: status.Id != 0, now);
                _voting.Planner.Wake(now);
                break;
            case BallotRequest request when _voting is not null:
                _voting.Acceptor.Take(request, from, now);
                break;
            case VotePull pull when _voting is not null:
                _voting.Transfer.Answer(pull, from, now);
                break;
            case BallotAnswer answer:
                _voting?.Proposer.Take(answer, from.Name);
                break;
            case VotePiece piece:
                _voting?.Transfer.Take(piece, from, now);
                break;
            case VoterStatus { Traits: VoterTraits traits } when (traits & VoterTraits.WantsReply) != 0:
            case BallotRequest or VotePull:
                _peers.Send(from.Name, new VoterStatus(Id: 0, 0, VoterTraits.None, null), now);
                break;
        }
    }

    private sealed record Voting(
        VoteBook Book, LegacyVoters Legacy, VoterGossip Gossip, OnceProposer Proposer, OnceAcceptor Acceptor,
        VoteTransfer Transfer, VoterFounder Founder, VoterPlanner Planner);
}
