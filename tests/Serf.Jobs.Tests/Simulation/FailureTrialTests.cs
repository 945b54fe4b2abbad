using System;
using System.Linq;
using Serf.Simulation.Failures;
using Serf.Swim;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>A few seeds of each kind; `make simfail` runs as many as there is time for.</summary>
public sealed class FailureTrialTests
{
    [Theory]
    [InlineData(FailureKind.Killed, 3, 3.0)]
    [InlineData(FailureKind.Killed, 20, 3.0)]
    [InlineData(FailureKind.MostKilled, 20, 3.0)]
    [InlineData(FailureKind.Silent, 10, 9.0)]
    [InlineData(FailureKind.MostSilent, 20, 15.0)]
    internal void All_see_who_has_died_in_time(FailureKind kind, int nodeCount, double limit)
    {
        FailureTrial[] trials = Run(kind, nodeCount, 5);

        Assert.All(trials, trial => Assert.InRange(trial.Last.TotalSeconds, 1, limit));
        Assert.All(trials, trial => Assert.Equal(0, trial.AlarmCount));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(FailureKind.Loss)]
    [InlineData(FailureKind.Starved)]
    [InlineData(FailureKind.Pauses)]
    [InlineData(FailureKind.Restarts)]
    [InlineData(FailureKind.Firewall)]
    [InlineData(FailureKind.LinkDown)]
    [InlineData(FailureKind.UdpRejected)]
    [InlineData(FailureKind.OwnFirewall)]
    internal void Nobody_is_taken_for_dead_who_only_seems_to_be(FailureKind kind) =>
        Assert.All(Run(kind, 8, 4), trial => Assert.Equal(0, trial.AlarmCount));

    [Theory]
    [InlineData("wan", 30)]
    [InlineData("multiplier", 8)]
    [InlineData("off", 4)]
    public void Slow_settings_give_a_refusing_member_the_whole_suspicion_time(string setting, double seconds)
    {
        FailureTrial trial = new(FailureKind.Killed, 5, 1, setting switch
        {
            "wan" => SwimOptions.Wan,
            "multiplier" => SwimOptions.Lan with { SuspicionMultiplier = 8 },
            _ => SwimOptions.Lan with { FastDetection = false },
        });
        trial.Run();

        Assert.InRange(trial.First.TotalSeconds, seconds, 6 * seconds);
    }

    private static FailureTrial[] Run(FailureKind kind, int nodeCount, int count)
    {
        FailureTrial[] trials = [.. Enumerable.Range(1, count).Select(seed => new FailureTrial(kind, nodeCount, (ulong)seed))];
        Array.ForEach(trials, trial => trial.Run());
        return trials;
    }
}
