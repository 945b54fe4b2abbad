using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

public sealed class WideEventTests : BlackboxTest
{
    [Fact]
    public void A_large_payload_does_not_widen_top_in_a_pipe()
    {
        Agent agent = Start("alpha", "-event-handler=user=true");
        agent.Run("event", "-wait", "config", new string('x', 3600));

        string top = agent.Run("top");

        Assert.Matches("config x+…", top);
        Assert.All(top.Split('\n'), static line => Assert.InRange(line.Length, 0, 160));
    }
}
