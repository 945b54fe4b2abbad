using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Fuzz.Targets;

/// <summary>Messages of the work queue from the member <c>a</c>.</summary>
internal static class ItemSamples
{
    /// <summary>Each kind, about the first item of a <see cref="NodeBed"/> and about one that nobody has sent.</summary>
    public static IEnumerable<byte[]> All()
    {
        uint name = EventOrigin.HashOf("q"u8);
        List<EventId> ids = [EventId.Of(3, "q"u8, default), new EventId(1UL << 40, 7)];
        List<ItemMark> marks = ids.ConvertAll(static id => new ItemMark(id, ItemOutcome.Failed, 9, 1_800_000_000_000));
        foreach (ItemWish wish in Enum.GetValues<ItemWish>())
        {
            yield return Bytes(new ItemQuestion(5, wish, 1, name, ids));
        }

        yield return Bytes(new ItemAnswer(5, 2, [(ItemState.Yours, default), (ItemState.Done, marks[1])]));
        yield return Bytes(new ItemCall(name, 3));
        yield return Bytes(new DoneMarks(5, marks));
        yield return Bytes(new DoneReceipt(5));
    }

    public static byte[] Bytes(ItemMessage message)
    {
        using ByteBuffer output = new();
        message.Write("a"u8, output);
        return output.Written.ToArray();
    }
}
