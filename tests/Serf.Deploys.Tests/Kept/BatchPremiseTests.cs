using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Simulation.Agents;
using Serf.Simulation.Kept;
using Serf.Simulation.Rollouts;
using Xunit;

namespace Serf.Deploys.Tests.Kept;

/// <summary>A batch that its client counts as free must not take a server out of service.</summary>
public sealed class BatchPremiseTests
{
    private static readonly ByteString _name = ByteString.FromText("site");

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
    private readonly Programs _programs = new();
    private readonly Machine _entry;
    private readonly Machine _server;
    private bool _isDeploy;
    private bool _isForced;
    private int _nodeCount = 1;
    private ulong _serial;

    public BatchPremiseTests()
    {
        (_entry, _server) = (_cluster.Add(), _cluster.Add());
        _server.Handlers.AddRange(["user:site=first", "user:site=second"]);
        _cluster.Observers.Add(_programs);
        _cluster.Form(2);
        _cluster.Run(5);
    }

    [Theory]
    [InlineData(true, "good", false)]
    [InlineData(true, "bad", true)]
    [InlineData(true, null, false)]
    [InlineData(false, "good", false)]
    [InlineData(false, "bad", true)]
    [InlineData(false, null, false)]
    public void Only_a_server_that_is_out_of_service_runs_it(bool isDeploy, string? before, bool runs)
    {
        _isDeploy = isDeploy;
        if (before is not null)
        {
            Send(before, hasPremise: false);
            _cluster.Run(30);
        }

        Send("next", hasPremise: true);
        _cluster.Run(30);

        Assert.Equal(runs ? (isDeploy ? 1 : 2) : 0, RunsOf("next"));
        Assert.Equal(!runs, _programs.HasRefused);
    }

    [Fact]
    public void A_server_refuses_it_if_the_run_before_succeeds_meanwhile()
    {
        _server.Handlers.RemoveAt(1);
        _server.Agent!.Reload();
        Send("good", hasPremise: false);
        _cluster.RunUntil(() => RunsOf("good") == 1 ? null : "the first version has not begun");
        Send("next", hasPremise: true);
        _cluster.Run(30);

        Assert.Equal(0, RunsOf("next"));
        Assert.Equal("good", _server.Agent!.KeptTagOf(_name));
    }

    // The second handler begins the version before when the first is past the batch, so the record shows that success.
    [Theory]
    [InlineData("good", null)]
    [InlineData("next", null)]
    [InlineData("good", "later")]
    public void A_handler_that_lags_does_not_refuse_what_another_has_run(string before, string? after)
    {
        // Only scripts that run in parallel can lag behind each other.
        _server.Concurrency = 4;
        _server.Agent!.Handlers.Do(static scheduler => scheduler.Concurrency = 4);
        _isForced = true;
        Send("slow", hasPremise: false);
        _cluster.Run(5);
        Send(before, hasPremise: false);
        _cluster.Run(5);
        Send("next", hasPremise: true);
        _cluster.Run(5);
        if (after is not null)
        {
            Send(after, hasPremise: false);
        }

        _cluster.Run(60);

        Assert.False(_programs.HasRefused);
        Assert.Equal(before == "next" ? 4 : 2, RunsOf("next"));
        Assert.Equal(after ?? "next", _server.Agent!.KeptTagOf(_name));
    }

    [Fact]
    public void A_server_that_has_the_version_has_nothing_to_refuse()
    {
        Send("good", hasPremise: false);
        _cluster.Run(30);
        Send("good", hasPremise: true);
        _cluster.Run(30);

        Assert.False(_programs.HasRefused);
    }

    // A rollback goes on when it hears of the full disk. Any other rollout of one batch has nobody to go on with.
    [Theory]
    [InlineData(true, true, 0)]
    [InlineData(true, false, 2)]
    [InlineData(false, true, 2)]
    public void A_server_that_has_reported_a_full_disk_refuses_the_batch_of_a_rollback(
        bool isRollback, bool isAsked, int runCount)
    {
        SendToFullDisk(isRollback, isAsked);

        Assert.Equal(runCount, RunsOf("next"));
    }

    // With -failures, the next server may be out of service by the time that this one has room again.
    [Theory]
    [InlineData(true, 0, "good")]
    [InlineData(false, 2, "next")]
    public void A_server_that_has_reported_a_full_disk_leaves_one_of_several_batches_to_the_record(
        bool isAsked, int runCount, string tag)
    {
        _nodeCount = 2;
        SendToFullDisk(isRollback: false, isAsked);

        Assert.Equal(runCount, RunsOf("next"));
        Assert.Equal(isAsked, _programs.HasRefused);
        Assert.Equal(tag, _server.Agent!.KeptTagOf(_name));

        Publish(TargetOf(KeepStep.Record, "next", isRollback: false), ByteText.ToBytes("next"));
        _cluster.Run(60);

        Assert.Equal(2, RunsOf("next"));
        Assert.Equal("next", _server.Agent!.KeptTagOf(_name));
    }

    private void SendToFullDisk(bool isRollback, bool isAsked)
    {
        Send("good", hasPremise: false);
        _cluster.Run(30);
        _server.FillDisk(DiskParts.Store, seconds: 10);
        Send("next", hasPremise: false, isRollback, id => _cluster.After(2, () =>
        {
            if (isAsked)
            {
                new AgentConnection(_entry.Agent!, static () => { })
                    .Read(id, wait: null, static (_, _) => { }, static _ => { });
            }
        }));
        _cluster.Run(90);
    }

    private int RunsOf(string version) =>
        _server.Runs.FindAll(run => ByteText.FromBytes(run.Event.Payload) == version).Count;

    private EventTarget TargetOf(KeepStep step, string version, bool isRollback)
    {
        KeptDetails details = new()
        {
            Label = _isDeploy ? version : "",
            FirstSerial = 1,
            IsRollback = isRollback,
            IsForced = _isForced,
        };
        EventTarget target = EventTarget.Of([], []).With(new KeepMark(step, _serial)).With(details);
        return _isDeploy ? target.With(new RemoteCommand(60)) : target;
    }

    private void Publish(EventTarget step, byte[] payload)
    {
        SimAgent agent = _entry.Agent!;
        ByteString name = new KeptSubject("site", _isDeploy).WireNameOf(step, payload, agent.WallTime, SimSigner.Key);
        agent.Send(name, payload, coalesce: false, static (_, error) => Assert.Null(error));
    }

    private void Send(string version, bool hasPremise, bool isRollback = false, Action<EventId>? sent = null)
    {
        SimAgent agent = _entry.Agent!;
        _serial++;
        EventTarget target = TargetOf(KeepStep.Attempt, version, isRollback);
        byte[] payload = ByteText.ToBytes(version);
        Publish(target, payload);

        BatchPlan plan = new(_nodeCount, Health: null) { Premise = BatchPlan.BitsOf([hasPremise]) };
        target = target.With(new KeepMark(KeepStep.Batch, _serial))
            .ForBatch([ByteString.FromText(_server.Name)], new(0, _serial), plan);
        SentRollout rollout = new(new RolloutOptions(_name, target, payload, new(1)));
        agent.Send(rollout.WireNameOf(target, payload, agent.WallTime), payload, coalesce: false, (id, error) =>
        {
            Assert.Null(error);
            sent?.Invoke(id);
        });
    }

    private sealed class Programs : AgentObserver
    {
        public bool HasRefused { get; private set; }

        public override void OnRunStarted(SimRun run)
        {
            bool lags = ByteText.FromBytes(run.Event.Payload) == "slow" && run.Handler == "second";
            run.Duration = TimeSpan.FromSeconds(lags ? 30 : 3);
            run.Failure = ByteText.FromBytes(run.Event.Payload) == "bad" ? SimRun.ExitFailure : null;
        }

        public override void OnOutcome(
            SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver) =>
            HasRefused |= outcome.Kind == FailureKind.RefusedInService;
    }
}
