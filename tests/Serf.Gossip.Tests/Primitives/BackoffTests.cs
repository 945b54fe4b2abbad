using System;
using Serf.Primitives;
using Xunit;

namespace Serf.Gossip.Tests.Primitives;

public sealed class BackoffTests
{
    [Theory]
    [InlineData(0, 100)]
    [InlineData(1, 200)]
    [InlineData(3, 800)]
    [InlineData(4, 1000)]
    [InlineData(64, 1000)]
    [InlineData(int.MaxValue, 1000)]
    public void TheDelayDoublesUpToTheLimit(int count, long milliseconds)
    {
        Backoff backoff = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(1));
        Assert.Equal(TimeSpan.FromMilliseconds(milliseconds), backoff.DelayAfter(count));
        Assert.Equal(milliseconds, backoff.MillisecondsAfter(count));
    }
}
