using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>
/// Lets a majority choose one call for each key, and answers the requests of other members
/// (<c>docs/protocol/extensions.md#votes</c>).
/// </summary>
internal sealed class OnceDesk : NodePart
{
    // A node that has never met another one may be about to join a cluster.
    private const int VoterCountDefault = 2;
    private const int ShownNameCountMax = 8;

    private readonly List<OnceCall> _calls = [];
    private readonly IMemberView _members;
    private readonly VoterRoll? _roll;

    public OnceDesk(NodeContext node, IMemberView members, RecentIntents early)
        : base(node)
    {
        _members = members;
        _roll = node.Effects.Votes is { } book ? new VoterRoll(node, book, members, early) : null;
        node.Voters = _roll;
    }

    public override Instant Deadline =>
        Instant.Min(_roll?.Deadline ?? Instant.Never, Earliest(_calls, static call => call.Deadline));

    /// <returns>Null, or the reason why the call was refused. The client gets no result then.</returns>
    public string? Begin(in OnceOrder order, OnceClient client, Instant now)
    {
        string? fault = _roll is null ? "the agent has nowhere to store votes: start it with -event-store"
            : !_members.Find(Node.Name.Span)!.Release.SharesWork
                ? "the agent cannot vote: disable_eager_gossip is set, or its tags are too long"
            : !Node.IsAlive ? "the agent is leaving"
            : order.Key.Length is 0 or > Limits.OnceKeySizeMax
                ? $"a key has 1 to {Limits.OnceKeySizeMax} bytes"
            : order.Timeout <= TimeSpan.Zero || order.Timeout.TotalSeconds > Limits.OnceWaitSecondsMax
                ? "the timeout must be above 0 and at most 1h"
            : order.Keep <= TimeSpan.Zero || order.Keep.TotalSeconds > Limits.OnceKeepSecondsMax
                ? "a key is kept for more than 0 and at most 87600h"
            : _roll.Book.Voters.Count >= Limits.OnceVoterCountMax ? "there are too many voters"
            : _calls.Count >= Limits.OnceCallCountMax ? "too many calls wait for votes"
            : null;
        if (fault is null)
        {
            _roll!.Advance(now);
            _calls.Add(new OnceCall(Node.Chance.NextUInt64(), order, client, now));
        }

        return fault;
    }

    public void Hear(VoteRequest request)
    {
        // Only members get answers. Otherwise a forged request could direct them at a victim.
        if (_members.Find(request.Node.Span) is not { } member)
        {
            return;
        }

        if (_roll is null)
        {
            Answer(default);
            return;
        }

        NoteVoter(member, isVoter: true);
        _roll.Book.Cast(request, Answer);
        foreach (OnceCall call in _calls)
        {
            call.HasNews |= request.Wanted.IsFinal && call.Order.Key == request.Key;
        }

        void Answer(Vote vote)
        {
            if (!request.Wanted.IsFinal)
            {
                int voterCount = _roll is null ? 0 : _roll.Book.Voters.Count + 1;
                VoteAnswer answer = new(request.Wanted.Promised.Call, vote, voterCount, Node.Name);
                Node.Later(_ => Send(member, answer));
            }
        }
    }

    public void Hear(VoteAnswer answer)
    {
        if (_calls.Find(call => call.Id == answer.Call) is not { } call
            || _members.Find(answer.Node.Span) is not { } member)
        {
            return;
        }

        NoteVoter(member, isVoter: answer.Vote != default);
        call.HasNews = true;
        if (answer.Vote == default)
        {
            call.Abstainers.Add(member.Name);
        }
        else
        {
            call.Answers[member.Name] = answer;
        }
    }

    public override void Advance(Instant now)
    {
        if (_roll!.Deadline <= now)
        {
            _roll.Advance(now);
        }

        foreach (OnceCall call in _calls.FindAll(call => call.Deadline <= now))
        {
            call.HasNews = false;
            if (!call.Client.IsWaiting())
            {
                _calls.Remove(call);
            }
            else if (!TryEnd(call, now) && call.AskAt <= now)
            {
                call.Postpone(now);
                AskAll(call, call.Wanted);
            }
        }
    }

    private void NoteVoter(ClusterMember member, bool isVoter)
    {
        if (member.Name != Node.Name && member.Status == MemberStatus.Alive)
        {
            _roll!.Book.SetVoter(member.Name, isVoter);
        }
    }

    // Counts the answers, and advances the call to its next step.
    private bool TryEnd(OnceCall call, Instant now)
    {
        HashSet<ByteString> voters = _roll!.Others();
        voters.Add(Node.Name);
        int voterCount = Math.Max(
            voters.Count, call.Order.VoterCountMin > 0 ? call.Order.VoterCountMin : VoterCountDefault);
        Vote known = _roll.Book.Find(call.Order.Key);
        (int grantCount, Vote latest, Ballot rival) = (0, default, default);
        foreach ((_, Vote vote, int remembered, ByteString name) in call.Answers.Values)
        {
            // A new node may have joined a node that is partitioned from the rest of the cluster.
            voterCount = Math.Max(voterCount, remembered - call.Abstainers.Count);
            grantCount += call.IsGranted(vote) && voters.Contains(name) ? 1 : 0;
            latest = vote.Accepted.IsAbove(latest.Accepted) ? vote : latest;
            rival = vote.Promised.IsAbove(rival) ? vote.Promised : rival;
        }

        // After a long pause of this process the votes may have expired, so the end of the call comes first.
        Ballot own = call.Wanted.Promised;
        bool hasMajority = grantCount * 2 > voterCount;
        if (now >= call.End)
        {
            End(call, new OnceResult(OnceOutcome.NoMajority, Explain(call, voters, voterCount)));
            return true;
        }

        if (known.IsFinal || latest.IsFinal || (hasMajority && call.Wanted.Accepted == own))
        {
            Winner winner = (known.IsFinal ? known : latest.IsFinal ? latest : call.Wanted).Winner;
            AskAll(call, new Vote(Ballot.Final, Ballot.Final, winner));
            End(call, new(winner.Call == call.Id ? OnceOutcome.Won : OnceOutcome.Taken, $"{winner.Node}"));
            return true;
        }

        if (hasMajority && (!call.IsPatient(now) || HaveAllAnswered(call)))
        {
            // A winner that any voter has accepted may have started already.
            Winner fresh = new(call.Id, Vote.Shorten(Node.Name.Span));
            call.Want(new Vote(own, own, latest.Accepted == default ? fresh : latest.Winner), now);
        }
        else if (rival.IsAbove(own) && call.OutbidAt == Instant.Never)
        {
            call.OutbidAt = now + OnceCall.Patience + Node.Chance.NextDelay(OnceCall.Patience);
        }
        else if (rival.IsAbove(own) && call.OutbidAt <= now && call.Answers.Count * 2 > voterCount)
        {
            call.Want(new Vote(new Ballot(rival.Round + 1, call.Id), default, default), now);
        }

        return false;
    }

    private static bool IsAsked(ClusterMember member) =>
        member.Release.SharesWork && member.Status is (MemberStatus.Alive or MemberStatus.Leaving);

    private bool HaveAllAnswered(OnceCall call) => _members.FindOthers(member =>
        IsAsked(member) && !call.Answers.ContainsKey(member.Name) && !call.Abstainers.Contains(member.Name))
        .Count == 0;

    private void AskAll(OnceCall call, in Vote wanted)
    {
        // Votes must outlast the call that relies on them.
        double keep = Math.Ceiling((call.Order.Keep + call.Order.Timeout).TotalSeconds);
        VoteRequest request = new(
            call.Order.Key, wanted, (int)Math.Min(keep, Limits.OnceKeepSecondsMax), Node.Name);
        using ByteBuffer message = new();
        message.WriteByte((byte)SerfMessageType.VoteRequest);
        request.Write(message);
        foreach (ClusterMember member in _members.FindOthers(IsAsked))
        {
            if (!call.Abstainers.Contains(member.Name))
            {
                Node.Swim.SendUserMessage(member.Address, message.Written, checksum: true);
            }
        }

        Hear(request);
    }

    private void Send(ClusterMember member, in VoteAnswer answer)
    {
        if (member.Name == Node.Name)
        {
            Hear(answer);
            return;
        }

        using ByteBuffer message = new();
        message.WriteByte((byte)SerfMessageType.VoteAnswer);
        answer.Write(message);
        Node.Swim.SendUserMessage(member.Address, message.Written, checksum: true);
    }

    private string Explain(OnceCall call, HashSet<ByteString> voters, int voterCount)
    {
        List<ByteString> silent = [.. voters];
        silent.RemoveAll(call.Answers.ContainsKey);
        silent.Sort(static (left, right) => left.CompareTo(right));
        List<string> names = silent.GetRange(0, Math.Min(silent.Count, ShownNameCountMax))
            .ConvertAll(static name => name.ToString());
        int count = voters.Count - silent.Count;
        return $"{count} of {voterCount} voters have answered"
            + (count * 2 > voterCount ? ", but have not agreed in time" : "")
            + (names.Count > 0 ? "; no answer from " + string.Join(", ", names) : "")
            + (silent.Count > names.Count ? " and others" : "")
            + (voterCount > Math.Max(voters.Count, Math.Max(call.Order.VoterCountMin, VoterCountDefault))
                ? "; other agents remember voters that this one does not know" : "")
            + (voters.Count == 1 && call.Order.VoterCountMin == 0 ? "; a node alone needs -of=1" : "")
            + (_roll!.Book.Fault is { } fault ? "; this agent cannot store its vote: " + fault : "");
    }

    private void End(OnceCall call, OnceResult result)
    {
        _calls.Remove(call);
        bool isDecided = result.Outcome != OnceOutcome.NoMajority;
        Node.Log.Write(
            isDecided ? LogLevel.Info : LogLevel.Warn,
            $"serf: Once: {call.Order.Key}: {(isDecided ? "taken by" : "no majority:")} {result.Detail}");
        Node.Later(_ => call.Client.Ended(result));
    }
}
