using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Simulation.Agents;
using Serf.Simulation.Kept;
using Serf.Simulation.Rollouts;
using Xunit;

namespace Serf.Deploys.Tests.Kept;

/// <summary>Serials order the steps of a name, whichever of them comes first.</summary>
public sealed class StepOrderTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 1));
    private readonly KeptSubject _app = new("app", isDeploy: true);
    private readonly SimAgent _agent;

    public StepOrderTests()
    {
        Machine server = _cluster.Add();
        _cluster.Observers.Add(new GoodRuns());
        _cluster.Form(1);
        _cluster.Run(5);
        _agent = server.Agent!;
        Assert.Null(Send(KeepStep.Record, serial: 10, "v1"));
        Assert.Equal("v1", _app.TagOf(_agent));
    }

    [Theory]
    [InlineData(30, true, "a later rollback of 'app' has taken over")]
    [InlineData(15, true, null)]
    [InlineData(30, false, null)]
    public void Only_the_attempt_of_a_later_rollback_ends_a_deploy(ulong serial, bool isRollback, string? refusal)
    {
        Assert.Null(Send(KeepStep.Attempt, serial: 20, "v2"));
        Assert.Null(Send(KeepStep.Attempt, serial, "v1", isRollback));

        Assert.Equal(refusal, Send(KeepStep.Batch, serial: 20, "v2"));
        Assert.Equal(refusal is null ? "v2" : "v1", _app.TagOf(_agent));
    }

    [Theory]
    [InlineData("Attempt", 30, "a later rollback of 'app' has taken over")]
    [InlineData("Record", 30, "a later rollout of 'app' is kept, or was deleted")]
    [InlineData("Deletion", 30, "a later rollout of 'app' is kept, or was deleted")]
    [InlineData("Attempt", 15, null)]
    [InlineData("Record", 15, null)]
    [InlineData("Deletion", 15, null)]
    public void No_migration_runs_for_a_deploy_that_has_been_replaced(string step, ulong serial, string? cause)
    {
        Assert.Null(Send(KeepStep.Attempt, serial: 20, "v2"));
        Assert.Null(Send(Enum.Parse<KeepStep>(step), serial, "v1", isRollback: true));
        byte[] command = ByteText.ToBytes("migrate");
        EventTarget before = EventTarget.Of([], [BeforeFilter.Of(_app.Name, overlaps: false)]).With(new RemoteCommand(60));

        string? refusal = Send(Signed(RemoteCommand.EventName, before, command), command);

        Assert.Equal(cause is null ? null : $"-before has not run, because {cause}", refusal);
        Assert.Equal(cause is null, _agent.Machine.Runs.Exists(static run => run.Event.Role == EventRole.Command));
    }

    [Theory]
    [InlineData(15, true)]
    [InlineData(30, false)]
    public void A_repeat_that_is_later_than_a_deletion_is_a_first_rollout(ulong deletion, bool isUnfinished)
    {
        Assert.Null(Send(KeepStep.Attempt, serial: 20, "v1"));
        Assert.Null(Send(KeepStep.Batch, serial: 20, "v1"));

        Assert.Null(Send(KeepStep.Deletion, deletion, "v1"));

        Assert.Equal(isUnfinished, _app.StatusOn(_agent)!.IsUnfinished);
        Assert.Equal(isUnfinished ? "v1" : "", _app.TagOf(_agent));
    }

    /// <returns>Null, or the agent's refusal.</returns>
    private string? Send(KeepStep step, ulong serial, string version, bool isRollback = false)
    {
        byte[] payload = ByteText.ToBytes(version);
        EventTarget target = EventTarget.Of([], []).With(new KeepMark(step, serial)).With(new RemoteCommand(60))
            .With(new KeptDetails { Label = version, FirstSerial = 1, IsRollback = isRollback });
        if (step != KeepStep.Batch)
        {
            return Send(_app.WireNameOf(target, payload, _agent.WallTime, SimSigner.Key), payload);
        }

        EventTarget batch =
            target.ForBatch([ByteString.FromText(_agent.Machine.Name)], new(0, serial), new BatchPlan(1, Health: null));
        return Send(Signed(_app.Name, batch, payload), payload);
    }

    private string? Send(ByteString wireName, byte[] payload)
    {
        string? refusal = "no answer";
        _agent.Send(wireName, payload, coalesce: false, (_, error) => refusal = error);
        _cluster.Run(10);
        return refusal;
    }

    private ByteString Signed(ByteString name, EventTarget target, byte[] payload) =>
        new SentRollout(new RolloutOptions(name, target, payload, new(1))).WireNameOf(target, payload, _agent.WallTime);

    private sealed class GoodRuns : AgentObserver
    {
        public override void OnRunStarted(SimRun run) => (run.Duration, run.Failure) = (TimeSpan.FromSeconds(1), null);
    }
}
