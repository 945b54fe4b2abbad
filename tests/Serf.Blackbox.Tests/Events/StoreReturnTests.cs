using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>An agent restarts in another cluster, after a run without its store, or beside one of the same name.</summary>
public sealed class StoreReturnTests : BlackboxTest
{
    private const string Refusal = "this node has work that may belong to another cluster: 1 job. To take it along";

    private string[] Handlers => ["-event-handler=user:wipe=" + Recorder("runs"), "-event-handler=one:mail=" + Recorder("jobs")];

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_join_to_another_cluster_fails_until_the_jobs_are_taken_along_and_no_plain_event_passes(bool hadPeer, bool isConfigured)
    {
        string[] store = isConfigured ? ["-event-store=" + PathOf("events")] : [];
        Agent laptop = Start("laptop", hadPeer ? [.. store, "-join=" + Start("staging").Gossip] : store);
        SendTrial(laptop);
        Stop(laptop);
        Agent server = Start("a", Handlers);
        Start("b", "-join=" + server.Gossip);

        Agent refused = Keep(new Agent(Binaries.Ours, "laptop", laptop.Address, [.. store, "-join=" + server.Gossip]));

        refused.Process.WaitForOutput(Refusal);
        refused.Process.WaitForExit();
        Assert.Equal("a=alive b=alive", server.Statuses());
        Restart(laptop, [.. store, "-join=" + server.Gossip, "-take-along"]).Run("event", "-coalesce=false", "wipe", "real");
        Assert.EndsWith("|trial", Assert.Single(AwaitRecorded("jobs", 1, TimeSpan.FromSeconds(90))), StringComparison.Ordinal);
        Assert.EndsWith("|real", Assert.Single(AwaitRecorded("runs", 1)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_join_by_hand_fails_although_the_other_cluster_remembers_the_name(bool meetsNoStoreFirst)
    {
        Agent server = Start("a", Handlers);
        Agent entrance = meetsNoStoreFirst ? Start("plain", "-event-store=off", "-join=" + server.Gossip) : server;
        Agent laptop = Start("laptop", "-join=" + entrance.Gossip);
        server.Run("event", "-wait", "-coalesce=false", "wipe", "before");
        Stop(laptop);
        Agent staging = Start("staging");
        Start("tester", "-join=" + staging.Gossip);
        laptop = Restart(laptop, "-join=" + staging.Gossip);
        SendTrial(laptop);
        Stop(laptop);
        laptop = Restart(laptop);

        CliResult join = laptop.Cli("join", entrance.Gossip);

        Assert.Equal(1, join.ExitCode);
        Assert.Contains(Refusal, join.Error, StringComparison.Ordinal);
        Assert.Contains(Refusal, laptop.Cli("join", entrance.Gossip).Error, StringComparison.Ordinal);
        server.Run("event", "mail", "real");
        server.Run("event", "-coalesce=false", "wipe", "real");
        Assert.EndsWith("|real", Assert.Single(AwaitRecorded("jobs", 1, TimeSpan.FromSeconds(90))), StringComparison.Ordinal);
        Assert.Equal("before real", PayloadsIn("runs", 2));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_peer_that_has_met_nobody_gets_the_jobs_and_no_plain_event(bool hadPeer)
    {
        Agent node = Start("b", hadPeer ? ["-join=" + Start("old").Gossip] : []);
        SendTrial(node);
        Stop(node);
        Agent seed = Start("a", Handlers);

        Restart(node, "-join=" + seed.Gossip).Run("event", "-coalesce=false", "wipe", "real");

        Assert.EndsWith("|trial", Assert.Single(AwaitRecorded("jobs", 1, TimeSpan.FromSeconds(90))), StringComparison.Ordinal);
        Assert.Equal("real", PayloadsIn("runs", 1));
    }

    [Fact]
    public void A_node_repeats_no_event_that_it_has_handled_with_another_store_and_gets_the_later_ones()
    {
        Agent sender = Start("a");
        string[] byHand = ["-join=" + sender.Gossip, .. Handlers];
        string[] service = [.. byHand, "-event-store=" + PathOf("events")];
        string address = NextAddress();
        int count = 0;
        foreach (string[] flags in (string[][])[service, byHand, service, byHand])
        {
            Agent node = Keep(new Agent(Binaries.Ours, "b", address, flags)).Started();
            sender.Run("event", "-coalesce=false", "wipe", $"{++count}");
            AwaitRecorded("runs", count);
            Stop(node);
            sender.AwaitStatuses("a=alive b=left");
        }

        sender.Run("event", "-coalesce=false", "wipe", "missed");
        Agent last = Keep(new Agent(Binaries.Ours, "b", address, service)).Started();

        Assert.Equal("1 2 3 4 missed", PayloadsIn("runs", 5));
        AwaitAlarm(last);
    }

    [Fact]
    public void A_new_store_begins_where_the_snapshot_has_ended()
    {
        Agent sender = Start("a", "-event-store=off");
        Agent swapped = Start("s", "-join=" + sender.Gossip);
        string[] flags = ["-snapshot=" + PathOf("snapshot"), "-event-handler=user:wipe=" + Recorder("runs")];
        Agent node = Start("b", [.. flags, "-join=" + sender.Gossip, "-event-store=off"]);
        sender.Run("event", "-coalesce=false", "wipe", "1");
        AwaitRecorded("runs", 1);
        Stop(node);
        sender.Run("event", "-coalesce=false", "wipe", "2");

        node = Restart(node, [.. flags, "-join=" + swapped.Gossip]);
        AwaitRecorded("runs", 2);
        sender.Run("join", node.Gossip);
        swapped.Run("join", node.Gossip);
        sender.Run("event", "-coalesce=false", "wipe", "3");

        Assert.Equal("1 2 3", PayloadsIn("runs", 3));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Agents_of_the_same_name_keep_their_stores_in_any_order_of_starts(bool hasSamePort)
    {
        Agent live = Start("a");
        string[] bind = hasSamePort ? [] : [$"-bind={live.Address}:{Agent.GossipPort + 1}"];
        Agent test = Start("a", bind);
        live.Run("event", "-coalesce=false", "password", "sesame");
        Stop(live);
        Stop(test);

        test = Restart(test, bind);
        live = Restart(live);

        Assert.DoesNotContain("sesame", test.Run("history"), StringComparison.Ordinal);
        Assert.Contains("sesame", live.Run("history"), StringComparison.Ordinal);
        test.Process.WaitForOutput("Storing events in " + StateHome.StoreOf("a@"));
    }

    [Fact]
    public void A_store_of_release_2_goes_to_the_agent_of_its_port()
    {
        Agent agent = Start("a");
        agent.Run("event", "-coalesce=false", "password", "sesame");
        Stop(agent);
        string store = StateHome.StoreOf("a");
        Array.ForEach([.. Directory.GetFiles(store, "bind@*"), store + "/head-copy"], File.Delete);
        string[] lines = [.. File.ReadLines(store + "/head").Where(static line => line.Split(' ')[0] is not ("check" or "id" or "closed"))];
        File.WriteAllLines(store + "/head", [.. lines, $"machine {Agent.GossipPort}", "peers 1 2"]);

        // Without a machine ID, that release has written just the port.
        Require.MountNamespaces();
        string[] inside = ["unshare", "-m", "sh", "-c", "[ ! -e /etc/machine-id ] || mount --bind /dev/null /etc/machine-id; exec \"$@\"", "sh"];
        string address = NextAddress();
        Agent other = Keep(new Agent(Binaries.Ours, "a", address, [$"-bind={address}:{Agent.GossipPort + 1}"], inside: inside)).Started();
        agent = Keep(new Agent(Binaries.Ours, "a", agent.Address, [], inside: inside)).Started();

        Assert.DoesNotContain("sesame", other.Run("history"), StringComparison.Ordinal);
        Assert.Contains("sesame", agent.Run("history"), StringComparison.Ordinal);
    }

    [Fact]
    public void An_agent_names_the_store_that_it_leaves_behind_with_jobs()
    {
        Agent agent = Start("a");
        SendTrial(agent);
        Stop(agent);
        string store = StateHome.StoreOf("a");
        byte[] head = File.ReadAllBytes(store + "/head");

        foreach (string flag in (string[])["-event-store=" + PathOf("events"), $"-bind={agent.Address}:{Agent.GossipPort + 1}"])
        {
            agent = Restart(agent, flag);
            agent.Process.WaitForOutput($"The default store {store} has unfinished jobs");
            Stop(agent);
        }

        Assert.Equal(head, File.ReadAllBytes(store + "/head"));
        Restart(agent, [.. Handlers, "-event-store=" + store]);
        Assert.EndsWith("|trial", Assert.Single(AwaitRecorded("jobs", 1, TimeSpan.FromSeconds(90))), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_a_full_disk_a_node_gets_its_missed_events_and_counts_those_that_waited_in_memory(bool isKilled)
    {
        Require.MountNamespaces();
        string disk = Directory.CreateDirectory(PathOf("disk")).FullName;
        SerfProcess mount = Keep(new SerfProcess(
            "unshare", ["-m", "sh", "-c", $"mount -t tmpfs -o size=1m disk {disk} && echo mounted && exec sleep 600"]));
        mount.WaitForOutput("mounted");
        string fill = $"/proc/{mount.Id}/root{disk}/fill";
        Agent sender = Start("a");
        string address = NextAddress();
        string handler = $"{Recorder("runs")}; while [ -e {PathOf("slow")} ]; do sleep 0.1; done";
        Agent StartOnDisk() => Keep(new Agent(
            Binaries.Ours, "b", address, ["-join=" + sender.Gossip, "-event-handler=user:wipe,no-repeat=" + handler],
            new Dictionary<string, string> { [StateHome.Variable] = disk }, ["nsenter", "-t", $"{mount.Id}", "-m"])).Started();
        Agent node = StartOnDisk();
        sender.Run("event", "-wait", "-coalesce=false", "wipe", "first");
        Assert.Throws<IOException>(() => File.WriteAllBytes(fill, new byte[2 << 20]));
        for (int number = 0; number < 12; number++)
        {
            sender.Run("event", "-coalesce=false", "noise", new string('x', 400));
        }

        Write("slow", "");
        sender.Run("event", "-coalesce=false", "wipe", "full");
        AwaitRecorded("runs", 2);
        sender.Run("event", "-coalesce=false", "wipe", "waits");
        sender.Run("event", "-coalesce=false", "marker");
        node.Process.WaitForOutput("user-event: marker");
        node.Process.Send(isKilled ? Signal.Kill : Signal.Terminate);
        if (!isKilled)
        {
            node.Process.WaitForOutput("requesting serf shutdown");
            File.Delete(PathOf("slow"));
        }

        node.Process.WaitForExit();
        File.Delete(PathOf("slow"));
        sender.Run("event", "-coalesce=false", "wipe", "down");
        File.Delete(fill);

        node = StartOnDisk();

        Assert.Equal(isKilled ? "first full down" : "first full waits down", PayloadsIn("runs", isKilled ? 3 : 4));
        Assert.Equal(isKilled, node.Run("info").Contains("missed_events", StringComparison.Ordinal));
        if (isKilled)
        {
            AwaitAlarm(node);
        }
    }

    private static void SendTrial(Agent agent)
    {
        agent.Run("queue", "-create", "mail");
        agent.Run("event", "mail", "trial");
        agent.Run("event", "-coalesce=false", "wipe", "trial");
    }

    private static void AwaitAlarm(Agent agent) => Eventually.True(
        "the agent has the alarm",
        Eventually.Patience,
        () => agent.Cli("top", "-format=json").Output.Contains("events-lost", StringComparison.Ordinal));

    private static void Stop(Agent agent)
    {
        agent.Process.Send(Signal.Interrupt);
        agent.Process.WaitForExit();
    }

    private Agent Restart(Agent stopped, params string[] flags) =>
        Keep(new Agent(Binaries.Ours, stopped.Name, stopped.Address, flags)).Started();

    private string PayloadsIn(string file, int count) =>
        string.Join(' ', AwaitRecorded(file, count).Select(static run => run.Split('|')[3]));
}
