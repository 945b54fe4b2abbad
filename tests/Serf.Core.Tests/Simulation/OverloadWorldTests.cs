using Serf.Simulation.Overload;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>Two worlds that are short of CPU time; <c>serf-sim -overload</c> runs more.</summary>
public sealed class OverloadWorldTests
{
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(0)]
    [InlineData(1)]
    public void An_overloaded_cluster_recovers_from_a_partition_with_few_connections(ulong seed) =>
        Assert.Null(new OverloadWorld(seed, []).Run());
}
