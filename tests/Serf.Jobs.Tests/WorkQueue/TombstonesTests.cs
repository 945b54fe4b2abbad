using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>A success is known for as long as its job's tombstone.</summary>
public sealed class TombstonesTests
{
    [Theory]
    [InlineData("030700000000000000", false)]
    [InlineData("03070000000000000001", true)]
    public void Only_a_record_with_the_mark_tells_of_successes(string body, bool haveSucceeded)
    {
        Tombstones read = Tombstones.Read(Convert.FromHexString(body));

        Assert.Equal((3UL, 7UL, haveSucceeded), (read.Block, Assert.Single(read.Keys), read.HaveSucceeded));
    }

    [Fact]
    public void A_compacted_journal_keeps_the_successes_apart()
    {
        JobOutcome[] outcomes = [JobOutcome.Ok, JobOutcome.Skipped, JobOutcome.Ok, JobOutcome.Expired];
        JobTable table = new(1 << 20);
        for (int index = 0; index < outcomes.Length; index++)
        {
            table.End(new JobCompletion(IdOf(index), outcomes[index], Node: 1, At: 1));
        }

        JobTable copy = new(1 << 20);
        foreach (ReadOnlyMemory<byte> piece in new JournalSnapshot([], table).Pieces())
        {
            for (ReadOnlySpan<byte> rest = piece.Span; StoreRecord.TryRead(ref rest, out StoreRecord record);)
            {
                copy.End(Tombstones.Read(record.Body));
            }
        }

        Assert.Equal(table.Sum, copy.Sum);
        Assert.All(outcomes, (outcome, index) =>
            Assert.Equal(outcome == JobOutcome.Ok, copy.Completions.HasSucceeded(IdOf(index))));

        static EventId IdOf(int index) => new((ulong)index + 1, 1 << 20);
    }

    [Fact]
    public void A_later_node_learns_the_successes_and_keeps_them()
    {
        DelayScenario mail = new();
        mail.Form();
        List<EventId> ids = [mail.Send(0).Receipt.Id, mail.Send(600).Receipt.Id];
        mail.Sender.Agent!.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(ids[1], mail.Now)));
        mail.Run(2);
        mail.KillAll();
        mail.StartAll();
        Machine later = mail.Cluster.Add();
        mail.Cluster.Start(later);
        mail.Run(20);

        mail.KillAll();
        mail.Cluster.Start(later);

        Assert.Equal(
            [new JobCompletion(ids[0], JobOutcome.Ok, 0, 0), new JobCompletion(ids[1], JobOutcome.Skipped, 0, 0)],
            ids.ConvertAll(later.Agent!.Host.Serf.Jobs.Queues.FindEnd));
    }
}
