using System.Collections.Generic;
using System.Linq;
using Serf.Simulation.Order;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A few worlds that judge the order of scripts; <c>serf-sim -order</c> runs more.</summary>
public sealed class OrderWorldTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void Scripts_keep_each_order_and_wait_for_nothing_else()
    {
        SortedDictionary<string, int> sights = [];

        List<string> failures =
            [.. Enumerable.Range(1, 30).Select(seed => new OrderWorld((ulong)seed, sights).Run()).OfType<string>()];

        Assert.Empty(failures);
        Assert.All(
            [
                "member script held", "user script held", "late script passed", "burst", "restart with a backlog",
                "missed departure",
            ],
            sight => Assert.True(sights.GetValueOrDefault(sight) > 0, sight));
    }
}
