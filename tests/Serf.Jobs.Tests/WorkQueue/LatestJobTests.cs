using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class LatestJobTests
{
    private readonly JobQueue _queue = new(ByteString.FromText("mail"));
    private readonly LatestJob _latest = new();

    [Fact]
    public void It_needs_no_search_while_later_states_come()
    {
        foreach (Job job in NewJobs())
        {
            SetTime(job, (long)job.Id.Time);
            Assert.Same(job, _latest.Find([]));
        }
    }

    [Fact]
    public void It_agrees_with_a_search_whatever_the_clocks_say_and_whichever_job_leaves()
    {
        Random random = new(1);
        List<Job> jobs = NewJobs();
        JobSet set = [];
        for (int step = 0; step < 3000; step++)
        {
            Job job = jobs[random.Next(jobs.Count)];
            if (random.Next(3) == 0)
            {
                set.Remove(job);
                _latest.Remove(job);
            }
            else
            {
                set.Add(job);
                SetTime(job, (step / 10) + random.Next(4));
            }

            // Several changes can come between two questions.
            if (random.Next(3) == 0)
            {
                Assert.Same(set.MaxBy(static one => one.State.At), _latest.Find(set));
            }
        }
    }

    private List<Job> NewJobs() => [.. Enumerable.Range(1, 8).Select(
        time => new Job(new UserEvent((ulong)time, _queue.Name, [], coalesce: false), _queue, arrival: default))];

    private void SetTime(Job job, long at)
    {
        job.State = new JobState(1, JobPhase.Waiting, 1, at);
        _latest.Add(job);
    }
}
