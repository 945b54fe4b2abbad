using System;
using Xunit;

namespace Serf.Once.Tests;

public sealed class OnceJobsTests
{
    private const long Day = 86_400_000;

    private readonly OnceJobs _jobs = new();

    [Fact]
    public void Calls_keep_a_job_and_one_that_is_no_longer_called_expires()
    {
        _jobs.AddCall("backup", TimeSpan.FromDays(1), now: 1);
        _jobs.AddSuccess("backup", now: 2);
        _jobs.AddCall("backup", TimeSpan.FromDays(2), 8 * Day);

        OnceJob expected = new("backup", 1) { Period = TimeSpan.FromDays(2), SeenAt = 8 * Day, SucceededAt = 2 };
        Assert.Equal([expected], _jobs.List(19 * Day));
        Assert.Empty(_jobs.List((19 * Day) + 1));

        _jobs.AddCall("backup", TimeSpan.FromDays(1), 20 * Day);
        Assert.Equal(20 * Day, Assert.Single(_jobs.List(20 * Day)).FirstSeenAt);
    }

    [Fact]
    public void A_full_table_forgets_the_job_that_was_seen_least_recently()
    {
        for (int number = 0; number <= OnceJobs.CountMax; number++)
        {
            _jobs.AddSuccess($"job{number}", now: 1);
            _jobs.AddSuccess("job0", now: 1);
        }

        Assert.Equal(OnceJobs.CountMax, _jobs.List(1).Count);
        Assert.DoesNotContain(_jobs.List(1), job => job.Name == "job1");
    }

    [Fact]
    public void A_file_of_version_1_opens()
    {
        byte[] file = Convert.FromHexString("01066261636b75700180a30503020e36d0b3");

        _jobs.Load(OnceJobs.Format.Unwrap(file).Body);

        Assert.Equal([new("backup", 1) { Period = TimeSpan.FromDays(1), SeenAt = 3, SucceededAt = 2 }], _jobs.List(0));
        Assert.Equal(file, OnceJobs.Format.Wrap(_jobs.Encode()));
    }

    [Theory]
    [InlineData("web1", 5400)]
    [InlineData("web1", 0)]
    [InlineData("a, due every 1s", 60)]
    public void The_note_about_a_start_carries_the_period(string node, int seconds) => Assert.Equal(
        TimeSpan.FromSeconds(seconds), OnceStartNote.PeriodIn(OnceStartNote.Write(node, TimeSpan.FromSeconds(seconds))));
}
