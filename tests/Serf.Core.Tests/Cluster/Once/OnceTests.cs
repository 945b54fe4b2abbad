using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Simulation.Once;
using Xunit;

namespace Serf.Core.Tests.Cluster.Once;

public sealed class OnceTests
{
    private readonly OnceNetwork _network = new(1);

    [Fact]
    public void No_key_starts_twice_in_random_worlds_and_a_majority_starts_it() =>
        Assert.All(Enumerable.Range(1, 20), seed => Assert.Null(new OnceWorld((ulong)seed).Run()));

    [Fact]
    public void The_checker_notices_votes_that_are_given_before_they_are_on_disk() => Assert.Contains(
        Enumerable.Range(1, 40).Select(seed => new OnceWorld((ulong)seed, disksLie: true).Run() ?? ""),
        failure => failure.Contains("has started twice", StringComparison.Ordinal));

    [Fact]
    public void A_node_that_has_met_nobody_needs_to_be_told_that_it_is_alone()
    {
        OnceMachine alone = Form(1)[0];

        Assert.Equal(
            new OnceResult(OnceOutcome.NoMajority, "1 of 2 voters have answered; a node alone needs -of=1"),
            Call(alone, "key"));
        Assert.Equal(new OnceResult(OnceOutcome.Won, "n0"), Call(alone, "key", of: 1));
        Assert.Equal(new OnceResult(OnceOutcome.Taken, "n0"), Call(alone, "key", of: 1));
    }

    [Fact]
    public void Restarted_nodes_and_one_that_joins_them_count_the_voters_that_they_do_not_see()
    {
        OnceMachine[] machines = Form(7);
        Array.ForEach(machines, machine => machine.Kill());
        Array.ForEach(machines[..2], machine => machine.Start());
        machines[0].Join(machines[..2]);
        OnceMachine fresh = _network.Add();
        fresh.Start();
        fresh.Join(machines[..1]);

        Assert.Equal("3 of 8 voters have answered; no answer from n2, n3, n4, n5, n6", Call(machines[0], "a").Detail);
        Assert.StartsWith("3 of 8 voters have answered; other", Call(fresh, "a").Detail, StringComparison.Ordinal);

        foreach (OnceMachine gone in machines[2..5])
        {
            byte[] name = System.Text.Encoding.UTF8.GetBytes(gone.Name);
            fresh.Process!.Enter(node => node.BeginForceLeave(name, prune: false, (_, _, _) => { }, _network.Now));
        }

        Assert.Equal(OnceOutcome.Won, Call(machines[0], "a").Outcome);
    }

    [Fact]
    public void Only_the_larger_side_of_a_long_cut_forgets_the_other()
    {
        OnceMachine[] machines = Form(5, reapSeconds: 30);
        (machines[3].Side, machines[4].Side) = (1, 1);
        _network.Run(180);
        Assert.Equal(2, machines[4].Process!.Node.Members().Count);

        Assert.Equal(OnceOutcome.NoMajority, Call(machines[4], "key").Outcome);
        machines[2].Kill();
        Assert.Equal(OnceOutcome.Won, Call(machines[0], "key").Outcome);
    }

    [Fact]
    public void A_voter_that_has_joined_while_the_disk_was_full_is_stored_when_there_is_room()
    {
        OnceMachine first = Form(2)[0];
        first.DiskFault = "no space left on device";
        _ = Form(1);
        first.DiskFault = null;
        _network.Run(10);
        first.Kill();
        first.Start();

        Assert.Equal(2, first.Process!.Votes!.Voters.Count);
    }

    [Theory]
    [InlineData(OnceMachineKind.WithoutStore)]
    [InlineData(OnceMachineKind.EarlierRelease)]
    public void Members_that_cannot_vote_do_not_count(OnceMachineKind kind)
    {
        _ = Enumerable.Range(0, 6).Select(_ => _network.Add(kind)).ToList();
        OnceMachine[] voters = Form(3)[6..];
        voters[2].Kill();

        Assert.Equal(OnceOutcome.Won, Call(voters[0], "key").Outcome);
        voters[1].Kill();
        Assert.Equal("1 of 3 voters have answered; no answer from n7, n8", Call(voters[0], "next").Detail);
    }

    [Fact]
    public void A_key_stays_taken_when_new_voters_outnumber_the_slow_old_ones()
    {
        OnceMachine[] old = Form(2);
        Assert.Equal(OnceOutcome.Won, Call(old[0], "key").Outcome);
        OnceMachine[] all = Form(5);
        Array.ForEach(old, machine => machine.Process!.Freeze(0.5));

        Assert.Equal(new OnceResult(OnceOutcome.Taken, "n0"), Call(all[^1], "key"));
    }

    [Fact]
    public void A_call_whose_client_is_gone_leaves_the_key_to_others()
    {
        OnceMachine[] machines = Form(3);
        machines[0].Side = 1;
        bool waits = true;
        List<OnceResult> results = machines[0].Call("key", waits: () => waits);
        _network.Run(1);
        (waits, machines[0].Side) = (false, 0);
        _network.Run(5);

        Assert.Empty(results);
        Assert.Equal(OnceOutcome.Won, Call(machines[1], "key").Outcome);
    }

    [Fact]
    public void One_of_fifty_calls_at_the_same_time_wins_without_a_second_round()
    {
        List<OnceResult>[] calls = [.. Form(50).Select(machine => machine.Call("key"))];
        _network.Run(0.5);

        Assert.Single(calls.Select(Assert.Single), result => result.Outcome == OnceOutcome.Won);
    }

    // Adds voters, and joins all machines.
    private OnceMachine[] Form(int count, int reapSeconds = 86_400)
    {
        for (int index = 0; index < count; index++)
        {
            _network.Add().ReapTime = TimeSpan.FromSeconds(reapSeconds);
        }

        _network.Machines.ForEach(machine => machine.Start());
        _network.Machines.ForEach(machine => machine.Join(_network.Machines[..1]));
        _network.Run(10);
        return [.. _network.Machines];
    }

    private OnceResult Call(OnceMachine machine, string key, int of = 0)
    {
        _network.Run(2);
        List<OnceResult> results = machine.Call(key, of);
        _network.Run(16);
        return Assert.Single(results);
    }
}
