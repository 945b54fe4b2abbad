using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Once;

/// <summary>
/// Lets a majority of the voters choose one winner for each key, and for each change of the voters
/// (<c>docs/protocol/once.md#calls</c>).
/// </summary>
internal sealed class PaxosProposer(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, KnownStores stores,
    MissingVoters missing, OnceRunTracker runs)
    : NodePart(node)
{
    private const string ResetAdvice =
        "'serf once -reset-voters'. A command that only they have voted for can then run again";

    // After this many requests without a majority, the call's voters may have been replaced.
    private const int StaleSendCount = 2;

    // A promise, an acceptance and the announcement.
    private const int RoundTripsPerCall = 3;

    // In this round, the proposer of a change is as patient as any call.
    private const ulong PatientRound = 10;

    // Up to this round, it grows more patient still. A ballot takes two syncs, and each may wait for an earlier one.
    private const ulong SlowestRound = 40;

    private static readonly TimeSpan _changeTimeout = TimeSpan.FromSeconds(5);

    private readonly List<PaxosProposal> _calls = [];

    public int Count => _calls.Count;

    /// <summary>A call proposes a change of the voters.</summary>
    public bool IsChanging => _calls.Exists(static call => call.Decided is not null);

    public override Instant Deadline => Earliest(_calls, static call => call.Deadline);

    private TimeSpan TravelTime => RoundTripsPerCall * peers.RoundTripTo(store.Set);

    /// <summary>A call with this number is in progress, and may still win.</summary>
    public bool Has(ulong call) => _calls.Exists(one => one.Proposal.Call == call);

    public void Begin(PaxosProposal call, Instant now)
    {
        _calls.Add(call);
        call.Restart(store.Set, NewToken(), now);
    }

    /// <summary>Proposes to add or remove a voter. The voters may choose another node's proposal.</summary>
    /// <param name="isWanted">False withdraws the proposal. If a voter has accepted it, it may still be chosen.</param>
    /// <param name="mayPropose">
    /// Gets this change, or one that a voter has accepted earlier and that must be proposed instead, and who has
    /// promised the ballot. False withdraws the proposal, and null waits for more promises.
    /// </param>
    /// <param name="onCompleted">Runs when the set has changed, or after a withdrawal or a timeout.</param>
    public void Propose(
        Voter change, Func<bool> isWanted, Func<Voter, Predicate<Voter>, Instant, bool?> mayPropose,
        Action<Instant> onCompleted, Instant now)
    {
        Invariant.Holds(!IsChanging, "a node proposes one change at a time");
        VoterSet set = store.Set!;

        // The time limit grows with the patience, so that a ballot still fits in after the wait for a rival.
        ulong round = Math.Clamp(store.Find(default).Promised.Round, PatientRound, SlowestRound);
        TimeSpan timeout = (_changeTimeout * round / PatientRound) + TravelTime;

        // This vote is dropped with its set, and must not expire before.
        OnceParameters parameters = new(default, 0, TimeSpan.FromSeconds(OnceCoordinator.KeepSecondsMax), timeout);
        OnceClient client = new(() => store.Set == set && isWanted(), _ => Node.Later(onCompleted));
        PaxosProposal call = new(new Winner(change.Id, change.Name), parameters, client, now) { Decided = Apply };
        call.MayPropose = (winner, at) =>
            mayPropose(new Voter(winner.Node, winner.Call), voter => call.IsGrantedBy(voter.Name), at);
        Begin(call, now);

        void Apply(Winner winner, Instant at)
        {
            VoterSet next = set.Next(new Voter(winner.Node, winner.Call));
            if (next.Voters.Length is > 0 and <= Limits.VoterCountMax && next.Supersedes(store.Set))
            {
                Node.Log.Write(LogLevel.Info, $"serf: Once: the voters change from {set} to {next}");
                gossip.Adopt(next, isAnnounced: true, at);
            }
        }
    }

    /// <summary>The set or this node's part in it has changed, or a run has ended.</summary>
    public void Wake() => _calls.ForEach(static call => call.HasUpdates = true);

    /// <summary>A call has learned the final winner of a key.</summary>
    public void OnFinalWinner(ByteString key) => _calls.ForEach(call => call.HasUpdates |= call.Key == key);

    public void HandleResponse(BallotResponse response, ByteString from)
    {
        if (_calls.Find(one => one.Token == response.Token) is not { Set: { } set } call || !set.Has(from))
        {
            return;
        }

        // An earlier answer may arrive later.
        if (call.Responses.GetValueOrDefault(from) is { } last && last.Vote.Accepted.IsAbove(response.Vote.Accepted))
        {
            return;
        }

        call.Responses[from] = response;
        call.HasUpdates = true;
    }

    public override void Advance(Instant now)
    {
        foreach (PaxosProposal call in _calls.FindAll(call => call.Deadline <= now))
        {
            call.HasUpdates = false;
            if (!call.Client.IsWaiting())
            {
                End(call, new OnceResult(OnceOutcome.NoMajority, ""), now);
                continue;
            }

            if (call.Set?.Stamp != store.Set?.Stamp)
            {
                call.Restart(store.Set, NewToken(), now);
            }

            // After a long pause of this process the votes may have expired, so the end of the call comes
            // first.
            if (now >= call.End)
            {
                End(call, new OnceResult(OnceOutcome.NoMajority, Explain(call, now)), now);
                continue;
            }

            bool hasEnded = call.Wanted.IsFinal ? TryStart(call, now) : TryDecide(call, now);
            if (!hasEnded && call.SendAt <= now)
            {
                Ask(call, call.Wanted, call.Token, now);
                call.Postpone(RetryDelayOf(call), now);
            }
        }
    }

    public override void Verify() => _calls.ForEach(static call => call.Verify());

    private ulong NewToken() => Node.Random.NextUInt64() | 1;

    // The nearest voter that is awaited sets the pace.
    private TimeSpan RetryDelayOf(PaxosProposal call)
    {
        TimeSpan? least = null;
        foreach (Voter voter in call.Set?.Voters ?? [])
        {
            TimeSpan delay = peers.RetryDelay(voter.Name, call.SendCount);
            if (voter.Name == Node.Name || call.IsGrantedBy(voter.Name))
            {
                continue;
            }

            if (least is null || delay < least)
            {
                least = delay;
            }
        }

        return least ?? Node.Requests.RetryDelay(default, call.SendCount, isUrgent: true);
    }

    // A set that has always been this small may belong to a part of the cluster that has not met the rest.
    // Without -of, the join addresses tell how large the cluster is meant to be.
    private bool IsTooSmall(PaxosProposal call)
    {
        bool isTold = call.Parameters.VoterCountMin > 0 || call.Decided is not null;
        int needed = VoterSet.MajorityOf(isTold ? call.Parameters.VoterCountMin : Node.Options.JoinAddressCount);
        if (!isTold && peers.MemberCount >= needed)
        {
            return false;
        }

        return call.Set?.PeakCount < Math.Min(needed, Limits.VoterCountMax);
    }

    private static bool HasMajority(PaxosProposal call, Func<BallotResponse, bool> counts) =>
        call.Set is { } set && call.Responses.Values.Count(counts) >= VoterSet.MajorityOf(set.Voters.Length);

    /// <summary>Counts the answers, and advances the call to its next step.</summary>
    /// <returns>Whether the call has ended.</returns>
    private bool TryDecide(PaxosProposal call, Instant now)
    {
        (Vote latest, Ballot rival) = HighestOf(call);
        Ballot own = call.Wanted.Promised;
        bool hasMajority = HasMajority(call, response => call.IsGranted(response.Vote));
        bool isChosen = hasMajority && call.Wanted.Accepted == own;
        if (isChosen && MayBeReplaced(call))
        {
            return false;
        }

        if (latest.IsFinal || isChosen)
        {
            Winner chosen = (latest.IsFinal ? latest : call.Wanted).Winner;
            return Conclude(call, chosen, IsReleased(call, chosen), now);
        }

        // A call that would be busy does not take the key.
        if (call.AvoidsOverlap && latest.Accepted == default && HasMajority(call, static _ => true))
        {
            bool? isBusy = IsBusy(call, now);
            if (isBusy != false)
            {
                return isBusy == true;
            }
        }

        if (hasMajority)
        {
            // A winner that any voter has accepted may have started already.
            Winner winner = latest.Accepted == default ? call.Proposal : latest.Winner;
            bool? mayPropose = call.MayPropose is null ? true : call.MayPropose(winner, now);
            if (mayPropose == false)
            {
                End(call, new OnceResult(OnceOutcome.NoMajority, ""), now);
                return true;
            }

            if (mayPropose == true)
            {
                call.Want(new Vote(own, own, winner), now);
                return false;
            }
        }

        if (rival.IsAbove(own) && call.OutbidAt == Instant.Never)
        {
            TimeSpan timeout = PatienceWith(rival, call);
            call.OutbidAt = now + timeout + TravelTime + Node.Random.NextDelay(timeout + TravelTime);
        }
        else if (rival.IsAbove(own) && call.OutbidAt <= now && HasMajority(call, static _ => true))
        {
            call.Want(call.PromiseAfter(rival), now);
        }

        return false;
    }

    // A leaving voter waits for a change, so its proposers are brisk. But each round is a ballot that was outbid,
    // perhaps only because a disk is slow.
    private static TimeSpan PatienceWith(Ballot rival, PaxosProposal call) => call.Parameters.Key.IsEmpty
        ? PaxosProposal.Timeout * Math.Min(rival.Round, SlowestRound) / PatientRound
        : PaxosProposal.Timeout;

    /// <returns>The vote with the highest accepted ballot, and the highest promise in the answers.</returns>
    private (Vote Latest, Ballot Rival) HighestOf(PaxosProposal call)
    {
        Vote latest = store.Find(call.Key) is { IsFinal: true } known ? known : default;
        Ballot rival = default;
        foreach ((_, _, Vote vote, _) in call.Responses.Values)
        {
            if (vote.Accepted.IsAbove(latest.Accepted))
            {
                latest = vote;
            }

            if (vote.Promised.IsAbove(rival))
            {
                rival = vote.Promised;
            }
        }

        return (latest, rival);
    }

    // New nodes may make a set just before they meet their cluster. A member that has just come may bring its set.
    private bool MayBeReplaced(PaxosProposal call)
    {
        if (call.Decided is null && gossip.IsYielding)
        {
            return true;
        }

        if (call is not { Set: { } set, Decided: null } || !set.Has(gossip.Self) || gossip.IsEstablished(set))
        {
            return false;
        }

        return peers.Live.Exists(member => member.Since > (long)set.FoundedAt && peers.StatusOf(member.Name) is null
            && Node.Swim.Now < member.JoinedAt + peers.PatienceWith(member.Name));
    }

    // A voter may have accepted a call that has lost. That call's release says nothing about the winner.
    private bool IsReleased(PaxosProposal call, Winner winner)
    {
        if (store.StateOf(call.Key) == WinnerState.Released && store.Find(call.Key).Winner == winner)
        {
            return true;
        }

        return call.Responses.Values.Any(one => one.State == WinnerState.Released && one.Vote.Winner == winner);
    }

    private bool Conclude(PaxosProposal call, Winner winner, bool isReleased, Instant now)
    {
        Vote final = new(Ballot.Final, Ballot.Final, winner);
        bool hasWon = winner.Call == call.Proposal.Call;
        if (hasWon && call.AvoidsOverlap)
        {
            call.Want(final, now);
            call.Restart(call.Set, NewToken(), now);
            return false;
        }

        // A change of the voters is announced as the new set.
        if (!call.Parameters.Key.IsEmpty)
        {
            Ask(call, final, token: 0, now);
        }

        if (isReleased && !hasWon && call is { Set: not null, Instance: OnceCoordinator.InstanceCountMax })
        {
            string detail = $"its command has failed to start {call.Instance + 1} times; use another key";
            End(call, new OnceResult(OnceOutcome.NoMajority, detail), now);
            return true;
        }

        if (isReleased && !hasWon && call.Decided is null && store.Set is not null)
        {
            call.Instance++;
            call.Want(default, now);
            call.Restart(store.Set, NewToken(), now);
            return false;
        }

        call.Decided?.Invoke(winner, now);
        End(call, new OnceResult(hasWon ? OnceOutcome.Won : OnceOutcome.Taken, $"{winner.Node}"), now);
        return true;
    }

    // The call has won. Once a majority knows that, it has also named the winners of the other periods.
    private bool TryStart(PaxosProposal call, Instant now)
    {
        if (!HasMajority(call, static response => response.Vote.IsFinal))
        {
            return false;
        }

        bool? isBusy = IsBusy(call, now);
        if (isBusy == false)
        {
            End(call, new OnceResult(OnceOutcome.Won, $"{call.Proposal.Node}"), now);
        }

        return isBusy is not null;
    }

    /// <summary>Ends the call if the command of another period is running.</summary>
    /// <returns>Null while the node of such a command has not answered.</returns>
    private bool? IsBusy(PaxosProposal call, Instant now)
    {
        bool isKnown = true;
        foreach (OpenRun other in OpenRunsOf(call))
        {
            bool? isRunning = runs.IsRunning(other, call.Start, asks: call.SendAt <= now, now);
            isKnown &= isRunning is not null;
            if (isRunning == true)
            {
                string detail = $"{OnceRunTracker.NameOf(other.Key)} is still running on {other.Winner.Node}";
                End(call, new OnceResult(OnceOutcome.Busy, detail), now);
                return true;
            }
        }

        return isKnown ? false : null;
    }

    private static List<OpenRun> OpenRunsOf(PaxosProposal call)
    {
        List<OpenRun> all = [];
        foreach (Voter voter in call.Set!.Voters)
        {
            List<OpenRun> named = call.Responses.GetValueOrDefault(voter.Name)?.OpenRuns ?? [];
            all.AddRange(named.FindAll(run => !all.Contains(run)));
        }

        return all;
    }

    private void Ask(PaxosProposal call, in Vote wanted, ulong token, Instant now)
    {
        if (call.Set is { } set && !IsTooSmall(call))
        {
            BallotRequest request =
                new(token, set.Stamp, call.Parameters.KeepSeconds, call.Parameters.NameSize, call.Key, wanted);
            foreach (Voter voter in set.Voters)
            {
                _ = peers.TryRequest(voter.Name, request, call.AttemptAt(voter.Name, wanted), now);
            }
        }

        if (token != 0 && call.SendCount >= StaleSendCount && !HasMajority(call, static _ => true))
        {
            gossip.Sample(now);
        }
    }

    private string Explain(PaxosProposal call, Instant now)
    {
        string error = store.Error is null ? "" : "; this agent cannot store its vote: " + store.Error;
        if (call.Set is null)
        {
            return $"the members have not agreed on voters yet; {WhyNoSet(now)}{error}";
        }

        if (IsTooSmall(call) && call.Parameters.VoterCountMin == 0)
        {
            return $"this node has {Node.Options.JoinAddressCount} addresses to join, but knows only "
                + $"{peers.MemberCount} members. If there are no others, use -of={call.Set.PeakCount}";
        }

        if (IsTooSmall(call))
        {
            return $"-of is {call.Parameters.VoterCountMin}, but the most voters that this cluster has had is "
                + call.Set.PeakCount;
        }

        List<ByteString> silent = [.. call.Set.Voters.Select(static voter => voter.Name)];
        int count = silent.RemoveAll(call.Responses.ContainsKey);
        int voterCount = call.Set.Voters.Length;
        string answered = $"{count} of {voterCount} voters have answered";
        string unanswered = missing.Unanswered(call.Set, silent);
        List<ByteString> lost = missing.WithoutVotes(call.Set).FindAll(silent.Contains);
        silent.RemoveAll(lost.Contains);
        if (count >= VoterSet.MajorityOf(voterCount))
        {
            return $"{answered}, but {WhyUndecided(call)}{unanswered}{error}";
        }

        string facts = answered + unanswered + error + missing.Absences(silent, now);
        if (voterCount - lost.Count < VoterSet.MajorityOf(voterCount))
        {
            return $"{facts}. Run {ResetAdvice}";
        }

        // A reset does not help if only this node's own disk is in the way.
        bool needsReset = silent.Exists(name => name != Node.Name || error.Length == 0);
        return needsReset ? $"{facts}. If they are gone for good, run {ResetAdvice}" : facts;
    }

    private string WhyNoSet(Instant now)
    {
        if (missing.WithoutVotes(set: null) is { Count: > 0 } lost)
        {
            return $"{MissingVoters.LossOf(lost)}. Start a node that has the votes. If there is none, run "
                + "'serf once -reset-voters'. A command that has run can then run again";
        }

        if (stores.Missing() is { Count: > 0 } awaited)
        {
            return $"they wait for {MissingVoters.Names(awaited)}{missing.Absences(awaited, now)}. If they are gone "
                + "for good, use 'serf force-leave'";
        }

        if (peers.Live.Count == 0)
        {
            return "this node has not met its cluster. If there is none, use -of=1";
        }

        return "a member does not answer, or waits for one that is down";
    }

    private static string WhyUndecided(PaxosProposal call)
    {
        if (!HasMajority(call, static response => response.Vote != default))
        {
            return "keep too many keys like this one already: use a shorter -keep";
        }

        if (call.AvoidsOverlap && OpenRunsOf(call).Count > 0)
        {
            return "the node of an earlier period does not say whether its command has ended";
        }

        return "have not agreed in time";
    }

    private void End(PaxosProposal call, OnceResult result, Instant now)
    {
        bool wasInProgress = _calls.Remove(call);
        Invariant.Holds(wasInProgress, "a call ends once");
        if (call.Decided is null)
        {
            result = runs.Conclude(call, result, now);
            if (!call.Client.IsWaiting())
            {
                return;
            }

            (LogLevel level, string words) = result.Outcome switch
            {
                OnceOutcome.NoMajority => (LogLevel.Warn, "no majority:"),
                OnceOutcome.Busy => (LogLevel.Info, "skipped:"),
                _ => (LogLevel.Info, "taken by"),
            };
            Node.Log.Write(level, $"serf: Once: {call.Parameters.Key}: {words} {result.Detail}");
        }

        Node.Later(_ => call.Client.OnCompleted(result));
    }
}
