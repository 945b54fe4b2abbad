using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Rollouts;
using Serf.Simulation.Agents;
using Serf.Simulation.Kept;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>The checker of batches counts the nodes that leave a version to catch up.</summary>
public sealed class CatchUpCheckerTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly KeptSubject _subject = new("app", isDeploy: true);
    private readonly RolloutClients _clients;
    private readonly KeptChecker _checker;

    public CatchUpCheckerTests()
    {
        _clients = new RolloutClients(_cluster) { IsCalm = true };
        _checker = new KeptChecker(_cluster, _subject, new KeptRunChecker(_cluster, _subject));
        _cluster.Observers.Add(new SlowRuns());
        while (_cluster.Machines.Count < 3)
        {
            _cluster.Add().Tags = Tags.From([KeptRelease.Tag]);
        }

        _cluster.Form(3);
        _cluster.Run(3);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 0)]
    public void Two_nodes_that_return_together_exceed_a_batch_of_one(int batchSize, int excuseCount)
    {
        List<Machine> away = _cluster.Machines[1..];
        Deploy(version: 1, batchSize);
        away.ForEach(static machine => machine.Agent!.Terminate(leaves: true, static () => { }));
        _cluster.Run(30);
        Deploy(version: 2, batchSize);

        away.ForEach(machine => _cluster.Start(machine));
        _cluster.Run(30);

        Assert.Null(_checker.Unfinished(counts: false));
        Assert.Equal(excuseCount, _cluster.World.Report.Excuses[RolloutExcuses.CatchUpsIgnoreBatch]);
    }

    private void Deploy(byte version, int batchSize)
    {
        EventTarget command = EventTarget.Of([], [KeptRelease.Tag]).With(new RemoteCommand(60));
        WantedVersion wanted = new([version], command, new() { Label = KeptRelease.LabelOf(version) });
        KeptClient client = new(_subject, _checker, _clients, _cluster);
        client.Begin(_cluster.Machines[0].Agent!, _ => client.RollOut(wanted, target =>
        {
            RolloutOptions options = new(_subject.Name, target, wanted.Payload, new NodeCount(batchSize));
            return new KeptRelease(version, Files: null, new SentRollout(options), _cluster.Machines[0]);
        }));
        _cluster.RunUntil(() => client.IsBusy ? "the deploy has not ended" : null, seconds: 240);
    }

    private sealed class SlowRuns : AgentObserver
    {
        public override void OnRunStarted(SimRun run) => run.Duration = TimeSpan.FromSeconds(5);
    }
}
