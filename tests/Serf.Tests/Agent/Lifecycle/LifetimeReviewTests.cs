using System;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Cluster.Members;
using Xunit;

namespace Serf.Tests.Agent.Lifecycle;

public sealed class LifetimeReviewTests
{
    [Theory]
    [InlineData("""{ "rejoin_after_leave": true }""", (int)NodeLifetime.Unspecified, false, true)]
    [InlineData("""{ "leave_on_terminate": true }""", (int)NodeLifetime.Unspecified, true, false)]
    [InlineData("""{ "returns_after_stop": true }""", (int)NodeLifetime.Lasting, true, true)]
    [InlineData("""{ "returns_after_stop": true, "ephemeral": true }""", (int)NodeLifetime.Ephemeral, true, false)]
    public void The_lifetime_implies_other_settings(string json, int lifetime, bool leaves, bool rejoins)
    {
        AgentOptions options = Load(json);

        Assert.Equal(
            ((NodeLifetime)lifetime, leaves, rejoins),
            (options.ToSerfOptions().Lifetime, options.LeavesOnTerminate, options.ToSerfOptions().RejoinsAfterLeave));
    }

    [Theory]
    [InlineData("""{ "snapshot_path": "s", "rejoin_after_leave": true }""", "Set 'returns_after_stop'")]
    [InlineData("""{ "returns_after_stop": true, "ephemeral": true }""", "overrides")]
    [InlineData("""{ "ephemeral": true, "protocol": 2 }""", "protocol 2")]
    [InlineData("""{ "returns_after_stop": true, "event_store": "e" }""", "to find the cluster")]
    [InlineData("""{ "returns_after_stop": true, "retry_join": ["a"], "event_store": "off" }""", "to stay out")]
    public void A_check_names_what_does_not_fit(string json, string text) =>
        Assert.Contains(text, Assert.Single(LifetimeReview.Of(Load(json))).Text, StringComparison.Ordinal);

    [Theory]
    [InlineData("""{ "snapshot_path": "s" }""")]
    [InlineData("""{ "snapshot_path": "s", "returns_after_stop": true }""")]
    [InlineData("""{ "snapshot_path": "s", "rejoin_after_leave": true, "ephemeral": true }""")]
    public void A_check_accepts_what_fits(string json) => Assert.Empty(LifetimeReview.Of(Load(json)));

    private static AgentOptions Load(string json) => AgentOptions.Load(
        new AgentArguments(ConfigFile.Decode(Encoding.UTF8.GetBytes(json), new()), []),
        new AgentMachine(() => "host1", _ => false));
}
