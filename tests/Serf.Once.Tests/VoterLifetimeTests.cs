using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Simulation.Agents;
using Serf.Simulation.Once;
using Xunit;

namespace Serf.Once.Tests;

public sealed class VoterLifetimeTests
{
    private readonly SimCluster _cluster = OnceMachines.NewCluster(seed: 1);

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(6)]
    public void The_servers_that_stopped_first_are_a_majority_when_they_return(int count)
    {
        Machine[] servers = Form(count);
        Assert.Equal(OnceOutcome.Won, Call(servers[0], "monday").Outcome);
        Stop(servers);

        Start(servers[..VoterSet.MajorityOf(count)]);

        Assert.Equal(OnceOutcome.Taken, Call(servers[1], "monday").Outcome);
        Assert.Equal(OnceOutcome.Won, Call(servers[1], "tuesday").Outcome);
    }

    [Theory]
    [InlineData(NodeLifetime.Lasting, false, "n0, n1, n2, n3")]
    [InlineData(NodeLifetime.Lasting, true, "n0, n1, n2, n3")]
    [InlineData(NodeLifetime.Unspecified, false, "n0, n1")]
    [InlineData(NodeLifetime.Unspecified, true, "n0, n1, n3")]
    [InlineData(NodeLifetime.Ephemeral, false, "n0, n1")]
    internal void Only_lasting_voters_keep_their_places(NodeLifetime lifetime, bool crashes, string voters)
    {
        Machine[] all = Form(4, lifetime);
        foreach (Machine machine in all[2..])
        {
            (crashes ? machine.Kill : (Action)(() => machine.Leave()))();
            _cluster.Run(40);
        }

        Assert.Equal(voters, $"{all[0].Set}");
    }

    [Fact]
    public void The_set_shrinks_for_a_retirement_and_for_the_removal_of_a_stopped_server()
    {
        Machine[] servers = Form(5);
        Stop(servers[3], servers[4]);

        servers[0].Remove(servers[4], prune: true);
        _cluster.Run(3);
        Assert.Equal("n0, n1, n2, n3", $"{servers[0].Set}");

        servers[2].Retire();
        _cluster.Run(10);
        Assert.Equal("n0, n1, n3", $"{servers[0].Set}");
        Assert.Equal(OnceOutcome.Won, Call(servers[0], "key").Outcome);
    }

    [Fact]
    public void A_voter_that_retires_waits_for_one_that_restarts_if_the_set_would_need_a_reset()
    {
        Machine[] servers = Form(4);
        Stop(servers[2], servers[3]);
        servers[0].Retire();
        _cluster.Run(10);
        Assert.Equal("n0, n1, n2, n3", $"{servers[1].Set}");
        Start(servers[2]);

        servers[1].Retire();
        _cluster.Run(2);
        Start(servers[3]);
        _cluster.Run(10);

        Assert.Equal(OnceOutcome.Won, Call(servers[2], "key").Outcome);
    }

    [Fact]
    public void A_voter_that_retires_just_after_its_start_waits_for_the_voters_that_it_has_not_met()
    {
        Machine[] servers = Form(4);
        Stop(servers);
        servers[0].Start();
        servers[1].Start();
        servers[0].Join([servers[1]]);
        _cluster.Run(0.2);

        servers[0].Retire();
        _cluster.Run(1.5);
        Start(servers[2]);

        Assert.Equal("n1, n2, n3", $"{servers[1].Set}");
        Assert.Equal(OnceOutcome.Won, Call(servers[2], "key").Outcome);
    }

    [Fact]
    public void No_replacement_leaves_the_majority_to_voters_that_retire()
    {
        Machine[] servers = Form(7);
        VoterSet first = servers[0].Set!;
        Machine[] voters = [.. servers.Where(server => first.Voters.Any(voter => $"{voter.Name}" == server.Name))];

        voters[4].Leave();
        voters[3].Retire();
        voters[2].Retire();
        _cluster.RunUntil(() => voters[0].Set!.Epoch > first.Epoch ? null : "the set is the same", step: 0.001);

        Assert.Equal(4, voters[0].Set!.Voters.Length);
        Assert.Contains(voters[0].Set!.Voters, voter => $"{voter.Name}" == voters[4].Name);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_dead_voter_that_was_removed_loses_its_place_before_one_that_restarts(bool isDeathNoticed)
    {
        Machine[] servers = Form(7);
        VoterSet first = servers[0].Set!;
        Machine[] voters = [.. servers.Where(server => first.Voters.Any(voter => $"{voter.Name}" == server.Name))];
        (Machine restarting, Machine dead) = (voters[3], voters[4]);

        // Without a refused packet, the others still list it as leaving.
        dead.RefusesWhenDown = isDeathNoticed;
        dead.Kill();
        voters[0].Remove(dead, prune: isDeathNoticed);
        restarting.Leave();
        _cluster.RunUntil(() => voters[0].Set!.Epoch > first.Epoch ? null : "the set is the same", step: 0.001);

        Assert.Equal(string.Join(", ", voters[..4].Select(static voter => voter.Name)), $"{voters[0].Set}");
    }

    [Fact]
    public void A_replacement_in_progress_is_withdrawn_when_a_second_voter_retires()
    {
        Machine[] servers = Form(7);
        VoterSet first = servers[0].Set!;
        Machine[] voters = [.. servers.Where(server => first.Voters.Any(voter => $"{voter.Name}" == server.Name))];
        voters[4].Leave();
        voters[3].Retire();
        _cluster.RunUntil(
            () => voters[0].Agent!.Votes!.Find(default) == default ? "no change is proposed" : null, step: 0.0001);

        // The promises of the others arrive after the proposer has begun to retire.
        Array.ForEach(voters[1..], static voter => voter.Agent?.Freeze(0.05));
        voters[0].Retire();
        _cluster.RunUntil(() => voters[1].Set!.Epoch > first.Epoch ? null : "the set is the same", step: 0.001);

        Assert.Equal(4, voters[1].Set!.Voters.Length);
        Assert.Contains(voters[1].Set!.Voters, voter => $"{voter.Name}" == voters[4].Name);
    }

    [Fact]
    public void No_replacement_counts_on_a_voter_that_has_died_since_its_last_answer()
    {
        Machine[] voters = VotersAmong(Form(7));
        voters[4].Leave();
        _cluster.RunUntil(
            () => voters[0].Agent!.Votes!.Find(default) == default ? "no change is proposed" : null, step: 0.0001);

        // The first two and the last can decide the removal of the last, which leaves two of four.
        voters[2].Kill();
        voters[3].Kill();
        _cluster.RunUntil(() => voters[4].Agent is null ? null : "it does not stop");
        Start(voters[4]);

        Assert.Equal(OnceOutcome.Won, Call(voters[0], "key").Outcome);
    }

    [Theory]
    [InlineData(0.4, 30)]
    [InlineData(1.2, 60)]
    public void Proposers_do_not_outbid_each_other_for_ever_if_a_change_needs_a_slow_disk(double sync, int seconds)
    {
        Machine[] servers = Form(7);
        Machine[] voters = VotersAmong(servers);
        Array.ForEach(voters[2..4], one => (one.Votes.WriteSecondsMin, one.Votes.WriteSecondsMax) = (sync, sync));

        voters[4].Leave();
        _cluster.Run(seconds);

        Assert.Equal(5, voters[0].Set!.Voters.Length);
        Assert.DoesNotContain(voters[4], VotersAmong(servers));
    }

    [Fact]
    public void An_interrupted_removal_of_a_voter_that_is_back_waits_while_it_would_cost_the_majority()
    {
        Machine[] servers = FormWithInterruptedRemovalOfLast();
        List<string> warnings = [];
        _cluster.World.Log = (host, _, text) =>
            warnings.AddRange(text.Contains("cannot change", StringComparison.Ordinal) ? [$"{host.Name} {text}"] : []);
        Stop(servers[1], servers[2]);

        servers[0].Remove(servers[1], prune: true);
        _cluster.Run(30);

        Assert.Equal(OnceOutcome.Won, Call(servers[3], "monday").Outcome);
        Assert.Contains(
            "n0 serf: Once: the voters cannot change: an interrupted change to n0, n1, n2, n3 comes first, and would "
            + "leave no majority; no answer from n1, n2",
            warnings);
        Assert.Distinct(warnings);

        Start(servers[2]);
        Assert.Equal("n0, n2, n3, n4", $"{servers[0].Set}");
        Assert.Equal(OnceOutcome.Taken, Call(servers[4], "monday").Outcome);
    }

    [Fact]
    public void A_voter_without_its_votes_is_named_if_it_blocks_an_interrupted_removal_and_a_reset_ends_that()
    {
        Machine[] servers = FormWithInterruptedRemovalOfLast();
        Assert.Equal(OnceOutcome.Won, Call(servers[3], "monday").Outcome);
        List<string> log = [];
        _cluster.World.Log = (_, _, text) => log.Add(text);
        BlockedChanges blocked = new(_cluster);
        Stop(servers[1], servers[2]);
        servers[1].WipeStore();
        Start(servers[1]);
        servers[0].Remove(servers[2], prune: true);
        _cluster.Run(30);
        Assert.Contains(
            "serf: Once: the voters cannot change: an interrupted change to n0, n1, n2, n3 comes first, and would "
            + "leave no majority; n1 has lost its votes; no answer from n2",
            log);

        blocked.Mend([servers[0], servers[1], servers[3], servers[4]]);

        Assert.Equal("n0, n1, n3, n4", $"{servers[0].Set}");
        Assert.Equal(OnceOutcome.Taken, Call(servers[1], "monday").Outcome);
    }

    [Fact]
    public void An_interrupted_removal_that_leaves_a_majority_delays_no_other_change()
    {
        Machine[] servers = FormWithInterruptedRemovalOfLast();
        ulong epoch = (ulong)servers[0].Set!.Epoch;
        Stop(servers[1]);

        servers[0].Remove(servers[1], prune: true);
        _cluster.Run(5);

        // The last server is removed and added again.
        Assert.Equal(epoch + 3, (ulong)servers[0].Set!.Epoch);
        Assert.Equal("n0, n2, n3, n4", $"{servers[0].Set}");
    }

    [Fact]
    public void A_call_that_only_its_own_node_has_accepted_does_not_release_the_winner()
    {
        Machine[] servers = Form(3);

        // The promises come back, and the requests to accept are lost.
        List<OnceResult> lost = servers[0].Call("key");
        _cluster.Run(0.0001);
        _cluster.Cut(0, 1, seconds: 40);
        _cluster.Cut(0, 2, seconds: 40);
        _cluster.Run(1);
        _cluster.Isolate([0], seconds: 39);
        Assert.Equal(OnceOutcome.Won, Call(servers[1], "key").Outcome);
        _cluster.Run(60);
        Assert.Equal(OnceOutcome.NoMajority, Assert.Single(lost).Outcome);

        Assert.Equal(OnceOutcome.Taken, Call(servers[0], "key").Outcome);
    }

    [Fact]
    public void A_slow_server_stays_a_voter_while_another_one_stops()
    {
        Machine[] servers = Form(3);
        servers[1].Agent!.Freeze(1.5);

        Stop(servers[2]);

        Assert.Equal("n0, n1, n2", $"{servers[0].Set}");
    }

    [Fact]
    public void Spare_servers_replace_the_voters_that_stop()
    {
        Machine[] servers = Form(7);
        Machine[] voters = [.. servers.Where(one => $"{one.Set}".Contains(one.Name, StringComparison.Ordinal))];

        Stop(voters[..3]);

        Assert.Equal(OnceOutcome.Won, Call(voters[4], "key").Outcome);
        Assert.Equal(5, voters[4].Set!.Voters.Length);
    }

    [Fact]
    public void A_stopped_server_takes_the_place_of_one_that_retires_also_after_a_restart_of_the_others()
    {
        _ = Form(5);
        Machine[] servers = Form(1);
        Stop([servers[5], .. servers[..5]]);
        Start(servers[..5]);
        servers[4].Retire();
        _cluster.Run(10);
        Stop(servers[..4]);

        Start(servers[0], servers[1], servers[5]);

        Assert.Equal(OnceOutcome.Won, Call(servers[5], "key").Outcome);
    }

    [Fact]
    public void Ephemeral_nodes_vote_only_while_there_is_no_server()
    {
        Machine runner = Form(6, NodeLifetime.Ephemeral)[0];
        Assert.Equal(OnceOutcome.Won, Call(runner, "key").Outcome);

        Machine server = Form(1)[^1];
        Assert.Equal("n6", $"{runner.Set}");
        Stop(server);
        Assert.Equal("n6", $"{runner.Set}");

        Start(server);
        server.Retire();
        _cluster.Run(10);
        Assert.Equal(5, runner.Set!.Voters.Length);
        Assert.Equal(OnceOutcome.Taken, Call(runner, "key").Outcome);
    }

    [Fact]
    public void A_server_does_not_remember_the_ephemeral_nodes_that_have_vanished()
    {
        Machine server = Form(2)[0];
        Array.ForEach(Form(3, NodeLifetime.Ephemeral)[2..], machine => machine.Kill());
        _cluster.Run(60);

        Assert.Equal("n1", $"{Assert.Single(server.Agent!.Votes!.Voters)}");
    }

    [Fact]
    public void A_blocked_node_names_the_missing_voters_also_after_its_restart()
    {
        Machine[] servers = Form(3);
        Stop(servers[2]);
        Assert.Null(MissingAt(servers[0]));
        Stop(servers[1], servers[0]);

        Start(servers[0]);

        Assert.Equal("n1, n2", MissingAt(servers[0]));
        Assert.Matches(
            @"no answer from n1, n2\. n1 stopped \d+s ago, n2 stopped \d+s ago\. Start them again\. If",
            Call(servers[0], "key").Detail);
        Start(servers[1]);
        Assert.Null(MissingAt(servers[0]));
    }

    private static string? MissingAt(Machine machine) =>
        machine.Agent!.Host.Serf.Once.Stats().FirstOrDefault(one => one.Key == "missing_voters").Value;

    // Adds machines, and joins all.
    private Machine[] Form(int count, NodeLifetime lifetime = NodeLifetime.Lasting)
    {
        for (int index = 0; index < count; index++)
        {
            _cluster.Add().Lifetime = lifetime;
        }

        Start([.. _cluster.Machines]);
        return [.. _cluster.Machines];
    }

    private static Machine[] VotersAmong(Machine[] servers)
    {
        VoterSet set = Array.Find(servers, static server => server.Agent is not null)!.Set!;
        return Array.FindAll(servers, server => set.Voters.Any(voter => $"{voter.Name}" == server.Name));
    }

    // The power fails when only the first of five voters has accepted the removal of the last. All start again.
    private Machine[] FormWithInterruptedRemovalOfLast()
    {
        _ = Form(4);
        Machine[] servers = Form(1, NodeLifetime.Unspecified);
        servers[4].Leave();
        _cluster.RunUntil(
            () => servers[0].Agent!.Votes!.Find(default) == default ? "no change is proposed" : null, step: 0.0001);
        Array.ForEach(servers[1..], other => _cluster.Cut(0, other.Slot, seconds: 1));
        _cluster.Run(0.05);
        Array.ForEach(servers, static server => server.Kill());
        _cluster.Run(2);
        Start(servers);

        Assert.Equal("n0, n1, n2, n3, n4", $"{servers[0].Set}");
        Assert.Equal("n4", $"{servers[0].Agent!.Votes!.Find(default).Winner.Node}");
        return servers;
    }

    private void Start(params Machine[] machines)
    {
        Array.ForEach(machines, machine => machine.Start());
        Array.ForEach(machines, machine => machine.Join(_cluster.Machines));
        _cluster.Run(10);
    }

    private void Stop(params Machine[] machines)
    {
        foreach (Machine machine in machines)
        {
            machine.Leave();
            _cluster.RunUntil(() => machine.Agent is null ? null : "it does not stop");
        }

        _cluster.Run(5);
    }

    private OnceResult Call(Machine machine, string key)
    {
        List<OnceResult> results = machine.Call(key);
        _cluster.Run(16);
        return Assert.Single(results);
    }
}
