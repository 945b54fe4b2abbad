using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Xunit;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>Drives the planner through every combination of states of up to four servers, and judges by who serves.</summary>
[Trait("Category", "Long")]
public sealed class EveryFleetTests
{
    private const int RepeatCount = 3;

    // Each server has v1, and then goes through a deploy of v2 with the first trait. The second applies from then on.
    // A new one joins after that deploy, and catches up. One on trial then gets v9.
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
        new("new", "fails"),
        new("trial", ""),
    ];

    public static MatrixTheoryData<string, int> Commands => new(["rollback", "deploy"], [1, 2]);

    public static MatrixTheoryData<string, int, string> Outages =>
        new(["rollback", "deploy"], [1, 2], ["fails", "fails-check", "crashes"]);

    public static MatrixTheoryData<int, string> OutagesThatChecksShow => new([1, 2], ["fails-check", "never-passes", "fails fails-check"]);

    public static MatrixTheoryData<string, string, bool> BadDays => new(
        ["rollback to=v1", "deploy v3 -check", "deploy v3 -check -auto-rollback", "deploy v3 -node=a"],
        ["", "fails=v1", "fails=v3", "fails", "crashes"],
        [false, true]);

    [Theory]
    [MemberData(nameof(Outages))]
    public void A_version_that_passes_nowhere_takes_one_batch_however_often_it_is_repeated(string command, int size, string outage)
    {
        // As released, a repeat goes on while no more than a batch of servers are down.
        int limit = outage == "crashes" ? 2 * size : size;
        int takenCountMax = 0;
        foreach (State[] states in FleetsOfUpToFour())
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
        foreach (State[] states in FleetsOfUpToFour())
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

    [Theory]
    [MemberData(nameof(OutagesThatChecksShow))]
    public void An_outage_that_begins_at_any_step_costs_a_deploy_and_its_rollback_one_batch(int size, string outage)
    {
        int stopCount = 0;
        IEnumerable<State[]> healthy = Enumerable.Range(4, 2).Select(static count => Enumerable.Repeat(_states[0], count).ToArray());
        foreach (State[] states in Fleets(_states, countMax: 3).Concat(healthy))
        {
            for (int step = 0; RunWithOutage(states, size, outage, step) is { } fleet; step++)
            {
                stopCount += fleet.Output[^1] == "stopped: Outage" ? 1 : 0;
            }
        }

        Assert.NotEqual(0, stopCount);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Without_an_outage_one_sick_server_stops_no_automatic_rollback_and_a_success_asks_nobody(int size)
    {
        string[] faults = ["", "fails", "fails-check", "never-passes", "hangs", "wrong-clock", "disk-error", "crashes"];
        foreach (string fault in faults)
        {
            foreach (string sick in (string[])["a", "b", "c", "d"])
            {
                ExampleFleet fleet = new() { SleepMin = TimeSpan.FromSeconds(25) };
                fleet.Run("nodes a,b,c,d");
                fleet.Run($"deploy v1 -batch={size} -check");
                fleet.Run($"nodes {sick} {(sick == "a" && fault == "crashes" ? "fails" : fault)}");

                fleet.Run($"deploy v2 -batch={size} -check -auto-rollback");

                string text = $"{sick} {fault}\n{string.Join('\n', fleet.Output)}";
                string version = fault == "" ? "v2" : "v1";
                Assert.True(fleet.Nodes.TrueForAll(node => $"{node.Info.Name}" == sick || (node.Serves && node.Version == version)), text);
                Assert.False(fault == "" && fleet.Output.Exists(static step => step.StartsWith("ask ", StringComparison.Ordinal)), text);
            }
        }
    }

    // The rule counts by version, so each further target may take another batch.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Changing_targets_in_an_outage_take_a_batch_each_and_the_last_server_only_after_a_warning(int size)
    {
        foreach (State[] states in Fleets(_states, countMax: 3))
        {
            ExampleFleet fleet = Prepare(states, size, "fails", keepsV2: true);
            fleet.SleepMin = TimeSpan.FromSeconds(25);
            string[] commands = ["rollback to=v1", "deploy v3", "rollback to=v0"];
            Dictionary<string, int> takenCounts = [];
            foreach (string command in commands.Concat(commands))
            {
                List<ExampleNode> serving = fleet.Nodes.FindAll(static node => node.Serves);
                fleet.Run($"{command} -batch={size}");
                takenCounts[command] = takenCounts.GetValueOrDefault(command) + serving.Count(static node => !node.Serves);
                Assert.True(takenCounts[command] <= size, Describe(states, fleet));

                // A server that fails another name may be out of its load balancer already.
                serving.RemoveAll(static node => node.Traits.Has("fails-other"));
                bool tookLast = serving.Count > 0 && !serving.Exists(static node => node.Serves) && states.Length > size;
                Assert.True(!tookLast || fleet.Output.Contains("warn of the last server"), Describe(states, fleet));
            }
        }
    }

    [Theory]
    [MemberData(nameof(BadDays))]
    public void The_advice_of_a_verdict_helps_in_the_unchanged_world(string command, string outage, bool keepsV2)
    {
        List<string> faults = [];

        // On the further kind of server, the application has died unnoticed.
        foreach (State[] states in PairsBesideAHealthyServer([.. _states, new("", "fails")]))
        {
            AdviceCheck check = new(() => Prepare(states, size: 1, outage, keepsV2), command + " -batch=1");
            if (check.FindFault() is { } fault)
            {
                faults.Add($"{string.Join(", ", states.AsEnumerable())}\n{fault}");
            }
        }

        Assert.True(faults.Count == 0, string.Join("\n\n", faults));
    }

    /// <param name="step">So many batches and checks run on servers before the outage.</param>
    /// <returns>Null if the command has ended before that.</returns>
    private static ExampleFleet? RunWithOutage(State[] states, int size, string outage, int step)
    {
        ExampleFleet fleet = Prepare(states, size, outage: "", flags: " -check");
        fleet.SleepMin = TimeSpan.FromSeconds(25);
        List<ExampleNode>? serving = null;
        int stepsLeft = step;
        fleet.BeforeRun = () =>
        {
            if (stepsLeft-- == 0)
            {
                serving = fleet.Nodes.FindAll(static node => node.Serves);
                fleet.Nodes.ForEach(node => node.Traits = new([.. node.Traits.Words, .. outage.Split(' ')]));
            }
        };

        fleet.Run($"deploy v3 -batch={size} -check -auto-rollback");

        if (serving is null)
        {
            return null;
        }

        string text = $"outage at step {step}: {Describe(states, fleet)}\n{string.Join('\n', fleet.Verdict)}";
        Assert.True(serving.Count(static node => !node.Serves) <= size, text);
        Assert.False(fleet.Nodes.Exists(static node => node.Serves) && fleet.Verdict.Exists(static line => line.Contains("add -expect", StringComparison.Ordinal)), text);
        return fleet;
    }

    // Trials and catch-ups on four servers would double the time.
    private static IEnumerable<State[]> FleetsOfUpToFour() => Fleets(_states, countMax: 4)
        .Where(static fleet => fleet.Length < 4 || !fleet.Any(static state => state.Past is "new" or "trial"));

    // Each piece of advice needs a world of its own, so all triples would take half an hour.
    private static IEnumerable<State[]> PairsBesideAHealthyServer(State[] states) =>
        Fleets(states, countMax: 2).Select(static fleet => (State[])[.. fleet, new("", "")]).Concat(Fleets(states, countMax: 1));

    // The first server has the client's agent, so it is up, and not new. The others differ only by their states.
    private static IEnumerable<State[]> Fleets(State[] states, int countMax)
    {
        IEnumerable<State[]> Extend(State[] fleet, int first) => fleet.Length == countMax
            ? [fleet]
            : Enumerable.Range(first, states.Length - first)
                .SelectMany(index => Extend([.. fleet, states[index]], index)).Prepend(fleet);

        return states.Where(static state => state.Trait != "down" && state.Past != "new").SelectMany(entry => Extend([entry], 0));
    }

    /// <param name="keepsV2">The deploy of v2 succeeds in spite of the servers that fail it, and v0 is remembered too.</param>
    /// <param name="flags">For the versions after v1.</param>
    private static ExampleFleet Prepare(State[] states, int size, string outage, bool keepsV2 = false, string flags = "")
    {
        ExampleFleet fleet = new();
        List<(char Name, State State)> all = [.. states.Select(static (state, index) => ((char)('a' + index), state))];
        List<(char Name, State State)> old = all.FindAll(static one => one.State.Past != "new");
        old.ForEach(one => fleet.Run($"nodes {one.Name}"));
        if (keepsV2)
        {
            fleet.Run("deploy v0");
        }

        fleet.Run($"deploy v1 -batch={size} -check");
        old.ForEach(one => fleet.Run($"nodes {one.Name} {one.State.Past}"));
        fleet.Run((keepsV2 ? "deploy v2 -expect=1" : "deploy v2") + flags);
        foreach ((char name, State state) in all)
        {
            fleet.Run($"nodes {name} {state.Trait}");
            if (state.Past == "new")
            {
                fleet.Run($"catch-up {name}");
            }
            else if (state.Past == "trial")
            {
                fleet.Run($"deploy v9 -node={name}{flags}");
            }

            fleet.Run($"nodes {name} {state.Trait} {(name == 'a' && outage == "crashes" ? "fails" : outage)}");
        }

        return fleet;
    }

    private static string Describe(State[] states, ExampleFleet fleet) =>
        $"{string.Join(", ", states.AsEnumerable())}\n{string.Join('\n', fleet.Output)}";

    private sealed record State(string Past, string Trait);
}
