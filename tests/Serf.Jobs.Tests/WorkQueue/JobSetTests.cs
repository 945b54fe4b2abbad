using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class JobSetTests
{
    private const int TimeCount = 700;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void It_agrees_with_a_sorted_set_while_it_fills_and_drains(int seed)
    {
        Random random = new(seed);
        JobQueue queue = new(ByteString.FromText("mail"));
        List<Job> jobs = [.. Enumerable.Range(0, 3 * TimeCount).Select(number => new Job(
            new UserEvent((ulong)(number / 3), queue.Name, [(byte)number], coalesce: false), queue, arrival: default))];
        JobSet set = [];
        SortedSet<Job> model = new(Job.ById);
        foreach (double addedShare in (double[])[0.9, 0.5, 0, 0, 0, 0, 0.9])
        {
            for (int step = 0; step < 4000; step++)
            {
                Job job = jobs[random.Next(jobs.Count)];
                bool adds = random.NextDouble() < addedShare;
                Assert.Equal(adds ? model.Add(job) : model.Remove(job), adds ? set.Add(job) : set.Remove(job));
                Assert.Equal((model.Count, model.Min, model.Max), (set.Count, set.Min, set.Max));
            }

            ulong time = (ulong)random.Next(TimeCount);
            Assert.Equal(model, jobs.Where(set.Contains).Order(Job.ById));
            Assert.Equal([.. model], set.ToList());
            Assert.Equal(model.Where(job => job.Id.Time >= time / 2 && job.Id.Time <= time), set.Between(time / 2, time));
            Assert.Equal(model.Reverse().Where(job => job.Id.Time <= time), set.BackwardsFrom(time));
        }
    }
}
