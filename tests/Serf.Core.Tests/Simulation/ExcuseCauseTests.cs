using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Events;
using Serf.Simulation.Nodes;
using Serf.Simulation.Once;
using Serf.Simulation.Reports;
using Serf.Simulation.Verdicts;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>One fault that needs an excuse many times fails no campaign. The same fault in every world does.</summary>
public sealed class ExcuseCauseTests
{
    private const int UseCount = 10;
    private const int WorldCount = 20;

    [Fact]
    public void A_reset_counts_once_for_all_keys_that_it_frees()
    {
        SimCluster cluster = OnceMachines.NewCluster(seed: 1);
        Machine[] machines = [cluster.Add(), cluster.Add()];
        Array.ForEach(machines, static machine => machine.Start());
        machines[1].Join(machines);
        cluster.Run(5);
        SimHost host = machines[0].Agent!.Host;
        List<VoteStore> books = [machines[0].Agent!.Votes!];
        OnceChecker checker = new(cluster.World, () => [host]);
        StartKeys();
        Assert.Null(checker.Reset(books, hasVanished: static _ => true, isGone: static _ => true));

        StartKeys();

        AssertOnlyRepetitionFails(cluster, OnceChecker.OnceAgainAfterReset);

        void StartKeys() =>
            Assert.All(Enumerable.Range(0, UseCount), key => Assert.Null(checker.Begin($"{key}", host)));
    }

    [Fact]
    public void Two_clusters_count_once_for_all_keys_that_both_run()
    {
        SimCluster cluster = OnceMachines.NewCluster(seed: 1);
        Machine[] machines = [cluster.Add(), cluster.Add()];
        Array.ForEach(machines, static machine => machine.Start());
        SimHost[] hosts = Array.ConvertAll(machines, static machine => machine.Agent!.Host);
        OnceChecker checker = new(cluster.World, () => hosts);

        for (int key = 0; key < UseCount; key++)
        {
            Assert.Null(checker.Begin($"{key}", hosts[key % 2]));
            Assert.Null(checker.Begin($"{key}", hosts[1 - (key % 2)]));
        }

        Assert.Equal(1, cluster.World.Report.Excuses[OnceChecker.OnceAgainInOtherCluster]);
    }

    [Fact]
    public void A_handler_that_is_behind_counts_once_for_all_waits_that_it_outlasts()
    {
        SimCluster cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
        WaitingClients clients = new(cluster) { IsCalm = true };
        cluster.Observers.Add(new EndlessRuns());
        cluster.Add().Handlers.Add($"user:{SentEvent.Plain}=slow");
        _ = cluster.Add();
        cluster.Form(2);
        cluster.Run(3);
        SimAgent agent = cluster.Machines[1].Agent!;

        for (int number = 0; number < UseCount; number++)
        {
            SentEvent sent = new(number, SentEvent.Plain);
            ByteString name = ByteString.FromText(sent.Name);
            agent.Send(name, sent.Payload, coalesce: false, (id, _) => clients.Await(agent, sent, id));
        }

        cluster.Run(3 * Wait.Limit.TotalSeconds);

        Assert.True(cluster.Sights[$"verdict failure in calm: {SentEvent.Plain}"] >= UseCount);
        AssertOnlyRepetitionFails(cluster, VerdictExcuses.WaitReachedItsLimit);
    }

    private static void AssertOnlyRepetitionFails(SimCluster cluster, Excuse excuse)
    {
        ExcuseTally world = cluster.World.Report.Excuses;
        Assert.Equal(1, world[excuse]);
        Assert.DoesNotContain(world.Overused(), IsAboutExcuse);

        ExcuseTally campaign = new();
        for (int count = 0; count < WorldCount; count++)
        {
            campaign.Add(world);
        }

        Assert.Contains(campaign.Overused(), IsAboutExcuse);

        bool IsAboutExcuse(string line) => line.Contains(excuse.Name, StringComparison.Ordinal);
    }

    private sealed class EndlessRuns : AgentObserver
    {
        public override void OnRunStarted(SimRun run) => run.Duration = TimeSpan.FromHours(1);
    }
}
