using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Simulation.Agents;
using Serf.Simulation.Commands;
using Serf.Simulation.Everything;
using Serf.Simulation.Failures;
using Serf.Simulation.Files;
using Serf.Simulation.Jobs;
using Serf.Simulation.Kept;
using Serf.Simulation.Links;
using Serf.Simulation.Once;
using Serf.Simulation.Order;
using Serf.Simulation.Overload;
using Serf.Simulation.Repair;
using Serf.Simulation.Reports;
using Serf.Simulation.Scale;

namespace Serf.Simulation;

/// <summary>The command <c>serf-sim</c>: one seed in detail, a campaign over many, or one large
/// cluster.</summary>
internal static class Program
{
    private const string Usage =
        "usage: serf-sim -seed N [-log]\n"
        + "       serf-sim -seeds A..B [-jobs N] [-trace]\n"
        + "       serf-sim -all A..B [-log | -trace]\n"
        + "       serf-sim -deploys A..B [-log]\n"
        + "       serf-sim -once A..B\n"
        + "       serf-sim -files A..B [-log]\n"
        + "       serf-sim -links A..B [-log]\n"
        + "       serf-sim -overload A..B [-log]\n"
        + "       serf-sim -repair A..B [-log]\n"
        + "       serf-sim -order A..B [-log]\n"
        + "       serf-sim -commands A..B [-log]\n"
        + "       serf-sim -signed A..B [-log]\n"
        + "       serf-sim -nodes N [-converged] [-seed N] [-loss P] [-killed] [-deaths N] [-work MICROSECONDS]\n"
        + "                        [-profile lan|wan|local] [-svg FILE]\n"
        + "       serf-sim -failures NODES [-seeds COUNT] [-jobs N] [-only killed,silent,...] [-suspicion N] [-log SEED]\n";

    private static int Main(string[] arguments)
    {
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        if (arguments is [string kind, string range, .. [] or ["-log"]]
            && TryParseRange(range, out (ulong First, ulong Last) seeds)
            && RunScenarios(kind, seeds, logs: arguments.Length > 2) is { } code)
        {
            return code;
        }

        if (arguments is ["-all", string traced, "-trace"] && TryParseRange(traced, out seeds))
        {
            return TraceFullWorlds(seeds);
        }

        if (Array.IndexOf(arguments, "-failures") >= 0)
        {
            return FailureCommand.Run(arguments) ?? Misused();
        }

        return Array.IndexOf(arguments, "-nodes") < 0 ? RunSeeds(arguments) : ScaleCommand.Run(arguments) ?? Misused();
    }

    /// <returns>The exit code; null for another kind of world.</returns>
    private static int? RunScenarios(string kind, (ulong First, ulong Last) seeds, bool logs)
    {
        ExcuseTally excuses = new();
        return kind switch
        {
            "-all" =>
                Scenarios.RunMany(seeds, excuses, (seed, sights) => new FullWorld(seed, sights, excuses, logs).Run()),
            "-deploys" =>
                Scenarios.RunMany(seeds, excuses, (seed, sights) => new DeployWorld(seed, sights, excuses, logs).Run()),
            "-files" => Scenarios.RunMany(seeds, excuses, RunFileWorld),
            "-links" => Scenarios.RunMany(seeds, excuses, (seed, sights) => new LinkWorld(seed, sights, logs).Run()),
            "-overload" =>
                Scenarios.RunMany(seeds, excuses, (seed, sights) => new OverloadWorld(seed, sights, logs).Run()),
            "-order" => Scenarios.RunMany(seeds, excuses, (seed, sights) => new OrderWorld(seed, sights, logs).Run()),
            "-repair" => Scenarios.RunMany(seeds, excuses, (seed, sights) => new RepairWorld(seed, sights, logs).Run()),
            "-commands" => Scenarios.RunMany(seeds, excuses, RunCommandWorld),
            "-signed" =>
                Scenarios.RunMany(seeds, excuses, (seed, sights) => new SignedJobWorld(seed, sights, logs).Run()),
            "-once" => OnceWorld.RunMany(seeds.First, seeds.Last),
            _ => null,
        };

        string? RunFileWorld(ulong seed, SortedDictionary<string, int> sights)
        {
            FileWorld world = new(seed, sights, logs);
            string? failure = world.Run();
            excuses.Add(world.Excuses);
            return failure;
        }

        string? RunCommandWorld(ulong seed, SortedDictionary<string, int> sights)
        {
            CommandWorld world = new(seed, sights, logs);
            string? failure = world.Run();
            excuses.Add(world.Excuses);
            return failure;
        }
    }

    private static int TraceFullWorlds((ulong First, ulong Last) seeds)
    {
        ExcuseTally excuses = new();
        return Scenarios.RunMany(seeds, excuses, (seed, sights) =>
        {
            FullWorld world = new(seed, sights, excuses);
            string? failure = world.Run();
            Console.WriteLine($"seed {seed} trace {world.Trace:x16}");
            return failure;
        });
    }

    private static int Misused()
    {
        Console.Error.Write(Usage);
        return 2;
    }

    private static int RunSeeds(string[] arguments)
    {
        ulong? seed = null;
        (ulong First, ulong Last)? seeds = null;
        int jobs = Environment.ProcessorCount;
        bool logs = false;
        bool traces = false;
        for (int index = 0; index < arguments.Length; index++)
        {
            string value = index + 1 < arguments.Length ? arguments[index + 1] : "";
            switch (arguments[index])
            {
                case "-seed" when ulong.TryParse(value, out ulong number):
                    seed = number;
                    index++;
                    break;
                case "-seeds" when TryParseRange(value, out (ulong First, ulong Last) range):
                    seeds = range;
                    index++;
                    break;
                case "-jobs" when int.TryParse(value, out jobs) && jobs is > 0 and <= 256:
                    index++;
                    break;
                case "-log":
                    logs = true;
                    break;
                case "-trace":
                    traces = true;
                    break;
                default:
                    return Misused();
            }
        }

        if (seed is null == seeds is null)
        {
            return Misused();
        }

        return seed is { } one ? RunOne(one, logs) : RunMany(seeds!.Value, jobs, traces);
    }

    private static bool TryParseRange(string text, out (ulong First, ulong Last) range)
    {
        range = default;
        string[] parts = text.Split("..");
        return parts.Length == 2 && ulong.TryParse(parts[0], out range.First)
            && ulong.TryParse(parts[1], out range.Last) && range.First <= range.Last;
    }

    private static int RunOne(ulong seed, bool logs)
    {
        SimWorld world = new(seed);
        Console.WriteLine(world.Options);
        world.Log = logs ? world.Print : null;
        SimResult result = world.Run();
        Console.Write(result.Report);
        Console.WriteLine($"seed {seed} trace {result.Trace:x16}");
        return Conclude(result);
    }

    private static int RunMany((ulong First, ulong Last) seeds, int jobs, bool traces)
    {
        Campaign campaign = new(seeds.First, seeds.Last);
        campaign.Run(jobs, result =>
        {
            if (traces)
            {
                Console.WriteLine($"seed {result.Seed} trace {result.Trace:x16}");
            }

            _ = Conclude(result);
        });
        Console.Write(campaign.Total);
        List<string> overused = campaign.Total.Excuses.Overused();
        overused.ForEach(Console.WriteLine);
        Console.WriteLine($"{campaign.Failures.Count} seeds failed");
        return campaign.Failures.Count + overused.Count == 0 ? 0 : 1;
    }

    private static int Conclude(SimResult result)
    {
        if (result.Failure is null)
        {
            return 0;
        }

        Console.WriteLine(result.FailureLine);
        return 1;
    }
}
