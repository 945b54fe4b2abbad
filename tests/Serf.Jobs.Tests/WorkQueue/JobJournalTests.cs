using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Store.Format;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class JobJournalTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(10)]
    [InlineData(26)]
    [InlineData(100)]
    public void Bursts_of_long_jobs_are_appended_whole_and_in_order(int count)
    {
        ClusterWorld world = new(51);
        MemoryDirectory folder = new();
        SerfHost host = world.Add("n0", ClusterWorld.Plain with { UserEventSizeMax = 9216 }, store: folder);
        world.Run(2);
        Assert.Null(host.Serf.Jobs.Queues.Create(ByteString.FromText("item"), world.Now));
        world.Run(2);
        List<string> sent = [];
        for (int burst = 0; burst < 2; burst++)
        {
            for (int number = 0; number < count; number++)
            {
                sent.Add($"job {sent.Count:d4}".PadRight(9000, 'x'));
                host.BeginEvent("item", sent[^1]);
            }

            world.Run(2);
        }

        List<string> jobs = [];
        ReadOnlySpan<byte> rest = folder.Files[JobJournal.File];
        while (StoreRecord.TryRead(ref rest, out StoreRecord record))
        {
            if (record.Body.Length > 9000)
            {
                jobs.Add(Encoding.Latin1.GetString(record.Body));
            }
        }

        Assert.True(rest.IsEmpty);
        Assert.Equal(sent.Count, jobs.Count);
        Assert.All(sent.Zip(jobs), static pair => Assert.Contains(pair.First, pair.Second, StringComparison.Ordinal));
    }
}
