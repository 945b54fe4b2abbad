using System.Collections.Generic;
using System.Linq;
using Serf.Simulation.Repair;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A few worlds with broken handlers and retries; <c>serf-sim -repair</c> runs more.</summary>
public sealed class RepairWorldTests
{
    [Fact]
    public void Retries_run_what_has_failed_and_nothing_else()
    {
        SortedDictionary<string, int> sights = [];

        List<string> failures =
            [.. Enumerable.Range(1, 15).Select(seed => new RepairWorld((ulong)seed, sights).Run()).OfType<string>()];

        Assert.Empty(failures);
        Assert.All(
            ["retried run", "retry of a changed command", "restart with failed events"],
            sight => Assert.True(sights.GetValueOrDefault(sight) > 0, sight));
    }
}
