using System;
using Serf.Native;
using Serf.Native.Node;
using Xunit;

namespace Serf.Library.Tests.Embedded;

public sealed class LifetimeTests
{
    [Theory]
    [InlineData(MemberLifetime.Unspecified)]
    [InlineData(MemberLifetime.Lasting)]
    [InlineData(MemberLifetime.Ephemeral)]
    public void The_node_gets_the_lifetime(MemberLifetime lifetime) =>
        Assert.Equal($"{lifetime}", $"{new NodeSettings(new() { Lifetime = lifetime }).Cluster.Lifetime}");

    [Fact]
    public void A_lifetime_must_exist_and_fit_beside_the_tags()
    {
        SerfNodeOptions options = new() { Tags = { ["a"] = new string('x', 490) } };
        _ = new NodeSettings(options);

        options.Lifetime = MemberLifetime.Ephemeral;
        Assert.Throws<ArgumentException>(() => new NodeSettings(options));
        Assert.Throws<ArgumentException>(() => new NodeSettings(new() { Lifetime = (MemberLifetime)7 }));
    }
}
