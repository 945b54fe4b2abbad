using Serf.Agent.Handlers;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

public sealed class AgentWaitersTests
{
    [Theory]
    [InlineData("systemctl restart serf", true)]
    [InlineData("/usr/bin/systemctl --quiet --system try-restart serf.service", true)]
    [InlineData("systemctl --user disable --now serf", true)]
    [InlineData("systemctl --no-block restart serf", false)]
    [InlineData("systemctl restart nginx", false)]
    [InlineData("systemctl restart serf-nginx", false)]
    [InlineData("systemctl restart cron.service gossip.service", true)]
    [InlineData("systemctl status serf", false)]
    [InlineData("echo systemctl stop serf", false)]
    public void Only_a_call_that_waits_for_the_agents_service_counts(string line, bool waits) =>
        Assert.Equal(waits, AgentWaiters.IsServiceStop([.. line.Split(' ')], "gossip"));
}
