using Serf.Cluster.Handlers;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

public sealed class HandlerKeyTests
{
    [Theory]
    [InlineData("user:a,user:b", "user:a,user:c", true)]
    [InlineData("user:a", "worker user:b,user:a,retries:3", true)]
    [InlineData("user:a", "user:b", false)]
    [InlineData("member-join,user:a", "member-join,user:b", false)]
    [InlineData("one:a,one:b", "one:a", false)]
    public void A_new_command_with_other_filters_takes_over_if_a_user_filter_stays(string before, string after, bool takesOver) =>
        Assert.Equal(takesOver ? 0 : -1, new HandlerKey(after, "new").FindEarlier([new(before, "old")], []));

    [Fact]
    public void A_handler_that_has_changed_less_comes_first()
    {
        HandlerKey old = new("user:a,user:b", "old");
        HandlerKey closer = new("user:b", "old");
        HandlerKey other = new("user:a", "new");

        Assert.Equal(-1, other.FindEarlier([old], [other, closer]));
        Assert.Equal(0, closer.FindEarlier([old], [other, closer]));
    }
}
