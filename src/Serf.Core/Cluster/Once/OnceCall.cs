using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>A client asks for the right to start the command of a key.</summary>
/// <param name="VoterCountMin">The minimum number of voters; 0 for the default.</param>
/// <param name="Keep">The time for which the key stays taken after this call.</param>
public readonly record struct OnceOrder(ByteString Key, int VoterCountMin, TimeSpan Keep, TimeSpan Timeout);

/// <summary>The end of a call.</summary>
public enum OnceOutcome : byte
{
    NoMajority,
    Won,
    Taken,
}

/// <param name="Detail">The node of the winner, or why there was no majority.</param>
public readonly record struct OnceResult(OnceOutcome Outcome, string Detail);

/// <summary>Waits for the end of a call.</summary>
/// <param name="IsWaiting">False when the client is gone. The call ends then, without a result.</param>
public readonly record struct OnceClient(Func<bool> IsWaiting, Action<OnceResult> Ended);

/// <summary>One call on its way to a decision: the proposer of single-decree Paxos.</summary>
internal sealed class OnceCall(ulong id, OnceOrder order, OnceClient client, Instant start)
{
    /// <summary>
    /// How long a call waits for all live voters rather than just a majority. After many joins and leaves,
    /// only a few voters may know the winner.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _pauseMin = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _pauseMax = TimeSpan.FromMilliseconds(500);

    private readonly Instant _patientUntil = start + Patience;
    private TimeSpan _pause = _pauseMin;

    public ulong Id { get; } = id;

    public OnceOrder Order { get; } = order;

    public OnceClient Client => client;

    public Instant End { get; } = start + order.Timeout;

    /// <summary>The vote that the call asks for: first a promise, then also a winner.</summary>
    public Vote Wanted { get; private set; } = new(new Ballot(1, id), default, default);

    /// <summary>The last answer of each voter.</summary>
    public Dictionary<ByteString, VoteAnswer> Answers { get; } = new(ByteString.Comparer);

    /// <summary>Members that have answered that they are not voters.</summary>
    public HashSet<ByteString> Abstainers { get; } = new(ByteString.Comparer);

    public Instant AskAt { get; private set; } = start;

    /// <summary>When the call outbids another call that has not finished.</summary>
    public Instant OutbidAt { get; set; } = Instant.Never;

    /// <summary>An answer has come that is not counted yet.</summary>
    public bool HasNews { get; set; }

    public Instant Deadline => HasNews ? default : Instant.Min(AskAt, End);

    public bool IsPatient(Instant now) => now < _patientUntil;

    public void Want(in Vote vote, Instant now) =>
        (Wanted, AskAt, OutbidAt, _pause) = (vote, now, Instant.Never, _pauseMin);

    public void Postpone(Instant now)
    {
        AskAt = Instant.Min(now + _pause, IsPatient(now) ? _patientUntil : Instant.Never);
        _pause = _pause < _pauseMax / 2 ? _pause * 2 : _pauseMax;
    }

    public bool IsGranted(in Vote answer) =>
        Wanted.Accepted == default ? answer.Promised == Wanted.Promised : answer.Accepted == Wanted.Accepted;
}
