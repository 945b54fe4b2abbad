using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Everything;
using Serf.Simulation.Files;
using Serf.Simulation.Kept;
using Serf.Simulation.Reports;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>The checkers of turns and kept versions object if a promise is broken.</summary>
public sealed class CatchUpCheckerTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 5));
    private readonly KeptSubject _subject = new("app", isDeploy: true);
    private readonly RolloutClients _clients;
    private readonly SlowRuns _runs = new();

    public CatchUpCheckerTests()
    {
        _clients = new RolloutClients(_cluster) { IsCalm = true, IsStrict = true };
        _cluster.Observers.AddRange([_runs, new KeptRunChecker(_cluster, _subject)]);
        while (_cluster.Machines.Count < 3)
        {
            _cluster.Add().Tags = Tags.From([KeptRelease.Tag]);
        }

        _cluster.Form(3);
        _cluster.Run(3);
    }

    private RolloutPart LastPart => _cluster.Observers.OfType<RolloutChecker>().Single().Parts[^1];

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Two_nodes_that_return_together_keep_to_the_batch(int batchSize, bool overlap)
    {
        List<Machine> away = _cluster.Machines[1..];
        Await(Deploy(_subject, version: 1));
        away.ForEach(static machine => machine.Agent!.Terminate(leaves: true, static () => { }));
        _cluster.Run(30);
        Await(Deploy(_subject, version: 2, batchSize));

        away.ForEach(machine => _cluster.Start(machine));
        _cluster.Run(30);

        Assert.Null(CheckerOf(_subject).Unfinished(counts: false));
        Assert.Equal(overlap, (away[0].Runs[^1].StartedAt - away[1].Runs[^1].StartedAt).Duration() < SlowRuns.Duration);
    }

    [Fact]
    public void Two_names_that_take_no_turns_are_found()
    {
        KeptSubject config = new("config", isDeploy: true);
        Await(Deploy(_subject, version: 1));
        Await(Deploy(config, version: 1));
        _ = Deploy(_subject, version: 2);
        _cluster.Run(7);

        KeptClient second = Deploy(config, version: 2, change: static options => options with { Overlaps = true });

        AssertFound("more servers are out of service than the batch allows", second);
    }

    [Theory]
    [InlineData("n0", false)]
    [InlineData("n0,n1", true)]
    public void A_trial_goes_on_without_a_slow_server_only_if_one_of_its_own_serves(string nodes, bool goesOn)
    {
        SimRun slow = BeginSlowTrial();

        Await(Deploy(_subject, version: 3, nodes: nodes, change: static one => one with { FailureCountMax = new(1) }));

        Assert.Equal(goesOn, _cluster.Machines[0].Runs[^1].StartedAt < slow.StartedAt + slow.Duration);
    }

    [Fact]
    public void A_deploy_that_can_spare_a_server_waits_for_its_older_command_only_until_the_timeout()
    {
        while (_cluster.Machines.Count < 5)
        {
            Machine added = _cluster.Add();
            added.Tags = Tags.From([KeptRelease.Tag]);
            _cluster.Start(added);
        }

        _cluster.Run(10);
        Await(Deploy(_subject, version: 1));
        (_clients.IsOutage, _runs.Slowest) = (true, _cluster.Machines[1]);
        _ = Deploy(_subject, version: 2, batchSize: 2, nodes: "n1,n2");
        _cluster.Run(3);
        SimRun slow = _runs.Slowest.Runs[^1];

        Await(Deploy(_subject, version: 3, batchSize: 2, nodes: "n0,n1,n3,n4", change: static options => options with
        {
            FailureCountMax = new(1),
            BatchTimeout = SlowRuns.Duration + TimeSpan.FromSeconds(1),
        }));

        Assert.True(LastPart.HasSaid("these members go last"));
        Assert.Equal(2, _cluster.Machines.SelectMany(static one => one.Runs).Count(IsEarly));

        bool IsEarly(SimRun run) =>
            run.Event.Details!.Label == "v3" && run.StartedAt < slow.StartedAt + BatchRule.Patience;
    }

    [Theory]
    [InlineData("n0,n1", 0)]
    [InlineData("n0", 1)]
    public void A_trial_that_cannot_spare_a_server_or_takes_its_last_one_is_found(string nodes, int failureCountMax)
    {
        _ = BeginSlowTrial();
        _ = Deploy(_subject, version: 3, nodes: nodes, change: one => one with { FailureCountMax = new(failureCountMax) });
        _cluster.Run(1);
        SentRollout typed = _subject.Releases[^1].Rollout;
        EventTarget both = typed.Options.Target.WithNodes([ByteString.FromText("n0"), ByteString.FromText("n1")]);
        RolloutOptions done = typed.Options with { Target = both, FailureCountMax = new(1) };

        _clients.Begin(_cluster.Machines[0].Agent!, typed, done, static _ => { });

        SimFailureException found = Assert.Throws<SimFailureException>(() => _cluster.RunUntil(_clients.Unfinished));
        Assert.Contains("more servers are out of service", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_is_found_until_it_has_made_up_for_a_tolerated_failure()
    {
        _runs.Failing = _cluster.Machines[1];
        Await(Deploy(_subject, version: 1, change: static options => options with { Expectation = new(2, IsShare: false) }));
        Assert.Contains("n1 lacks app v1", CheckerOf(_subject).Unfinished(counts: false), StringComparison.Ordinal);

        _runs.Failing = null;
        _cluster.Run(30);

        Assert.Null(CheckerOf(_subject).Unfinished(counts: false));
    }

    [Fact]
    public void A_server_whose_repair_has_passed_only_its_second_check_gets_the_deploy_that_began_before_it()
    {
        HealthWait health = new("check", NodeReturn.None, TimeSpan.FromSeconds(8));
        Await(Deploy(_subject, version: 1, health: health));
        KeptClient deploy = Deploy(_subject, version: 2, health: health, change: static options => options with
        {
            Skip = ["n2"],
            Expectation = new(2, IsShare: false),
            Pause = TimeSpan.FromMinutes(1),
        });
        _cluster.Run(15);
        FailingChecks outage = new();
        _clients.IsOutage = true;
        _cluster.Observers.Add(outage);
        Await(Deploy(
            _subject, version: 1, isRollback: false, nodes: "n2", health: health, isForced: true,
            change: static options => options with { Overlaps = true }));
        _ = _cluster.Observers.Remove(outage);

        Await(deploy);
        _cluster.Run(30);

        Assert.Equal(1, _cluster.Sights["deploy: check tried again"]);
        Assert.All(_cluster.Agents, agent => Assert.Equal("v2", _subject.TagOf(agent)));
    }

    [Fact]
    public void A_second_client_that_takes_another_server_for_a_failed_version_is_found()
    {
        Await(Deploy(_subject, version: 1));
        (_clients.IsOutage, _runs.Failing) = (true, _cluster.Machines[1]);
        Await(Deploy(_subject, version: 2));
        SentRollout typed = _subject.Releases[^1].Rollout;
        RolloutOptions done = typed.Options with { Target = typed.Options.Target.WithNodes([ByteString.FromText("n2")]) };

        _clients.Begin(_cluster.Machines[0].Agent!, typed, done, static _ => { });

        SimFailureException found = Assert.Throws<SimFailureException>(() => _cluster.RunUntil(_clients.Unfinished));
        Assert.Contains("app v2 passes nowhere, and takes more than a batch", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_rollout_that_idles_while_all_serve_is_found()
    {
        Await(Deploy(_subject, version: 1));
        KeptClient slow = Deploy(_subject, version: 2, change: static options => options with { Pause = TimeSpan.FromSeconds(10) });

        SimFailureException found = Assert.Throws<SimFailureException>(
            () => ProgressChecker.Await(_cluster, _clients.Log, _subject.Name, () => slow.IsBusy ? "it has not ended" : null));

        Assert.Contains("delays app", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_deploy_still_has_its_files_after_a_long_wait_for_its_turn()
    {
        KeptSubject config = new("config", isDeploy: true);
        _ = Deploy(_subject, version: 1, change: static options => options with { Pause = TimeSpan.FromMinutes(1) });
        _cluster.Run(3);
        Instant uploadedAt = _cluster.World.Now;

        Await(Deploy(config, version: 1, files: new SentFiles(_cluster.Random, 1000)));

        Assert.All(_cluster.Agents, agent => Assert.Equal("v1", config.TagOf(agent)));
        Assert.All(_cluster.Machines, machine => Assert.True(machine.Runs[^1].StartedAt > uploadedAt + TimeSpan.FromMinutes(2)));
    }

    [Fact]
    public void A_server_that_cannot_record_a_deploy_keeps_its_version()
    {
        Machine full = _cluster.Machines[1];
        Await(Deploy(_subject, version: 1));
        _cluster.Observers.Add(new FullDiskAtStart(full));

        AssertFound("cannot save the record of the deploy", Deploy(_subject, version: 2));

        Assert.Single(full.Runs);
        Assert.Equal("v1", _subject.TagOf(full.Agent!));
    }

    [Fact]
    public void A_server_catches_up_as_soon_as_its_disk_has_room_again()
    {
        Machine full = _cluster.Machines[2];
        Await(Deploy(_subject, version: 1));
        Instant end = _cluster.World.Now + TimeSpan.FromMinutes(8);
        full.FillDisk(DiskParts.Store, (end - _cluster.World.Now).TotalSeconds);
        Await(Deploy(_subject, version: 2, change: static options => options with { Expectation = new(2, IsShare: false) }));
        _cluster.Run((end - _cluster.World.Now).TotalSeconds);
        Assert.Equal("v1", _subject.TagOf(full.Agent!));

        _cluster.Run(SlowRuns.Duration.TotalSeconds + 10);

        Assert.Equal("v2", _subject.TagOf(full.Agent!));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(300, false)]
    public void A_recovery_waits_for_the_timeouts_of_failing_checks_and_no_longer(int idleSeconds, bool passes)
    {
        RecoveryChecker recovery = new(_cluster);
        _cluster.Observers.AddRange([recovery, new FailingChecks()]);
        _clients.IsOutage = true;
        HealthWait health = new("check", NodeReturn.None, TimeSpan.FromSeconds(100));
        Instant end = _cluster.World.Now + (3 * health.Timeout) + TimeSpan.FromSeconds(idleSeconds);
        KeptClient client = Deploy(
            _subject, version: 1, health: health,
            change: static options => options with { Expectation = new(1, IsShare: false) });

        Exception? found = Record.Exception(
            () => recovery.Await(() => client.IsBusy || _cluster.World.Now < end ? "work remains" : null));

        Assert.Equal(passes ? null : "work remains", found?.Message);
        Assert.Equal(passes ? 1 : 0, _cluster.World.Report.Excuses[RecoveryChecker.RecoveryWaitsForChecks]);
    }

    private KeptChecker CheckerOf(KeptSubject subject) => new(_cluster, subject, new KeptRunChecker(_cluster, subject));

    private SimRun BeginSlowTrial()
    {
        Await(Deploy(_subject, version: 1));
        _runs.Slowest = _cluster.Machines[2];
        _ = Deploy(_subject, version: 2, nodes: "n2");
        _cluster.Run(3);
        return _runs.Slowest.Runs[^1];
    }

    private void Await(KeptClient client) =>
        _cluster.RunUntil(() => client.IsBusy ? "the deploy has not ended" : null, seconds: 240);

    private void AssertFound(string complaint, KeptClient client) =>
        Assert.Contains(complaint, Assert.Throws<SimFailureException>(() => Await(client)).Message, StringComparison.Ordinal);

    // A version that was deployed before is a rollback, unless the test says otherwise.
    private KeptClient Deploy(
        KeptSubject subject, byte version, int batchSize = 1, Func<RolloutOptions, RolloutOptions>? change = null,
        SentFiles? files = null, bool? isRollback = null, string nodes = "", HealthWait? health = null,
        bool isForced = false)
    {
        string[] names = nodes.Split(',', StringSplitOptions.RemoveEmptyEntries);
        EventTarget selected =
            EventTarget.Of([.. names.Select(static name => ByteString.FromText(name))], [KeptRelease.Tag]);
        EventTarget command = subject.IsDeploy ? selected.With(new RemoteCommand(60)) : selected;
        string label = KeptRelease.LabelOf(version);
        byte[] payload = subject.IsDeploy ? [version] : ByteString.FromText(label).Span.ToArray();
        WantedVersion wanted = new(payload, files is null ? command : command.With(new EventFiles(files.Id)), new()
        {
            Label = subject.IsDeploy ? label : "",
            Batch = $"{batchSize}",
            Health = health,
            IsForced = isForced,
            IsRollback = isRollback ?? subject.Releases.Exists(one => one.Version == version),
        });
        KeptClient client = new(subject, CheckerOf(subject), _clients, _cluster);
        client.Begin(_cluster.Machines[0].Agent!, _ => client.RollOut(wanted, target =>
        {
            RolloutOptions options = new(subject.Name, target, wanted.Payload, new NodeCount(batchSize)) { Health = health };
            return new KeptRelease(version, files, new SentRollout(change?.Invoke(options) ?? options), _cluster.Machines[0]);
        }));
        return client;
    }

    // The event is stored by then, and the record is not.
    private sealed class FullDiskAtStart(Machine machine) : AgentObserver
    {
        public override void OnDirectoryMade(SimAgent agent)
        {
            if (agent.Machine == machine)
            {
                machine.FillDisk(DiskParts.Store, seconds: 60);
            }
        }
    }

    private sealed class FailingChecks : AgentObserver
    {
        public override void OnRunStarted(SimRun run) => run.Failure = run.Invocation.IsCheck ? SimRun.ExitFailure : null;
    }

    private sealed class SlowRuns : AgentObserver
    {
        public static TimeSpan Duration => TimeSpan.FromSeconds(5);

        public Machine? Failing { get; set; }

        public Machine? Slowest { get; set; }

        public override void OnRunStarted(SimRun run)
        {
            run.Duration = run.Machine == Slowest ? 8 * Duration : Duration;
            run.Failure = run.Machine == Failing ? SimRun.ExitFailure : null;
        }
    }
}
