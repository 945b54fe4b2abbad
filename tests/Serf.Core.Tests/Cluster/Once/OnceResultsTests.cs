using System;
using Serf.Cluster.Once;
using Xunit;

namespace Serf.Core.Tests.Cluster.Once;

public sealed class OnceResultsTests
{
    private const long Day = 86_400_000;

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

        _results.AddLoss(new("backup@2026-01-02", 2, 20), "web1", "lost");
        _results.AddLoss(new("mail@2026-01-02", 3, 20), "web1", "lost");

        Assert.Empty(_results.Ends.List(30));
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
