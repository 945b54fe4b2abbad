using Serf.Hosts;
using Xunit;

namespace Serf.Tests.Agent.Discovery;

public sealed class JoinListTests
{
    [Theory]
    [InlineData("10.0.0.1", "10.0.0.1")]
    [InlineData("10.0.0.1,10.0.0.2", "10.0.0.1|10.0.0.2")]
    [InlineData(" a:1 , [::1]:7946,,b/c, ", "a:1|[::1]:7946|b/c")]
    [InlineData(" a ", " a ")]
    [InlineData(",", ",")]
    [InlineData("", "")]
    public void Commas_separate_addresses(string text, string expected) =>
        Assert.Equal(["x", .. expected.Split('|'), "y"], JoinList.Split(["x", text, "y"]));
}
