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
}
