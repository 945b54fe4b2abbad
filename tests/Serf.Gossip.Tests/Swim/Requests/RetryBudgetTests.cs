using System;
using Serf.Primitives;
using Serf.Swim.FailureDetection;
using Serf.Swim.Requests;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Requests;

public sealed class RetryBudgetTests
{
    private readonly LocalLag _lag = new();
    private readonly RetryBudget _budget;
    private Instant _now = new(1_000_000_000);

    public RetryBudgetTests() => _budget = new RetryBudget(_lag);

    [Theory]
    [InlineData(5, 950, 1000)]
    [InlineData(50, 450, 550)]
    [InlineData(300, 20, 30)]
    [InlineData(5000, 4, 6)]
    public void The_budget_shrinks_little_on_a_busy_machine_and_much_on_a_starved_one(int lateness, int min, int max)
    {
        RunLate(lateness, count: 100);
        Assert.InRange(Drain(), min, max);
    }

    [Fact]
    public void A_single_long_pause_leaves_enough_to_catch_up()
    {
        RunLate(20_000, count: 1);
        Assert.InRange(Drain(), 150, 250);
    }

    [Fact]
    public void The_budget_returns_when_timers_are_on_time_again()
    {
        RunLate(1000, count: 100);
        Drain();
        _now += TimeSpan.FromSeconds(10);
        Assert.InRange(Drain(), 950, 1000);
    }

    [Fact]
    public void Repairs_leave_tokens_for_probes()
    {
        Drain();
        Assert.Equal(100, Drain(isProbe: true));
    }

    private void RunLate(int milliseconds, int count)
    {
        for (int step = 0; step < count; step++)
        {
            _now += TimeSpan.FromMilliseconds(milliseconds);
            _lag.Add(TimeSpan.FromMilliseconds(milliseconds), _now);
        }
    }

    private int Drain(bool isProbe = false)
    {
        int count = 0;
        while (_budget.TryWithdraw(cost: 1, _now, isProbe))
        {
            count++;
        }

        return count;
    }
}
