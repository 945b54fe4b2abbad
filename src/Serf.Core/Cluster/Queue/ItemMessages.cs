using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>
/// A message of the work queue (<c>docs/protocol/queue.md#messages</c>). Each begins with the name of the
/// member that sends it.
/// </summary>
public abstract record ItemMessage
{
    internal abstract SerfMessageType Type { get; }

    /// <returns>Null if the message is damaged.</returns>
    public static ItemMessage? Read(
        SerfMessageType type, ReadOnlySpan<byte> body, out ReadOnlySpan<byte> from)
    {
        VarintReader parts = new(body);
        from = parts.Text();
        ItemMessage? message = ReadBody(type, ref parts);
        return parts.IsDamaged || !parts.Rest.IsEmpty ? null : message;
    }

    /// <summary>Whether messages of this type belong to the work queue.</summary>
    public static bool HasType(SerfMessageType type) => type
        is (>= SerfMessageType.ItemQuestion and <= SerfMessageType.JobStreamed)
        or (>= SerfMessageType.JobHello and <= SerfMessageType.JobPiece);

    /// <summary>Writes the whole message, with its type.</summary>
    public void Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)Type);
        Varint.WriteText(from, output);
        WriteBody(output);
    }

    internal void WriteUnnamed(ByteBuffer output)
    {
        output.WriteByte((byte)Type);
        WriteBody(output);
    }

    private protected static ItemMessage? ReadBody(SerfMessageType type, ref VarintReader parts) =>
        type switch
        {
            SerfMessageType.ItemQuestion => ItemQuestion.Read(ref parts),
            SerfMessageType.ItemAnswer => ItemAnswer.Read(ref parts),
            SerfMessageType.ItemCall => new ItemCall((uint)parts.Fixed(sizeof(uint)), parts.Number()),
            SerfMessageType.DoneMarks => DoneMarks.Read(ref parts),
            SerfMessageType.DoneReceipt => new DoneReceipt(parts.Number()),
            SerfMessageType.JobStreamed => StreamedMessage.Read(ref parts),
            SerfMessageType.JobHello => JobHello.Read(ref parts),
            SerfMessageType.JobUpdates => JobUpdates.Read(ref parts),
            SerfMessageType.JobRequest => JobRequest.Read(ref parts),
            SerfMessageType.JobPiece => JobPiece.Read(ref parts),
            _ => null,
        };

    private protected abstract void WriteBody(ByteBuffer output);
}

/// <summary>The purpose of an <see cref="ItemQuestion"/>.</summary>
public enum ItemWish : byte
{
    /// <summary>To the sender of the items: "give me some of these".</summary>
    Take = 0,

    /// <summary>To any member: "I take the first of these, unless you object".</summary>
    Claim = 1,

    /// <summary>To the sender of the items: "I still have these". It gets no answer.</summary>
    Keep = 2,
}

/// <summary>Asks a member about items of one name.</summary>
/// <param name="Token">Echoed in the answer.</param>
/// <param name="Count">How many of the items the asking member wants; 0 if it only wants their state.</param>
/// <param name="Name">The hash of the items' name.</param>
public sealed record ItemQuestion(ulong Token, ItemWish Wish, int Count, uint Name, List<EventId> Ids)
    : ItemMessage
{
    internal override SerfMessageType Type => SerfMessageType.ItemQuestion;

    internal static ItemQuestion Read(ref VarintReader parts)
    {
        ItemQuestion question = new(
            parts.Number(),
            (ItemWish)parts.Number((ulong)ItemWish.Keep),
            (int)parts.Number(Limits.ItemsPerMessageMax),
            (uint)parts.Fixed(sizeof(uint)),
            []);
        while (!parts.Rest.IsEmpty && question.Ids.Count < Limits.ItemsPerMessageMax)
        {
            question.Ids.Add(ItemMark.ReadId(ref parts));
        }

        return question;
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        output.WriteByte((byte)Wish);
        Varint.Write((ulong)Count, output);
        Varint.WriteFixed(Name, sizeof(uint), output);
        Ids.ForEach(id => ItemMark.WriteId(id, output));
    }
}

/// <summary>The knowledge of one member about one item.</summary>
public enum ItemState : byte
{
    /// <summary>The member knows of no node that has the item, and does not give it out.</summary>
    Free = 0,

    /// <summary>The sender gives the item to the node that asks.</summary>
    Yours = 1,

    /// <summary>Another node has it, or is about to.</summary>
    Taken = 2,

    Done = 3,

    /// <summary>The sender gives it to the next node that wants it.</summary>
    Open = 4,
}

/// <summary>The answer to an <see cref="ItemQuestion"/>.</summary>
/// <param name="WaitingCount">
/// If not 0, the sender will call when it has a new item, and this many nodes are waiting for its call.
/// </param>
/// <param name="Items">
/// One for each item of the question. For a done item it includes the mark, without the ID.
/// </param>
public sealed record ItemAnswer(ulong Token, int WaitingCount, List<(ItemState State, ItemMark Mark)> Items)
    : ItemMessage
{
    // In place of an item's state: the job's state comes first.
    private const byte HasState = 8;

    /// <summary>The states of claimed jobs that have had a turn, with their places in the items.</summary>
    public List<(int Index, JobState State)> States { get; init; } = [];

    internal override SerfMessageType Type => SerfMessageType.ItemAnswer;

    internal static ItemAnswer Read(ref VarintReader parts)
    {
        ItemAnswer answer = new(parts.Number(), (int)parts.Number(int.MaxValue), []);
        while (!parts.Rest.IsEmpty && answer.Items.Count < Limits.ItemsPerMessageMax)
        {
            bool hasState = parts.Rest[0] == HasState;
            if (hasState)
            {
                _ = parts.Number();
                answer.States.Add((answer.Items.Count, JobState.Read(ref parts)));
            }

            ItemState state = (ItemState)parts.Number((ulong)ItemState.Open);
            answer.Items.Add(
                (state, state == ItemState.Done ? ItemMark.ReadEnd(default, ref parts) : default));
        }

        return answer;
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        Varint.Write((ulong)WaitingCount, output);
        int next = 0;
        for (int index = 0; index < Items.Count; index++)
        {
            if (next < States.Count && States[next].Index == index)
            {
                output.WriteByte(HasState);
                States[next++].State.Write(output);
            }

            (ItemState state, ItemMark mark) = Items[index];
            output.WriteByte((byte)state);
            if (state == ItemState.Done)
            {
                mark.WriteEnd(output);
            }
        }
    }
}

/// <summary>A sender has a new item for a node that waits.</summary>
/// <param name="Name">The hash of the item's name.</param>
/// <param name="Time">Its Lamport time. Earlier items of that name are given out.</param>
public sealed record ItemCall(uint Name, ulong Time) : ItemMessage
{
    internal override SerfMessageType Type => SerfMessageType.ItemCall;

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.WriteFixed(Name, sizeof(uint), output);
        Varint.Write(Time, output);
    }
}

/// <summary>Items that have ended.</summary>
/// <param name="Token">Echoed in the receipt.</param>
public sealed record DoneMarks(ulong Token, List<ItemMark> Marks) : ItemMessage
{
    internal override SerfMessageType Type => SerfMessageType.DoneMarks;

    internal static DoneMarks Read(ref VarintReader parts)
    {
        DoneMarks marks = new(parts.Number(), []);
        while (!parts.Rest.IsEmpty && marks.Marks.Count < Limits.ItemsPerMessageMax)
        {
            marks.Marks.Add(ItemMark.Read(ref parts));
        }

        return marks;
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        Marks.ForEach(mark => mark.Write(output));
    }
}

/// <summary>The answer to <see cref="DoneMarks"/>.</summary>
public sealed record DoneReceipt(ulong Token) : ItemMessage
{
    internal override SerfMessageType Type => SerfMessageType.DoneReceipt;

    private protected override void WriteBody(ByteBuffer output) => Varint.Write(Token, output);
}
