using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Xunit;

namespace Serf.Cluster.Tests.Results;

public sealed class RetryPlanTests
{
    // A run is its command, its attempt, and + or - for its result.
    [Theory]
    [InlineData("a1+ b1-", "a b", "b1")]
    [InlineData("a1+ b1-", "a c", "c1")]
    [InlineData("a1+ b1-", "c b", "b1")]
    [InlineData("a1+", "a c", "c0")]
    [InlineData("", "a", "a0")]
    [InlineData("a1- b2+", "c", "")]
    [InlineData("a1- b2-", "c", "c2")]
    [InlineData("a1-", "", "")]
    [InlineData("a1+ b1-", "c d", "")]
    [InlineData("a1+ b2-", "c", "c2")]
    [InlineData("a1- b1-", "c d", "c1 d1")]
    public void A_retry_runs_the_handlers_of_today_that_have_not_succeeded(string runs, string today, string expected)
    {
        List<HandlerResult> results =
        [
            .. runs.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static run => new HandlerResult(
                run[..1], run[1] - '0', run[2] == '+' ? "" : "exit status 1", default, 0, [], IsOver: true)),
        ];
        List<string> commands = [.. today.Split(' ', StringSplitOptions.RemoveEmptyEntries)];

        List<HandlerResult> plan =
            RetryPlan.Of(results, new EventHandling(commands.Count, 0, false) { Commands = commands }, addsHandlers: true);

        Assert.Equal(expected, string.Join(' ', plan.Select(static one => $"{one.Command}{one.Attempt}")));
    }
}
