using System;
using Serf.Primitives;
using Serf.Simulation;
using Serf.Simulation.Agents;
using Serf.Simulation.Checkers;
using Serf.Simulation.Nodes;
using Serf.Simulation.Once;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>The checkers excuse only what the simulator's own record of meetings and syncs allows.</summary>
public sealed class OwnRecordTests
{
    private readonly ExcuseTally _excuses = new();
    private readonly StoreMeetings _meetings = new();

    [Fact]
    public void A_late_store_takes_nothing_from_the_common_past_of_the_others()
    {
        _meetings.Meet("a", "b")(10);
        _meetings.Meet("b", "c")(20);
        _meetings.Meet("late", "c")(500);

        Assert.Equal([10UL, 20UL, 500UL], ((string[])["b", "c", "late"]).Select(store => _meetings.Since("a", store)));
        Assert.Equal(ulong.MaxValue, _meetings.Since("a", "stranger"));
    }

    [Theory]
    [InlineData(1, "event 1 came after event 2 of the same sender")]
    [InlineData(2, null)]
    public void Events_from_before_a_cut_must_be_in_order_unless_the_stores_had_not_met(ulong metAt, string? complaint)
    {
        Instant now = SimWorld.Origin;
        StoredEventChecker checker = new(isOrdered: true, _meetings, _excuses)
        {
            FloorOf = static _ => 0,
            WholeSince = () => now + TimeSpan.FromSeconds(1),
            Knows = static (_, _) => true,
        };
        _meetings.Meet("sender", "node")(metAt);
        checker.Send(1, "sender", now);
        checker.Send(2, "sender", now);
        Assert.Null(checker.Deliver("node", new StoredArrival(0, 2, 2), isMerging: false, now));

        Assert.Equal(complaint, checker.Deliver("node", new StoredArrival(1, 1, 1), isMerging: false, now));
        Assert.Equal(complaint is null ? 1 : 0, _excuses[NodeExcuses.OutOfOrderBeforeMeeting]);
    }

    [Fact]
    public void A_power_failure_forgives_a_repeat_but_no_run_that_is_owed_or_was_cut_short()
    {
        HandlerChecker checker = new(_excuses);
        checker.Sync("all");
        Assert.Null(Begin(1));
        End(1);
        Assert.Null(Begin(2));
        checker.Owe("all", 3);

        checker.LosePower();

        foreach (int number in (int[])[1, 2, 3])
        {
            Assert.Equal($"handler all has not run for event {Math.Max(number, 2)}", Unhandled());
            Assert.Null(Begin(number));
            End(number);
        }

        Assert.Null(Unhandled());
        Assert.Equal(1, _excuses[NodeExcuses.AgainAfterPowerFailure]);

        string? Begin(int number) => checker.Begin("all", number, 0, isOnce: false, TimeSpan.FromMinutes(1));

        string? Unhandled() => checker.Unhandled(static _ => true, _excuses);

        void End(int number)
        {
            checker.EndProcess("all");
            checker.End("all", number, isDone: true);
        }
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Only_a_failed_sync_and_a_power_failure_together_forgive_a_forbidden_repeat(bool failsSync, bool losesPower)
    {
        HandlerChecker checker = new(_excuses);
        if (failsSync)
        {
            checker.FailSync();
        }

        Assert.Null(Begin());
        checker.EndProcess("once");
        if (losesPower)
        {
            checker.LosePower();
        }

        Assert.Equal(failsSync && losesPower, Begin() is null);
        Assert.Equal(failsSync && losesPower ? 1 : 0, _excuses[NodeExcuses.AgainAfterFailedSync]);

        string? Begin() => checker.Begin("once", 1, 0, isOnce: true, TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void A_store_that_drops_events_owes_the_runs_for_those_that_it_has()
    {
        HandlerChecker checker = new(_excuses);
        checker.Owe("all", 1);
        checker.Owe("all", 2);

        Assert.Equal("handler all has not run for event 2", checker.Unhandled(static number => number == 2, _excuses, isRoomy: false));
        Assert.Equal(1, _excuses[NodeExcuses.UnrunAfterDrop]);
    }

    [Theory]
    [InlineData(true, "key has started twice: on n0 and on n1")]
    [InlineData(false, null)]
    public void A_key_may_start_again_only_on_a_machine_that_has_not_met_the_cluster(bool meets, string? complaint)
    {
        SimCluster cluster = OnceMachines.NewCluster(1);
        Machine[] machines = [cluster.Add(), cluster.Add()];
        Array.ForEach(machines, machine => machine.Start());
        SimHost[] hosts = Array.ConvertAll(machines, machine => machine.Agent!.Host);
        OnceChecker checker = new(cluster.World, () => hosts);
        Assert.Null(checker.Begin("key", hosts[0]));
        if (meets)
        {
            machines[1].Join(machines);
        }

        cluster.Run(5);
        cluster.Isolate(machines[1]);
        cluster.Run(30);

        Assert.Equal(complaint, checker.Begin("key", hosts[1]));
        Assert.Equal(meets ? 0 : 1, cluster.World.Report.Excuses[OnceChecker.OnceAgainInOtherCluster]);
    }
}
