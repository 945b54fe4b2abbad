using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>A client asks for the right to start the command of a key.</summary>
/// <param name="VoterCountMin">How many voters the client expects at least; 0 for any number.</param>
/// <param name="Keep">The time for which the key stays taken after this call.</param>
internal readonly record struct OnceParameters(ByteString Key, int VoterCountMin, TimeSpan Keep, TimeSpan Timeout)
{
    /// <summary>The client reports the end of its command, and the history shows the run.</summary>
    public bool ReportsRun { get; init; }

    /// <inheritdoc cref="KeptVote.NameSize"/>
    public int NameSize { get; init; }

    /// <summary>The time between two runs of the job; zero if it is not known. Only the metrics use it.</summary>
    public TimeSpan Period { get; init; }

    /// <summary>The command may start while that of another period is still running.</summary>
    public bool AllowsOverlap { get; init; }

    /// <summary>Votes must outlast the call, and that of a run the time until it is renewed.</summary>
    internal int KeepSeconds => (int)Math.Clamp(
        Math.Ceiling((Keep + Timeout).TotalSeconds),
        NameSize > 0 ? 4 * OnceRunTracker.RenewInterval.TotalSeconds : 0,
        OnceCoordinator.KeepSecondsMax);

    /// <summary>The key under which the voters decide, after this many winners have released it.</summary>
    internal ByteString KeyOf(int instance) => instance == 0 ? Key : new([.. Key.Span, 0, (byte)instance]);
}

/// <summary>The end of a call.</summary>
internal enum OnceOutcome : byte
{
    NoMajority,
    Won,
    Taken,

    /// <summary>The command of another period is still running. The key stays free.</summary>
    Busy,
}

/// <summary>Identifies the win of a call.</summary>
/// <param name="Instance">See <see cref="OnceParameters.KeyOf"/>.</param>
internal readonly record struct OnceTicket(ulong Call, int Instance);

/// <param name="Detail">
/// The node of the winner, the run that is in the way, or why there was no majority.
/// </param>
internal readonly record struct OnceResult(OnceOutcome Outcome, string Detail)
{
    /// <summary>Null unless the call has won, and its client is to report its run.</summary>
    public OnceTicket? Ticket { get; init; }
}

/// <summary>Waits for the end of a call.</summary>
/// <param name="IsWaiting">
/// False when the client is gone. The call ends then, without a result, and its command counts as ended.
/// </param>
internal readonly record struct OnceClient(Func<bool> IsWaiting, Action<OnceResult> OnCompleted);

/// <summary>One call on its way to a decision: the proposer of single-decree Paxos.</summary>
/// <param name="proposal">The winner that the call proposes if no other may have been chosen.</param>
internal sealed class PaxosProposal(Winner proposal, OnceParameters parameters, OnceClient client, Instant start)
    : PendingRequest(token: 0, start)
{
    /// <summary>How long a call waits for the decision of another one, beyond the round trips.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    public Winner Proposal { get; } = proposal;

    public OnceParameters Parameters { get; } = parameters;

    public OnceClient Client => client;

    public Instant Start { get; } = start;

    public Instant End { get; } = start + parameters.Timeout;

    /// <summary>Called with the chosen change, for a call that changes the voters.</summary>
    public Action<Winner, Instant>? Decided { get; init; }

    /// <summary>Asked before the call proposes a winner. False ends it, and null waits for more promises.</summary>
    public Func<Winner, Instant, bool?>? MayPropose { get; set; }

    /// <summary>The voters that are asked; null while there is no agreed set.</summary>
    public VoterSet? Set { get; private set; }

    public int Instance { get; set; }

    public bool AvoidsOverlap => Set is not null && Parameters is { NameSize: > 0, AllowsOverlap: false };

    public ByteString Key => Parameters.KeyOf(Instance);

    /// <summary>
    /// What the call asks for: a promise, then also a winner, and at last the final winner.
    /// </summary>
    public Vote Wanted { get; private set; }

    /// <summary>The last answer of each voter.</summary>
    public Dictionary<ByteString, BallotResponse> Responses { get; } = new(ByteString.Comparer);

    /// <summary>When the call outbids another call that has not finished.</summary>
    public Instant OutbidAt { get; set; } = Instant.Never;

    /// <summary>An answer has come that is not counted yet.</summary>
    public bool HasUpdates { get; set; }

    public Instant Deadline => HasUpdates ? default : Instant.Min(SendAt, End);

    /// <summary>Begins anew with a promise, or with the final winner if that is known.</summary>
    /// <param name="token">Also the number in its ballots. It changes with the instance and with the voters.</param>
    public void Restart(VoterSet? set, ulong token, Instant now)
    {
        Set = set;
        Token = token;
        Responses.Clear();
        Want(Wanted.IsFinal ? Wanted : PromiseAfter(Wanted.Promised), now);
    }

    /// <summary>
    /// The request for a promise in the next round. The last round is that of final winners.
    /// </summary>
    public Vote PromiseAfter(Ballot last) =>
        new(new Ballot(Math.Min(last.Round, ulong.MaxValue - 2) + 1, Token), default, default);

    public void Want(in Vote vote, Instant now)
    {
        if (vote.Accepted != default && !vote.IsFinal)
        {
            Invariant.Holds(Wanted == new Vote(vote.Accepted, default, default), "a promised ballot gets one winner");
        }

        Wanted = vote;
        OutbidAt = Instant.Never;
        SendAnew(now);
    }

    public void Postpone(TimeSpan delay, Instant now) => ScheduleRepeat(now + delay);

    /// <summary>How often a voter has left the request unanswered. Asking one that answers is no retry.</summary>
    public int AttemptAt(ByteString voter, in Vote wanted) =>
        wanted != Wanted || Responses.ContainsKey(voter) ? 0 : SendCount;

    public bool IsGranted(in Vote response) =>
        Wanted.Accepted == default ? response.Promised == Wanted.Promised : response.Accepted == Wanted.Accepted;

    public bool IsGrantedBy(ByteString voter) => Responses.GetValueOrDefault(voter) is { } last && IsGranted(last.Vote);

    /// <summary>Asserts that the call uses only its own ballots, and counts only the voters of its set.</summary>
    public void Verify()
    {
        if (Wanted.IsFinal)
        {
            Invariant.Holds(Wanted.Winner.Call == Proposal.Call, "only a call that has won goes on to start");
        }
        else
        {
            Invariant.Holds(Wanted.Promised.Round > 0 && Wanted.Promised.Call == Token, "a call uses its own ballots");
            Invariant.Holds(Wanted.Accepted == default || Wanted.Accepted == Wanted.Promised);
        }

        foreach ((ByteString name, BallotResponse response) in Responses)
        {
            Invariant.Holds(Set is not null && Set.Has(name), "only the voters of a call's set count");
            Invariant.Holds(response.Token == Token, "no answer counts after a change of the set or the instance");
        }
    }
}
