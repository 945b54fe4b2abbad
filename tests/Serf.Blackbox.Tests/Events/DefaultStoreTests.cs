using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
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
    public void A_returning_node_runs_each_missed_event_in_the_order_of_its_sender()
    {
        Agent sender = Start("a");
        string[] flags = ["-join=" + sender.Gossip, "-event-handler=user=" + Recorder("runs")];
        Agent worker = Start("b", flags);
        sender.Run("event", "-coalesce=false", "item", "0");
        AwaitRecorded("runs", 1);
        Stop(worker);
        sender.Run("event", "purge", "1");
        sender.Run("event", "purge", "2");
        sender.Run("event", "deploy", "3");
        sender.Run("event", "-coalesce=false", "migrate", "4");

        Restart(worker, flags);

        Assert.Equal(["0", "1", "2", "3", "4"], AwaitRecorded("runs", 5).Select(static run => run.Split('|')[3]));
    }

    [Fact]
    public void A_stop_waits_for_the_running_handler_and_each_waiting_event_runs_after_the_start()
    {
        string handler = $"-event-handler=user={Recorder("runs")}; [ $SERF_USER_EVENT != apply ] || {{ sleep 6; touch {PathOf("done")}; }}";
        Agent agent = Start("a", handler);
        agent.Run("event", "-coalesce=false", "apply");
        AwaitRecorded("runs", 1);
        agent.Run("event", "purge", "1");
        Thread.Sleep(TimeSpan.FromSeconds(1.5));
        agent.Run("event", "purge", "2");

        agent.Process.Send(Signal.Terminate);
        agent.Process.WaitForExit();

        Assert.True(File.Exists(PathOf("done")));
        Restart(agent, handler);
        AwaitRecorded("runs", 3);
        Assert.Equal(["1", "2"], PayloadsOf("purge"));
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
    [InlineData(true, false, 3)]
    [InlineData(true, true, 2)]
    [InlineData(false, true, 2)]
    [InlineData(false, false, 2)]
    public void A_join_fails_if_its_replay_in_another_cluster_would_be_short(bool hasStore, bool hasMemberWithStore, int time)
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
        Assert.Contains($"cannot replay the events before Lamport time {time},", join.Error, StringComparison.Ordinal);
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

    [Fact]
    public void A_hung_script_delays_the_stop_for_a_limited_time_and_the_next_agent_waits_for_it()
    {
        string handler = $"-event-handler=user={Recorder("runs")}; while [ $SERF_USER_LTIME = 1 ] && [ -d {Folder} ]; do sleep 0.1; done";
        Agent agent = Start("a", handler);
        agent.Run("event", "-coalesce=false", "item", "hang");
        agent.Run("event", "-coalesce=false", "item", "waiting");
        AwaitRecorded("runs", 1);
        Stop(agent);

        agent = Restart(agent, handler);

        Eventually.True("it names the script", Eventually.Patience, () => agent.Run("handlers").Contains("of an earlier agent", StringComparison.Ordinal), () => agent.Run("handlers"));
        Assert.Equal(["hang"], PayloadsOf("item"));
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

    [Theory]
    [InlineData("user", "reboot reboot note")]
    [InlineData("user,no-repeat", "reboot note")]
    public void A_run_that_ends_its_agent_is_repeated_once_unless_the_handler_forbids_it(string filter, string expected)
    {
        string[] flags = [$"-event-handler={filter}={Recorder("runs")}; [ $SERF_USER_EVENT$SERF_EVENT_ATTEMPT != reboot1 ] || kill -9 $(cat {PathOf("pid")})"];
        Agent agent = Start("a", flags);
        Write("pid", $"{agent.Process.Id}");
        _ = agent.Cli("event", "-coalesce=false", "reboot");
        agent.Process.WaitForExit();

        agent = Restart(agent, flags);
        agent.Process.WaitForOutput("the agent ended during the run");
        agent.Run("event", "-coalesce=false", "note");

        Assert.Equal(expected, string.Join(' ', AwaitRecorded("runs", expected.Split(' ').Length).Select(static run => run.Split('|')[1])));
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
    public void Without_a_usable_directory_events_run_and_every_member_has_the_alarm()
    {
        Agent other = Start("b");
        Agent off = Start("c", "-event-store=off", "-join=" + other.Gossip);
        Agent agent = StartWith(
            "a", new() { [StateHome.Variable] = StateHome.Unusable }, "-join=" + other.Gossip, "-event-handler=user:note=" + Recorder("runs"));

        agent.Run("event", "-coalesce=false", "note");

        AwaitRecorded("runs", 1);
        Assert.All([agent, other, off], static one => Eventually.True(
            "the alarm", Eventually.Patience, () => one.Cli("top").Output.Contains("a is running without an event store\n- create /proc/none", StringComparison.Ordinal), () => one.Cli("top").Output));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void An_agent_for_jobs_or_commands_does_not_start_without_a_usable_directory(bool takesCommands, bool isCheck)
    {
        string key = Convert.ToBase64String(Enumerable.Repeat((byte)9, 32).ToArray());
        string signer = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("anna.key")).Output.Trim();
        string config = Write("agent.json", takesCommands
            ? $$"""{"encrypt_key": "{{key}}", "run_signers": ["anna:{{signer}}"]}"""
            : """{"event_handlers": ["one:mail=true"]}""");
        string address = NextAddress();
        string[] arguments = ["agent", $"-check={isCheck}", "-node=a", "-bind=" + address, $"-rpc-addr={address}:{Agent.RpcPort}", "-config-file=" + config];

        CliResult result = CliResult.Of(Binaries.Ours, new Dictionary<string, string> { [StateHome.Variable] = Write("file", "") }, arguments);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains($"create {PathOf("file")}/serf/stores/a: not a directory", result.Error, StringComparison.Ordinal);
        Assert.Contains(takesCommands ? "because run_signers needs an event store" : "because one: handlers need an event store", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_check_of_a_worker_creates_no_store_and_passes_while_the_worker_runs()
    {
        string[] check = ["agent", "-check", "-node=a", "-bind=127.0.0.1", "-event-handler=one:mail=true"];

        Assert.Equal(0, CliResult.Of(Binaries.Ours, check).ExitCode);
        Assert.Empty(Directory.GetFileSystemEntries(StateHome.Current));
        Start("a", check[^1]);
        Assert.Equal(0, CliResult.Of(Binaries.Ours, check).ExitCode);
    }

    [Fact]
    public void A_writable_home_of_another_owner_is_used()
    {
        Require.Superuser();
        File.SetUnixFileMode(StateHome.Current, (UnixFileMode)0b111_111_111);
        TestUser.Begin(Folder);

        Agent agent = StartWith("a", new() { [StateHome.Variable] = "", ["HOME"] = StateHome.Current });

        agent.Process.WaitForOutput($"Storing events in {StateHome.Current}/.local/state/serf/stores/a");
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
