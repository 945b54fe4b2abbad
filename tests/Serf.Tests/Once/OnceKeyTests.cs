using System;
using System.Globalization;
using Serf.Once.Cli;
using Xunit;

namespace Serf.Tests.Once;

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

    [Theory]
    [InlineData("02:30", "2026-06-01T02:30+02:00", "06-01")]
    [InlineData("02:30", "2026-06-02T01:29+02:00", "06-01")] // almost a day late
    [InlineData("23:50", "2026-06-02T00:20+02:00", "06-01")] // a random delay past midnight
    [InlineData("00:00", "2026-06-01T00:00-09:00", "06-01")]
    [InlineData("02:30", "2026-03-29T03:00+02:00", "03-29")] // summer time skips 02:30
    [InlineData("02:30", "2026-10-25T02:30+02:00", "10-25")]
    [InlineData("02:30", "2026-10-25T02:10+01:00", "10-25")] // 40 minutes later, in the repeated hour
    public void A_daily_key_has_the_date_on_which_the_job_was_due(string due, string now, string day) => Assert.Equal(
        "job@2026-" + day,
        OnceCommand.KeyOfDay("job", TimeSpan.Parse(due, CultureInfo.InvariantCulture), DateTimeOffset.Parse(now, CultureInfo.InvariantCulture)));
}
