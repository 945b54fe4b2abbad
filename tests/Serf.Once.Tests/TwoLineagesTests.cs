using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Simulation.Agents;
using Serf.Simulation.Once;
using Xunit;

namespace Serf.Once.Tests;

/// <summary>Two clusters with voters of their own meet while their nodes know only some of the members.</summary>
public sealed class TwoLineagesTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_older_lineage_keeps_its_voters_when_a_restarted_voter_of_the_other_arrives_alone(ulong seed)
    {
        SimCluster cluster = OnceMachines.NewCluster(seed);
        Machine[] older = Form(cluster, 15);
        Machine[] younger = Form(cluster, 10);
        VoterSet expected = older[0].Set!;

        // Without an age or a live majority, the younger lineage seems to be the one whose keys nobody can fetch.
        Array.ForEach(younger, static machine => machine.Kill());
        Array.ForEach(younger, static machine => machine.Start());
        younger[0].Join(older[..1]);
        cluster.Run(0.5);
        younger[0].Join(younger);
        cluster.Run(10);

        Assert.All([.. older, .. younger], machine => Assert.Equal(expected.Lineage, machine.Set!.Lineage));
        Assert.All(expected.Voters, voter => Assert.True(older[0].Set!.Has(voter), $"{voter.Name} has lost its place"));
        Assert.Equal(OnceOutcome.Won, Call(cluster, younger[0], "key"));
        Assert.Equal(OnceOutcome.Taken, Call(cluster, older[0], "key"));
    }

    [Fact]
    public void Voters_that_are_about_to_give_way_start_no_key_of_the_other_lineage()
    {
        SimCluster cluster = OnceMachines.NewCluster(seed: 1);
        Machine[] old = Form(cluster, 5);
        Assert.Equal(OnceOutcome.Won, Call(cluster, old[0], "key"));
        Machine[] fresh = Form(cluster, 3, clockError: -TimeSpan.MillisecondsPerHour);

        old[0].Join(fresh);
        cluster.Run(1);

        Assert.Equal(OnceOutcome.Taken, Call(cluster, fresh[0], "key"));
        Assert.All(fresh, machine => Assert.Equal(old[0].Set!.Lineage, machine.Set!.Lineage));
    }

    private static Machine[] Form(SimCluster cluster, double seconds, long clockError = 0)
    {
        Machine[] machines = [.. Enumerable.Range(0, 3).Select(_ => cluster.Add())];
        Array.ForEach(machines, machine => machine.ClockError = clockError);
        Array.ForEach(machines, static machine => machine.Start());
        machines[0].Join(machines);
        cluster.Run(seconds);
        return machines;
    }

    private static OnceOutcome Call(SimCluster cluster, Machine machine, string key)
    {
        List<OnceResult> results = machine.Call(key);
        cluster.Run(16);
        return Assert.Single(results).Outcome;
    }
}
