using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>The checker of rollouts objects if the planner does something other than what the user has typed.</summary>
public sealed class RolloutCheckerTests
{
    private static readonly HealthWait _check = new("check", NodeReturn.None, TimeSpan.FromMinutes(1));

    private static readonly RolloutOptions _typed = new(
        RemoteCommand.EventName, new EventTarget([], Tags.Empty).With(new RemoteCommand(60)), [1], new NodeCount(1))
    {
        Health = _check,
    };

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly RolloutClients _clients;

    public RolloutCheckerTests()
    {
        _clients = new RolloutClients(_cluster) { IsCalm = true };
        while (_cluster.Machines.Count < 3)
        {
            _ = _cluster.Add();
        }

        _cluster.Form(3);
        _cluster.Run(3);
    }

    [Fact]
    public void A_rollout_as_it_was_typed_passes()
    {
        Roll(new(_typed), _typed);

        Assert.Equal(1, _cluster.Sights["rollout succeeded in calm: command"]);
    }

    [Fact]
    public void A_batch_that_is_too_large_is_found() =>
        AssertFound("too many nodes out of service", new(_typed), _typed with { BatchSize = new(2) });

    [Fact]
    public void A_batch_before_the_last_one_is_checked_is_found() =>
        AssertFound("too many nodes out of service", new(_typed), _typed with { Health = null });

    [Fact]
    public void A_success_without_the_check_is_found()
    {
        RolloutOptions typed = _typed with { BatchSize = new(3) };

        AssertFound("has not been in service", new(typed), typed with { Health = null });
    }

    [Fact]
    public void A_success_before_the_reboot_is_found()
    {
        RolloutOptions typed = _typed with { BatchSize = new(3), Health = _check with { Check = "", Return = NodeReturn.Reboot } };

        // A command that its reboot ends would make the rollout fail before the checker has seen anything.
        _clients.Programs.RestartsEarly = false;

        AssertFound("has not been in service", new(typed), typed with { Health = null });
    }

    [Fact]
    public void A_success_over_mixed_versions_is_found() =>
        AssertFound("has not been in service", new(_typed), _typed with { Skip = [_cluster.Machines[1].Name] });

    [Fact]
    public void A_success_over_a_node_that_has_another_version_by_now_is_found()
    {
        SentRollout first = new(_typed);
        RolloutOptions second = _typed with { Payload = [2] };
        Roll(first, _typed);
        Roll(new(second), second);

        AssertFound("has begun another version", first, _typed with { After = ByteString.FromText(_cluster.Machines[1].Name) });
    }

    [Fact]
    public void A_command_that_nobody_has_typed_is_found() =>
        AssertFound("nobody has typed", new(_typed), _typed with { Payload = [2] });

    [Fact]
    public void A_check_that_nobody_has_typed_is_found() =>
        AssertFound("nobody has typed", new(_typed), _typed with { Health = _check with { Check = ":" } });

    [Fact]
    public void A_failure_in_calm_is_found() =>
        AssertFound("fails without any fault", new(_typed) { BrokenSlots = [1] }, _typed);

    private void AssertFound(string complaint, SentRollout typed, RolloutOptions done) => Assert.Contains(
        complaint, Assert.Throws<SimFailureException>(() => Roll(typed, done)).Message, StringComparison.Ordinal);

    private void Roll(SentRollout typed, RolloutOptions done)
    {
        _clients.Begin(_cluster.Machines[0].Agent!, typed, done, static _ => { });
        _cluster.RunUntil(_clients.Unfinished, seconds: 240);
    }
}
