using System.Linq;
using Serf.Simulation.Links;
using Xunit;

namespace Serf.Core.Tests.Simulation;

[Trait("Category", "Long")]
public sealed class LinkWorldTests
{
    public static TheoryData<int> Kinds => [.. Enumerable.Range(0, LinkWorld.KindCount)];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Work_on_a_thin_or_long_link_costs_about_what_it_needs(int kind) =>
        Assert.Null(new LinkWorld((ulong)kind, []).Run());

    // The seeds above have disks that stall, and that time does not count.
    [Fact]
    public void A_burst_on_a_fast_link_keeps_its_time_without_any_allowance_for_disks() =>
        Assert.Null(new LinkWorld((ulong)LinkWorld.KindCount + 5, []).Run());
}
