using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class PassedJobsTests
{
    private const int JobCount = 3000;

    private readonly JobQueue _queue = new(ByteString.FromText("mail"));
    private readonly PassedJobs _passed = new(takesFrom: default);
    private readonly List<Job> _jobs = [];
    private int _visitCount;

    public PassedJobsTests()
    {
        // Three senders share each Lamport time.
        for (int number = 0; number < JobCount; number++)
        {
            UserEvent userEvent = new((ulong)(number / 3), _queue.Name, [(byte)number], coalesce: false);
            _jobs.Add(new Job(userEvent, _queue, arrival: default) { AskAt = At(60) });
            _queue.Open.Add(_jobs[^1]);
        }
    }

    [Fact]
    public void A_search_looks_only_at_the_last_jobs_and_at_those_near_a_change()
    {
        Assert.Equal((null, At(1)), Search(At(0)));
        _visitCount = 0;

        for (int step = 0; step < 10; step++)
        {
            _passed.Forget(_jobs[step * 250]);
            Assert.Equal((null, At(1)), Search(At(0.5)));
        }

        Assert.InRange(_visitCount, 1, 10 * 2 * (PassedJobs.RangeSize + 3));
    }

    [Fact]
    public void A_change_that_nobody_has_announced_is_found_after_a_second()
    {
        Instant next = Search(At(0)).Next;
        _jobs[0].AskAt = At(0);

        Assert.Equal(At(1), next);
        Assert.Equal(0UL, Search(next).First);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void It_agrees_with_a_search_through_all_jobs_while_they_come_change_and_go(int seed)
    {
        Random random = new(seed);
        int foundCount = 0;
        for (int step = 0; step < 600; step++)
        {
            Instant now = At(step / 20.0);
            int start = random.Next(JobCount);
            bool removes = random.Next(3) == 0;
            foreach (Job job in _jobs.Skip(start).Take(random.Next(4) == 0 ? 300 : 1))
            {
                job.AskAt = now + TimeSpan.FromSeconds(random.Next(50) == 0 ? random.NextDouble() : 100);
                _ = removes ? _queue.Open.Remove(job) : _queue.Open.Add(job);
                _passed.Forget(job);
            }

            (ulong? first, Instant next) = Search(now);
            List<Job> due = [.. _queue.Open.Where(job => job.AskAt <= now)];
            if (due.Count == 0)
            {
                Assert.Null(first);
                Assert.True(next > now && _queue.Open.All(job => next <= job.AskAt));
                continue;
            }

            foundCount++;
            Assert.InRange(_queue.Open.Between(first!.Value, due[0].Id.Time).Count(), 1, PassedJobs.RangeSize + 3);
            due.ForEach(job => job.AskAt = Instant.Never);
        }

        Assert.InRange(foundCount, 50, 550);
    }

    private static Instant At(double seconds) => default(Instant) + TimeSpan.FromSeconds(seconds);

    private (ulong? First, Instant Next) Search(Instant now)
    {
        Instant next = Instant.Never;
        ulong? first = _passed.FindDue(_queue.Open, DueAtOf, now, ref next);
        return (first, next);

        Instant DueAtOf(Job job)
        {
            _visitCount++;
            return job.AskAt;
        }
    }
}
