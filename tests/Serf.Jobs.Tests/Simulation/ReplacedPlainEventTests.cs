using System;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Simulation.Agents;
using Serf.Simulation.Kept;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>A plain event that has waited on a node must not run after a later version was kept.</summary>
public sealed class ReplacedPlainEventTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
    private readonly KeptSubject _subject = new("site", isDeploy: false);

    private RolloutClients Clients => field ??= new(_cluster) { IsCalm = true };

    [Fact]
    public void A_node_that_knows_only_the_attempt_of_a_first_rollout_skips_it_when_it_returns()
    {
        (Machine entry, Machine away) = (AddMachine(), AddMachine());
        _cluster.Observers.Add(new StopAfterAttempt(away));
        _cluster.Form(2);
        _cluster.Run(3);
        entry.Agent!.Send(_subject.Name, "first"u8.ToArray(), coalesce: false, static (_, _) => { });
        entry.Agent.Send(_subject.Name, "waiting"u8.ToArray(), coalesce: false, static (_, _) => { });
        _cluster.Run(3);
        RollOut(entry);
        Assert.Null(away.Agent);

        // That is longer than the pause after an interrupted run, and shorter than the wait for a member's table.
        _cluster.Isolate([away.Slot], seconds: 45);
        _cluster.Start(away);
        _cluster.Run(90);

        Assert.Equal([true, false], away.Runs.ConvertAll(KeptRunChecker.IsPlain));
    }

    [Fact]
    public void A_node_that_knows_the_name_as_deleted_skips_it_when_it_returns()
    {
        (Machine entry, Machine away) = (AddMachine(), AddMachine());
        _cluster.Observers.Add(new SlowPlainRuns(away));
        _cluster.Form(2);
        _cluster.Run(3);
        RollOut(entry);
        NewClient().Begin(entry.Agent!, static client => client.Delete());
        _cluster.Run(5);
        entry.Agent!.Send(_subject.Name, "first"u8.ToArray(), coalesce: false, static (_, _) => { });
        entry.Agent.Send(_subject.Name, "waiting"u8.ToArray(), coalesce: false, static (_, _) => { });
        _cluster.Run(3);
        away.Agent!.Kill(isPowerLost: true);
        _cluster.Run(30);
        RollOut(entry);

        _cluster.Isolate([away.Slot], seconds: 45);
        _cluster.Start(away);
        _cluster.Run(90);

        Assert.Equal([false, true, false], away.Runs.ConvertAll(KeptRunChecker.IsPlain));
    }

    [Fact]
    public void A_node_that_has_a_batch_without_its_record_skips_it_also_after_later_plain_events()
    {
        (Machine entry, Machine away) = (AddMachine(), AddMachine());
        _cluster.Form(2);
        _cluster.Run(3);
        _cluster.Isolate([away.Slot], seconds: 120);
        away.Agent!.Send(_subject.Name, "older"u8.ToArray(), coalesce: false, static (_, _) => { });
        entry.Agent!.Send(_subject.Name, "first"u8.ToArray(), coalesce: false, static (_, _) => { });
        _cluster.Run(30);

        // A rollout that has failed sends no record.
        Clients.IsCalm = false;
        _cluster.Observers.Add(new FailingBatches());
        RollOut(entry);
        entry.Agent.Send(_subject.Name, "second"u8.ToArray(), coalesce: false, static (_, _) => { });
        entry.Agent.Send(_subject.Name, "third"u8.ToArray(), coalesce: false, static (_, _) => { });
        _cluster.Run(240);

        Assert.Equal(
            ["first", "second", "third"],
            entry.Runs.FindAll(KeptRunChecker.IsPlain).ConvertAll(static run => Encoding.UTF8.GetString(run.Event.Payload!)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(9 * TimeSpan.MillisecondsPerMinute)]
    public void A_node_shows_one_that_follows_a_deletion_whatever_the_clock_of_that(long clockError)
    {
        Machine entry = AddMachine();
        _ = AddMachine();
        _cluster.Form(2);
        _cluster.Run(3);
        RollOut(entry);
        entry.ClockError = clockError;
        NewClient().Begin(entry.Agent!, static client => client.Delete());
        _cluster.Run(5);
        entry.ClockError = 0;
        Clients.IsCalm = false;
        _cluster.Observers.Add(new FailingBatches());
        RollOut(entry, expectedCount: 2);

        entry.Agent!.Send(_subject.Name, "plain"u8.ToArray(), coalesce: false, static (_, _) => { });
        _cluster.Run(30);

        // Without these tags, nobody learns that the first rollout has not finished.
        Assert.All(_cluster.Agents, agent => Assert.Equal("plain", agent.KeptTagOf(_subject.Name)));
    }

    private KeptClient NewClient() =>
        new(_subject, new(_cluster, _subject, new KeptRunChecker(_cluster, _subject)), Clients, _cluster);

    private Machine AddMachine()
    {
        Machine machine = _cluster.Add();
        machine.Tags = Tags.From([KeptRelease.Tag]);
        machine.Handlers.Add("user:site=site0");
        return machine;
    }

    private void RollOut(Machine entry, int expectedCount = 1)
    {
        WantedVersion wanted = new([1], EventTarget.Of([], [KeptRelease.Tag]), new() { Batch = "1" });
        KeptClient client = NewClient();
        client.Begin(entry.Agent!, _ => client.RollOut(wanted, target =>
        {
            RolloutOptions options = new(_subject.Name, target, wanted.Payload, new NodeCount(1))
            {
                Expectation = new(expectedCount, IsShare: false),
            };
            return new KeptRelease(1, Files: null, new SentRollout(options), entry);
        }));
        _cluster.RunUntil(() => client.IsBusy ? "the rollout has not ended" : null, seconds: 240);
        _cluster.Run(20);
    }

    private sealed class SlowPlainRuns(Machine machine) : AgentObserver
    {
        public override void OnRunStarted(SimRun run)
        {
            if (run.Machine == machine && KeptRunChecker.IsPlain(run))
            {
                run.Duration = TimeSpan.FromSeconds(20);
            }
        }
    }

    private sealed class FailingBatches : AgentObserver
    {
        public override void OnRunStarted(SimRun run) =>
            run.Failure = KeptRunChecker.IsPlain(run) ? null : "exit status 1";
    }

    // The machine stops during its first run, and hears of no batch.
    private sealed class StopAfterAttempt(Machine machine) : AgentObserver
    {
        public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
        {
            if (agent.Machine == machine && machine.LifeCount == 1 && userEvent.Keep is { Step: KeepStep.Attempt })
            {
                machine.Cluster.Isolate([machine.Slot], seconds: 20);
                machine.Cluster.After(0.5, () => agent.Terminate(leaves: true, static () => { }));
            }
        }

        public override void OnRunStarted(SimRun run) =>
            (run.Duration, run.Failure) = (TimeSpan.FromSeconds(run.Machine == machine ? 5 : 1), null);
    }
}
