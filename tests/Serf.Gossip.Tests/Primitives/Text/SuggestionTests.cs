using Serf.Primitives.Text;
using Xunit;

namespace Serf.Gossip.Tests.Primitives.Text;

/// <summary>Suggestions for mistyped names and durations.</summary>
public sealed class SuggestionTests
{
    private static readonly string[] _known =
        ["node_name", "tags", "tags_file", "leave_on_terminate", "leave_timeout", "members", "warn", "err"];

    [Theory]
    [InlineData("nodename", "node_name")]
    [InlineData("Node-Name", "node_name")]
    [InlineData("ndoe_name", "node_name")]
    [InlineData("tag", "tags")]
    [InlineData("tagsfile", "tags_file")]
    [InlineData("member", "members")]
    [InlineData("leave_time", "leave_timeout")]
    [InlineData("warning", "warn")]
    [InlineData("error", "err")]
    [InlineData("leave", null)]
    [InlineData("zz", null)]
    [InlineData("", null)]
    [InlineData("something_else_entirely", null)]
    public void The_nearest_name_is_found_if_one_is_near(string given, string? expected) =>
        Assert.Equal(expected, NearestName.Of(given, _known));

    [Theory]
    [InlineData("3 days", "3d")]
    [InlineData("1y", "365d")]
    [InlineData("1w", "7d")]
    [InlineData("10", "10s")]
    [InlineData("5 minutes", "5m")]
    [InlineData("10S", "10s")]
    [InlineData("1w12h", "7d12h")]
    [InlineData("1 hour 30 min", "1h30m")]
    [InlineData("1,5h", "1.5h")]
    [InlineData("00:05:30", "0h5m30s")]
    [InlineData("12:30", null)]
    [InlineData("a:b:c", null)]
    [InlineData("x", null)]
    [InlineData("5 apples", null)]
    [InlineData("-3d", null)]
    [InlineData("", null)]
    [InlineData("99999999999999999999999999999999d", null)]
    [InlineData("9999999999999999999999999999d", null)]
    public void A_duration_that_is_none_is_understood_if_it_has_a_meaning(string given, string? expected) =>
        Assert.Equal(expected, DurationHint.Of(given));
}
