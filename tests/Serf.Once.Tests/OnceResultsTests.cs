using System;
using Xunit;

namespace Serf.Once.Tests;

public sealed class OnceResultsTests
{
    private const long Day = 86_400_000;

    // 2026-01-03T00:00:00Z
    private const long Today = 1_767_398_400_000;

    private static readonly OnceEnd _failure = new("backup@2026-01-02", 20, "web1", "exit status 1");

    private readonly OnceResults _results = new();

    public OnceResultsTests() => _results.Jobs.AddCall("backup", TimeSpan.FromDays(1), 10);

    private OnceEnd Last => Assert.Single(_results.Ends.List(2 * Day));

    [Theory]
    [InlineData("backup", true)]
    [InlineData("backup", false)]
    [InlineData("backup@2026-01-01.try-7", true)]
    [InlineData("backup@2026-01-03.try-7", false)]
    public void A_success_by_hand_overrules_the_failure_but_not_the_next_one(string key, bool knowsFailure)
    {
        if (knowsFailure)
        {
            _results.AddEnd(_failure);
        }

        _results.AddEnd(new(key, 30, "web2", ""));
        Assert.Equal(("", true, false), (Last.Failure, Last.IsAfter(_failure), _failure.IsAfter(Last)));
        Assert.Equal(30, Assert.Single(_results.Jobs.List(30)).SucceededAt);

        _results.AddEnd(_failure with { Key = "backup@2026-01-03", At = 40 });
        Assert.Equal(_failure.Failure, Last.Failure);
    }

    [Fact]
    public void A_failure_by_hand_does_not_shorten_the_alarm()
    {
        _results.AddEnd(_failure);
        _results.AddEnd(new("backup", 30, "web2", "exit status 2"));

        Assert.Equal("exit status 2", Last.Failure);
    }

    [Theory]
    [InlineData(30, 40, true)]
    [InlineData(5, 40, false)]
    [InlineData(5, 5, true)]
    public void An_order_spares_a_job_that_was_called_after_it(long orderedAt, long now, bool isForgotten)
    {
        _results.AddEnd(_failure);

        Assert.True(_results.Forget(new("backup", 1, orderedAt), now));

        Assert.Equal((isForgotten, isForgotten), (_results.Jobs.List(now).Count == 0, Last.Failure.Length == 0));
        Assert.False(_results.Forget(new("backup", 1, 50), 50));
    }

    [Fact]
    public void A_loss_does_not_count_after_a_success_or_an_order()
    {
        _results.AddEnd(new("backup@2026-01-03", 30, "web2", ""));
        _results.Forget(new("mail", 1, 30), 30);

        _results.AddLoss(new("backup@2026-01-02", 2, 20), "web1", "lost", now: 30);
        _results.AddLoss(new("mail@2026-01-02", 3, 20), "web1", "lost", now: 30);

        Assert.Empty(_results.Ends.List(30));
    }

    [Theory]
    [InlineData("backup@2031-01-01", 1824 * Day, "exit status 2")]
    [InlineData("backup@2031-01-01", 0, "exit status 2")]
    [InlineData("backup@2026-01-04", 0, "exit status 2")]
    [InlineData("backup@2026-01-03T01:00:00Z", 0, "exit status 2")]
    [InlineData("backup@2026-01-03", 0, "")]
    [InlineData("backup@2026-01-03T00:00:30Z", 0, "")]
    public void A_success_hides_the_failure_of_an_earlier_period_only_if_its_own_has_come(string key, long lead, string failure)
    {
        _results.AddEnd(new(key, Today + lead, "web1", "exit status 1"));
        _results.AddEnd(new(key, Today + lead, "web1", ""));

        _results.AddEnd(new("backup@2026-01-02", Today + 1, "web2", "exit status 2"));

        Assert.Equal(failure, Assert.Single(_results.Ends.List(Today + 1)).Failure);
    }

    [Theory]
    [InlineData("")]
    [InlineData("exit status 2")]
    public void The_next_success_replaces_an_end_from_a_wrong_clock(string failure)
    {
        _results.AddEnd(new("backup@2031-01-01", Today + (1824 * Day), "web1", "exit status 1"));
        _results.AddEnd(new("backup@2031-01-02", Today + (1825 * Day), "web1", failure));
        OnceEnd success = new("backup@2026-01-03", Today, "web2", "");

        _results.AddEnd(success);

        Assert.Equal([success], _results.Ends.List(Today));
    }

    [Fact]
    public void A_loss_counts_after_a_success_or_an_order_from_a_wrong_clock()
    {
        _results.AddEnd(new("backup@2031-01-01", Today + (1824 * Day), "web2", ""));
        _results.Forget(new("mail", 1, Today + Day), Today + Day);

        _results.AddLoss(new("backup@2026-01-03", 2, Today), "web1", "lost", Today + 1);
        _results.AddLoss(new("mail@2026-01-03", 3, Today), "web1", "lost", Today + 1);

        Assert.Equal(["lost", "lost"], _results.Ends.List(Today + 1).ConvertAll(end => end.Failure));
    }

    [Fact]
    public void Files_of_version_1_open() => Assert.All([_results.OwnRuns, _results.Forgotten], marks =>
    {
        byte[] file = Convert.FromHexString("01066261636b75700714b9db54fd");

        marks.Load(marks.Format.Unwrap(file).Body);

        Assert.Equal([new("backup", 7, 20)], marks.All);
        Assert.Equal(file, marks.Format.Wrap(marks.Encode()));
    });
}
