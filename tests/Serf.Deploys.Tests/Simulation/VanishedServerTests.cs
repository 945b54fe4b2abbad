using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Deploys.Tests.Simulation;

/// <summary>An ephemeral server has run two versions. The checker examines a success of the first.</summary>
public sealed class VanishedServerTests
{
    private static readonly RolloutOptions _typed = new(
        RemoteCommand.EventName, new EventTarget([], Tags.Empty).With(new RemoteCommand(60)), [1], new NodeCount(1));

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly SentRollout _first = new(_typed);
    private readonly RolloutClients _clients;
    private readonly Machine _entry;
    private readonly Machine _ephemeral;
    private readonly EventOutcome _firstOutcome;

    public VanishedServerTests()
    {
        _clients = new RolloutClients(_cluster) { IsCalm = true };

        // A node that is left alone may itself be cut off, and then counts the others.
        (_entry, _, _ephemeral) = (_cluster.Add(), _cluster.Add(), _cluster.Add());
        _ephemeral.Lifetime = NodeLifetime.Ephemeral;
        _cluster.Form(3);
        _cluster.Run(3);
        _firstOutcome = Roll(_first);
        EventTarget alone = EventTarget.Of([ByteString.FromText(_ephemeral.Name)], []).With(new RemoteCommand(60));
        _ = Roll(new(_typed with { Target = alone, Payload = [2] }));
    }

    private RolloutChecker Checker => _cluster.Observers.OfType<RolloutChecker>().Single();

    [Fact]
    public void It_is_excused_if_it_vanishes_in_its_batch_but_a_lasting_one_is_not()
    {
        _cluster.Observers.Add(new PowerFailure(_ephemeral));

        EventOutcome outcome = Roll(_first);

        Assert.Equal(1, _cluster.World.Report.Excuses[RolloutExcuses.ShortLivedNodeNotCounted]);
        _ephemeral.Lifetime = NodeLifetime.Lasting;
        Assert.EndsWith("n2 has begun another version", ExamineAfterAnswer(Checker.Parts[^1], outcome));
    }

    [Fact]
    public void It_is_found_if_the_client_has_counted_it() =>
        Assert.EndsWith("n2 has begun another version", ExamineAfterAnswer(Checker.Parts[0], _firstOutcome));

    private string? ExamineAfterAnswer(RolloutPart part, EventOutcome outcome)
    {
        part.BeginSurvey(_cluster.World.Now);
        part.Surveyed.Add(_ephemeral.Name);
        return Checker.ExamineSuccess(part, outcome);
    }

    private EventOutcome Roll(SentRollout rollout)
    {
        EventOutcome? outcome = null;
        _clients.Begin(_entry.Agent!, rollout, rollout.Options, client => outcome = client.Planner!.Outcome);
        _cluster.RunUntil(_clients.Unfinished, seconds: 240);
        return outcome!;
    }

    // The runs are so short that the server gets its batch before anybody misses it.
    private sealed class PowerFailure(Machine server) : AgentObserver
    {
        public override void OnRunStarted(SimRun run)
        {
            run.Duration = TimeSpan.FromMilliseconds(10);
            server.Cluster.After(0.001, () => server.Agent?.Kill(isPowerLost: true));
        }
    }
}
