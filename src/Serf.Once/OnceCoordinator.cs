using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Once;

/// <summary>
/// <c>serf once</c> on a node (<c>docs/protocol/once.md</c>). It makes the parts of this directory, and
/// passes them the calls of clients and the messages of members.
/// </summary>
internal sealed class OnceCoordinator : NodePart, INodeExtension
{
    /// <summary>Winners that may give a key back. After them it stays taken.</summary>
    public const int InstanceCountMax = 255;

    /// <summary>Calls in progress on one node: all lines of a long crontab may start in one second.</summary>
    private const int CallCountMax = 256;

    /// <summary>Seconds for which a vote may be kept: ten years, which is as good as forever.</summary>
    public const int KeepSecondsMax = 3650 * 24 * 3600;

    private const string NoStore = "the agent has nowhere to store votes: start it with -event-store=DIR";

    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(5);

    // Votes expire by the time that the agents have run. A restart loses at most this much of it.
    private static readonly TimeSpan _clockInterval = TimeSpan.FromMinutes(10);

    private readonly IMemberView _members;
    private readonly OncePeers _peers;
    private readonly OnceRunTracker _runs;
    private readonly ForgottenJobs _forgotten;

    // Null without an event store. The node then only says so, and records the runs of others.
    private readonly Voting? _voting;
    private readonly VoterSuccession? _succession;
    private readonly NodePart[] _parts;
    private Instant _savedAt;

    public OnceCoordinator(ClusterParts parts)
        : base(parts.Context)
    {
        NodeContext node = parts.Context;
        IMemberView members = parts.Members;
        AbsentMembers absent = parts.Membership.Absent;
        PeerClient peers = parts.Peers;
        _members = members;
        _peers = new OncePeers(node, members, new MemberSender(node, peers, Dispatch));
        VoteStore? store = node.Effects.Votes;
        _runs = new OnceRunTracker(node, members, store, _peers, token => _voting?.Proposer.Has(token) == true);
        _forgotten = new ForgottenJobs(node, members, _peers);
        _parts = [_runs, _runs.Lost, _forgotten];
        if (store is null)
        {
            return;
        }

        if (store.Id == 0)
        {
            store.Id = node.Random.NextUInt64() | 1;
        }

        KnownStores stores = new(node, store, members, absent);
        VoterGossip gossip = new(node, store, _peers, stores, OnVoterSetChanged);
        MissingVoters missing = new(node, store, _peers, stores, absent);
        PaxosProposer proposer = new(node, store, _peers, gossip, stores, missing, _runs);
        VoterRoster roster = new(node, store, _peers, members, absent);
        VoterBootstrap bootstrap = new(node, store, _peers, gossip, stores, members);
        _succession = new VoterSuccession(node, store, _peers, gossip, bootstrap, absent);
        _voting = new Voting(
            store,
            stores,
            gossip,
            proposer,
            new PaxosAcceptor(node, store, _peers, gossip, proposer),
            new VoteTransfer(node, store, _peers, gossip, stores, absent, peers.Transfers, OnVoterSetChanged),
            bootstrap,
            roster,
            new VoterReconfiguration(node, store, _peers, gossip, roster, proposer, missing),
            new VoterHandover(node, store, _peers, gossip, roster),
            missing);
        _parts =
        [
            stores, gossip, bootstrap, _succession, _voting.Transfer, _voting.Handover, _voting.Reconfiguration,
            proposer, .. _parts,
        ];
    }

    public override Instant Deadline
    {
        get
        {
            Instant next = SaveAt;
            foreach (NodePart part in _parts)
            {
                next = Instant.Min(next, part.Deadline);
            }

            return next;
        }
    }

    NodePart[] INodeExtension.PartsBeforeStore => [this];

    // Other members see the release only in this node's metadata.
    private bool Agrees => _peers.Find(Node.Name) is { SharesWork: true };

    private Instant SaveAt => _voting?.Store switch
    {
        { Error: not null } => _savedAt + _retryInterval,
        { Count: > 0 } => _savedAt + _clockInterval,
        _ => Instant.Never,
    };

    /// <inheritdoc cref="VoteStore.IsInUse"/>
    public bool HasKeys => _voting?.Store.IsInUse == true;

    /// <summary>The voters, if there are two and they have keys. Neither of them is then a majority.</summary>
    public List<string> VoterPair() => _voting?.Store is { Set.Voters: [Voter first, Voter second], IsInUse: true }
        ? [$"{first.Name}", $"{second.Name}"]
        : [];

    /// <summary>The section <c>once</c> of <c>serf info</c>; empty if there is nothing to say.</summary>
    public List<KeyValuePair<string, string>> Stats()
    {
        List<KeyValuePair<string, string>> stats = [];

        // HashiCorp Serf has no such section, so a default store shows it only to those who use 'serf once'.
        if (_voting?.Store is not { } store || (store.Set is null && !_voting.Bootstrap.IsWanted))
        {
            return stats;
        }

        List<ByteString> missing = store.Set is null ? _voting.Stores.Missing() : [];
        if (missing.Count > 0)
        {
            stats.Add(new("voters", $"not agreed, until {missing.Min()} is upgraded, back or removed"));
        }
        else if (store.Set is { } set)
        {
            stats.AddRange([new("epoch", $"{set.Epoch}"), new("keys", $"{store.Count}"), new("voters", $"{set}")]);
        }

        if (_voting.Missing.Blocking(Node.Swim.Now) is [_, ..] blocking)
        {
            stats.Add(new("missing_voters", MissingVoters.Names(blocking)));
        }

        return stats;
    }

    void INodeExtension.OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now)
    {
        if (_runs.StartedAt == Instant.Never)
        {
            _runs.StartedAt = now;
            _savedAt = now;
            _runs.Lost.Start(now);
        }

        if (member.Name != Node.Name)
        {
            _runs.Lost.OnMemberChanged(member, now);
        }

        if (kind == SerfEventKind.MemberJoin)
        {
            _forgotten.Exchange(now);
        }

        if (kind is SerfEventKind.MemberJoin or SerfEventKind.MemberReap)
        {
            _peers.Forget(member.Name);
        }

        _voting?.Stores.Record(kind, member, now);
        if (_voting is null || !Agrees)
        {
            return;
        }

        _voting.Transfer.Wake(now);
        _voting.Proposer.Wake();
        _voting.Bootstrap.OnMemberChanged(now);
        _succession!.Wake(now);
        if (member.Name != Node.Name)
        {
            _voting.Roster.OnMemberChanged(now);
            _voting.Reconfiguration.Reconsider(now);
            if (OncePeers.IsLive(member))
            {
                _voting.Gossip.RecordAlive(member.Name, now);
            }
        }
    }

    void INodeExtension.OnLeaveIntent(ReadOnlySpan<byte> name, bool isMember, Instant now)
    {
        ByteString leaver = ByteString.Copy(name);
        if (!isMember || _peers.Find(leaver) is { Status: MemberStatus.Left, IsExpected: false })
        {
            _voting?.Stores.Forget(leaver);
        }

        if (Agrees)
        {
            _voting?.Bootstrap.OnMemberChanged(now);
            _voting?.Reconfiguration.Reconsider(now);
        }
    }

    // The votes and the voters of earlier agents are those of another cluster.
    void INodeExtension.OnClusterChanged(ulong time, Instant now)
    {
        if (_voting is not null)
        {
            _voting.Store.Forget(Node.Random.NextUInt64() | 1, keepsSet: _voting.Proposer.Count > 0);
            _peers.Live.ForEach(member => _voting.Stores.RecordVoter(member, isVoter: true));
            _voting.Bootstrap.OnMemberChanged(Node.Swim.Now);
        }
    }

    /// <inheritdoc cref="VoterHandover.Begin"/>
    void INodeExtension.AfterLeave(Action<Instant> onCompleted, Instant now)
    {
        if (_voting is null)
        {
            onCompleted(now);
            return;
        }

        _voting.Handover.Begin(onCompleted, now);
    }

    /// <summary>Asks the voters which call may start the command of a key.</summary>
    /// <returns>Null, or the reason why the call was refused. The client gets no result then.</returns>
    public EventRejection? Begin(in OnceParameters parameters, OnceClient client, Instant now)
    {
        EventRejection? error = EventRejection.Invalid(ErrorOf(parameters)) ?? Obstacle();
        if (error is null)
        {
            _voting!.Stores.Advance(now);
            if (Agrees)
            {
                _voting.Bootstrap.OnCall(parameters, now);
            }

            Winner proposal = new(Node.Random.NextUInt64() | 1, Vote.Shorten(Node.Name.Span));
            _voting.Proposer.Begin(new PaxosProposal(proposal, parameters, client, now), now);
        }

        return error;
    }

    /// <summary>A job is due whose program the client lacks. It becomes overdue unless another node runs it.</summary>
    /// <returns>Null or the error.</returns>
    public string? ReportDue(in OnceParameters parameters)
    {
        if (ErrorOf(parameters) is { } error)
        {
            return error;
        }

        _runs.NoteCall($"{parameters.Key}", parameters.Period);
        return null;
    }

    /// <summary>A client tells what has become of the command of a call that has won.</summary>
    /// <param name="detail">The exit status, or why it could not start.</param>
    /// <param name="isThere">False when the client is gone. Its command then counts as ended.</param>
    /// <returns>Null, or the reason for a refusal.</returns>
    public string? Report(
        in OnceParameters parameters, OnceTicket ticket, OnceRunState state, string detail, Func<bool> isThere,
        Instant now)
    {
        if (ErrorOf(parameters) is { } error)
        {
            return error;
        }

        if (ticket.Instance is < 0 or > InstanceCountMax)
        {
            return "no such run";
        }

        if (state == OnceRunState.Running)
        {
            _runs.Resume(parameters, ticket, isThere, now);
        }
        else
        {
            _runs.End(parameters, ticket, hasStarted: state != OnceRunState.Released, detail, now);
        }

        return null;
    }

    /// <summary>Ends the alarms and metrics of a job on all members, until it is called again. Frees no key.</summary>
    public ForgetResult Forget(ByteString name, Instant now)
    {
        if (name.Length is 0 or > Limits.OnceKeySizeMax)
        {
            return ForgetResult.Refused($"a name has 1 to {Limits.OnceKeySizeMax} bytes");
        }

        if (OnceEnd.NameOf($"{name}") != $"{name}")
        {
            return ForgetResult.Refused("name the job without its period: " + OnceEnd.NameOf($"{name}"));
        }

        return Agrees
            ? _forgotten.Forget($"{name}", now)
            : ForgetResult.Refused("this agent takes no part in 'serf once'. Use another member");
    }

    /// <summary>Makes new voters from the live members, if no majority of the present ones answers.</summary>
    /// <param name="onCompleted">Receives null or the error, and the names of the voters.</param>
    public void BeginReset(Action<string?, string> onCompleted, Instant now)
    {
        if (_voting is null || !Agrees)
        {
            onCompleted(_voting is null ? NoStore : "the agent cannot vote", "");
            return;
        }

        if (OldMemberGuard.ObstacleIn(_members) is { } obstacle)
        {
            onCompleted($"the voters cannot be reset {obstacle}", "");
            return;
        }

        _voting.Bootstrap.BeginReset(onCompleted, now);
    }

    bool INodeExtension.Owns(SerfMessageType type) => type == SerfMessageType.Once;

    bool INodeExtension.HandleMessage(SerfMessageType type, ReadOnlySpan<byte> body, Instant now)
    {
        // Only members get answers. Otherwise a forged request could direct them at a victim.
        OnceMessage? message = OnceMessage.Read(body, out ReadOnlySpan<byte> name);
        if (message is not null && SenderOf(ByteString.Copy(name)) is { } from)
        {
            Dispatch(message, from, now);
        }

        return message is not null;
    }

    bool INodeExtension.HandleCall(SerfMessageType type, ReadOnlySpan<byte> body, IncomingCall call, Instant _)
    {
        OnceMessage? request = OnceMessage.Read(body, out ReadOnlySpan<byte> sender);
        if (request is not (VotePull or BallotRequest or VoterStatus))
        {
            return false;
        }

        ByteString name = ByteString.Copy(sender);
        Node.Later(now =>
        {
            switch (request, _voting is null ? null : SenderOf(name))
            {
                case (VotePull pull, { } from):
                    _voting!.Transfer.HandlePull(pull, from, call, now);
                    return;
                case (BallotRequest ballot, { } from):
                    _voting!.Acceptor.HandleBallot(ballot, from, call, now);
                    return;
                case (VoterStatus status, { } from):
                    Dispatch(status, from, now);
                    break;
            }

            call.Respond(Node.Name, _voting?.Gossip.Status(now) ?? new(Id: 0, 0, VoterTraits.None, null));
        });
        return true;
    }

    public override void Advance(Instant now)
    {
        if (_voting?.Store is { } store
            && _savedAt + (store.Error is null ? _clockInterval : _retryInterval) <= now)
        {
            _savedAt = now;
            if (store.Error is not null)
            {
                _voting.Gossip.NotifyVoters(now);
                store.Save(() => Node.Later(_voting.Gossip.NotifyVoters));
            }
            else
            {
                store.Save();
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

    public override void Verify()
    {
        Array.ForEach(_parts, static part => part.Verify());
        if (_voting is not null)
        {
            _voting.Store.Verify();
            Invariant.Holds(_voting.Store.Id != 0, "a node with a store has a voter ID");

            // A change of the voters is a call beyond those of the clients.
            Invariant.Holds(_voting.Proposer.Count <= CallCountMax + (_voting.Proposer.IsChanging ? 1 : 0));
        }
    }

    private ClusterMember? SenderOf(ByteString name) =>
        Agrees && name != Node.Name && _peers.Find(name) is { SharesWork: true } member ? member : null;

    private EventRejection? Obstacle()
    {
        if (!Node.IsAlive)
        {
            return EventRejection.Invalid("the agent is leaving");
        }

        if (_voting!.Proposer.Count >= CallCountMax)
        {
            return new(EventRejectionKind.Overload, "too many calls wait for votes");
        }

        return OldMemberGuard.ObstacleIn(_members) is { } obstacle
            ? EventRejection.Invalid($"'serf once' is paused {obstacle}")
            : null;
    }

    private string? ErrorOf(in OnceParameters parameters)
    {
        if (_voting is null)
        {
            return NoStore;
        }

        if (!_peers.Find(Node.Name)!.SharesWork)
        {
            return "the agent cannot vote: disable_eager_gossip is set, or its tags are too long";
        }

        if (parameters.Key.Length is 0 or > Limits.OnceKeySizeMax)
        {
            return $"a key has 1 to {Limits.OnceKeySizeMax} bytes";
        }

        if (parameters.NameSize < 0 || parameters.NameSize > parameters.Key.Length)
        {
            return "the name is not a part of the key";
        }

        if (parameters.Timeout <= TimeSpan.Zero || parameters.Timeout.TotalSeconds > Limits.OnceWaitSecondsMax)
        {
            return "the timeout must be above 0 and at most 1h";
        }

        if (parameters.Keep <= TimeSpan.Zero || parameters.Keep.TotalSeconds > KeepSecondsMax)
        {
            return "a key is kept for more than 0 and at most 3650d";
        }

        return null;
    }

    private void OnVoterSetChanged(Instant now)
    {
        _voting!.Transfer.Wake(now);
        _voting.Handover.Wake(now);
        _voting.Reconfiguration.Reconsider(now);
        _succession!.Wake(now);
        _voting.Proposer.Wake();
    }

    private void Dispatch(IMemberMessage message, ClusterMember from, Instant now)
    {
        switch (message)
        {
            case OnceRunUpdate update:
                _runs.HandleUpdate(update, from, now);
                _voting?.Proposer.Wake();
                break;
            case ForgetOrders orders:
                _forgotten.Handle(orders, from, now);
                break;
            case VoterStatus status when _voting is not null:
                _voting.Gossip.HandleStatus(status, from, now);
                _voting.Stores.RecordVoter(from, isVoter: status.Id != 0);
                _voting.Transfer.HandleStatus(status, from.Name, now);
                _voting.Bootstrap.HandleStatus(status, now);
                _voting.Handover.Wake(now);
                _voting.Reconfiguration.Wake(now);
                _succession!.Wake(now);
                break;
            case BallotRequest request when _voting is not null:
                _voting.Acceptor.HandleBallot(request, from, call: null, now);
                break;
            case VotePull pull when _voting is not null:
                _voting.Transfer.HandlePull(pull, from, call: null, now);
                break;
            case BallotResponse response:
                _voting?.Proposer.HandleResponse(response, from.Name);
                break;
            case VotePullResponse piece:
                _voting?.Transfer.HandleResponse(piece, from, now);
                break;
            case VoterStatus { Traits: VoterTraits traits } when (traits & VoterTraits.WantsReply) != 0:
            case BallotRequest or VotePull:
                _peers.Send(from.Name, new VoterStatus(Id: 0, 0, VoterTraits.None, null), now);
                break;
        }
    }

    private sealed record Voting(
        VoteStore Store, KnownStores Stores, VoterGossip Gossip, PaxosProposer Proposer, PaxosAcceptor Acceptor,
        VoteTransfer Transfer, VoterBootstrap Bootstrap, VoterRoster Roster, VoterReconfiguration Reconfiguration,
        VoterHandover Handover, MissingVoters Missing);
}
