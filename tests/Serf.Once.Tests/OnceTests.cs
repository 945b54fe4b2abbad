using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Once;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Once.Tests;

public sealed class OnceTests
{
    private readonly SimCluster _cluster = OnceMachines.NewCluster(seed: 1);

    [Fact]
    [Trait("Category", "Long")]
    public void No_key_starts_twice_in_random_worlds_and_a_majority_starts_it()
    {
        ExcuseTally excuses = new();
        for (ulong seed = 1; seed <= 20; seed++)
        {
            OnceWorld world = new(seed);
            Assert.Null(world.Run());
            excuses.Add(world.Excuses);
        }

        Assert.Empty(excuses.Overused());
    }

    [Fact]
    public void A_call_that_expects_the_former_number_of_voters_works_after_a_reset_to_fewer()
    {
        Machine[] machines = Form(6);
        Assert.Equal(OnceOutcome.Won, Call(machines[5], "key", of: 6).Outcome);
        Array.ForEach(machines[..3], machine => machine.Kill());
        Assert.Equal(OnceOutcome.NoMajority, Call(machines[5], "lost", of: 6).Outcome);

        Assert.Null(Reset(machines[5]));

        Assert.Equal(3, machines[5].Set!.Voters.Length);
        Assert.Equal(OnceOutcome.Won, Call(machines[5], "next", of: 6).Outcome);
    }

    [Fact]
    public void A_voter_fetches_again_from_a_source_that_has_become_ready()
    {
        Machine[] old = Form(3);
        (Machine source, Machine added) = (old[0], _cluster.Add());
        Array.ForEach(old[1..], machine => _cluster.Cut(added.Slot, machine.Slot));
        added.Start();
        added.Join([source]);
        for (int step = 0; step < 50_000 && source.Set!.Voters.Length == 3; step++)
        {
            _cluster.Run(0.0001);
        }

        // The new voter fetches from the only node that it reaches, while that one still waits for the others.
        Array.ForEach(old[1..], machine => machine.Agent!.Freeze(0.6));
        _cluster.Run(0.5);
        Assert.Equal(4, added.Set!.Voters.Length);
        Assert.All([source, added], machine => Assert.NotEqual(added.Set!.Epoch, machine.Agent!.Votes!.ReadyEpoch));

        _cluster.Run(1);
        Assert.Equal(added.Set!.Epoch, added.Agent!.Votes!.ReadyEpoch);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void The_checker_notices_votes_that_are_given_before_they_are_on_disk() => Assert.Contains(
        Enumerable.Range(1, 40).Select(seed => new OnceWorld((ulong)seed, disksLie: true).Run() ?? ""),
        failure => failure.Contains("has started twice", StringComparison.Ordinal));

    [Fact]
    public void A_node_alone_is_its_own_voter_unless_the_call_expects_more()
    {
        Machine alone = Form(1)[0];

        Assert.Equal(OnceOutcome.NoMajority, Call(alone, "key", of: 3).Outcome);
        Assert.Equal(OnceOutcome.Won, Call(alone, "key").Outcome);
        Assert.Equal(new OnceResult(OnceOutcome.Taken, "n0"), Call(alone, "key", of: 1));
        Assert.Equal(OnceOutcome.NoMajority, Call(alone, "other", of: 3).Outcome);
    }

    [Fact]
    public void A_key_stays_taken_while_the_cluster_shrinks_to_one_new_node()
    {
        Machine[] old = Form(6);
        Assert.Equal(OnceOutcome.Won, Call(old[5], "key").Outcome);
        Machine last = Form(1)[^1];

        foreach (Machine machine in old)
        {
            machine.Retire();
            _cluster.Run(3);
        }

        Assert.Equal("n6", $"{last.Set}");
        Assert.Equal(new OnceResult(OnceOutcome.Taken, "n5"), Call(last, "key"));
    }

    [Theory]
    [InlineData(NodeLifetime.Unspecified, false)]
    [InlineData(NodeLifetime.Lasting, false)]
    [InlineData(NodeLifetime.Lasting, true)]
    internal void All_voters_can_leave_at_once(NodeLifetime lifetime, bool retires)
    {
        Machine[] all = Form(10, lifetime: lifetime);
        Assert.Equal(OnceOutcome.Won, Call(all[0], "key").Outcome);
        ILookup<bool, Machine> byVote = all.ToLookup(one => all[0].Set!.Has(ByteString.FromText(one.Name)));

        byVote[true].ToList().ForEach(voter => voter.Leave(retires));
        _cluster.Run(20);

        Assert.Equal(OnceOutcome.Taken, Call(byVote[false].First(), "key").Outcome);
        Assert.Equal(OnceOutcome.Won, Call(byVote[false].First(), "other").Outcome);
    }

    [Fact]
    public void Voters_whose_disks_fill_up_are_replaced()
    {
        Machine[] all = Form(7);
        foreach (Machine voter in all.Where(one => all[0].Set!.Has(ByteString.FromText(one.Name))).Take(3).ToList())
        {
            voter.Votes.IsFull = true;
            Assert.Equal(OnceOutcome.Won, Call(all[^1], voter.Name).Outcome);
            _cluster.Run(20);
        }

        Assert.Equal(OnceOutcome.Won, Call(all[^1], "key").Outcome);
    }

    [Fact]
    public void A_member_with_a_full_disk_does_not_become_a_voter()
    {
        Machine full = _cluster.Add();
        full.Votes.IsFull = true;
        full.Start();

        Machine[] all = Form(2);

        Assert.Equal(OnceOutcome.Won, Call(all[^1], "key").Outcome);
        Assert.Equal("n1, n2", $"{all[^1].Set}");
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_call_needs_no_more_packets_in_a_large_cluster()
    {
        Machine caller = Form(80)[^1];
        _cluster.Run(60);
        long before = _cluster.PacketCount;

        List<OnceResult> results = caller.Call("key");
        _cluster.Run(0.05);

        // Three requests and a note to each voter, two answers from each, and the cluster's probes in that time.
        Assert.Equal(OnceOutcome.Won, Assert.Single(results).Outcome);
        Assert.InRange(_cluster.PacketCount - before, 30, 79);
    }

    [Fact]
    public void A_reset_is_refused_until_the_majority_is_gone_and_keeps_the_votes_of_the_living()
    {
        Machine[] machines = Form(5);
        Assert.Equal(OnceOutcome.Won, Call(machines[0], "key").Outcome);
        Assert.Contains("no need", Reset(machines[4]), StringComparison.Ordinal);
        Array.ForEach(machines[..3], machine => machine.Kill());

        Assert.Matches("no answer from n0, n1, n2.*-reset-voters.*run again", Call(machines[4], "next").Detail);
        Assert.Null(Reset(machines[4]));

        Assert.Equal((OnceOutcome.Taken, OnceOutcome.Won), (Call(machines[3], "key").Outcome, Call(machines[3], "next").Outcome));
    }

    [Fact]
    public void A_reset_fails_and_changes_nothing_if_the_last_answer_comes_at_its_timeout()
    {
        Machine[] machines = Form(3);
        VoterSet before = machines[0].Set!;
        List<string?> errors = machines[0].ResetVoters();
        _cluster.Run(0.1);

        machines[0].Agent!.Freeze(10);
        _cluster.Run(11);

        Assert.Equal("the members have not answered in time; try again", Assert.Single(errors));
        Assert.Equal(before.Lineage, machines[0].Set!.Lineage);
    }

    [Fact]
    public void The_keys_of_two_clusters_stay_taken_when_they_are_joined()
    {
        Machine[] all = [.. Enumerable.Range(0, 12).Select(_ => _cluster.Add())];
        Array.ForEach(all, machine => machine.Start());
        Array.ForEach(all[1..6], machine => machine.Join(all[..1]));
        _cluster.Run(5);
        Array.ForEach(all[7..], machine => machine.Join(all[6..7]));
        Assert.Equal((OnceOutcome.Won, OnceOutcome.Won), (Call(all[0], "a").Outcome, Call(all[6], "b").Outcome));

        all[5].Join(all[^1..]);
        _cluster.Run(5);

        Assert.All(all, machine => Assert.Equal(all[0].Set!.Stamp, machine.Set!.Stamp));
        Assert.Equal((OnceOutcome.Taken, OnceOutcome.Taken), (Call(all[11], "a").Outcome, Call(all[5], "b").Outcome));
    }

    [Fact]
    public void A_machine_from_a_cluster_that_is_gone_adopts_the_voters_of_a_working_one()
    {
        Machine[] gone = Form(3);
        Assert.Equal(OnceOutcome.Won, Call(gone[0], "old").Outcome);
        Array.ForEach(gone, machine => machine.Kill());
        Machine[] working = [_cluster.Add(), _cluster.Add(), _cluster.Add()];
        Array.ForEach(working, machine => machine.Start());
        working[0].Join(working);
        _cluster.Run(70);

        gone[0].Start();
        gone[0].Join(working);

        Assert.Equal((OnceOutcome.Won, OnceOutcome.Won), (Call(working[1], "a").Outcome, Call(gone[0], "b").Outcome));
        Assert.Equal(OnceOutcome.Taken, Call(working[2], "old").Outcome);
    }

    [Theory]
    [InlineData(5, 1, 0, false)]
    [InlineData(5, 0, 1, false)]
    [InlineData(70, -1, 0, true)]
    [InlineData(70, 0, -1, true)]
    public void Wrong_clocks_do_not_decide_whether_new_voters_replace_a_minority(
        int ageSeconds, int oldClockHours, int newClockHours, bool isReplaced)
    {
        Machine[] old = Form(3);
        Array.ForEach(old[1..], machine => machine.Kill());
        _cluster.Run(30);
        Machine[] fresh = [_cluster.Add(), _cluster.Add()];
        Array.ForEach(fresh, machine => machine.Start());
        fresh[0].Join(fresh);
        _cluster.Run(ageSeconds);
        ulong expected = (isReplaced ? fresh[0] : old[0]).Set!.Lineage;

        old[0].ClockError = oldClockHours * TimeSpan.MillisecondsPerHour;
        Array.ForEach(fresh, machine => machine.ClockError = newClockHours * TimeSpan.MillisecondsPerHour);
        old[0].Join(fresh);
        _cluster.Run(5);

        Assert.All([old[0], .. fresh], machine => Assert.Equal(expected, machine.Set!.Lineage));
        Assert.Equal(isReplaced ? OnceOutcome.Won : OnceOutcome.NoMajority, Call(fresh[0], "key").Outcome);
    }

    [Theory]
    [InlineData(1, 0, false)]
    [InlineData(0, -1, false)]
    [InlineData(1, 0, true)]
    public void A_founders_wrong_clock_lets_no_new_voters_start_a_key_again(
        int oldClockHours, int newClockHours, bool witnessRestarts)
    {
        Machine[] old = [.. Enumerable.Range(0, 6).Select(_ => _cluster.Add())];
        Array.ForEach(old, machine => machine.ClockError = oldClockHours * TimeSpan.MillisecondsPerHour);
        Array.ForEach(old, machine => machine.Start());
        old[0].Join(old);
        Assert.Equal(OnceOutcome.Won, Call(old[0], "key").Outcome);

        // It knows the voters, and has none of their votes.
        Machine witness = old.Single(machine => !machine.Set!.Has(ByteString.FromText(machine.Name)));
        Machine[] voters = [.. old.Where(machine => machine != witness)];
        Array.ForEach(witnessRestarts ? old : voters, machine => machine.Kill());
        Machine[] fresh = [_cluster.Add(), _cluster.Add()];
        Array.ForEach(fresh, machine => machine.ClockError = newClockHours * TimeSpan.MillisecondsPerHour);
        Array.ForEach(fresh, machine => machine.Start());
        fresh[0].Join(fresh);
        _cluster.Run(3);
        if (witnessRestarts)
        {
            witness.Start();
        }

        witness.Join(fresh);

        Assert.Equal(OnceOutcome.NoMajority, Call(witness, "key").Outcome);
        Array.ForEach(voters, machine => machine.Start());
        witness.Join(voters);
        Assert.Equal(OnceOutcome.Taken, Call(fresh[0], "key").Outcome);
    }

    [Fact]
    public void A_node_that_was_told_to_join_does_not_vote_alone_after_the_loss_of_its_disk()
    {
        Machine wiped = Form(3)[2];
        wiped.Kill();
        wiped.WipeStore();
        _cluster.Isolate(wiped);
        wiped.Start();

        Assert.Contains("has not met its cluster", Call(wiped, "key").Detail, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_period_is_skipped_while_an_earlier_one_runs_on_a_live_node()
    {
        Machine[] machines = Form(6);
        OnceResult first = Call(machines[5], "job@1");
        _cluster.Run(2 * 3600);

        Assert.Equal(new OnceResult(OnceOutcome.Busy, "job@1 is still running on n5"), Call(machines[0], "job@2"));
        Assert.Equal(default, machines[0].Agent!.Votes!.Find(ByteString.FromText("job@2")).Winner);
        machines[5].Report("job@1", first, OnceRunState.Ended);
        Assert.Equal(OnceOutcome.Won, Call(machines[1], "job@2").Outcome);
        machines[1].Kill();
        Assert.Equal(OnceOutcome.Won, Call(machines[2], "job@3").Outcome);
    }

    [Fact]
    public void A_command_that_has_not_started_leaves_its_key_to_one_other_call()
    {
        Machine[] machines = Form(3);
        machines[0].Report("key", Call(machines[0], "key"), OnceRunState.Released);

        Assert.Equal(OnceOutcome.Won, Call(machines[1], "key").Outcome);
        Assert.Equal(new OnceResult(OnceOutcome.Taken, "n1"), Call(machines[2], "key"));
    }

    [Fact]
    public void A_call_that_gives_up_releases_its_key()
    {
        Machine[] all = Form(3);
        ByteString key = ByteString.FromText("key");
        Assert.Empty(all[0].Call("key", waits: () => all[0].Agent!.Votes!.Find(key).Accepted == default));

        Assert.Equal(OnceOutcome.Won, Call(all[1], "key").Outcome);
    }

    [Fact]
    public void Only_the_larger_side_of_a_long_cut_forgets_the_other()
    {
        Machine[] machines = Form(5, reapSeconds: 30);
        _cluster.Isolate(machines[3..]);
        _cluster.Run(180);
        Assert.Equal(2, machines[4].Agent!.Host.Serf.Members().Count);

        Assert.Equal(OnceOutcome.NoMajority, Call(machines[4], "key").Outcome);
        machines[2].Kill();
        Assert.Equal(OnceOutcome.Won, Call(machines[0], "key").Outcome);
    }

    [Fact]
    public void A_voter_that_has_joined_while_the_disk_was_full_is_stored_when_there_is_room()
    {
        Machine first = Form(2)[0];
        first.Votes.IsFull = true;
        _ = Form(1);
        first.Votes.IsFull = false;
        _cluster.Run(10);
        first.Kill();
        first.Start();

        Assert.Equal(2, first.Agent!.Votes!.Voters.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Members_without_a_store_or_a_release_do_not_count(bool hasStore)
    {
        for (int count = 0; count < 6; count++)
        {
            Machine machine = _cluster.Add(hasStore ? OnceMachineKind.Voter : OnceMachineKind.WithoutStore);
            machine.AnnouncedRelease = hasStore ? default : ProgramRelease.Current;
        }

        Machine[] voters = Form(3)[6..];
        voters[2].Kill();

        Assert.Equal(OnceOutcome.Won, Call(voters[0], "key").Outcome);
        voters[1].Kill();
        Assert.StartsWith("1 of 3 voters have answered; no answer from n7, n8.", Call(voters[0], "next").Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_key_stays_taken_when_new_voters_outnumber_the_slow_old_ones()
    {
        Machine[] old = Form(2);
        Assert.Equal(OnceOutcome.Won, Call(old[0], "key").Outcome);
        Machine[] all = Form(5);
        Array.ForEach(old, machine => machine.Agent!.Freeze(0.5));

        Assert.Equal(new OnceResult(OnceOutcome.Taken, "n0"), Call(all[^1], "key"));
    }

    [Fact]
    public void A_call_whose_client_is_gone_leaves_the_key_to_others()
    {
        Machine[] machines = Form(3);
        _cluster.Isolate(machines[0]);
        bool waits = true;
        List<OnceResult> results = machines[0].Call("key", waits: () => waits);
        _cluster.Run(1);
        waits = false;
        _cluster.World.Network.Heal();
        _cluster.Run(5);

        Assert.Empty(results);
        Assert.Equal(OnceOutcome.Won, Call(machines[1], "key").Outcome);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void One_of_fifty_calls_at_the_same_time_wins_without_a_second_round()
    {
        List<OnceResult>[] calls = [.. Form(50).Select(machine => machine.Call("key"))];
        _cluster.Run(0.5);

        Assert.Single(calls.Select(Assert.Single), result => result.Outcome == OnceOutcome.Won);
    }

    // Adds voters, and joins all machines.
    private Machine[] Form(int count, int reapSeconds = 86_400, NodeLifetime lifetime = NodeLifetime.Lasting)
    {
        for (int index = 0; index < count; index++)
        {
            Machine machine = _cluster.Add();
            (machine.ReapTime, machine.Lifetime) = (TimeSpan.FromSeconds(reapSeconds), lifetime);
        }

        _cluster.Machines.ForEach(machine => machine.Start());
        _cluster.Machines.ForEach(machine => machine.Join(_cluster.Machines[..1]));
        _cluster.Run(10);
        return [.. _cluster.Machines];
    }

    private string? Reset(Machine machine)
    {
        List<string?> errors = machine.ResetVoters();
        _cluster.Run(15);
        return Assert.Single(errors);
    }

    private OnceResult Call(Machine machine, string key, int of = 0)
    {
        _cluster.Run(2);
        List<OnceResult> results = machine.Call(key, of);
        _cluster.Run(16);
        return Assert.Single(results);
    }
}
