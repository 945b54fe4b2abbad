using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Agents;

/// <summary>Runs the worlds that are made of a <see cref="SimCluster"/>.</summary>
internal static class Scenarios
{
    /// <exception cref="SimFailureException">There is a complaint.</exception>
    public static void Require(string? complaint)
    {
        if (complaint is not null)
        {
            throw new SimFailureException(complaint);
        }
    }

    /// <param name="flag">Selects this kind of world in <c>serf-sim</c>.</param>
    /// <returns>Null, or what went wrong, after the command that repeats it.</returns>
    public static string? Run(string flag, ulong seed, Action scenario)
    {
        try
        {
            scenario();
            return null;
        }
        catch (Exception exception)
        {
            string text = exception is SimFailureException ? exception.Message : exception.ToString();
            return $"serf-sim {flag} {seed}..{seed} -log: {text}";
        }
    }

    /// <param name="excuses">Those that the worlds use.</param>
    /// <param name="run">Runs the world of a seed, and returns null or what went wrong.</param>
    /// <returns>The exit code.</returns>
    public static int RunMany(
        (ulong First, ulong Last) seeds, ExcuseTally excuses, Func<ulong, SortedDictionary<string, int>, string?> run)
    {
        SortedDictionary<string, int> sights = new(StringComparer.Ordinal);
        int failureCount = 0;
        for (ulong seed = seeds.First; seed <= seeds.Last; seed++)
        {
            if (run(seed, sights) is { } failure)
            {
                failureCount++;
                Console.WriteLine(failure);
            }
        }

        sights.ToList().ForEach(static sight => Console.WriteLine($"{sight.Value,8} {sight.Key}"));
        List<string> overused = excuses.Overused();
        Console.Write(excuses);
        overused.ForEach(Console.WriteLine);
        Console.WriteLine($"{failureCount} seeds failed");
        return failureCount + overused.Count == 0 ? 0 : 1;
    }
}
