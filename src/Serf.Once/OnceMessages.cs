using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Once;

/// <summary>A message of <c>serf once</c> (<c>docs/protocol/once.md#messages</c>).</summary>
internal abstract record OnceMessage : IMemberMessage
{
    /// <summary>A key with the number of its instance.</summary>
    public const int InstanceKeySizeMax = Limits.OnceKeySizeMax + 2;

    private protected abstract byte Kind { get; }

    /// <returns>Null if the message is damaged.</returns>
    public static OnceMessage? Read(ReadOnlySpan<byte> body, out ReadOnlySpan<byte> from)
    {
        VarintReader parts = new(body);
        from = parts.Text();
        OnceMessage? message = parts.Fixed(sizeof(byte)) switch
        {
            0 => BallotRequest.Read(ref parts),
            1 => BallotResponse.Read(ref parts),
            2 => VoterStatus.Read(ref parts),
            3 => VotePull.Read(ref parts),
            4 => VotePullResponse.Read(ref parts),
            5 => OnceRunUpdate.Read(ref parts),
            6 => ForgetOrders.Read(ref parts),
            _ => null,
        };
        return parts.IsDamaged ? null : message;
    }

    /// <summary>Writes the whole message, with its type.</summary>
    public void Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.Once);
        Varint.WriteText(from, output);
        output.WriteByte(Kind);
        WriteBody(output);
    }

    private protected static void WriteNumbers(ByteBuffer output, params ReadOnlySpan<ulong> numbers)
    {
        foreach (ulong number in numbers)
        {
            Varint.Write(number, output);
        }
    }

    private protected static ByteString ReadKey(ref VarintReader parts)
    {
        ReadOnlySpan<byte> key = parts.Text();
        return ByteString.Copy(key[..Math.Min(key.Length, InstanceKeySizeMax)]);
    }

    private protected abstract void WriteBody(ByteBuffer output);
}

/// <summary>Asks a voter to promise a ballot, to accept a winner, or to store the final winner.</summary>
/// <param name="Token">Echoed in the answer; 0 if none is wanted.</param>
/// <param name="NameSize">See <see cref="KeptVote.NameSize"/>.</param>
/// <param name="Key">Empty for the next change of the voters.</param>
internal sealed record BallotRequest(
    ulong Token, VoterStamp Stamp, int KeepSeconds, int NameSize, ByteString Key, Vote Wanted) : OnceMessage
{
    private protected override byte Kind => 0;

    internal static BallotRequest Read(ref VarintReader parts) => new(
        parts.Number(), new VoterStamp(parts.Number(), parts.Number()),
        (int)parts.Number(OnceCoordinator.KeepSecondsMax),
        (int)parts.Number(Limits.OnceKeySizeMax), ReadKey(ref parts), Vote.Read(ref parts));

    private protected override void WriteBody(ByteBuffer output)
    {
        WriteNumbers(output, Token, Stamp.Lineage, Stamp.Epoch, (ulong)KeepSeconds, (ulong)NameSize);
        Varint.WriteText(Key.Span, output);
        Wanted.Write(output);
    }
}

/// <summary>The answer to a <see cref="BallotRequest"/>.</summary>
/// <param name="Vote">As it is on the voter's disk; the default if it has no room for the key.</param>
internal sealed record BallotResponse(ulong Token, WinnerState State, Vote Vote, List<OpenRun> OpenRuns)
    : OnceMessage
{
    /// <summary>Runs of other periods in one answer.</summary>
    public const int OpenRunCountMax = 8;

    private protected override byte Kind => 1;

    internal static BallotResponse Read(ref VarintReader parts)
    {
        BallotResponse response = new(
            parts.Number(), (WinnerState)parts.Number((ulong)WinnerState.Released), Vote.Read(ref parts), []);
        for (ulong count = parts.Number(OpenRunCountMax); count > 0; count--)
        {
            response.OpenRuns.Add(
                new OpenRun(ReadKey(ref parts), new Winner(parts.Number(), Vote.Shorten(parts.Text()))));
        }

        return response;
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        WriteNumbers(output, Token, (ulong)State);
        Vote.Write(output);
        Varint.Write((ulong)OpenRuns.Count, output);
        foreach (OpenRun run in OpenRuns)
        {
            Varint.WriteText(run.Key.Span, output);
            Varint.Write(run.Winner.Call, output);
            Varint.WriteText(run.Winner.Node.Span, output);
        }
    }
}

/// <summary>The facts about a node in its <see cref="VoterStatus"/>.</summary>
[Flags]
internal enum VoterTraits
{
    None = 0,
    WantsReply = 1,

    /// <summary>The node can write its votes, and is not leaving.</summary>
    Fit = 2,

    /// <summary>
    /// The node knows of a member that is down or has an earlier release, and may have votes. One that has
    /// <see cref="LostSet"/> says this too, so that no release makes a first set.
    /// </summary>
    MissesMember = 4,

    /// <inheritdoc cref="VoteStore.IsInherited"/>
    Inherited = 8,

    /// <summary>
    /// The node has just come from another lineage, or from none, with keys that are taken.
    /// </summary>
    HasForeignVotes = 16,

    /// <inheritdoc cref="VoteStore.HasLostSet"/>
    LostSet = 64,

    /// <summary>Nobody has chosen the node's directory, so it votes only if no member has a configured store.</summary>
    DefaultStore = 128,
}

/// <summary>Tells a member which set of voters this node knows.</summary>
/// <param name="Id">See <see cref="Voter.Id"/>; 0 for a node without an event store.</param>
/// <param name="ReadyEpoch">See <see cref="VoteStore.ReadyEpoch"/>.</param>
internal sealed record VoterStatus(ulong Id, ulong ReadyEpoch, VoterTraits Traits, VoterSet? Set) : OnceMessage
{
    // The age shares the number of the traits, because release 2.0 drops a message with another field.
    private const int TraitBitCount = 12;

    /// <summary>The lineage of the set is at least this many milliseconds old; 0 if the node cannot tell.</summary>
    public int Age { get; init; }

    private protected override byte Kind => 2;

    public bool Has(VoterTraits trait) => (Traits & trait) != 0;

    /// <summary>The node knows this set as the latest, and has fetched the votes for it.</summary>
    public bool IsReadyIn(VoterSet set) => Set?.Stamp == set.Stamp && ReadyEpoch == set.Epoch;

    internal static VoterStatus Read(ref VarintReader parts)
    {
        ulong id = parts.Number();
        ulong readyEpoch = parts.Number();
        (int age, int traits) = Math.DivRem((int)parts.Number(int.MaxValue), 1 << TraitBitCount);
        return new(id, readyEpoch, (VoterTraits)traits, VoterSet.Read(ref parts)) { Age = age };
    }

    internal void WriteFields(ByteBuffer output) => WriteBody(output);

    private protected override void WriteBody(ByteBuffer output)
    {
        WriteNumbers(output, Id, ReadyEpoch, ((ulong)Age << TraitBitCount) + (ulong)Traits);
        VoterSet.Write(Set, output);
    }
}

/// <summary>
/// Asks a member for its votes. The member first adopts the set, and so leaves the previous one.
/// </summary>
/// <param name="After">Only later keys are wanted.</param>
internal sealed record VotePull(ulong Token, ByteString After, VoterStatus Status) : OnceMessage
{
    private protected override byte Kind => 3;

    internal static VotePull Read(ref VarintReader parts) =>
        new(parts.Number(), ReadKey(ref parts), VoterStatus.Read(ref parts));

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        Varint.WriteText(After.Span, output);
        Status.WriteFields(output);
    }
}

/// <summary>The answer to a <see cref="VotePull"/>.</summary>
/// <param name="Last">The key after which the next request continues; empty at the end.</param>
/// <param name="Votes">See <see cref="VoteStore.Export"/>.</param>
internal sealed record VotePullResponse(ulong Token, ByteString Last, VoterStatus Status, byte[] Votes) : OnceMessage
{
    private protected override byte Kind => 4;

    internal static VotePullResponse Read(ref VarintReader parts) =>
        new(parts.Number(), ReadKey(ref parts), VoterStatus.Read(ref parts), parts.Text().ToArray());

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        Varint.WriteText(Last.Span, output);
        Status.WriteFields(output);
        Varint.WriteText(Votes, output);
    }
}

/// <summary>What a <see cref="OnceRunUpdate"/> says about the command of a call.</summary>
internal enum OnceRunState : byte
{
    /// <summary>To the call's node: is it running, or may it still start?</summary>
    Request = 0,

    Running = 1,
    Ended = 2,

    /// <summary>It has not started, and never will.</summary>
    Released = 3,
}

/// <summary>Tells or asks about the command of a call that has won its key.</summary>
/// <param name="Text">For the history; empty for no entry.</param>
internal sealed record OnceRunUpdate(OnceRunState State, ulong Call, ByteString Key, ByteString Text) : OnceMessage
{
    /// <summary>The text about a run, for the history.</summary>
    private const int DetailSizeMax = 400;

    private protected override byte Kind => 5;

    internal static OnceRunUpdate Read(ref VarintReader parts) => new(
        (OnceRunState)parts.Number((ulong)OnceRunState.Released), parts.Number(), ReadKey(ref parts),
        Shorten(parts.Text()));

    internal static ByteString Shorten(ReadOnlySpan<byte> text) =>
        ByteString.Copy(text[..Math.Min(text.Length, DetailSizeMax)]);

    private protected override void WriteBody(ByteBuffer output)
    {
        WriteNumbers(output, (ulong)State, Call);
        Varint.WriteText(Key.Span, output);
        Varint.WriteText(Text.Span, output);
    }
}

/// <summary>Orders to forget jobs.</summary>
/// <param name="WantsReply">They are all that the sender has, and it asks for any others.</param>
/// <param name="SentAt">By the same clock as the times of the orders.</param>
internal sealed record ForgetOrders(bool WantsReply, long SentAt, List<OnceMark> Orders) : OnceMessage
{
    private protected override byte Kind => 6;

    internal static ForgetOrders? Read(ref VarintReader parts)
    {
        ForgetOrders message = new(
            parts.Number(1) == 1, (long)parts.Number(long.MaxValue / 2),
            parts.List(OnceMark.Read, OnceMarks.CountMax));
        return message.Orders.TrueForAll(static order => order.Key.Length <= Limits.OnceKeySizeMax) ? message : null;
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        WriteNumbers(output, WantsReply ? 1UL : 0, (ulong)SentAt);
        Orders.ForEach(order => order.Write(output));
    }
}
