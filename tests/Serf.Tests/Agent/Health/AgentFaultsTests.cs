using Serf.Agent.Health;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Tests.Agent.Health;

public sealed class AgentFaultsTests
{
    [Fact]
    public void The_reason_of_a_hang_names_the_handlers_that_wait()
    {
        HandlerState deploy = new("user:deploy", "./deploy", IsWorker: false, IsRunning: true, 0, 0, "");
        HandlerState idle = deploy with { Events = "user:purge", Command = "./purge", IsRunning = false };
        HandlerState restart = idle with { Events = "user:restart", Command = "./restart", Holder = deploy.Command };

        Assert.Equal("a run has lasted for over 10 minutes", AgentFaults.ReasonOfHang(deploy, [deploy, idle]));
        Assert.Equal(
            "a run has lasted for over 10 minutes, and holds up user:restart",
            AgentFaults.ReasonOfHang(deploy, [deploy, idle, restart]));
    }
}
