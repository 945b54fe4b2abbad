using Serf.Formats.Json;
using Xunit;

namespace Serf.Tests.Formats;

public sealed class TimestampsTests
{
    [Theory]
    [InlineData(long.MinValue, "1970-01-01T00:00:00.000Z")]
    [InlineData(1_000_000_000_120, "2001-09-09T01:46:40.120Z")]
    [InlineData(long.MaxValue, "9999-12-31T23:59:59.999Z")]
    public void A_time_is_shown_in_UTC_with_milliseconds(long milliseconds, string text) =>
        Assert.Equal(text, Timestamps.Text(milliseconds));
}
