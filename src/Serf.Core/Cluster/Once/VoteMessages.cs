using System;
using Serf.Cluster.Gossip;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Once;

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

/// <summary>
/// Asks a voter to promise a ballot, and to accept a winner if there is one. As a message, it is used only
/// while there is no agreed set of voters.
/// </summary>
/// <param name="Wanted">The vote that the sender wants the voter to have.</param>
/// <param name="KeepSeconds">The voter keeps its vote for at least this long.</param>
internal readonly record struct VoteRequest(ByteString Key, Vote Wanted, int KeepSeconds, ByteString Node)
    : IMemberMessage
{
    public static VoteRequest? Read(ReadOnlySpan<byte> source)
    {
        VarintReader parts = new(source);
        VoteRequest request = new(
            ByteString.Copy(parts.Text()),
            Vote.Read(ref parts),
            (int)parts.Number(OnceCoordinator.KeepSecondsMax),
            ByteString.Copy(parts.Text()));
        return parts.IsDamaged || request.Key.Length is 0 or > Limits.OnceKeySizeMax ? null : request;
    }

    void IMemberMessage.Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.VoteRequest);
        Write(output);
    }

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(Key.Span, output);
        Wanted.Write(output);
        Varint.Write((ulong)KeepSeconds, output);
        Varint.WriteText(Node.Span, output);
    }
}

/// <summary>The answer to a <see cref="VoteRequest"/>.</summary>
/// <param name="Call">The call that has asked.</param>
/// <param name="Vote">As it is on the voter's disk. The default if the node is not a voter.</param>
/// <param name="VoterCount">The voters that the node remembers, including itself.</param>
internal readonly record struct VoteResponse(ulong Call, Vote Vote, int VoterCount, ByteString Node)
    : IMemberMessage
{
    public static VoteResponse? Read(ReadOnlySpan<byte> source)
    {
        VarintReader parts = new(source);
        VoteResponse response = new(
            parts.Number(),
            Vote.Read(ref parts),
            (int)parts.Number(Limits.OnceVoterCountMax + 1),
            ByteString.Copy(parts.Text()));
        return parts.IsDamaged ? null : response;
    }

    void IMemberMessage.Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.VoteResponse);
        Write(output);
    }

    public void Write(ByteBuffer output)
    {
        Varint.Write(Call, output);
        Vote.Write(output);
        Varint.Write((ulong)VoterCount, output);
        Varint.WriteText(Node.Span, output);
    }
}
