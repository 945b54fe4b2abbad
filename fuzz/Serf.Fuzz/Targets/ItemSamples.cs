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

        QueueEntry queue = new(ByteString.FromText("q"), 1, 2);
        JobState state = new(2, JobPhase.Waiting, 9, 1_800_000_000_000) { FailureCount = 1, FailedOn = [9] };
        yield return Bytes(new ItemAnswer(5, 0, [(ItemState.Free, default)]) { States = [(0, state)] });
        yield return Bytes(new StreamedMessage(new ItemQuestion(5, ItemWish.Claim, 1, name, ids)));
        yield return Bytes(new JobUpdates(5, [new(ids[0], null, state), new(ids[1], marks[1], null)]));
        yield return Bytes(new JobHello(1, 1, 0, HelloTraits.HasStore | HelloTraits.HandsOver, 7, 8, [name], [new(queue, true)]));
        foreach (TableSection section in Enum.GetValues<TableSection>())
        {
            yield return Bytes(new JobRequest(5, section, default, [queue], [(0, 7)]));
        }

        yield return Bytes(Piece(5));
    }

    /// <summary>A part of a table with a queue, a tombstone and a running job.</summary>
    public static JobPiece Piece(ulong token)
    {
        using ByteBuffer records = new();
        JobRecord.WriteTombstones(0, [7], records);
        UserEvent job = new(2, ByteString.FromText("q"), [1], coalesce: false);
        new JobRecord(job, 1_800_000_000_000, new JobState(1, JobPhase.Running, 9, 1)).Write(records, isForPeer: true);
        return new JobPiece(token, new EventId(3, 0), [new(job.Name, 1, 0)], records.Written.ToArray());
    }

    public static byte[] Bytes(ItemMessage message)
    {
        using ByteBuffer output = new();
        message.Write("a"u8, output);
        return output.Written.ToArray();
    }
}
