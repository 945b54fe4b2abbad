using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Kept;
using Serf.Simulation.Reports;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Deploys.Tests.Simulation;

/// <summary>
/// A server with a slow clock misses a rollout, and returns cut off. What a user rolls out there gets a lower serial.
/// </summary>
public sealed class CutOffRolloutTests
{
    private const byte Missed = 2;
    private const byte CutOff = 3;

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
    private KeptSubject _subject = null!;
    private KeptRunChecker _checker = null!;

    private RolloutClients Clients => field ??= new(_cluster) { IsCalm = true };

    private Machine Entry => _cluster.Machines[0];

    private Machine Away => _cluster.Machines[1];

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public void The_server_runs_it_until_it_hears_of_the_later_one(bool isDeploy, bool hasTable)
    {
        RollOutWhileCutOff(isDeploy, hasTable);

        SimRun run = Assert.Single(Away.Runs, IsOfCutOffRollout);
        Assert.Equal(KeptRelease.LabelOf(Missed), _subject.TagOf(Away.Agent!));

        // With the later record in its table, the node must not begin that batch.
        SimFailureException found = Assert.Throws<SimFailureException>(() => _checker.OnRunStarted(run));
        Assert.Contains("although all members had a later one", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_handler_waits_for_the_comparison_of_tables_and_skips_it()
    {
        RollOutWhileCutOff(isDeploy: false, hasTable: true);

        Assert.DoesNotContain(Away.Runs, IsOfCutOffRollout);
        Assert.Equal(KeptRelease.LabelOf(Missed), _subject.TagOf(Away.Agent!));
    }

    private bool IsOfCutOffRollout(SimRun run) => _checker.ReleaseOf(run).Version == CutOff;

    private void RollOutWhileCutOff(bool isDeploy, bool hasTable)
    {
        _subject = new("site", isDeploy);
        _checker = new(_cluster, _subject);
        _cluster.Observers.AddRange([_checker, new QuickRuns()]);
        AddMachine();
        AddMachine();
        _cluster.Form(2);
        _cluster.Run(3);
        if (hasTable)
        {
            RollOut(Entry, version: 1);
        }

        Away.Agent!.Kill(isPowerLost: true);
        _cluster.Run(30);
        RollOut(Entry, Missed);

        Away.ClockError = -(long)TimeSpan.FromHours(1).TotalMilliseconds;
        Away.ClientsShareClock = true;
        _cluster.Isolate([Away.Slot], seconds: 45);
        _cluster.Start(Away);
        _cluster.Run(1);
        Clients.IsOutage = true;
        RollOut(Away, CutOff);
        Away.ClockError = 0;
        _cluster.Run(120);
        Assert.True(_subject.Releases[^1].Serial < _subject.Releases[^2].Serial);
    }

    private void AddMachine()
    {
        Machine machine = _cluster.Add();
        machine.Tags = Tags.From([KeptRelease.Tag]);
        machine.Handlers.Add("user:site=site0");
    }

    private void RollOut(Machine entry, byte version)
    {
        string label = KeptRelease.LabelOf(version);
        EventTarget selected = EventTarget.Of([], [KeptRelease.Tag]);
        WantedVersion wanted = new(
            ByteString.FromText(label).Span.ToArray(),
            _subject.IsDeploy ? selected.With(new RemoteCommand(60)) : selected,
            new() { Label = _subject.IsDeploy ? label : "", Batch = "1" });
        KeptClient client = new(_subject, new(_cluster, _subject, _checker), Clients, _cluster);
        client.Begin(entry.Agent!, _ => client.RollOut(wanted, target =>
        {
            RolloutOptions options = new(_subject.Name, target, wanted.Payload, new NodeCount(1))
            {
                Expectation = new(1, IsShare: false),
            };
            return new KeptRelease(version, Files: null, new SentRollout(options), entry);
        }));
        _cluster.RunUntil(() => client.IsBusy ? "the rollout has not ended" : null, seconds: 240);
        _cluster.Run(5);
    }

    private sealed class QuickRuns : AgentObserver
    {
        public override void OnRunStarted(SimRun run) => (run.Duration, run.Failure) = (TimeSpan.FromSeconds(1), null);
    }
}
