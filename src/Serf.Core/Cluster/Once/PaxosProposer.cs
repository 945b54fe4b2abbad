using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Once;

/// <summary>
/// Lets a majority of the voters choose one winner for each key, and for each change of the voters
/// (<c>docs/protocol/once.md#calls</c>).
/// </summary>
internal sealed class PaxosProposer(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, KnownStores stores,
    OutdatedMembers outdated, MissingVoters missing, OnceRunTracker runs)
    : NodePart(node)
{
    private const string ResetAdvice = ". If they are gone for good, run 'serf once -reset-voters'. A command that "
        + "only they have voted for can then run again";

    // After this many requests without a majority, the call's voters may have been replaced.
    private const int StaleSendCount = 2;

    // A promise, an acceptance and the announcement.
    private const int RoundTripsPerCall = 3;

    private static readonly TimeSpan _changeTimeout = TimeSpan.FromSeconds(5);

    private readonly List<PaxosProposal> _calls = [];

    public int Count => _calls.Count;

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
    /// <param name="onCompleted">Runs when the set has changed, or after a timeout.</param>
    public void Propose(Voter change, Action<Instant> onCompleted, Instant now)
    {
        VoterSet set = store.Set!;

        // This vote is dropped with its set, and must not expire before.
        OnceParameters parameters =
            new(default, 0, TimeSpan.FromSeconds(OnceCoordinator.KeepSecondsMax), _changeTimeout + TravelTime);
        OnceClient client = new(() => store.Set == set, _ => Node.Later(onCompleted));
        Begin(new PaxosProposal(new Winner(change.Id, change.Name), parameters, client, now) { Decided = Apply }, now);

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
        // An earlier answer may arrive later.
        if (_calls.Find(one => one.Token == response.Token) is { Set: { } set } call && set.Has(from)
            && call.Responses.GetValueOrDefault(from)?.Vote.Accepted.IsAbove(response.Vote.Accepted) != true)
        {
            (call.Responses[from], call.HasUpdates) = (response, true);
        }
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
            }
            else if (!(call.Wanted.IsFinal ? TryStart(call, now) : TryDecide(call, now)) && call.SendAt <= now)
            {
                Ask(call, call.Wanted, call.Token, now);
                call.Postpone(RetryDelayOf(call), now);
            }
        }
    }

    private ulong NewToken() => Node.Random.NextUInt64() | 1;

    // The nearest voter that is awaited sets the pace.
    private TimeSpan RetryDelayOf(PaxosProposal call)
    {
        TimeSpan? least = null;
        foreach (Voter voter in call.Set?.Voters ?? [])
        {
            TimeSpan delay = peers.RetryDelay(voter.Name, call.SendCount);
            bool hasGranted = call.Responses.GetValueOrDefault(voter.Name) is { } last && call.IsGranted(last.Vote);
            least = voter.Name == Node.Name || hasGranted || least < delay ? least : delay;
        }

        return least ?? Node.Requests.RetryDelay(default, call.SendCount, isUrgent: true);
    }

    // A set that has always been this small may belong to a part of the cluster that has not met the rest.
    // Without -of, the join addresses tell how large the cluster is meant to be.
    private bool IsTooSmall(PaxosProposal call)
    {
        bool isTold = call.Parameters.VoterCountMin > 0 || call.Decided is not null;
        int needed = VoterSet.MajorityOf(isTold ? call.Parameters.VoterCountMin : Node.Options.JoinAddressCount);
        return call.Set?.PeakCount < Math.Min(needed, Limits.VoterCountMax)
            && (isTold || peers.MemberCount < needed);
    }

    private static bool HasMajority(PaxosProposal call, Func<BallotResponse, bool> counts) =>
        call.Set is { } set && call.Responses.Values.Count(counts) >= VoterSet.MajorityOf(set.Voters.Length);

    /// <summary>Counts the answers, and advances the call to its next step.</summary>
    /// <returns>Whether the call has ended.</returns>
    private bool TryDecide(PaxosProposal call, Instant now)
    {
        (Vote latest, Ballot rival) =
            (store.Find(call.Key) is { IsFinal: true } known ? known : default, default);
        foreach ((_, _, Vote vote, _) in call.Responses.Values)
        {
            latest = vote.Accepted.IsAbove(latest.Accepted) ? vote : latest;
            rival = vote.Promised.IsAbove(rival) ? vote.Promised : rival;
        }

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
        bool? isBusy = call.AvoidsOverlap && latest.Accepted == default && HasMajority(call, static _ => true)
            ? IsBusy(call, now)
            : false;
        if (isBusy != false)
        {
            return isBusy == true;
        }

        if (hasMajority)
        {
            // A winner that any voter has accepted may have started already.
            Winner winner = latest.Accepted == default ? call.Proposal : latest.Winner;
            call.Want(new Vote(own, own, winner), now);
        }
        else if (rival.IsAbove(own) && call.OutbidAt == Instant.Never)
        {
            TimeSpan timeout = call.Parameters.Key.IsEmpty ? PaxosProposal.Timeout / 10 : PaxosProposal.Timeout;
            call.OutbidAt = now + timeout + TravelTime + Node.Random.NextDelay(timeout + TravelTime);
        }
        else if (rival.IsAbove(own) && call.OutbidAt <= now && HasMajority(call, static _ => true))
        {
            call.Want(call.PromiseAfter(rival), now);
        }

        return false;
    }

    // New nodes may make a set just before they meet their cluster. A member that has just come may bring its set.
    private bool MayBeReplaced(PaxosProposal call) =>
        call is { Set: { } set, Decided: null } && set.Has(gossip.Self) && !gossip.IsEstablished(set)
        && peers.Live.Exists(member => member.Since > (long)set.FoundedAt && peers.StatusOf(member.Name) is null
            && Node.WallTime < member.Since + peers.PatienceWith(member.Name).TotalMilliseconds);

    // A voter may have accepted a call that has lost. That call's release says nothing about the winner.
    private bool IsReleased(PaxosProposal call, Winner winner)
    {
        bool isReleased = store.StateOf(call.Key) == WinnerState.Released && store.Find(call.Key).Winner == winner;
        foreach ((_, WinnerState state, Vote vote, _) in call.Responses.Values)
        {
            isReleased |= state == WinnerState.Released && vote.Winner == winner;
        }

        return isReleased;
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
        bool? isBusy = HasMajority(call, static response => response.Vote.IsFinal) ? IsBusy(call, now) : null;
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
        if (outdated.Obstacle is { } obstacle)
        {
            return $"'serf once' is paused {obstacle}";
        }

        string error = store.Error is null ? "" : "; this agent cannot store its vote: " + store.Error;
        if (call.Set is null)
        {
            return "the members have not agreed on voters yet" + (stores.Missing() is { Count: > 0 } awaited
                ? $"; they wait for {MissingVoters.Names(awaited)}{missing.Absences(awaited, now)}. If they are gone "
                    + "for good, use 'serf force-leave'"
                : peers.Live.Count == 0 ? "; this node has not met its cluster. If there is none, use -of=1"
                : "; a member does not answer, or waits for one that is down") + error;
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
        string progress = count < VoterSet.MajorityOf(voterCount) ? ""
            : !HasMajority(call, static response => response.Vote != default)
                ? ", but keep too many keys like this one already: use a shorter -keep"
            : call.AvoidsOverlap && OpenRunsOf(call).Count > 0
                ? ", but the node of an earlier period does not say whether its command has ended"
            : ", but have not agreed in time";
        bool needsReset = progress.Length == 0 && silent.Exists(name => name != Node.Name || error.Length == 0);
        return $"{count} of {voterCount} voters have answered{progress}"
            + (silent.Count > 0 ? "; no answer from " + MissingVoters.Names(silent) : "") + error
            + (progress.Length == 0 ? missing.Absences(silent, now) : "")
            + (needsReset ? ResetAdvice : "");
    }

    private void End(PaxosProposal call, OnceResult result, Instant now)
    {
        _calls.Remove(call);
        if (call.Decided is null)
        {
            result = runs.Conclude(call, result, now);
            bool isDecided = result.Outcome != OnceOutcome.NoMajority;
            string words =
                result.Outcome == OnceOutcome.Busy ? "skipped:" : isDecided ? "taken by" : "no majority:";
            if (!call.Client.IsWaiting())
            {
                return;
            }

            LogLevel level = isDecided ? LogLevel.Info : LogLevel.Warn;
            Node.Log.Write(level, $"serf: Once: {call.Parameters.Key}: {words} {result.Detail}");
        }

        Node.Later(_ => call.Client.OnCompleted(result));
    }
}
