using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>Agents that no setting gives an event store.</summary>
public sealed class DefaultStoreTests : BlackboxTest
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    [Theory]
    [InlineData("STATE_DIRECTORY", "stores")]
    [InlineData("XDG_STATE_HOME", "serf/stores")]
    [InlineData("HOME", ".local/state/serf/stores")]
    public void The_start_names_a_private_directory_of_the_node(string variable, string parent)
    {
        Agent agent = StartWith("../web 1", new() { [StateHome.Variable] = "", [variable] = Folder });

        string store = PathOf(parent + "/%2E.%2Fweb%201");
        agent.Process.WaitForOutput("Storing events in " + store);
        Assert.Equal(Private, File.GetUnixFileMode(store));
        Assert.Equal(Private, File.GetUnixFileMode(PathOf(parent)));
    }

    [Fact]
    public void The_flag_or_an_empty_variable_turns_it_off()
    {
        Agent[] agents = [Start("a", "-event-store=off"), StartWith("b", new() { ["SERF_EVENT_STORE"] = "" })];

        Assert.All(agents, static agent => Assert.Equal(1, agent.Cli("event", "-expires=1m", "note").ExitCode));
        Assert.Empty(Directory.GetFileSystemEntries(StateHome.Current));
        Assert.False(Directory.Exists("off"));
    }

    [Fact]
    public void Another_word_for_off_is_refused()
    {
        CliResult result = CliResult.Of(Binaries.Ours, new Dictionary<string, string>(), ["agent", "-check", "-event-store=false"]);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("Write off for no store, or ./false", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_replay_without_a_snapshot_repeats_the_events_at_each_start()
    {
        Agent sender = Start("a");
        sender.Run("event", "-coalesce=false", "item", "1");
        string[] flags = ["-join=" + sender.Gossip, "-replay", "-event-handler=user=" + Recorder("runs")];
        Agent worker = Start("b", flags);
        AwaitRecorded("runs", 1);
        Stop(worker);

        Restart(worker, flags).Process.WaitForOutput("Storing no events, so that each start replays them");
        sender.Run("event", "-coalesce=false", "item", "2");

        AwaitRecorded("runs", 3);
        Assert.Equal(["1", "1", "2"], PayloadsOf("item"));
    }

    [Fact]
    public void A_worker_with_a_replay_is_told_to_name_its_store()
    {
        CliResult result = CliResult.Of(
            Binaries.Ours, new Dictionary<string, string>(), ["agent", "-check", "-replay", "-event-handler=one:mail=true"]);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("With -replay and no snapshot, an agent has no default store", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_returning_node_runs_each_missed_item_and_one_of_the_missed_restarts()
    {
        Agent sender = Start("a");
        string[] flags = ["-join=" + sender.Gossip, "-event-handler=user=" + Recorder("runs")];
        Agent worker = Start("b", flags);
        sender.Run("event", "-coalesce=false", "item", "0");
        AwaitRecorded("runs", 1);
        Stop(worker);
        for (int number = 1; number <= 5; number++)
        {
            sender.Run("event", "-coalesce=false", "item", $"{number}");
            sender.Run("event", "restart", $"{number}");
        }

        Restart(worker, flags);
        AwaitRecorded("runs", 7);
        sender.Run("event", "-coalesce=false", "item", "6");

        AwaitRecorded("runs", 8);
        Assert.Equal(["0", "1", "2", "3", "4", "5", "6"], PayloadsOf("item"));
        Assert.Equal(["5"], PayloadsOf("restart"));
    }

    [Fact]
    public void Missed_events_that_are_merged_run_in_the_order_of_the_last_of_each_name()
    {
        Agent sender = Start("a");
        string[] flags = ["-join=" + sender.Gossip, "-event-handler=user=" + Recorder("runs")];
        Agent worker = Start("b", flags);
        sender.Run("event", "-coalesce=false", "item", "0");
        AwaitRecorded("runs", 1);
        Stop(worker);
        sender.Run("event", "stop", "1");
        sender.Run("event", "start", "2");
        sender.Run("event", "stop", "3");

        Restart(worker, flags);

        Assert.Equal(["0", "2", "3"], AwaitRecorded("runs", 3).Select(static run => run.Split('|')[3]));
    }

    [Fact]
    public void A_returning_node_finds_the_one_store_among_agents_without()
    {
        Agent plain = Start("a", "-event-store=off");
        Agent sender = Start("s", "-join=" + plain.Gossip);
        string[] flags = ["-event-handler=user=" + Recorder("runs")];
        Agent worker = Start("b", [.. flags, "-join=" + plain.Gossip]);
        sender.Run("event", "-coalesce=false", "item", "0");
        AwaitRecorded("runs", 1);
        Stop(worker);
        sender.Run("event", "-coalesce=false", "item", "1");
        Agent late = Start("c", "-event-store=off", "-join=" + sender.Gossip);

        Restart(worker, [.. flags, "-join=" + late.Gossip]);

        AwaitRecorded("runs", 2, TimeSpan.FromSeconds(10));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Nothing_from_before_a_restart_runs_on_another_cluster(bool hadPeer)
    {
        Agent trial = Start("b");
        if (hadPeer)
        {
            Start("old", "-join=" + trial.Gossip);
        }

        trial.Run("queue", "-create", "mail");
        trial.Run("event", "mail", "trial");
        trial.Run("event", "-coalesce=false", "wipe", "trial");
        Stop(trial);
        Agent server = Start("a", "-event-handler=user:wipe=" + Recorder("runs"), "-event-handler=one:mail=" + Recorder("jobs"));

        Agent moved = Restart(trial, "-join=" + server.Gossip, "-event-handler=user:note=" + Recorder("notes"));
        moved.Process.WaitForOutput("1 jobs of 'mail' are dropped");
        moved.Run("event", "-coalesce=false", "wipe", "real");
        moved.Run("event", "mail", "real");
        AwaitRecorded("jobs", 1);
        server.Run("event", "-coalesce=false", "note");

        AwaitRecorded("notes", 1);
        Assert.EndsWith("|real", Assert.Single(AwaitRecorded("runs", 1)), StringComparison.Ordinal);
        Assert.EndsWith("|real", Assert.Single(Recorded("jobs")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_cluster_that_remembers_the_name_gets_nothing_from_a_visit_to_another(bool meetsNoStoreFirst)
    {
        Agent server = Start("a", "-event-handler=user:wipe=" + Recorder("runs"), "-event-handler=one:mail=" + Recorder("jobs"));
        Agent entrance = meetsNoStoreFirst ? Start("plain", "-event-store=off", "-join=" + server.Gossip) : server;
        Agent laptop = Start("laptop", "-join=" + entrance.Gossip);
        laptop.Run("event", "-wait", "-coalesce=false", "wipe", "before");
        Stop(laptop);
        Agent staging = Start("staging");
        laptop = Restart(laptop, "-join=" + staging.Gossip);
        laptop.Run("queue", "-create", "mail");
        laptop.Run("event", "mail", "trial");
        laptop.Run("event", "-coalesce=false", "wipe", "trial");
        Stop(laptop);

        laptop = Restart(laptop, "-join=" + entrance.Gossip);
        laptop.Process.WaitForOutput("1 jobs of 'mail' are dropped");
        laptop.Run("event", "-coalesce=false", "wipe", "real");
        laptop.Run("event", "mail", "real");

        Assert.EndsWith("|real", Assert.Single(AwaitRecorded("jobs", 1)), StringComparison.Ordinal);
        AwaitRecorded("runs", 2);
        Assert.Equal(["before", "real"], PayloadsOf("wipe"));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_join_fails_if_its_replay_in_another_cluster_would_be_short(bool hasStore, bool hasMemberWithStore)
    {
        Agent laptop = Start("laptop", "-join=" + Start("staging").Gossip);
        laptop.Run("event", "-coalesce=false", "item", "trial");
        Stop(laptop);
        Agent server = Start("a", hasStore ? [] : ["-event-store=off"]);
        if (hasMemberWithStore)
        {
            Start("b", "-join=" + server.Gossip);
        }

        server.Run("event", "-coalesce=false", "item", "1");
        server.Run("event", "-coalesce=false", "item", "2");
        laptop = Restart(laptop);

        CliResult join = laptop.Cli("join", "-replay", server.Gossip);

        Assert.Equal(1, join.ExitCode);
        Assert.Contains("cannot replay the events before Lamport time 2,", join.Error, StringComparison.Ordinal);
        Assert.Equal(join.Error, laptop.Cli("join", "-replay", server.Gossip).Error);
        Stop(laptop);
        Restart(laptop, "-replay", "-event-handler=user=" + Recorder("runs")).Run("join", "-replay", server.Gossip);
        AwaitRecorded("runs", 2);

        // An agent without a store runs events as they arrive.
        Assert.Equal(["1", "2"], PayloadsOf("item").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_replay_after_a_restart_fails_if_the_first_join_has_skipped_events()
    {
        Agent server = Start("a");
        server.Run("event", "-coalesce=false", "item", "1");
        Agent node = Start("b", "-join=" + server.Gossip);
        Stop(node);

        CliResult join = Restart(node).Cli("join", "-replay", server.Gossip);

        Assert.Contains("cannot replay the events before Lamport time 2,", join.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_replay_after_a_restart_fails_if_the_node_has_handled_events()
    {
        Agent server = Start("a");
        server.Run("event", "-coalesce=false", "item", "1");
        Agent node = Start("b", "-event-handler=user:ready=" + Recorder("ready"));
        node.Run("join", "-replay", server.Gossip);
        server.Run("event", "-coalesce=false", "ready");
        AwaitRecorded("ready", 1);
        Stop(node);
        node = Restart(node);

        CliResult join = node.Cli("join", "-replay", server.Gossip);

        Assert.Equal(1, join.ExitCode);
        Assert.Contains("cannot replay the events before Lamport time 3,", join.Error, StringComparison.Ordinal);
        Assert.Equal(0, node.Cli("join", server.Gossip).ExitCode);
    }

    [Fact]
    public void A_replay_after_a_restart_fails_if_a_member_has_reconnected_first()
    {
        Agent server = Start("a");
        Agent node = Start("b", "-join=" + server.Gossip);
        node.Run("event", "-coalesce=false", "item", "1");
        Stop(node);
        node = Restart(node);
        server.Run("join", node.Gossip);

        CliResult join = node.Cli("join", "-replay", server.Gossip);

        Assert.Contains("cannot replay the events before Lamport time 2,", join.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_replay_after_a_leave_fails_with_a_new_store_too()
    {
        Agent server = Start("a");
        string snapshot = "-snapshot=" + PathOf("snapshot");
        Agent node = Start("b", "-join=" + server.Gossip, snapshot, "-event-store=off");
        node.Run("event", "-coalesce=false", "item", "1");
        Stop(node);
        server.Run("event", "-coalesce=false", "item", "2");

        CliResult join = Restart(node, snapshot).Cli("join", "-replay", server.Gossip);

        Assert.Contains("cannot replay the events before Lamport time 2,", join.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_replay_after_a_restart_succeeds_if_the_node_has_missed_all_events()
    {
        Agent server = Start("a");
        Agent node = Start("b", "-join=" + server.Gossip);
        Stop(node);
        server.Run("event", "-coalesce=false", "item", "1");

        Restart(node, "-event-handler=user=" + Recorder("runs")).Run("join", "-replay", server.Gossip);

        Assert.EndsWith("|1", Assert.Single(AwaitRecorded("runs", 1)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_replay_in_another_cluster_without_events_succeeds()
    {
        Agent laptop = Start("laptop", "-join=" + Start("staging").Gossip);
        laptop.Run("event", "-coalesce=false", "item", "trial");
        Stop(laptop);

        Assert.Equal(0, Restart(laptop).Cli("join", "-replay", Start("a").Gossip).ExitCode);
    }

    [Fact]
    public void A_join_with_a_replay_runs_the_events_of_a_time_without_the_store()
    {
        Agent sender = Start("a");
        Agent node = Start("b", "-join=" + sender.Gossip);
        node.Run("event", "-coalesce=false", "item", "0");
        Stop(node);
        Stop(Keep(new Agent(Binaries.Peer, "b", node.Address, ["-join=" + sender.Gossip])).Started());
        sender.Run("event", "-coalesce=false", "item", "1");

        CliResult join = Restart(node, "-event-handler=user=" + Recorder("runs")).Cli("join", "-replay", sender.Gossip);

        // The store already has the first event.
        Assert.Contains("cannot replay the events before Lamport time 2,", join.Error, StringComparison.Ordinal);
        Assert.EndsWith("|1", Assert.Single(AwaitRecorded("runs", 1)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_join_by_hand_takes_no_job_along_from_the_cluster_of_the_configured_address()
    {
        Agent staging = Start("staging");
        string configured = "-retry-join=" + staging.Gossip;
        Agent laptop = Start("laptop", configured);
        laptop.AwaitStatuses("laptop=alive staging=alive");
        laptop.Run("queue", "-create", "mail");
        laptop.Run("event", "mail", "trial");
        Stop(laptop);
        Stop(staging);
        Agent server = Start("a", "-event-handler=one:mail=" + Recorder("jobs"));

        laptop = Restart(laptop, configured);
        laptop.Run("join", server.Gossip);
        laptop.Process.WaitForOutput("1 jobs of 'mail' are dropped");
        server.Run("event", "mail", "real");

        Assert.EndsWith("|real", Assert.Single(AwaitRecorded("jobs", 1)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_that_returns_to_new_members_through_one_without_a_store_keeps_its_jobs()
    {
        Agent old = Start("old");
        Agent member = Start("b", "-join=" + old.Gossip);
        member.Run("queue", "-create", "mail");
        Stop(member);
        Agent heir = Start("heir", "-join=" + old.Gossip, "-event-handler=one:mail=" + Recorder("jobs"));
        Agent entrance = Start("plain", "-event-store=off", "-join=" + old.Gossip);
        heir.AwaitStatuses("heir=alive old=alive plain=alive");
        Stop(old);
        member = Restart(member);
        member.Run("event", "mail", "kept");
        Stop(member);

        Restart(member, "-join=" + entrance.Gossip);

        Assert.EndsWith("|kept", Assert.Single(AwaitRecorded("jobs", 1, TimeSpan.FromSeconds(90))), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("list")]
    [InlineData("snapshot")]
    [InlineData("address")]
    public void A_returning_member_keeps_its_jobs_if_a_new_node_answers_first(string way)
    {
        Agent old = Start("old");
        string[] snapshot = way == "snapshot" ? ["-snapshot=" + Path.Combine(Folder, "snapshot")] : [];
        Agent member = Start("b", ["-join=" + old.Gossip, .. snapshot]);
        member.Run("queue", "-create", "mail");
        member.Run("event", "mail", "kept");
        member.Process.Send(Signal.Terminate);
        member.Process.WaitForExit();
        Stop(old);
        string address = way == "address" ? old.Address : NextAddress();
        Agent added = Keep(new Agent(Binaries.Ours, "new", address, ["-event-handler=one:mail=" + Recorder("jobs")])).Started();

        string[] further = way == "list" ? ["-join=" + old.Gossip] : snapshot;
        Restart(member, ["-join=" + added.Gossip, .. further]);

        Assert.EndsWith("|kept", Assert.Single(AwaitRecorded("jobs", 1, TimeSpan.FromSeconds(90))), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "trial real")]
    [InlineData(false, "real")]
    public void Events_from_a_time_alone_go_only_to_the_cluster_that_was_looked_for(bool isSameAddress, string expected)
    {
        string address = NextAddress();
        Agent lone = Start("b", $"-retry-join={(isSameAddress ? address : NextAddress())}:{Agent.GossipPort}");
        lone.Run("event", "-coalesce=false", "item", "trial");
        Stop(lone);
        Agent server = Keep(new Agent(Binaries.Ours, "a", address, ["-event-handler=user=" + Recorder("runs")])).Started();

        Restart(lone, "-join=" + server.Gossip).Run("event", "-coalesce=false", "item", "real");

        AwaitRecorded("runs", expected.Split(' ').Length);
        Assert.Equal(expected, string.Join(' ', PayloadsOf("item")));
    }

    [Theory]
    [InlineData(Agent.GossipPort, "hang waiting next")]
    [InlineData(Agent.GossipPort + 1, "hang next")]
    public void After_a_restart_a_hung_script_blocks_nothing_and_another_port_drops_the_waiting_events(int port, string expected)
    {
        string handler = $"-event-handler=user={Recorder("runs")}; while [ $SERF_USER_LTIME = 1 ] && [ -d {Folder} ]; do sleep 0.1; done";
        Agent agent = Start("a", handler);
        agent.Run("event", "-coalesce=false", "item", "hang");
        agent.Run("event", "-coalesce=false", "item", "waiting");
        AwaitRecorded("runs", 1);
        Stop(agent);

        Restart(agent, handler, $"-bind={agent.Address}:{port}").Run("event", "-coalesce=false", "item", "next");

        AwaitRecorded("runs", expected.Split(' ').Length);
        Assert.Equal(expected, string.Join(' ', PayloadsOf("item")));
    }

    [Fact]
    public void The_jobs_of_a_lone_agent_outlast_its_restart_but_its_events_are_not_replayed()
    {
        Agent seed = Start("a");
        seed.Run("queue", "-create", "mail");
        seed.Run("event", "mail", "kept");
        seed.Run("event", "-delay=3s", "mail", "delayed");
        seed.Run("event", "-coalesce=false", "wipe", "trial");
        Stop(seed);
        seed = Restart(seed);
        seed.Run("event", "-coalesce=false", "wipe", "early");

        Start("b", "-join=" + seed.Gossip, "-event-handler=one:mail=" + Recorder("jobs"));
        Start("c", "-join=" + seed.Gossip, "-replay", "-event-handler=user:wipe=" + Recorder("runs"));
        seed.Run("event", "-coalesce=false", "wipe", "real");

        AwaitRecorded("jobs", 2);
        AwaitRecorded("runs", 2);
        Assert.Equal(["early", "real"], PayloadsOf("wipe"));
    }

    [Fact]
    public void The_first_node_of_a_cluster_on_another_port_passes_no_earlier_job_on()
    {
        Agent seed = Start("a");
        seed.Run("queue", "-create", "mail");
        seed.Run("event", "mail", "earlier");
        Stop(seed);
        string address = $"{seed.Address}:{Agent.GossipPort + 1}";
        seed = Restart(seed, "-bind=" + address);

        Agent worker = Start("b", "-join=" + address, "-event-handler=one:mail=" + Recorder("jobs"));
        seed.Process.WaitForOutput("1 jobs of 'mail' are dropped");
        worker.Run("event", "mail", "real");

        Assert.EndsWith("|real", Assert.Single(AwaitRecorded("jobs", 1)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_run_that_ends_its_agent_is_not_repeated()
    {
        string[] flags = [$"-event-handler=user={Recorder("runs")}; [ $SERF_USER_EVENT != reboot ] || kill -9 $(cat {PathOf("pid")})"];
        Agent agent = Start("a", flags);
        Write("pid", $"{agent.Process.Id}");
        _ = agent.Cli("event", "-coalesce=false", "reboot");
        agent.Process.WaitForExit();

        agent = Restart(agent, flags);
        agent.Process.WaitForOutput("the agent ended during the run");
        agent.Run("event", "-coalesce=false", "note");

        Assert.Equal(["reboot", "note"], AwaitRecorded("runs", 2, TimeSpan.FromSeconds(10)).Select(static run => run.Split('|')[1]));
    }

    [Fact]
    public void No_event_is_repeated_after_a_time_without_the_store()
    {
        Agent sender = Start("a");
        string[] flags = ["-join=" + sender.Gossip, "-event-handler=user=" + Recorder("runs")];
        Agent node = Start("b", flags);
        sender.Run("event", "-coalesce=false", "item", "0");
        AwaitRecorded("runs", 1);
        Stop(node);
        node = Keep(new Agent(Binaries.Peer, "b", node.Address, flags)).Started();
        sender.AwaitStatuses("a=alive b=alive");
        sender.Run("event", "-coalesce=false", "item", "1");
        AwaitRecorded("runs", 2);
        Stop(node);

        Keep(new Agent(Binaries.Ours, "b", node.Address, flags)).Started();
        sender.AwaitStatuses("a=alive b=alive");
        sender.Run("event", "-coalesce=false", "item", "2");

        AwaitRecorded("runs", 3);
        Assert.Equal(["0", "1", "2"], PayloadsOf("item"));
    }

    [Fact]
    public void Without_a_usable_directory_events_run_and_jobs_are_refused()
    {
        Agent agent = StartWith(
            "a",
            new() { [StateHome.Variable] = StateHome.Unusable },
            "-event-handler=user:note=" + Recorder("runs"),
            "-event-handler=one:mail=true");

        agent.Run("event", "-coalesce=false", "note");

        AwaitRecorded("runs", 1);
        Assert.Equal(1, agent.Cli("event", "mail").ExitCode);
        Assert.Single(agent.Process.Lines, static line => line.Text.Contains("Running without an event store", StringComparison.Ordinal));
    }

    [Fact]
    public void A_second_agent_of_the_same_name_starts_without_the_store()
    {
        Start("a");

        Start("a").Process.WaitForOutput("is in use by another agent");
    }

    [Fact]
    public void A_configured_store_replaces_default_ones_as_voters()
    {
        Agent laptop = Start("a");
        Agent other = Start("b", "-join=" + laptop.Gossip);
        laptop.Run("once", "first", "--", "true");
        Agent server = Start("c", "-join=" + laptop.Gossip, "-event-store=" + PathOf("events"));

        Eventually.True("only the server votes", Eventually.Patience, () => server.Run("info").Contains("voters = c\n", StringComparison.Ordinal), () => server.Run("info"));
        laptop.Process.Send(Signal.Kill);
        other.Process.Send(Signal.Kill);

        Assert.Equal("ran\n", server.Run("once", "second", "--", "echo", "ran"));
    }

    [Fact]
    public void Reset_removes_the_stores_of_stopped_agents()
    {
        Dictionary<string, string> home = new() { ["HOME"] = Folder };
        Agent agent = Start("a");
        Assert.Contains("an agent still uses", CliResult.Of(Binaries.Ours, home, ["reset", "-yes"]).Error, StringComparison.Ordinal);
        agent.Run("leave");

        CliResult reset = CliResult.Of(Binaries.Ours, home, ["reset", "-yes"]);

        Assert.Contains(StateHome.StoreOf("a"), reset.Output, StringComparison.Ordinal);
        Assert.False(Directory.Exists(StateHome.StoreOf("a")));
    }

    private static void Stop(Agent agent)
    {
        agent.Process.Send(Signal.Interrupt);
        agent.Process.WaitForExit();
    }

    private Agent StartWith(string name, Dictionary<string, string> environment, params string[] flags) =>
        Keep(new Agent(Binaries.Ours, name, NextAddress(), flags, environment)).Started();

    private Agent Restart(Agent stopped, params string[] flags) =>
        Keep(new Agent(Binaries.Ours, stopped.Name, stopped.Address, flags)).Started();

    private IEnumerable<string> PayloadsOf(string name) =>
        Recorded("runs").Select(static run => run.Split('|')).Where(run => run[1] == name).Select(static run => run[3]);
}
