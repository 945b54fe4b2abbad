using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Fuzz.Engine;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Fuzz.Targets;

/// <summary>
/// A node starts from a journal of jobs, meets a peer, and works. Its invariants hold, and another node starts from
/// the journal that it has written. The first byte chooses whether the checksums are repaired.
/// </summary>
internal sealed class JobJournalTarget : FuzzTarget
{
    private static readonly byte[] _work =
        [.. NodeTarget.Contact(), .. NodeTarget.Step(18, "q"u8.ToArray()), .. NodeTarget.Step(14, [3])];

    public override long AllocationBase => 64 << 20;

    public override int SmokeCount => 100;

    public override IEnumerable<byte[]> Seeds()
    {
        byte[] written = NodeTarget.Script(_work).Jobs;
        yield return [0, .. written];
        yield return [1, .. written];
        foreach (JobPhase phase in Enum.GetValues<JobPhase>())
        {
            yield return [1, .. written, .. Records("q", phase)];
            yield return [1, .. written, .. Records("other", phase)];
        }
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        byte[] journal = input[1..].ToArray();
        if (input[0] != 0)
        {
            StoreTarget.RepairRecords(journal);
        }

        NodeFixture node;
        try
        {
            node = NodeTarget.Script(_work, journal);
        }
        catch (SerfException refusal) when (refusal.Message.Contains("later version", StringComparison.Ordinal))
        {
            return;
        }

        _ = NodeTarget.Script([NodeFixture.StoreMark], node.Jobs);
    }

    // Three jobs. One changes its state, one gets another time, and one ends.
    private static byte[] Records(string queue, JobPhase phase)
    {
        using ByteBuffer output = new();
        JobState state = new(1, phase, 9, 1_800_000_000_000);
        List<EventId> ids = [];
        for (ulong time = 5; time < 8; time++)
        {
            UserEvent job = new(time, ByteString.FromText(queue), [1], coalesce: false);
            new JobRecord(job, 1_800_000_000_000, time == 5 ? state : JobState.New).Write(output);
            ids.Add(job.Id);
        }

        int start = StoreRecord.Begin((byte)JobRecordKind.State, output);
        JobCompletion.WriteId(ids[0], output);
        (state with { Turn = 2 }).Write(output);
        StoreRecord.End(start, output);

        start = StoreRecord.Begin((byte)JobRecordKind.Retime, output);
        JobCompletion.WriteId(ids[1], output);
        Varint.Write(20, output);
        StoreRecord.End(start, output);

        start = StoreRecord.Begin((byte)JobRecordKind.Completion, output);
        new JobCompletion(ids[2], JobOutcome.Failed, 9, 1_800_000_000_000).Write(output);
        StoreRecord.End(start, output);

        new Tombstones(0, [7], haveSucceeded: true).Write(output);
        return output.Written.ToArray();
    }
}
