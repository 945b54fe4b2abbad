using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Xunit;

namespace Serf.Core.Tests.Rollouts;

/// <summary>Drives the planner through every combination of states of up to four servers, and judges by who serves.</summary>
[Trait("Category", "Long")]
public sealed class EveryFleetTests
{
    private const int RepeatCount = 3;

    // Each server has v1, and then goes through a deploy of v2 with the first trait. The second applies from then on.
    private static readonly State[] _states =
    [
        new("", ""),
        new("", "fails-other"),
        new("wrong-clock", ""),
        new("fails", ""),
        new("fails", "fails"),
        new("fails", "never-passes"),
        new("fails", "hangs"),
        new("hangs", "hangs"),
        new("", "down"),
    ];

    public static MatrixTheoryData<string, int> Commands => new(["rollback", "deploy"], [1, 2]);

    public static MatrixTheoryData<string, int, string> Outages =>
        new(["rollback", "deploy"], [1, 2], ["fails", "fails-check", "crashes"]);

    [Theory]
    [MemberData(nameof(Outages))]
    public void A_version_that_passes_nowhere_takes_one_batch_however_often_it_is_repeated(string command, int size, string outage)
    {
        // As released, a repeat goes on while no more than a batch of servers are down.
        int limit = outage == "crashes" ? 2 * size : size;
        int takenCountMax = 0;
        foreach (State[] states in Fleets())
        {
            ExampleFleet fleet = Prepare(states, size, outage);
            fleet.SleepMin = TimeSpan.FromSeconds(25);
            List<ExampleNode> serving = fleet.Nodes.FindAll(static node => node.Serves);
            for (int repeat = 0; repeat < RepeatCount; repeat++)
            {
                fleet.Run(command == "rollback" ? $"rollback to=v1 -batch={size}" : $"deploy v3 -batch={size} -check");
            }

            int takenCount = serving.Count(static node => !node.Serves);
            Assert.True(takenCount <= limit, Describe(states, fleet));
            takenCountMax = Math.Max(takenCountMax, takenCount);
        }

        Assert.InRange(takenCountMax, size, limit);
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public void A_version_that_works_reaches_all_servers_that_serve_and_the_others_delay_it_little(string command, int size)
    {
        foreach (State[] states in Fleets())
        {
            ExampleFleet fleet = Prepare(states, size, outage: "");
            List<ExampleNode> serving = fleet.Nodes.FindAll(static node => node.Serves);
            Instant begunAt = fleet.Now;
            int brokenCount = fleet.Nodes.Count(static node => node is { IsAlive: true, Serves: false });

            fleet.Run(command == "rollback" ? "rollback to=v1" : $"deploy v3 -batch={size} -check -expect={serving.Count}");

            // The last server that serves waits for the others.
            Instant limit = serving.Count > 1 ? begunAt + (brokenCount * TimeSpan.FromSeconds(15)) : Instant.Never;
            string version = command == "rollback" ? "v1" : "v3";
            Assert.True(
                serving.TrueForAll(node => node.Serves && node.Version == version && node.StartedAt <= limit),
                Describe(states, fleet));
        }
    }

    // The first server has the client's agent, so it is up. The others differ only by their states.
    private static IEnumerable<State[]> Fleets()
    {
        static IEnumerable<State[]> Extend(State[] fleet, int first) => fleet.Length == 4
            ? [fleet]
            : Enumerable.Range(first, _states.Length - first)
                .SelectMany(index => Extend([.. fleet, _states[index]], index)).Prepend(fleet);

        return _states.Where(static state => state.Trait != "down").SelectMany(static entry => Extend([entry], 0));
    }

    private static ExampleFleet Prepare(State[] states, int size, string outage)
    {
        ExampleFleet fleet = new();
        Set(static (_, _) => "");
        fleet.Run($"deploy v1 -batch={size} -check");
        Set(static (state, _) => state.Past);
        fleet.Run("deploy v2");
        Set((state, index) => $"{state.Trait} {(index == 0 && outage == "crashes" ? "fails" : outage)}");
        return fleet;

        void Set(Func<State, int, string> traitsOf)
        {
            for (int index = 0; index < states.Length; index++)
            {
                fleet.Run($"nodes {(char)('a' + index)} {traitsOf(states[index], index)}");
            }
        }
    }

    private static string Describe(State[] states, ExampleFleet fleet) =>
        $"{string.Join(", ", states.AsEnumerable())}\n{string.Join('\n', fleet.Output)}";

    private sealed record State(string Past, string Trait);
}
