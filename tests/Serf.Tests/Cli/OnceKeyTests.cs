using System;
using Serf.Cli.Commands;
using Xunit;

namespace Serf.Tests.Cli;

public sealed class OnceKeyTests
{
    [Theory]
    [InlineData(60, 120, "job@1970-01-01T00:02:00Z")]
    [InlineData(60, 179, "job@1970-01-01T00:02:00Z")]
    [InlineData(60, 180, "job@1970-01-01T00:03:00Z")]
    [InlineData(86_400, 172_799, "job@1970-01-02T00:00:00Z")]
    public void A_key_has_the_start_of_its_period_in_every_time_zone(int period, int seconds, string expected)
    {
        DateTimeOffset now = DateTimeOffset.FromUnixTimeSeconds(seconds).ToOffset(TimeSpan.FromHours(5.5));

        Assert.Equal(expected, OnceCommand.KeyAt("job", TimeSpan.FromSeconds(period), now));
    }
}
