using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>What alarms, the file store and the signatures ask of a table needs no look at its backlog.</summary>
public sealed class JobIndexTests
{
    private readonly JobTable _table = new(Limits.JobRoomMax);
    private readonly JobQueue _queue;
    private readonly List<Job> _jobs = [];

    public JobIndexTests()
    {
        _queue = _table.QueueOf(ByteString.FromText("mail"))!;
        _table.SetEpoch(_queue, 1);
        for (int count = 0; count < 200; count++)
        {
            Add(_queue.Name);
        }
    }

    [Fact]
    public void Files_are_needed_while_their_job_is_open()
    {
        ByteString id = ByteString.Copy(new byte[EventFiles.IdSize]);
        Job job = Add(EventTarget.Of([], []).With(new EventFiles(id)).AddTo(_queue.Name));
        Assert.Equal([id], _table.JobFiles.NeededIds());

        Change(job, JobPhase.Failed, at: 1);
        Assert.Empty(_table.JobFiles.NeededIds());
        Change(job, JobPhase.Waiting, at: 2);
        Assert.Equal([id], _table.JobFiles.NeededIds());
        _table.Unlink(job);

        Assert.Empty(_table.JobFiles.NeededIds());
        Assert.Equal(0, _table.VisitCount);
    }

    [Fact]
    public void A_queue_without_signed_jobs_is_not_searched_for_signatures()
    {
        Assert.Empty(_table.SignedEvents());
        Assert.Equal(0, _table.VisitCount);
    }

    [Fact]
    public void The_last_failure_is_known_without_a_search()
    {
        foreach (Job job in _jobs)
        {
            Change(job, JobPhase.Failed, at: (long)job.Id.Time);
            Assert.Same(job, _queue.LatestFailed.Find(_queue.Failed));
        }

        Assert.Equal(0, _table.VisitCount);
    }

    [Fact]
    public void The_last_failures_are_right_whatever_the_clocks_say_and_whichever_job_leaves()
    {
        Random random = new(1);
        HashSet<Job> failing = [];
        for (int step = 0; step < 3000; step++)
        {
            Job job = _jobs[random.Next(8)];
            JobPhase phase = random.GetItems([JobPhase.Waiting, JobPhase.Running, JobPhase.Failed], 1)[0];
            Change(job, phase, at: (step / 10) + random.Next(4));
            if (phase == JobPhase.Waiting)
            {
                failing.Add(job);
            }
            else if (phase == JobPhase.Failed)
            {
                failing.Remove(job);
            }

            // A search would hide what the changes since the last one have got wrong.
            if (random.Next(3) == 0)
            {
                Assert.Same(LatestOf(_queue.Failed), _queue.LatestFailed.Find(_queue.Failed));
                Assert.Same(LatestOf(failing), _queue.Streak.Last);
            }
        }
    }

    private static Job? LatestOf(IEnumerable<Job> jobs) => jobs.Order(Job.ById).MaxBy(static job => job.State.At);

    private Job Add(ByteString wireName)
    {
        _jobs.Add(new Job(new UserEvent((ulong)_jobs.Count + 1, wireName, [], coalesce: false), _queue, arrival: default));
        _table.Link(_jobs[^1]);
        return _jobs[^1];
    }

    // A job that waits again has failed a run.
    private void Change(Job job, JobPhase phase, long at)
    {
        JobState before = job.State;
        ushort count = (ushort)(before.RunCount + (phase == JobPhase.Waiting ? 1 : 0));
        _table.SetState(job, new JobState(before.Turn + 1, phase, Node: 1, at) { RunCount = count, FailureCount = count });
        _queue.Streak.Record(job, before, now: default);
    }
}
