using System;
using System.Collections.Generic;
using Serf.Simulation.Agents;
using Serf.Simulation.Once;
using Xunit;

namespace Serf.Once.Tests;

public sealed class LostVotesTests
{
    private readonly SimCluster _cluster = OnceMachines.NewCluster(seed: 1);

    // The usual log fails a test at any report of damage.
    public LostVotesTests() => _cluster.World.Log = static (_, _, _) => { };

    [Theory]
    [InlineData(1, "n0 has lost its votes")]
    [InlineData(3, "n0, n1, n2 have lost their votes")]
    public void Nodes_that_have_all_lost_their_votes_wait_for_a_reset_also_after_a_restart(int count, string loss)
    {
        Machine[] all = RunKeyAndKill(count);
        StartDamaged(all);
        Assert.Equal(OnceOutcome.NoMajority, Call(all[0], "key").Outcome);

        Array.ForEach(all, static machine => machine.Kill());
        Start(all);
        Assert.Matches($"{loss}. Start a node that has the votes.*-reset-voters", Call(all[0], "key").Detail);

        List<string?> errors = all[0].ResetVoters();
        _cluster.Run(5);
        Assert.Null(Assert.Single(errors));
        Assert.Equal(OnceOutcome.Won, Call(all[^1], "next").Outcome);
    }

    [Fact]
    public void A_node_that_has_lost_its_votes_and_its_members_waits_for_its_cluster()
    {
        Machine[] all = RunKeyAndKill(3);
        all[0].StateFiles.Files.Clear();
        StartDamaged(all[0]);
        Assert.Equal(OnceOutcome.NoMajority, Call(all[0], "key").Outcome);

        Start(all);

        Assert.Equal((OnceOutcome.Taken, OnceOutcome.Won), (Call(all[0], "key").Outcome, Call(all[0], "next").Outcome));
    }

    [Fact]
    public void A_new_node_makes_no_first_set_with_one_that_has_lost_its_votes()
    {
        Machine[] all = RunKeyAndKill(2);
        all[0].WipeStore();
        StartDamaged(all[1]);
        Start(all);

        Assert.Contains("n1 has lost its votes", Call(all[0], "key").Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_call_names_the_voters_that_have_lost_their_votes()
    {
        Machine[] all = RunKeyAndKill(3);
        StartDamaged(all[0], all[1]);
        Start(all);

        Assert.All(all, machine => Assert.StartsWith(
            "1 of 3 voters have answered; n0, n1 have lost their votes. Run 'serf once -reset-voters'.",
            Call(machine, "next").Detail,
            StringComparison.Ordinal));
    }

    private Machine[] RunKeyAndKill(int count)
    {
        while (_cluster.Machines.Count < count)
        {
            _ = _cluster.Add();
        }

        Machine[] all = [.. _cluster.Machines];
        Start(all);
        Assert.Equal(OnceOutcome.Won, Call(all[0], "key").Outcome);
        Array.ForEach(all, static machine => machine.Kill());
        return all;
    }

    private void StartDamaged(params Machine[] machines)
    {
        Array.ForEach(machines, static machine => machine.Votes.Damage());
        Start(machines);
    }

    private void Start(params Machine[] machines)
    {
        Array.ForEach(machines, static machine => machine.Start());
        Array.ForEach(machines, machine => machine.Join(machines));
        _cluster.Run(10);
    }

    private OnceResult Call(Machine machine, string key)
    {
        List<OnceResult> results = machine.Call(key, of: 1);
        _cluster.Run(16);
        return Assert.Single(results);
    }
}
