using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>Events that are older than <c>event_store_age</c>.</summary>
public sealed class StoreAgeTests : BlackboxTest
{
    [Fact]
    public void A_node_that_returns_with_a_snapshot_gets_them_neither_from_a_store_nor_in_a_replay()
    {
        Agent sender = Start("a", "-config-file=" + Write("age.json", """{"event_store_age": "3s"}"""));
        string[] flags =
            ["-join=" + sender.Gossip, "-snapshot=" + PathOf("snapshot"), "-event-handler=user=" + Recorder("runs")];
        Agent worker = Start("b", flags);
        sender.Run("event", "-coalesce=false", "item", "before");
        AwaitRecorded("runs", 1);
        worker.Process.Send(Signal.Terminate);
        worker.Process.WaitForExit();
        sender.Run("event", "-coalesce=false", "item", "reboot");

        Eventually.True("further events do not keep it in the history", Eventually.Patience, () =>
        {
            sender.Run("event", "-coalesce=false", "other");
            return !sender.Run("history").Contains("reboot", StringComparison.Ordinal);
        }, () => sender.Run("history"));
        Keep(new Agent(Binaries.Ours, worker.Name, worker.Address, flags)).Started()
            .Process.WaitForOutput("user events were missed");
        sender.Run("event", "-coalesce=false", "item", "after");

        Eventually.True("the node runs new events", Eventually.Patience, () => Items().Contains("after"), () => string.Join(' ', Items()));
        Assert.Equal(["before", "after"], Items());
    }

    private IEnumerable<string> Items() =>
        Recorded("runs").Select(static run => run.Split('|')).Where(static run => run[1] == "item").Select(static run => run[3]);
}
