using System;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>One attempt of one call to win a key. A higher ballot supersedes a lower one.</summary>
/// <param name="Call">The random number of the call.</param>
internal readonly record struct Ballot(ulong Round, ulong Call)
{
    /// <summary>Higher than any other ballot. It carries a winner that a majority has accepted.</summary>
    public static readonly Ballot Final = new(ulong.MaxValue, ulong.MaxValue);

    public bool IsAbove(Ballot other) => Round != other.Round ? Round > other.Round : Call > other.Call;
}

/// <summary>A call that is to start the command, and its node. The default is none.</summary>
internal readonly record struct Winner(ulong Call, ByteString Node);

/// <summary>The state of one key at one voter (<c>docs/protocol/once.md#calls</c>).</summary>
/// <param name="Promised">The voter refuses lower ballots.</param>
/// <param name="Accepted">The ballot with which it has accepted the winner.</param>
internal readonly record struct Vote(Ballot Promised, Ballot Accepted, Winner Winner)
{
    public bool IsFinal => Accepted == Ballot.Final;

    internal static Vote Read(ref VarintReader parts)
    {
        Ballot promised = new(parts.Number(), parts.Number());
        Ballot accepted = new(parts.Number(), parts.Number());
        ulong call = parts.Number();
        ReadOnlySpan<byte> node = parts.Text();
        return new(promised, accepted, new Winner(call, Shorten(node)));
    }

    internal static ByteString Shorten(ReadOnlySpan<byte> node) =>
        ByteString.Copy(node[..Math.Min(node.Length, VoterBootstrap.WinnerSizeMax)]);

    internal void Write(ByteBuffer output)
    {
        foreach (ulong number in (ReadOnlySpan<ulong>)
            [Promised.Round, Promised.Call, Accepted.Round, Accepted.Call, Winner.Call])
        {
            Varint.Write(number, output);
        }

        Varint.WriteText(Winner.Node.Span, output);
    }
}

/// <summary>Asks a voter's store to promise a ballot, and to accept a winner if there is one.</summary>
/// <param name="Wanted">The vote that the sender wants the voter to have.</param>
/// <param name="KeepSeconds">The voter keeps its vote for at least this long.</param>
internal readonly record struct VoteRequest(ByteString Key, Vote Wanted, int KeepSeconds);
