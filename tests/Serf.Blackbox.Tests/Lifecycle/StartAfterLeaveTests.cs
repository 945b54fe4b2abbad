using System;
using System.Net;
using System.Net.Sockets;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Lifecycle;

/// <summary>The next agent can start as soon as a leave has been answered.</summary>
public sealed class StartAfterLeaveTests : BlackboxTest
{
    private string Store => $"-event-store={PathOf("store")}";

    private string BlockedHandler => $"-event-handler=user=echo $SERF_USER_EVENT >>{PathOf("begun")}; "
        + $"while [ -d {Folder} ] && [ ! -e {PathOf("go")} ]; do sleep 0.05; done";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void All_ports_are_free_at_the_answer_although_a_handler_still_runs(bool isHttp)
    {
        string address = NextAddress();
        string control = "-config-file=" + Write("c.json", """{"http_control": true}""");
        Agent agent = Launch(address, Store, BlockedHandler, control, HttpPort.Flag(address)).Started();
        agent.Run("event", "-coalesce=false", "first");
        AwaitRecorded("begun", 1);

        if (isHttp)
        {
            Assert.Equal(200, Keep(new HttpPort(address)).Post("/v1/leave", "").Status);
        }
        else
        {
            Assert.Equal("", Keep(agent.Connect()).Call("leave").Error);
        }

        Keep(new UdpClient(IPEndPoint.Parse(agent.Gossip)));
        Assert.All(
            [Agent.GossipPort, Agent.RpcPort, HttpPort.Port],
            port => Keep(new TcpListener(IPAddress.Parse(address), port)).Start());
        Write("go", "");
        Assert.Equal(0, agent.Process.WaitForExit());
    }

    [Fact]
    public void The_next_agent_waits_for_the_store_and_repeats_no_run()
    {
        Agent old = Start("n1", Store, BlockedHandler);
        old.Run("event", "-coalesce=false", "first");
        AwaitRecorded("begun", 1);

        old.Run("leave");
        Agent next = Launch(old.Address, Store, BlockedHandler);

        next.Process.WaitForOutput("Waiting for the previous agent");
        Write("go", "");
        next.Started().Run("event", "-wait", "second");
        Assert.Equal(["first", "second"], Recorded("begun"));
        Assert.Equal(0, old.Process.WaitForExit());
    }

    [Fact]
    public void The_store_of_a_running_agent_is_refused_without_a_wait()
    {
        Start("n1", Store);

        Agent second = Launch(NextAddress(), Store);

        Assert.Equal(1, second.Process.WaitForExit());
        Assert.Contains("is in use by another agent", second.Process.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("Waiting for", second.Process.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-event-handler=user=LEAVE")]
    [InlineData("-event-worker=user=while read -r _; do LEAVE; echo ok; done")]
    public void A_handler_that_calls_leave_ends_before_the_agent(string flag)
    {
        string leave = $"'{Binaries.Ours}' leave >>{PathOf("left")}";
        Agent agent = Start("n1", Store, flag.Replace("LEAVE", leave, StringComparison.Ordinal));

        agent.Run("event", "-coalesce=false", "retire");

        Assert.Equal(0, agent.Process.WaitForExit());
        Assert.Equal(["Graceful leave complete"], Recorded("left"));
        Assert.Matches(" run .*: ok after ", Launch(agent.Address, Store).Started().Run("history"));
    }

    [Theory]
    [InlineData("-event-handler=one:retire=LEAVE")]
    [InlineData("-event-worker=one:retire=while read -r _; do LEAVE; echo ok; done")]
    public void A_job_that_calls_leave_ends_and_is_not_left_for_another_worker(string flag)
    {
        string leave = $"'{Binaries.Ours}' leave >>{PathOf("left")}";
        Agent worker = Start("n1", Store, flag.Replace("LEAVE", leave, StringComparison.Ordinal));
        Agent other = Start("n2", $"-event-store={PathOf("other")}", $"-join={worker.Gossip}");

        worker.Run("event", "-coalesce=false", "retire");

        Assert.Equal(0, worker.Process.WaitForExit());
        Assert.Equal(["Graceful leave complete"], Recorded("left"));
        Assert.Matches("retire +0 +0 +0 ", other.Run("queue"));
    }

    private Agent Launch(string address, params string[] flags) => Keep(new Agent(Binaries.Ours, "n1", address, flags));
}
