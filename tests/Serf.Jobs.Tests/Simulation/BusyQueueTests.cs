using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Events;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>
/// A machine is down while a queue finishes jobs that would fill each store several times. No excuse of the checker
/// covers an event that it then misses.
/// </summary>
public sealed class BusyQueueTests
{
    private const int StoreSize = 2 * 1024 * 1024;
    private const int JobSize = 8000;
    private const int RoundCount = 40;
    private const int JobsPerRound = 20;

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(1, false)]
    [InlineData(2, true)]
    [InlineData(3, true)]
    public void A_returning_machine_runs_the_events_between_the_finished_jobs(ulong seed, bool losesPower)
    {
        SimCluster cluster = Form(seed, "user:other=other", out EventWorkload events, out List<string> log);
        Machine absent = cluster.Machines[2];
        absent.Agent!.Stop();
        for (int round = 0; round < RoundCount; round++)
        {
            SimAgent sender = cluster.Machines[round % 2].Agent!;
            events.SendAny(sender);
            SendJobs(cluster, sender);
            if (losesPower && round % 7 == 6)
            {
                sender.Kill(isPowerLost: true);
                cluster.Start(sender.Machine);
                cluster.Run(10);
            }
        }

        cluster.Start(absent);

        // It would take longer if each event waited for the job before it.
        cluster.RunUntil(events.Unfinished, seconds: 20);
        Assert.Null(events.Examine());
        Assert.InRange(SimStore.ReadAll(absent.Agent!.Store!.Events).Count, 0, RoundCount * JobsPerRound / 2);
        Assert.DoesNotContain(log, IsLossWarning);
        Assert.Equal(0, MissedCountOf(absent));
        Assert.DoesNotContain(log, static line => line.Contains("was not found", StringComparison.Ordinal));
        Assert.DoesNotContain(absent.Runs, static run => run.Handler.Contains("mail", StringComparison.Ordinal));
        cluster.Run(5);
        foreach (SimAgent agent in cluster.Agents)
        {
            Assert.Equal(0UL, agent.Store!.Events.Floor);
            Assert.InRange(agent.Store.Events.Size, 0, StoreSize);
        }
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("user=audit", false, true)]
    [InlineData("user:mail=audit", true, true)]
    [InlineData("user:revoke=audit", true, false)]
    public void A_returning_machine_counts_once_the_compacted_jobs_that_it_has_a_handler_for(
        string handler, bool doOthersRestart, bool isLoss)
    {
        SimCluster cluster = Form(seed: 1, handler, out _, out List<string> log);
        Machine absent = cluster.Machines[2];

        // The absent machine has these jobs, so they are no loss.
        SendJobs(cluster, cluster.Machines[0].Agent!);
        cluster.Run(20);
        absent.Agent!.Stop();
        cluster.Run(10);
        if (doOthersRestart)
        {
            Restart(cluster, cluster.Machines[0]);
            Restart(cluster, cluster.Machines[1]);
        }

        for (int round = 1; round < RoundCount; round++)
        {
            SendJobs(cluster, cluster.Machines[0].Agent!);
        }

        cluster.Start(absent);
        cluster.Run(120);

        EventStore store = absent.Agent!.Store!.Events;
        int lackedCount = (RoundCount * JobsPerRound) - (int)store.End;
        Assert.InRange(lackedCount, JobsPerRound, RoundCount * JobsPerRound);
        Assert.Equal(isLoss ? lackedCount : 0, MissedCountOf(absent));
        Assert.Equal(isLoss, log.Exists(IsLossWarning));

        log.Clear();
        Restart(cluster, absent);
        Assert.Equal(0, MissedCountOf(absent));
        Assert.DoesNotContain(log, IsLossWarning);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void No_store_compacts_the_jobs_that_a_handler_of_an_absent_machine_names()
    {
        SimCluster cluster = Form(seed: 1, "user:mail=audit", out _, out _);
        cluster.Machines[2].Agent!.Kill(isPowerLost: false);
        for (int round = 0; round < RoundCount / 2; round++)
        {
            SendJobs(cluster, cluster.Machines[0].Agent!);
        }

        EventStore store = cluster.Machines[1].Agent!.Store!.Events;
        Assert.NotEqual(0UL, store.Start);
        Assert.Equal((int)(store.End - store.Start), SimStore.ReadAll(store).Count);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("user=slow", true)]
    [InlineData("user:revoke=slow", false)]
    public void A_handler_that_is_behind_gets_its_events_and_is_warned_only_if_it_takes_jobs(string slow, bool isWarned)
    {
        SimCluster cluster = Form(seed: 1, slow, out _, out List<string> log);
        cluster.Observers.Add(new SlowFirstRun());
        Machine behind = cluster.Machines[2];
        SimAgent sender = cluster.Machines[0].Agent!;
        Send(sender, "revoke", [1]);
        for (int round = 0; round < RoundCount; round++)
        {
            SendJobs(cluster, sender);
            if (round == RoundCount / 4)
            {
                Send(sender, "revoke", [2]);
            }
        }

        cluster.RunUntil(() => behind.Runs.Exists(static run => run.Event.Payload is [2]) ? null : "it has not run", 300);

        Assert.Equal(isWarned, log.Exists(static line => line.Contains("too far behind", StringComparison.Ordinal)));
    }

    /// <param name="handler">A further handler of the last machine.</param>
    private static SimCluster Form(ulong seed, string handler, out EventWorkload events, out List<string> log)
    {
        SimCluster cluster = new(SimCluster.NewWorld(seed, machineCountMax: 3));
        List<string> lines = [];
        log = lines;
        cluster.World.Log = (_, _, text) => lines.Add(text);
        events = new EventWorkload(cluster);
        for (int slot = 0; slot < 3; slot++)
        {
            Machine machine = cluster.Add();
            events.Equip(machine);
            machine.StoreSize = StoreSize;
            machine.EventSizeMax = Limits.UserEventSizeMax;
            machine.Handlers.Add(slot == 2 ? handler : "one:mail=mail");
        }

        cluster.Machines[2].Handlers.Add($"user:{SentEvent.Plain}=always");
        cluster.Form(3);
        cluster.Run(10);
        return cluster;
    }

    private static bool IsLossWarning(string line) => line.Contains("events were missed", StringComparison.Ordinal);

    private static int MissedCountOf(Machine machine) => machine.Agent!.Host.Serf.Losses()
        .Where(static loss => loss.Key == "missed_events")
        .Sum(static loss => int.Parse(loss.Value, CultureInfo.InvariantCulture));

    private static void Restart(SimCluster cluster, Machine machine)
    {
        machine.Agent!.Kill(isPowerLost: false);
        cluster.Start(machine);
        cluster.Run(20);
    }

    private static void SendJobs(SimCluster cluster, SimAgent sender)
    {
        for (int count = 0; count < JobsPerRound; count++)
        {
            Send(sender, "mail", [.. Enumerable.Range(0, JobSize).Select(_ => (byte)cluster.Random.Below(256))]);
        }

        cluster.Run(3);
    }

    private static void Send(SimAgent sender, string name, byte[] payload) =>
        sender.Send(ByteString.FromText(name), payload, coalesce: false, static (_, error) => Scenarios.Require(error));

    private sealed class SlowFirstRun : AgentObserver
    {
        public override void OnRunStarted(SimRun run)
        {
            if (run.Event.Payload is [1])
            {
                run.Duration = TimeSpan.FromSeconds(RoundCount * 4);
            }
        }
    }
}
