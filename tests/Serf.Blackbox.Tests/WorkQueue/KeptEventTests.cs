using System;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>A sender is told that an event without a handler is kept, and can drop it.</summary>
public sealed class KeptEventTests : QueueTest
{
    [Fact]
    public void The_command_in_the_error_drops_the_event()
    {
        Agent sender = Life("n0", null);
        CliResult kept = sender.Cli("event", "-wait", "queue", "kept0");
        CliResult dropped = sender.Cli("event", "-wait", "queue", "dropped");
        string cancel = dropped.Error.TrimEnd().Split(' ')[^1];
        string until = (string)JsonNode.Parse(
            sender.Run("queue", "-format=json", cancel.Replace("-cancel", "-id", StringComparison.Ordinal)))!["kept_until"]!;

        Assert.Equal((1, 1), (kept.ExitCode, dropped.ExitCode));
        Assert.Equal(
            $"Error: no node has a handler for 'queue'\nThe event is kept until {until}, and runs if a node gets a one: "
            + $"handler for it. To drop it: serf queue {cancel}\n",
            dropped.Error);

        sender.Run("queue", cancel);
        AssertEachRanOnce(1, sender, Life("n1", sender, Handler));
    }

    [Fact]
    public void A_rollout_without_a_handler_leaves_nothing()
    {
        Agent sender = Life("n0", null);
        AwaitWhole(sender, Life("n1", sender));

        CliResult rollout = sender.Cli("event", "-batch=1", "queue");

        Assert.Equal(1, rollout.ExitCode);
        Assert.Contains("no live node has a handler for 'queue'", rollout.Output + rollout.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("queue", sender.Run("history"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_rollout_names_the_job_that_stays()
    {
        Agent sender = Life("n0", null);
        AwaitWhole(sender, Life("n1", sender, $"-event-handler=one:queue=while [ -d {Folder} ]; do sleep 0.1; done"));

        CliResult rollout = sender.Cli("event", "-batch=1", "-node=n1", "-wait=2s", "queue");

        Assert.Equal(1, rollout.ExitCode);
        string id = (rollout.Output + rollout.Error).Split("Event ")[1].Split('\n')[0];
        Assert.Matches($"The job stays in its queue .* -cancel={id}\n", rollout.Error);
    }

    [Fact]
    public void Without_a_summary_the_line_of_a_node_says_it()
    {
        string address = NextAddress();
        Keep(new Agent(Binaries.Ours, "n0", address, [$"-event-store={PathOf("events")}", HttpPort.Flag(address)])).Started();
        using HttpPort http = new(address);

        JsonNode line = JsonNode.Parse(http.Post("/v1/event/queue?wait=30s", "").Body.TrimEnd().Split('\n')[^2])!;

        Assert.Equal("no-handler", (string?)line["state"]);
        Assert.StartsWith("The event is kept until ", (string?)line["kept"], StringComparison.Ordinal);
    }

    [Fact]
    public void An_agent_without_a_store_refers_to_those_with_one()
    {
        Agent store = Life("n0", null);
        Agent plain = Start("plain", "-event-store=off", $"-join={store.Gossip}");
        AwaitWhole(store, plain);

        // The node learns of the store with its first hello.
        Eventually.True(
            "the error names the other nodes",
            Patience,
            () => plain.Cli("event", "-wait", "queue").Error.Contains(
                "To drop it, on one of them: serf queue -cancel=", StringComparison.Ordinal),
            DescribeAll);
    }
}
